"""Adapter. The operations that pass descriptors to a client and manage its shared memory.

Source: Hadoop's DataXceiver.

The domain socket takes block tokens, but no SASL. Operation 87 passes the block file and the meta
file with one byte; if that is 1, the client must confirm, or its slot is freed. Unlike in Hadoop, a
replica that is not finalized is refused, because its last checksum changes. Operation 89 passes a
segment of 8 KiB, which lasts until the connection ends. At the limit of segments the connection is
closed, because a Java client would ask again at once.
"""

from __future__ import annotations

import logging
import socket
from collections.abc import Sequence
from contextlib import ExitStack, closing, suppress

from hdfsd.base.config.replicas.data_port import SOCKET_PATH_KEY
from hdfsd.base.errors import InvalidRequest, IOFault, LinkError
from hdfsd.base.ids import BlockId
from hdfsd.base.twins import restated_in
from hdfsd.datanode.data_port.local_operations import LocalOperations
from hdfsd.datanode.namenodes.messages import extended_block_of
from hdfsd.datanode.replicas.activity import Activity
from hdfsd.datanode.short_circuit.segments import Segments
from hdfsd.datanode.short_circuit.slots import SegmentId, SlotId
from hdfsd.datanode.transfer.peers import OPERATION_ERRORS, op_reply, reason_of
from hdfsd.datanode.transfer.stream import ReplicaStream
from hdfsd.datanode.volumes.store import Store
from hdfsd.protocol.wire.checksum import META_VERSION
from hdfsd.protocol.wire.integers import int64
from hdfsd.protocol.wire.messages import data_transfer
from hdfsd.protocol.wire.packets import Status
from hdfsd.protocol.wire.replica_state import ReplicaState

log = logging.getLogger(__name__)


class DomainStream(ReplicaStream):
    """A connection to the domain socket."""

    __slots__ = ()
    IS_TCP = False

    @property
    def is_local(self) -> bool:
        return True

    @property
    def connection(self) -> socket.socket:
        return self._sock

    def send_descriptors(self, descriptors: Sequence[int], payload: int = 0) -> None:
        """Sends descriptors with one byte. Raises LinkError."""
        try:
            socket.send_fds(self._sock, [bytes([payload])], descriptors)
        except OSError as error:
            raise LinkError(f"{self.peer}: {error}") from error


class DomainOperations(LocalOperations):
    """The short-circuit operations of one connection to the domain socket."""

    _stream: DomainStream

    def __init__(self, stream: DomainStream, segments: Segments | None, activity: Activity) -> None:
        """`segments` is None if the socket is only for ordinary data operations."""
        super().__init__(stream)
        self._segments = segments
        self._activity = activity

    def refuse_pool(self, pool_id: str) -> None:
        """Raises IOFault. The DataNodes of two nameservices may be given the same path."""
        raise IOFault(
            f"a client asks for the block pool {pool_id!r}, which is not this DataNode's;"
            f" write _PORT in {SOCKET_PATH_KEY} to give each DataNode its own socket"
        )

    @restated_in("datanode::read_runs::decide")
    def pass_descriptors(
        self, request: data_transfer.OpRequestShortCircuitAccessProto, store: Store
    ) -> None:
        if self._segments is None:
            self._reply(op_reply(Status.ERROR_UNSUPPORTED, _DISABLED))
            return
        if request.maxVersion < META_VERSION:
            reason = (
                "Your client is too old to read this block!  Its format version is"
                f" {META_VERSION}, but the highest format version you can read is"
                f" {request.maxVersion}"
            )
            self._reply(_versioned(Status.ERROR_UNSUPPORTED, reason))
            return
        block = extended_block_of(request.header.block)
        with ExitStack() as unless_received:
            try:
                if request.HasField("slotId"):
                    # The slot comes first, so that it misses no change of the opened replica.
                    slot = _slot_of(request.slotId)
                    self._segments.register(slot, (store, block.block_id))
                    unless_received.callback(_abandon, self._segments, slot)
                snapshot = store.open_for_read(block)
            except OPERATION_ERRORS as error:
                log.info(
                    "%s: can't pass the descriptors of %s: %s", self._stream.peer, block, error
                )
                self._reply(op_reply(Status.ERROR, reason_of(error)))
                return
            with closing(snapshot.files) as files:
                if snapshot.replica.state is not ReplicaState.FINALIZED:
                    # A Java client would report the changing last chunk as corrupt.
                    self._reply(op_reply(Status.ERROR, f"the replica of {block} is not finalized"))
                    return
                self._activity.add(BlocksGetLocalPathInfo=1)
                self._reply(_versioned(Status.SUCCESS))
                wants_receipt = request.supportsReceiptVerification
                self._stream.send_descriptors([files.data, files.meta], int(wants_receipt))
            if wants_receipt:
                self._stream.take(1)
            unless_received.pop_all()

    def share_memory(self) -> None:
        reply = data_transfer.ShortCircuitShmResponseProto
        if self._segments is None:
            self._reply(reply(status=Status.ERROR_UNSUPPORTED, error=_DISABLED))
            return
        with ExitStack() as stack:
            try:
                made, descriptor = stack.enter_context(
                    self._segments.create(self._stream.connection)
                )
            except OPERATION_ERRORS as error:
                reason = f"Failed to create shared file descriptor: {reason_of(error)}"
                log.warning("%s: %s", self._stream.peer, reason)
                self._reply(reply(status=Status.ERROR, error=reason))
                return
            segment_id = data_transfer.ShortCircuitShmIdProto(hi=made.hi, lo=made.lo)
            self._reply(reply(status=Status.SUCCESS, id=segment_id))
            self._stream.send_descriptors([descriptor])

    @restated_in("datanode::read_runs::decide")
    def release(self, request: data_transfer.ReleaseShortCircuitAccessRequestProto) -> bool:
        reply = data_transfer.ReleaseShortCircuitAccessResponseProto
        if self._segments is None:
            self._reply(reply(status=Status.ERROR_UNSUPPORTED, error=_DISABLED))
            return False
        try:
            self._segments.release(_slot_of(request.slotId))
        except InvalidRequest as error:
            self._reply(reply(status=Status.ERROR_INVALID, error=error.message))
            return False
        self._reply(reply(status=Status.SUCCESS))
        return True

    def try_register(
        self, request: data_transfer.OpRequestShortCircuitAccessProto, store: Store
    ) -> bool:
        if self._segments is None or request.maxVersion < META_VERSION:
            return False
        if request.HasField("slotId"):
            block_id = BlockId(int64(request.header.block.blockId))
            self._segments.register(_slot_of(request.slotId), (store, block_id))
        return True

    def abandon(self, request: data_transfer.OpRequestShortCircuitAccessProto) -> None:
        if self._segments is not None and request.HasField("slotId"):
            _abandon(self._segments, _slot_of(request.slotId))

    def try_release(self, request: data_transfer.ReleaseShortCircuitAccessRequestProto) -> bool:
        if self._segments is None:
            return False
        self._segments.release(_slot_of(request.slotId))
        return True


_DISABLED = "File descriptor passing was not configured (dfs.client.read.shortcircuit)."


def _versioned(status: int, reason: str = "") -> data_transfer.BlockOpResponseProto:
    reply = op_reply(status, reason)
    reply.shortCircuitAccessVersion = META_VERSION
    return reply


def _slot_of(slot: data_transfer.ShortCircuitShmSlotProto) -> SlotId:
    return SlotId(SegmentId(slot.shmId.hi, slot.shmId.lo), slot.slotIdx)


def _abandon(segments: Segments, slot: SlotId) -> None:
    with suppress(InvalidRequest):  # The segment of a client that has died is gone already.
        segments.release(slot)
