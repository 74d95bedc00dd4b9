"""Adapter. Forwards the packets of one block to the next node, and acknowledges them upstream.

`pipeline.Hop` decides which acknowledgement is due. Source: Hadoop's PacketResponder.
"""

from __future__ import annotations

import logging
import math
import time
from collections.abc import Callable, Sequence

from hdfsd.base import native
from hdfsd.base.errors import HdfsdError, LinkError
from hdfsd.datanode.replicas.hang_rules import LATE_S
from hdfsd.datanode.transfer.stream import ReplicaStream
from hdfsd.datanode.volumes.open_replicas import OpenReplica, OpenReplicas
from hdfsd.datanode.writes.native_relay import Outcome, new_run, relay
from hdfsd.datanode.writes.pipeline import Acknowledgement, Hop, WrittenPacket
from hdfsd.protocol.wire.packets import ack_message, message_bounds
from hdfsd.protocol.wire.replica_state import ReplicaState

log = logging.getLogger(__name__)


class PacketResponder:
    """The part of a pipeline node that forwards one block's packets downstream and acknowledges
    them upstream."""

    def __init__(
        self,
        replicas: OpenReplicas,
        opened: OpenReplica,
        upstream: ReplicaStream,
        mirror: ReplicaStream | None,
        *,
        answers: bool,
        on_forwarded: Callable[[float], None] | None = None,
        signals: Callable[[], int] = int,
    ) -> None:
        """Creates a responder. With `answers`, packets are acknowledged and the last one finalizes
        the replica. `signals` returns the congestion and slowness flags for acknowledgements."""
        self._signals = signals
        self.mirror = mirror
        """The next node; None if there is none, or if its connection failed."""
        self.over = False
        """Whether the last acknowledgement was sent or, in a transfer without acknowledgements, the
        last packet was written."""
        self._replicas = replicas
        self._opened = opened
        self._upstream = upstream
        self._answers = answers
        self._on_forwarded = on_forwarded
        self._hop = Hop(is_tail=mirror is None)
        self._owed_since_s = 0.0
        """The time at which the wait for the next node's acknowledgement began, if one is due."""
        self._sending_since_s: float | None = None
        self._unanswered_since_s: float | None = None
        self._run: native.extension.Relay | None = None

    def unanswered_since_s(self) -> float | None:
        """Returns the time since which the upstream node has waited for an acknowledgement from
        this node, or None if none is due. Any thread may call this."""
        run = self._run
        return self._unanswered_since_s if run is None else run.unanswered_since_s()

    def waiting_since_s(self) -> float | None:
        """Returns the time since which this node has waited for the next node to accept or
        acknowledge packets, or None if it is not waiting. Any thread may call this."""
        if self.mirror is None:
            return None
        if (run := self._run) is not None:
            return run.waiting_since_s()
        return self._owed_since_s if self._hop.waiting else self._sending_since_s

    def blocked_since_s(self) -> float | None:
        """Returns `waiting_since_s` while a client's packets can't be sent to the next node. This
        thread can't watch `mirror_deadline_s` then. Any thread may call this."""
        since_s = self._sending_since_s
        is_blocked = self._answers and since_s is not None and time.monotonic() - since_s >= LATE_S
        return self.waiting_since_s() if is_blocked else None

    @property
    def mirror_deadline_s(self) -> float:
        """Returns the time at which the wait for the next node ends, which is infinite if no
        acknowledgement is due."""
        if self.mirror is None or not self._hop.waiting:
            return math.inf
        return self._owed_since_s + self.mirror.receive_limit_s

    def can_relay(self) -> bool:
        """Returns whether the native extension may relay packets and acknowledgements. It can't if
        a stream is wrapped by SASL, forwarding is timed, or there are flags to signal."""
        return (
            self._answers
            and self._upstream.is_plain
            and (self._hop.is_tail if self.mirror is None else self.mirror.is_plain)
            and self._on_forwarded is None
            and not self._signals()
        )

    def relay(self, packet_bytes_max: int) -> Outcome:
        """Lets the native extension relay packets for as long as it can. Then sends what the
        extension could not send, and handles the acknowledgements that it has left. Raises the
        errors of `receive_acks`."""
        was_owed = bool(self._hop.waiting)
        run = self._run = new_run(self._opened, self._unanswered_since_s, self.waiting_since_s())
        try:
            outcome = relay(
                self._replicas,
                self._opened,
                self._upstream,
                self.mirror,
                waiting=self._hop.waiting,
                packet_bytes_max=packet_bytes_max,
                run=run,
            )
        finally:
            self._owed_since_s = run.waiting_since_s() or 0.0
            self._unanswered_since_s, self._run = run.unanswered_since_s(), None
        if outcome.errno:
            return outcome
        self._send_rest(outcome)
        has_advanced = outcome.has_acknowledged or not was_owed
        if has_advanced and (outcome.unsent_packets or outcome.unsent_acks):
            self._owed_since_s = time.monotonic()  # Sending them may have taken long.
            self._note_answer()
        self._handle_left_acks()
        return outcome

    def resume(self, run: native.extension.Relay, outcome: Outcome) -> None:
        """Takes over from the first run of a block. Raises the errors of `receive_acks`."""
        self._owed_since_s = run.waiting_since_s() or 0.0
        self._unanswered_since_s = run.unanswered_since_s()
        self._hop.waiting.extend(outcome.waiting_packets())
        if outcome.errno:
            return
        self._send_rest(outcome)
        if outcome.unsent_packets:
            self._owed_since_s = time.monotonic()
        self._handle_left_acks()

    def _send_rest(self, outcome: Outcome) -> None:
        if outcome.unsent_acks:
            self._upstream.send(outcome.unsent_acks)
        if outcome.unsent_packets:
            self.forward(memoryview(outcome.unsent_packets))

    def _handle_left_acks(self) -> None:
        mirror = self.mirror
        if mirror is not None and message_bounds(mirror.view, mirror.start, mirror.end):
            self.receive_acks()

    def forward(self, data: memoryview) -> None:
        """Sends packets, or parts of them, to the next node."""
        if self._unanswered_since_s is None:
            self._unanswered_since_s = time.monotonic()
        if self.mirror is None:
            return
        began_s = self._sending_since_s = time.monotonic()
        try:
            self.mirror.send(data)
        except LinkError as error:
            self.lose_mirror(error)
        self._sending_since_s = None
        if self._on_forwarded is not None:
            self._on_forwarded(time.monotonic() - began_s)

    def lose_mirror(self, error: HdfsdError) -> None:
        """Continues without the next node; a client is notified with an acknowledgement."""
        log.warning(
            "%s: lost the next node of the pipeline: %s", self._opened.replica.describe(), error
        )
        self.mirror = None
        acks = self._hop.mirror_lost()
        if self._answers:
            self._acknowledge(acks)

    def written(self, packets: Sequence[WrittenPacket]) -> None:
        """Records that packets were written to this node's files, and sends the acknowledgements
        that are due."""
        if not self._answers:
            self.over = packets[-1].last
            return
        if not self._hop.waiting:
            self._owed_since_s = time.monotonic()
        if due := self._hop.written(packets):
            self._acknowledge(due)
        if packets[-1].last:
            self._finalize_early()

    def receive_acks(self) -> None:
        """Receives acknowledgements from the next node. Raises LinkError, PeerError, OSError."""
        mirror = self.mirror
        if mirror is None:
            return
        try:
            acks = mirror.acks()
        except LinkError as error:
            self.lose_mirror(error)
            return
        self._acknowledge(self._hop.acknowledged(acks))
        self._owed_since_s = time.monotonic()
        if self._hop.waiting:
            self._finalize_early()

    @property
    def _is_finalized(self) -> bool:
        return self._opened.replica.state is ReplicaState.FINALIZED

    def _finalize_early(self) -> None:
        """Lets the nodes of the pipeline sync at the same time, instead of one after the other."""
        opened = self._opened
        is_due = not self.over and self._hop.awaits_only_end(opened.replica.acked)
        if is_due and not self._is_finalized and self._replicas.syncs_at_end(opened):
            self._replicas.finalize(opened)

    def _acknowledge(self, acks: Sequence[Acknowledgement]) -> None:
        if not acks:
            return
        own, messages, acked, has_last, has_end = self._signals(), [], -1, False, False
        for seqno, statuses, visible, last, end, signals in acks:
            messages.append(ack_message(seqno, statuses, (own, *signals)))
            acked, has_last, has_end = max(acked, visible), has_last or last, has_end or end
        if acked >= 0 and not self._is_finalized:
            self._replicas.acknowledge(self._opened, acked)
        if has_last:
            if not self._is_finalized:
                self._replicas.finalize(self._opened)
            self.over = True
        self._upstream.send(b"".join(messages))
        self._note_answer()
        if has_end:
            self.over = True
            self._unanswered_since_s = None
            self._upstream.discard_until_closed()

    def _note_answer(self) -> None:
        self._unanswered_since_s = time.monotonic() if self._hop.waiting else None

    def refuse(self, status: int, seqno: int) -> None:
        """Sends an error status to a client that waits, because packet `seqno` can't be handled."""
        if not self._answers:
            return
        refusal = self._hop.failed(status, seqno)
        self._unanswered_since_s = None
        try:
            self._upstream.send(ack_message(refusal.seqno, refusal.statuses))
        except LinkError as error:
            log.info("can't report the failure to the sender: %s", error)
            return
        self._upstream.discard_until_closed()
