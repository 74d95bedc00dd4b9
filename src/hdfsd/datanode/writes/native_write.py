"""Adapter. Handles WRITE_BLOCK for a client's new block with the help of the extension.

The extension checks the request and its token. `block_write`, which defines the behaviour, opens
the replica and connects to the next node. One run then passes the reply, the packets and their
acknowledgements. If the run ends before the block does, `block_write` continues from that point.

The run publishes since when each neighbour has waited, so silent nodes are probed and writers get
heartbeats on time. A socket's timeout may end later by one run, which is at most a tenth of that
timeout. If the replica must be synced, the run ends when only the last packet is unacknowledged.
Python then syncs while the later nodes do, and a second run waits for their acknowledgement.
"""

from __future__ import annotations

import functools

from hdfsd.base import native
from hdfsd.base.errors import InvalidToken
from hdfsd.datanode.transfer.op_rights import check_request
from hdfsd.datanode.transfer.peers import Peers, wall_ms
from hdfsd.datanode.transfer.stream import ReplicaStream
from hdfsd.datanode.volumes.open_replicas import OpenReplica, OpenReplicas
from hdfsd.datanode.writes.block_write import BlockWrite
from hdfsd.datanode.writes.native_relay import Outcome, make_run
from hdfsd.datanode.writes.packet_responder import PacketResponder
from hdfsd.protocol.wire.messages import data_transfer
from hdfsd.protocol.wire.packets import Op, Status, parse


def is_ordinary(new: native.extension.NewBlock, peers: Peers) -> bool:
    """Returns whether the token is valid, and nothing has to be throttled, timed or signalled."""
    keys, watch = peers.keys, peers.watch
    is_timed = watch and watch.settings.finds_slow_nodes and len(new.targets) == 1
    if is_timed or peers.limits.writes.is_limited() or peers.signals():
        return False
    if not keys.required or (keys.checks and new.is_allowed(keys.checks, wall_ms())):
        return True
    try:
        request = parse(data_transfer.OpWriteBlockProto, new.message)
        check_request(keys, Op.WRITE_BLOCK, request, now_ms=wall_ms())
    except InvalidToken:
        return False
    return True


class NativeWrite(BlockWrite):
    """A write for which `is_ordinary` holds."""

    _run: native.extension.Relay | None = None

    def __init__(
        self,
        replicas: OpenReplicas,
        peers: Peers,
        stream: ReplicaStream,
        new: native.extension.NewBlock,
    ) -> None:
        request = parse(data_transfer.OpWriteBlockProto, new.message)
        super().__init__(replicas, peers, stream, request)
        self._new = new

    def _for_mirror(self) -> bytes:
        return self._new.for_mirror

    def _is_reply_sent(self) -> bool:
        return self._has_replied or (self._run is not None and self._run.withhold_reply())

    def _write(self, opened: OpenReplica) -> None:
        failure = self._ask_mirror()
        outcome = None if failure else self._run_natively(opened)
        if outcome is not None and outcome.last_ack:
            self._peers.activity.wrote(opened.replica.on_disk, local=self._stream.is_local)
        elif outcome is not None and self._run is not None and self._run.withhold_reply():
            self._receive(opened, (self._run, outcome))
        elif self._set_up(*(failure or self._mirror_reply())):
            self._receive(opened)

    def _run_natively(self, opened: OpenReplica) -> Outcome | None:
        """Makes the run if it can, and finalizes the replica if the run reaches the block's end."""
        stream, mirror, files, successor = self._stream, self.mirror, opened.files, self._successor
        if not (files.allows_native_writes() and stream.is_plain and (mirror or stream).is_plain):
            return None
        settings, writers = self._peers.settings, self._peers.writers
        run = native.extension.Relay(
            (0, 0, b""), successor.waiting_since_s() if successor else None
        )
        with self._reply.lock:
            if self._restarts or self._reply.encoding.has_begun:
                return None
            self._run = run
        self.watch_mirror(run.waiting_since_s)
        self._unanswered_since_s = run.unanswered_since_s
        syncs = self._replicas.syncs_at_end(opened)
        relay = functools.partial(
            make_run, run, files, stream, mirror, packet_bytes_max=settings.packet_bytes_max
        )
        self._replicas.follow(opened, run.lengths)
        try:
            if self._answers_java:
                writers.add(stream, self._request.pipelineSize, run.unanswered_since_s)
            outcome = relay(waiting=None, ends_early=syncs)
            if outcome.last_ack:
                self._finalize(opened, outcome)
            elif syncs and outcome.awaits_only_end:
                self._finalize(opened, outcome)
                if mirror is not None and mirror.start == mirror.end:
                    last = relay(waiting=outcome.waiting, has_last=True)
                    outcome = last._replace(seqno=outcome.seqno)
            if outcome.last_ack:
                stream.send(outcome.last_ack)
        finally:
            writers.discard(stream)
            self._replicas.unfollow(opened)
        return outcome

    def _finalize(self, opened: OpenReplica, outcome: Outcome) -> None:
        if outcome.unsent_acks:
            self._stream.send(outcome.unsent_acks)
        try:
            self._replicas.finalize(opened)
        except OSError:
            self._peers.writers.discard(self._stream)
            responder = PacketResponder(self._replicas, opened, self._stream, None, answers=True)
            responder.refuse(Status.ERROR, outcome.seqno or 0)
            raise
