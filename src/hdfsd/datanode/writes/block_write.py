"""Adapter. Operation 80, WRITE_BLOCK: sets up the pipeline, receives the block, ends the replica.

The "mirror" is the next DataNode of the pipeline. Source: Hadoop's DataXceiver.writeBlock and
BlockReceiver.

hdfsd finalizes a replica that it must sync as soon as only the empty last packet is unacknowledged,
so all DataNodes sync at the same time. With `hdfsd.short-timeouts.ignored`, a slow answer to a
client's operation 80 or 86 has 2,048 bytes and arrives in pieces. It repeats the field `status`,
whose last value counts.
"""

from __future__ import annotations

import contextlib
import logging
import socket
import time
from collections.abc import Callable
from dataclasses import replace

from hdfsd.base.errors import ConnectFailed, IOFault, LinkError, PeerError, RemoteFault
from hdfsd.base.ids import GenStamp
from hdfsd.base.twins import restated_in
from hdfsd.datanode.namenodes.messages import extended_block_of
from hdfsd.datanode.replicas.activity import WRITE_OPENINGS
from hdfsd.datanode.replicas.hang_rules import LATE_S, WriteRole, role_in_pipeline
from hdfsd.datanode.transfer.peers import (
    OPERATION_ERRORS,
    Peers,
    checksum_of,
    drops_pages,
    op_reply,
    reason_of,
)
from hdfsd.datanode.transfer.stream import ReplicaStream
from hdfsd.datanode.transfer.successors import Successor
from hdfsd.datanode.transfer.waiting_writers import DueReply, OwedSince, is_from_java_client
from hdfsd.datanode.volumes.open_replicas import OpenReplica, OpenReplicas, Restarting, Writer
from hdfsd.datanode.writes.native_relay import FirstRun
from hdfsd.datanode.writes.receiver import BlockReceiver
from hdfsd.protocol.transfer.handshake import STALE_CREDENTIALS
from hdfsd.protocol.transfer.probes import is_refusal
from hdfsd.protocol.transfer.tcp_reset import reset
from hdfsd.protocol.wire.messages import data_transfer, hdfs
from hdfsd.protocol.wire.packets import (
    NOTICE_SEQNO,
    Op,
    Stage,
    Status,
    ack_message,
    delimited,
    operation,
)

log = logging.getLogger(__name__)
_TRANSFERS = (Stage.TRANSFER_RBW, Stage.TRANSFER_FINALIZED)


class BlockWrite:
    """One WRITE_BLOCK operation."""

    mirror: ReplicaStream | None = None
    mirror_refusal = ""
    """The reason with which a later node of the pipeline has refused the write, if any."""
    _to_mirror: socket.socket | None = None
    _successor: Successor | None = None
    _writer: Writer | None = None
    _unanswered_since_s: OwedSince | None = None
    _blocked_since_s: OwedSince | None = None
    _interrupted = _has_replied = _restarts = _is_open = False

    def __init__(
        self,
        replicas: OpenReplicas,
        peers: Peers,
        stream: ReplicaStream,
        request: data_transfer.OpWriteBlockProto,
    ) -> None:
        self._peers = peers
        self._replicas = replicas
        self._stream = stream
        self._request = request
        self._stage = Stage(request.stage)
        self._transfer = self._stage in _TRANSFERS
        self._client = bool(request.header.clientName)
        self._answers = self._client and not self._transfer
        self._answers_java = self._answers and is_from_java_client(request)
        self._sent = checksum_of(request.requestedChecksum)
        self.block = extended_block_of(request.header.baseHeader.block)
        self._new_stamp = GenStamp(request.latestGenerationStamp or self.block.gen_stamp)
        self._reply = DueReply(stream)
        """The reply to the request. Its lock ensures that a restart notice follows the reply."""

    def run(self) -> None:
        """Receives the block. Raises LinkError, BadChecksum, PeerError, RemoteFault or OSError.
        Before it raises, it reports the error to a waiting client if the connection still allows
        that."""
        peers = self._peers
        peers.stalls.running[self] = None
        peers.writers.replies[self._reply] = self._may_hold_reply
        try:
            self._open_and_write()
        finally:
            del peers.stalls.running[self]
            peers.writers.replies.pop(self._reply, None)
            self._writer = self._unanswered_since_s = self._blocked_since_s = None

    def _may_hold_reply(self) -> bool:
        return self._answers_java and not self._is_reply_sent()

    def review(self) -> None:
        """Implements `stalled_writes.RunningWrite`."""
        writer, mirror, now_s = self._writer, self.mirror, time.monotonic()
        if writer is None or writer.volume is None or self._interrupted:
            return
        unanswered, blocked = self._unanswered_since_s, self._blocked_since_s
        since_s = unanswered() if unanswered else self._reply.since_s
        if since_s is None or now_s - since_s < LATE_S:
            return
        if self._answers:  # The volume does not see the calls of the extension.
            writer.volume.calls.suspect()
        if self._replicas.must_leave(writer):
            reason = writer.volume.calls.refusal().message
            log.warning("this DataNode leaves the pipeline of %s: %s", self.block, reason)
            reset(self._stream.sock)
            self._interrupt()
        elif mirror and blocked and now_s - (blocked() or now_s) >= mirror.receive_limit_s:
            log.warning("%s: %s", self.block, mirror.silence())
            mirror.interrupt()

    def _role(self) -> WriteRole:
        if not self._client:
            return WriteRole.CANDIDATE
        if not self._peers.settings.leaves_hanging_writes:
            return WriteRole.NEEDED
        if not self._answers:
            return WriteRole.CANDIDATE
        return role_in_pipeline(
            nodes=self._request.pipelineSize,
            later_nodes=len(self._request.targets),
            is_new=self._stage is Stage.PIPELINE_SETUP_CREATE and not self._is_open,
            is_unit=self.block.block_id < 0,
        )

    def _new_writer(self) -> Writer:
        """Creates the writer. Raises DiskHangs if the block has a replica on a hanging volume."""
        writer = self._writer = Writer(
            self._interrupt,
            stop_ms=self._peers.settings.stop_writer_ms,
            announce_restart=self._announce_restart if self._answers else None,
            role=self._role,
        )
        self._replicas.approach(self.block.block_id, writer)
        return writer

    def _open_and_write(self) -> None:
        try:
            if self._stage is Stage.PIPELINE_CLOSE_RECOVERY:
                self._close_recovered()
                return
            opened = self.open_replica()
        except OPERATION_ERRORS as error:
            self._refuse(error)
            raise
        # The client must wait for longer than this node is going to wait for the next one.
        self._reply.since_s = time.monotonic()
        self._is_open = True
        settings, files = self._peers.settings, opened.files
        files.syncs_behind = settings.syncs_behind
        files.drops_behind = drops_pages(
            self._request.cachingStrategy, default=settings.drops_written_pages
        )
        discard = False
        try:
            self._write(opened)
        except OSError:
            discard = True
            raise
        finally:
            self._replicas.close(opened, discard=discard)
            self.close_mirror()
            self._successor = None  # It refers to this object, and the cycle would be freed late.

    def _write(self, opened: OpenReplica) -> None:
        if self._set_up(*self.connect_mirror()):
            self._receive(opened)

    def _interrupt(self) -> None:
        self._interrupted = True
        self._stream.interrupt()
        if self._to_mirror is not None:
            with contextlib.suppress(OSError):
                self._to_mirror.shutdown(socket.SHUT_RDWR)

    def _open_mirror(self, sock: socket.socket) -> None:
        self._to_mirror = sock
        if self._interrupted:
            raise ConnectionAbortedError("the writer was interrupted")
        if self._answers:
            self._unwatch_mirror()
            address = self._peers.address_of(self._request.targets[0])
            began_s = time.monotonic()
            self._successor = Successor(
                address, sock, lambda: began_s, upstream=self._stream.sock, leave=self._interrupt
            )
            self._peers.successors.add(self._successor)

    def watch_mirror(self, waiting_since_s: Callable[[], float | None]) -> None:
        """Sets the function that returns the time at which this node began to wait for the next
        one."""
        if self._successor is not None:
            self._successor.waiting_since_s = waiting_since_s

    def _unwatch_mirror(self) -> None:
        if self._successor is not None:
            self._peers.successors.discard(self._successor)

    def open_replica(self) -> OpenReplica:
        """Creates or reopens the replica of this node. Raises one of OPERATION_ERRORS."""
        began_ns = time.monotonic_ns()
        opened = self._open_replica()
        if self._answers:
            self._peers.activity.add_duration(WRITE_OPENINGS, time.monotonic_ns() - began_ns)
        if self._request.pinning and self._peers.settings.pins_blocks:
            try:
                opened.files.pin()
            except OSError:
                self._replicas.close(opened)
                raise
        if self._answers_java:
            self._replicas.leave_trace(opened)
        return opened

    def _open_replica(self) -> OpenReplica:
        request, replicas, block = self._request, self._replicas, self.block
        writer = self._new_writer()
        # The request's `storageId` is ignored and the volume policy chooses, as in Hadoop. Hadoop's
        # NameNode always names the first storage of a type, which would fill a single disk.
        has_type = request.HasField("storageType")
        kind = hdfs.StorageTypeProto.Name(request.storageType) if has_type else ""
        stage, bytes_min = self._stage, request.minBytesRcvd
        if self._transfer or not self._client:
            return replicas.create_temporary(
                block,
                self._sent,
                writer,
                storage_type=kind,
                transfer=self._transfer,
            )
        if stage is Stage.PIPELINE_SETUP_CREATE:
            is_lazy = request.allowLazyPersist and (
                self._peers.settings.remote_lazy_persist or self._stream.is_local
            )
            # Java's client may repeat a failed set-up with a new stamp (HDFS-17299).
            if self._new_stamp > block.gen_stamp:
                block = replace(block, gen_stamp=self._new_stamp)
            return replicas.create_rbw(
                block, self._sent, writer, storage_type=kind, prefers_memory=is_lazy
            )
        if stage is Stage.PIPELINE_SETUP_APPEND:
            return replicas.append(block, self._new_stamp, bytes_min, writer)
        if stage is Stage.PIPELINE_SETUP_APPEND_RECOVERY:
            return replicas.recover_append(block, self._new_stamp, bytes_min, writer)
        if stage is Stage.PIPELINE_SETUP_STREAMING_RECOVERY:
            return replicas.recover_rbw(
                block,
                self._new_stamp,
                writer,
                bytes_min=bytes_min,
                bytes_max=request.maxBytesRcvd,
            )
        raise IOFault(f"Unsupported stage {stage.name} while receiving block {block}")

    def _announce_restart(self) -> None:
        """Sends a restart notice (OOB_RESTART), which makes the client wait for this DataNode.
        Another thread calls this. That is safe because the kernel writes such a short message in
        one piece."""
        with self._reply.lock, contextlib.suppress(LinkError):
            self._restarts = True
            if self._is_reply_sent():
                self._stream.send(ack_message(NOTICE_SEQNO, [Status.OOB_RESTART]))

    def _is_reply_sent(self) -> bool:
        """Returns whether the reply has been sent. If not, `_set_up` is going to send it."""
        return self._has_replied

    def _restart_status(self) -> int:
        """Returns the status for a request that arrives while this DataNode is restarting. A new
        block gets a plain error, so that the client picks other nodes. After OOB_RESTART, Hadoop's
        client would abandon the block and then wait to recover it
        (DataStreamer.handleRestartingDatanode)."""
        is_new = self._stage is Stage.PIPELINE_SETUP_CREATE
        return Status.ERROR if is_new else Status.OOB_RESTART

    def _refuse(self, error: Exception) -> None:
        self._writer = None
        log.warning("opWriteBlock %s received exception %s", self.block, reason_of(error))
        if not self._answers:
            return
        status = self._restart_status() if isinstance(error, Restarting) else Status.ERROR
        reply = op_reply(status, f"opWriteBlock {self.block}: {reason_of(error)}")
        # This node names itself as the bad link; otherwise the client would blame the
        # first node of the pipeline.
        reply.firstBadLink = self._peers.own_link
        with self._reply.lock:
            self._reply.send(reply)
        self._stream.discard_until_closed()

    @restated_in("datanode::pipeline_reply::pass")
    def _set_up(self, status: int, bad_link: str) -> bool:
        """Replies to the client with the result of `connect_mirror`; returns False if the pipeline
        is not ready."""
        if not self._answers:
            return True
        with self._reply.lock:
            if self._restarts:
                status, bad_link = self._restart_status(), self._peers.own_link
            reply = op_reply(status, self.mirror_refusal)
            reply.firstBadLink = bad_link
            self._reply.send(reply)
            self._has_replied = True
        if status != Status.SUCCESS:
            self._writer = None
            self._stream.discard_until_closed()
            return False
        return True

    def connect_mirror(self) -> tuple[int, str]:
        """Connects to the next node, if there is one. Returns a status, and the address of the node
        that failed."""
        return self._ask_mirror() or self._mirror_reply()

    def _ask_mirror(self) -> tuple[int, str] | None:
        """Sends the request to the next node, if any. Returns None, or after a failure the status
        and the address of that node."""
        if targets := self._request.targets:
            token = self._request.header.baseHeader.token
            try:
                self.mirror = self._peers.connect(
                    targets[0], len(targets), self._open_mirror, token=token
                )
                self.mirror.send(self._for_mirror())
            except (LinkError, PeerError, RemoteFault) as error:
                return self._give_up_mirror(error)
        return None

    @restated_in("datanode::pipeline_reply::pass")
    def _mirror_reply(self) -> tuple[int, str]:
        if self.mirror is None or not self._answers:
            return Status.SUCCESS, ""
        try:
            reply = self.mirror.message(data_transfer.BlockOpResponseProto)
        except (LinkError, PeerError, RemoteFault) as error:
            return self._give_up_mirror(error)
        self.watch_mirror(lambda: None)
        if reply.status != Status.SUCCESS:
            self.mirror_refusal = reply.message
        return reply.status, reply.firstBadLink or _blamed(reply.status, self._request.targets[0])

    def _give_up_mirror(self, error: Exception) -> tuple[int, str]:
        log.warning("%s: can't connect to the next node of the pipeline: %s", self.block, error)
        is_unreachable = isinstance(error, ConnectFailed) and not is_refusal(error)
        if is_unreachable and self._successor is not None and not self._interrupted:
            self._peers.successors.report_unreachable(self._successor)
        self.close_mirror()
        if not self._client:
            return Status.SUCCESS, ""
        self.mirror_refusal = error.message if isinstance(error, RemoteFault) else ""
        is_stale = isinstance(error, STALE_CREDENTIALS)
        status = Status.ERROR_ACCESS_TOKEN if is_stale else Status.ERROR
        return status, _blamed(status, self._request.targets[0])

    def _for_mirror(self) -> bytes:
        """Encodes the operation for the next node."""
        request = data_transfer.OpWriteBlockProto()
        request.CopyFrom(self._request)
        del request.targets[:1]
        if request.targetStorageTypes:
            request.storageType = request.targetStorageTypes.pop(0)
        if request.targetStorageIds:
            request.storageId = request.targetStorageIds.pop(0)
        request.pinning = request.targetPinnings.pop(0) if request.targetPinnings else False
        return operation(Op.WRITE_BLOCK, request)

    def _receive(self, opened: OpenReplica, first_run: FirstRun | None = None) -> None:
        receiver = BlockReceiver(
            self._replicas,
            opened,
            self._stream,
            self.mirror,
            sent=self._sent,
            answers=self._answers,
            on_forwarded=self._peers.timer_to_last(self._request.targets),
            pace=self._pace,
            is_paced=self._peers.limits.writes.is_limited,
            signals=self._peers.signals,
            packet_bytes_max=self._peers.settings.packet_bytes_max,
        )
        self.watch_mirror(receiver.waiting_since_s)
        self._unanswered_since_s = receiver.unanswered_since_s
        self._blocked_since_s = receiver.blocked_since_s
        before = 0 if first_run else opened.replica.on_disk
        with self._peers.writers.serving(self._stream, self._request, receiver.unanswered_since_s):
            receiver.run(first_run)
        written = max(0, opened.replica.on_disk - before)
        self._peers.activity.wrote(written, local=self._stream.is_local)
        if self._answers:
            return
        if self._stage is Stage.TRANSFER_RBW:
            self._replicas.convert_to_rbw(opened)
        else:
            self._replicas.finalize(opened)
        if self._transfer:
            self._stream.send(delimited(op_reply(Status.SUCCESS)))

    def _pace(self, count: int) -> None:
        limits, check = self._peers.limits, self._stream.check_interrupted
        limits.writes.pace(count, check)
        if not self._client:
            limits.repairs.pace(count, check)

    def _close_recovered(self) -> None:
        self._new_writer()
        self._replicas.recover_close(self.block, self._new_stamp, self._request.minBytesRcvd)
        try:
            self._set_up(*self.connect_mirror())
        finally:
            self.close_mirror()

    def close_mirror(self) -> None:
        self._unwatch_mirror()
        if self.mirror is not None:
            self.mirror.close()
            self.mirror = None


def _blamed(status: int, target: hdfs.DatanodeInfoProto) -> str:
    """Returns the `firstBadLink` for a status of the next node."""
    return "" if status == Status.SUCCESS else f"{target.id.ipAddr}:{target.id.xferPort}"
