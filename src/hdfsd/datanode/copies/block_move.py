"""Adapter. Both ends of a move that the balancer or the mover orders.

REPLACE_BLOCK (83) goes to the target, which fetches the replica from a source with COPY_BLOCK (84).
Neither deletes anything: the NameNode does, after the target has reported its durable copy.
Source: Hadoop's DataXceiver.replaceBlock and copyBlock.
"""

from __future__ import annotations

import logging
import time
from collections.abc import Callable
from contextlib import closing

from hdfsd.base.errors import CorruptData, IOFault, RemoteFault
from hdfsd.base.ids import Block
from hdfsd.datanode.namenodes.messages import extended_block_of
from hdfsd.datanode.replicas.hang_rules import WriteRole
from hdfsd.datanode.replicas.replica import check_length, check_movable
from hdfsd.datanode.replicas.space import RAM_DISK
from hdfsd.datanode.transfer.peers import OPERATION_ERRORS, Peers, checksum_of, op_reply, reason_of
from hdfsd.datanode.transfer.sender import BlockSender, Range
from hdfsd.datanode.transfer.stream import ReplicaStream
from hdfsd.datanode.volumes.open_replicas import Writer
from hdfsd.datanode.volumes.store import Store
from hdfsd.datanode.writes.receiver import BlockReceiver
from hdfsd.protocol.wire.messages import data_transfer, hdfs
from hdfsd.protocol.wire.packets import Op, Status, delimited, operation

log = logging.getLogger(__name__)


class BlockPinned(RemoteFault):
    """The refusal to move a replica that its writer has pinned to its DataNode."""

    java_class = "org.apache.hadoop.hdfs.protocol.datatransfer.BlockPinningException"


class BlockMove:
    """One operation of a move. Its methods return whether another operation may follow."""

    def __init__(self, store: Store, peers: Peers, stream: ReplicaStream) -> None:
        self._store = store
        self._peers = peers
        self._limits = peers.limits
        self._stream = stream
        self._reported_s = time.monotonic()
        self._is_sending = False

    # -- the source

    def copy(self, request: data_transfer.OpCopyBlockProto) -> bool:
        """Sends a replica to the target of the move."""
        block = extended_block_of(request.header.block)
        what = f"copy block {block.block_id} to {self._stream.peer}"
        try:
            with self._limits.one_move(what):
                self._send(block, what)
        except OPERATION_ERRORS as error:
            if self._is_sending:
                raise
            self._refuse(f"opCopyBlock {block}", error)
        return False

    def _send(self, block: Block, what: str) -> None:
        snapshot, throttle = self._store.open_for_read(block), self._limits.balancing
        with closing(snapshot.files):
            check_movable(snapshot.replica, block)
            if self._peers.settings.pins_blocks and snapshot.files.is_pinned():
                raise BlockPinned(f"Not able to {what} because it's pinned")
            sender = BlockSender(
                snapshot,
                Range.of(snapshot, 0, snapshot.replica.on_disk),
                with_checksums=True,
                readahead_bytes=self._peers.settings.readahead_bytes,
                throttle=throttle,
                verifies=True,
            )
            self._is_sending = True
            try:
                sender.reply_and_send(self._stream)
            except CorruptData as error:
                self._store.corrupt_replicas.mark(snapshot.replica, str(error))
                raise
        self._peers.activity.read(sender.span.length, local=self._stream.is_local)

    # -- the target

    def replace(self, request: data_transfer.OpReplaceBlockProto) -> bool:
        """Fetches a replica, or moves it between two volumes if this DataNode is the source."""
        block = extended_block_of(request.header.block)
        kind = hdfs.StorageTypeProto.Name(request.storageType)
        try:
            with self._limits.one_move(f"receive block {block.block_id} from {self._stream.peer}"):
                if kind == RAM_DISK:
                    raise IOFault(f"Replica {block} cannot be moved to storageType : {kind}")
                if request.source.id.datanodeUuid == self._store.datanode_uuid:
                    self._store.moves.move(block, kind, request.storageId, self._pace(self._stream))
                else:
                    self._fetch(block, kind, request)
        except OPERATION_ERRORS as error:
            self._refuse(f"opReplaceBlock {block}", error)
            return False
        log.info("moved %s from %s to %s storage", block, request.source.id.hostName, kind)
        self._stream.send(delimited(op_reply(Status.SUCCESS)))
        return True

    def _fetch(self, block: Block, kind: str, request: data_transfer.OpReplaceBlockProto) -> None:
        replicas = self._store.open_replicas
        with closing(self._peers.connect(request.source, 0, token=request.header.token)) as source:
            copy = data_transfer.OpCopyBlockProto(header=request.header)
            source.send(operation(Op.COPY_BLOCK, copy))
            reply = source.message(data_transfer.BlockOpResponseProto)
            if reply.status != Status.SUCCESS:
                error = BlockPinned if reply.status == Status.ERROR_BLOCK_PINNED else IOFault
                raise error(f"copy block {block} from {source.peer} failed: {reply.message}")
            sent = checksum_of(reply.readOpChecksumInfo.checksum)
            opened = replicas.create_temporary(
                block,
                sent,
                Writer(
                    source.interrupt,
                    stop_ms=self._peers.settings.stop_writer_ms,
                    role=lambda: WriteRole.SPARE,
                ),
                storage_type=kind,
                storage_id=request.storageId,
                transfer=False,
            )
            try:
                BlockReceiver(
                    replicas,
                    opened,
                    source,
                    None,
                    sent=sent,
                    answers=False,
                    pace=self._pace(source),
                ).run()
                check_length(opened.replica, block)
                self._peers.activity.wrote(opened.replica.on_disk, local=source.is_local)
                replicas.finalize(opened, request.delHint)
            finally:
                replicas.close(opened)

    def _pace(self, source: ReplicaStream) -> Callable[[int], None]:
        """Returns a function that waits for the bandwidth, and tells the caller twice per socket
        time-out that the move continues."""
        interval_s = self._peers.settings.timeout_ms / 2000

        def check() -> None:
            source.check_interrupted()
            self._stream.check_interrupted()
            if interval_s and time.monotonic() >= self._reported_s + interval_s:
                self._stream.send(delimited(op_reply(Status.IN_PROGRESS)))
                self._reported_s = time.monotonic()

        return lambda count: self._limits.balancing.pace(count, check)

    def _refuse(self, what: str, error: Exception) -> None:
        reason = f"{what} received exception {reason_of(error)}"
        log.info("%s: %s", self._stream.peer, reason)
        status = Status.ERROR_BLOCK_PINNED if isinstance(error, BlockPinned) else Status.ERROR
        self._stream.send(delimited(op_reply(status, reason)))
        self._stream.discard_until_closed()
