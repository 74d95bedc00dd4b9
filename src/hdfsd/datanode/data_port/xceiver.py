"""Adapter. The data port: one thread per connection, which handles one operation after another.

An operation that fails is answered with the reason if its reply has a field for one; a connection
that sends invalid data is closed. Source: Hadoop's DataXceiver.

Until its handshake or its first token is accepted, a connection may send 64 KiB within
`hdfsd.security.handshake.timeout`, and does not count towards `dfs.datanode.max.transfer.threads`.
If such connections exceed a quarter of that limit (at least 64), the oldest one is closed. Without
security, a connection counts among them until its first request has arrived.

After a read whose status has arrived, the connection can take another request for
`dfs.datanode.socket.reuse.keepalive` (4 s). After a write the DataNode closes it.
"""

from __future__ import annotations

import functools
import logging
import socket
import threading
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import closing, nullcontext, suppress
from typing import Any

from hdfsd.base import native
from hdfsd.base.config.replicas.data_port import PROTECTION_KEY, Handshake
from hdfsd.base.errors import (
    ConfigError,
    CorruptData,
    InvalidToken,
    IOFault,
    LinkError,
    PeerError,
    ReplicaNotFound,
)
from hdfsd.base.ids import Address, Block
from hdfsd.base.missing_features import refusal
from hdfsd.base.twins import restated_in
from hdfsd.datanode.copies.block_checksums import group_checksum, replica_checksum
from hdfsd.datanode.copies.block_copy import BlockCopy
from hdfsd.datanode.copies.block_move import BlockMove
from hdfsd.datanode.data_port.admission import Admission
from hdfsd.datanode.data_port.authentication import authenticate, refuse
from hdfsd.datanode.data_port.connection_threads import ConnectionThreads
from hdfsd.datanode.data_port.local_operations import LocalOperations
from hdfsd.datanode.data_port.native_reads import RUN_OPERATIONS, Grants, ReadRuns
from hdfsd.datanode.namenodes.messages import extended_block_of
from hdfsd.datanode.replicas.activity import READ_OPENINGS, SHORT_READS
from hdfsd.datanode.replicas.dataset import Copier
from hdfsd.datanode.replicas.repair_pace import BLOCK_COST_BYTES
from hdfsd.datanode.transfer.op_rights import RIGHTS, base_header, check_request, token_refusal
from hdfsd.datanode.transfer.peers import (
    OPERATION_ERRORS,
    Peers,
    drops_pages,
    op_reply,
    reason_of,
    wall_ms,
)
from hdfsd.datanode.transfer.port_pools import PortPool, PortPools
from hdfsd.datanode.transfer.sender import SHORT_READ_BYTES, BlockSender, Range
from hdfsd.datanode.transfer.stream import ReplicaStream
from hdfsd.datanode.transfer.waiting_writers import DueReply
from hdfsd.datanode.volumes.store import ReplicaSnapshot, Store
from hdfsd.datanode.writes.block_write import BlockWrite
from hdfsd.datanode.writes.native_write import NativeWrite, is_ordinary
from hdfsd.datanode.writes.packet_writer import BadChecksum
from hdfsd.datanode.writes.pipeline import ERROR_CHECKSUM
from hdfsd.protocol.rpc.connection_budget import CONNECTIONS
from hdfsd.protocol.transfer import handshake
from hdfsd.protocol.transfer.hosts import HOSTS, listening_sockets
from hdfsd.protocol.transfer.threads import start_thread
from hdfsd.protocol.wire.messages import data_transfer, hdfs
from hdfsd.protocol.wire.packets import (
    OP_PREFIX_BYTES,
    Op,
    Stage,
    Status,
    delimited,
    split_operation,
)
from hdfsd.protocol.wire.replica_state import ReplicaState

log = logging.getLogger(__name__)
LISTEN_BACKLOG = 1024
TRANSFER_DESCRIPTORS = 3
"""The descriptors of one transfer: its connection, its block file and its checksum file."""
LARGE_BUFFERS_MAX = 16
"""Once this many transfers are running, new ones get small buffers."""
LONG_READ_BYTES = 256 << 10
"""Only reads longer than this are read ahead or leave the page cache, unless the client asks."""
READ_WAIT_ATTEMPTS = 30
READ_WAIT_MS = 100
"""The pause while a read waits for missing bytes. A reader may ask for bytes that have not reached
this node of the pipeline yet."""


OPERATIONS: Mapping[int, str] = {
    Op.READ_BLOCK: "ReadBlockOp",
    Op.WRITE_BLOCK: "WriteBlockOp",
    Op.BLOCK_CHECKSUM: "BlockChecksumOp",
    Op.BLOCK_GROUP_CHECKSUM: "BlockChecksumOp",
    Op.TRANSFER_BLOCK: "TransferBlockOp",
    Op.COPY_BLOCK: "CopyBlockOp",
    Op.REPLACE_BLOCK: "ReplaceBlockOp",
}
"""The name of each operation's metric in DataNodeActivity."""


class XceiverServer(Copier):
    """Accepts data connections, and opens connections that copy replicas to other DataNodes."""

    def __init__(self, store: Store, peers: Peers) -> None:
        """Prepares the port with its first block pool."""
        self.pools = PortPools(PortPool(store, peers))
        self._settings = peers.settings
        self._threads: list[ConnectionThreads] = []
        self._lock = threading.Lock()
        self._connections: Admission[ReplicaStream] = Admission(self._settings.transfers_max)
        self._has_handshake = False
        self._copies = 0
        self._repairs = peers.limits.repairs
        self._repairs.activity = peers.activity
        self._grants = Grants(store, peers) if native.AVAILABLE else None

    def add_pool(self, pool: PortPool) -> None:
        if self._grants is not None:
            self._grants.watch(pool.store)
        self.pools.add(pool)

    def start(self, address: Address) -> Address:
        """Listens; returns the address with its real port. Raises ConfigError."""
        try:
            ips = HOSTS.addresses(address.host)
            listeners = listening_sockets(ips, address.port, LISTEN_BACKLOG)
        except OSError as error:
            raise ConfigError(
                f"dfs.datanode.address: can't listen on {address}: {error.strerror}; "
                "stop what uses the port or choose another one"
            ) from error
        port, security = listeners[0].getsockname()[1], self._settings.security
        self._has_handshake = security.handshake_at(port) is not Handshake.NONE
        if security.levels and not self._has_handshake:
            log.warning(
                "%s has no effect, because clients skip SASL on a port below 1024", PROTECTION_KEY
            )
        self._threads = [ConnectionThreads(listener, self._serve) for listener in listeners]
        for threads in self._threads:
            threads.start()
        return Address(address.host, port)

    def stop(self) -> None:
        """Stops accepting and interrupts every transfer; stopping twice does nothing more."""
        stopping, self._threads = self._threads, []
        for threads in stopping:
            threads.stop()
        with self._lock:
            streams = [*self._connections.admitted, *self._connections.unproven]
        for stream in streams:
            stream.interrupt()

    @property
    def transfers_running(self) -> int:
        # Hadoop counts the accepting thread too, hence the added one. It matters because a NameNode
        # avoids nodes with more than twice the average load: if idle nodes reported 0, it would
        # avoid every busy node of a mostly idle cluster.
        return len(self._connections.admitted) + 1

    @property
    def copies_running(self) -> int:
        return self._copies

    def copy(
        self,
        block: Block,
        targets: Sequence[hdfs.DatanodeInfoProto],
        storage_types: Sequence[int],
        storage_ids: Sequence[str],
        pool: PortPool | None = None,
    ) -> None:
        """Starts a thread that copies a replica to `targets`. `pool` defaults to the first block
        pool."""
        store, peers = pool or self.pools.all[0]

        def count(change: int) -> None:
            # Heartbeats report `_copies`, so it falls last: the stream must be free by then (P18).
            (self._repairs.begin if change > 0 else self._repairs.end)(block.num_bytes)
            with self._lock:
                self._copies += change

        def work() -> None:
            try:
                self._repairs.pace(BLOCK_COST_BYTES)
                copy = BlockCopy(block, targets, storage_types, storage_ids)
                copy.run(store, peers, stage=Stage.PIPELINE_SETUP_CREATE, client="")
                peers.activity.add(BlocksReplicated=1)
                log.info("copied %s to %s", block, ", ".join(t.id.hostName for t in targets))
            except OPERATION_ERRORS as error:
                log.warning("can't copy %s: %s", block, error)
            finally:
                count(-1)

        count(1)
        try:
            start_thread(f"copy-{block.name}", work)
        except RuntimeError as error:
            # The NameNode orders the copy again after its timeout.
            log.error("can't copy %s: %s", block, error)
            count(-1)

    def _serve(self, sock: socket.socket, peer: str) -> None:
        is_crowded = len(self._connections.admitted) >= LARGE_BUFFERS_MAX
        stream = ReplicaStream(sock, peer, self._settings.timeout_ms, is_crowded=is_crowded)
        self.serve(sock, stream)

    def serve(
        self, sock: socket.socket, stream: ReplicaStream, local: LocalOperations | None = None
    ) -> None:
        """Handles a connection until it ends. `local` is given for connections to the domain
        socket, which offer short-circuit reads and skip the SASL handshake because they stay on
        this machine."""
        has_handshake = self._has_handshake and local is None
        is_open = not has_handshake and not self.pools.require_tokens()
        try:
            self._await_proof(stream)
            on_proven = functools.partial(self._admit, stream)
            store, peers = self.pools.all[0]
            xceiver = Xceiver(
                store, peers, stream, on_proven, local, grants=self._grants, pools=self.pools
            )
            if CONNECTIONS.admit(sock, xceiver.idle_ms, stream.interrupt, TRANSFER_DESCRIPTORS):
                xceiver.run(with_handshake=has_handshake, is_open=is_open)
        except LinkError as error:
            log.debug("%s", error)
        except OPERATION_ERRORS as error:
            log.warning("%s: %s", stream.peer, error)
        except Exception:
            log.exception("%s: unexpected error in a data operation", stream.peer)
        finally:
            CONNECTIONS.release(sock)
            with self._lock:
                self._connections.leave(stream)
            stream.close()

    def _await_proof(self, stream: ReplicaStream) -> None:
        with self._lock:
            oldest = self._connections.arrive(stream)
        if oldest is not None:
            log.warning(
                "%s: closed, as too many connections are silent or have to authenticate",
                oldest.peer,
            )
            oldest.interrupt()

    def _admit(self, stream: ReplicaStream) -> None:
        with self._lock:
            self._connections.admit(stream)


class Xceiver:
    """The operations of one connection."""

    def __init__(
        self,
        store: Store,
        peers: Peers,
        stream: ReplicaStream,
        on_proven: Callable[[], None] | None = None,
        local: LocalOperations | None = None,
        *,
        grants: Grants | None = None,
        pools: PortPools | None = None,
    ) -> None:
        """Creates the server of one connection.

        If `on_proven` is given, the peer gets limited time and bytes until it has proven itself by
        a handshake or a valid token. `on_proven` is called at that moment and may raise an error to
        refuse the connection. Each request looks up its block pool in `pools`, whose store and
        peers then replace `store` and `peers`.
        """
        self._pools = pools or PortPools(PortPool(store, peers))
        self._on_proven = on_proven
        self._local = local or LocalOperations(stream)
        self._store = store
        self._peers = peers
        self._settings = peers.settings
        self._stream = stream
        self._idle_since_s: float | None = time.monotonic()
        self._grants = grants
        self._runs: ReadRuns | None = None

    def idle_ms(self) -> int | None:
        """Returns how long the connection has waited for an operation, or None during an
        operation."""
        if (since_s := self._idle_since_s) is None:
            return self._runs.idle_ms() if self._runs else None
        return int((time.monotonic() - since_s) * 1000)

    def run(self, *, with_handshake: bool = False, is_open: bool = False) -> None:
        """Handles operations until one of them or the peer ends the connection, and raises any
        error that ended it. `is_open` means that the port requires neither a handshake nor tokens;
        the peer then has no limits, and its first request counts as proof."""
        if self._on_proven is not None and not is_open:
            self._pools.wait_for_any(self._stream)
            self._stream.restrict(self._settings.security.handshake_ms)
        if with_handshake:
            keys = self._pools.handshake_keys(self._stream)
            wrapping = authenticate(self._stream, self._peers, keys)
            self._mark_proven()
            self._stream.protect(wrapping)
        while True:
            op = self._next_operation()
            if self._on_proven is None:
                self._idle_since_s = None
            self._stream.set_timeouts(self._settings.timeout_ms, self._settings.write_timeout_ms)
            with self._peers.activity.timed(OPERATIONS.get(op, "UnsupportedOp")):
                more = self._dispatch(op)
            if not more or not self._settings.keepalive_ms:
                return
            if self._grants is not None and op in RUN_OPERATIONS and self._stream.is_plain:
                self._run_natively()
            self._idle_since_s = time.monotonic()
            self._stream.set_timeouts(self._settings.keepalive_ms, self._settings.write_timeout_ms)

    def _run_natively(self) -> None:
        """Lets the native extension serve the next reads, until a request needs this class. If the
        extension returns a read whose final status it has not handled, that status is read here."""
        self._idle_since_s = None
        if self._runs is None and self._grants is not None:
            self._runs = ReadRuns(self._grants, self._pools, self._stream, self._local)
        if self._runs is None or (unconfirmed := self._runs.run()) is None:
            return
        read, elapsed_ns = unconfirmed
        began_ns = time.monotonic_ns() - elapsed_ns
        if (
            self._stream.message(data_transfer.ClientReadStatusProto).status
            == Status.ERROR_CHECKSUM
            and (pool := self._pools.find(read.poolId)) is not None
        ):
            self._store, self._peers = pool
            # The extension has closed the files, and the replica may be gone by now.
            with suppress(ReplicaNotFound, CorruptData):
                snapshot = self._store.open_for_read(extended_block_of(read))
                with closing(snapshot.files):
                    self._check_reported(snapshot)
        self._peers.activity.add_duration("ReadBlockOp", time.monotonic_ns() - began_ns)

    @restated_in("datanode::read_runs::serve_one")
    def _next_operation(self) -> int:
        prefix = self._stream.take(OP_PREFIX_BYTES)
        if handshake.MAGIC.startswith(prefix):
            error = handshake.unexpected_magic()
            refuse(self._stream, handshake.refusal(error))
            raise error
        return split_operation(prefix)

    def _mark_proven(self) -> None:
        on_proven, self._on_proven = self._on_proven, None
        if on_proven is not None:
            on_proven()
            if not self._stream.is_plain:
                self._stream.trust()

    @restated_in("datanode::write_requests::parse", "datanode::read_runs::serve_one")
    def _dispatch(self, op: int) -> bool:
        """Handles one operation; returns whether another one may follow."""
        if op == Op.WRITE_BLOCK and native.AVAILABLE and self._write_natively():
            return False
        if op == Op.REQUEST_SHORT_CIRCUIT_SHM:
            return self._share_memory()
        if op == Op.RELEASE_SHORT_CIRCUIT_FDS:
            return self._release_slot()
        if (right := RIGHTS.get(op)) is None:
            return self._unsupported(op)
        request = self._stream.message(right.request)
        pool_id = base_header(request).block.poolId
        pool = self._pools.find(pool_id) or self._pools.wait_for(pool_id, self._stream)
        self._store, self._peers = pool or self._pools.all[0]
        try:
            check_request(self._peers.keys, op, request, now_ms=wall_ms())
        except InvalidToken as error:
            log.warning(
                "Block token verification failed: op=%s, remoteAddress=%s, message=%s",
                Op(op).name,
                self._stream.peer,
                error.message,
            )
            refuse(self._stream, delimited(token_refusal(op, error, self._peers.own_link)))
            return False
        if pool is None:
            self._local.refuse_pool(pool_id)
            return False
        self._idle_since_s = None
        self._mark_proven()
        return _HANDLERS[op](self, request)

    def _unsupported(self, op: int) -> bool:
        name = Op(op).name if op in tuple(Op) else f"operation {op}"
        raise PeerError(refusal(name))

    # -- short-circuit reads

    def _pass_descriptors(self, request: data_transfer.OpRequestShortCircuitAccessProto) -> bool:
        self._local.pass_descriptors(request, self._store)
        return True

    def _share_memory(self) -> bool:
        self._stream.message(data_transfer.ShortCircuitShmRequestProto)
        self._local.share_memory()
        return False

    def _release_slot(self) -> bool:
        request = self._stream.message(data_transfer.ReleaseShortCircuitAccessRequestProto)
        if is_released := self._local.release(request):
            self._mark_proven()  # The slot was registered with a valid token.
        return is_released

    # -- reading

    @restated_in("datanode::read_runs::read")
    def _read_block(self, request: data_transfer.OpReadBlockProto) -> bool:
        block, began_ns = extended_block_of(request.header.baseHeader.block), time.monotonic_ns()
        try:
            snapshot = self._snapshot(block, request.offset + request.len)
        except OPERATION_ERRORS as error:
            return self._reply_error(f"opReadBlock {block} received exception {reason_of(error)}")
        try:
            span = Range.of(snapshot, request.offset, request.len)
        except IOFault as error:
            snapshot.files.close()
            return self._reply_error(f"opReadBlock {block} received exception {reason_of(error)}")
        try:
            sender = BlockSender(
                snapshot,
                span,
                with_checksums=request.sendChecksums,
                readahead_bytes=self._readahead_bytes(request.cachingStrategy, span),
                throttle=self._peers.limits.reads,
            )
            activity, opened_ns = self._peers.activity, time.monotonic_ns()
            sender.reply_and_send(self._stream)
            activity.read(span.length, local=self._stream.is_local)
            more = self._read_status(snapshot)
            # Reads without a client name come from reconstructions, and are left out of these
            # timings.
            if request.header.clientName and span.length > SHORT_READ_BYTES:
                activity.add_duration(READ_OPENINGS, opened_ns - began_ns)
            elif request.header.clientName:
                activity.add_duration(SHORT_READS, time.monotonic_ns() - began_ns)
            return more
        finally:
            is_long = self._settings.drops_read_pages and span.length > LONG_READ_BYTES
            if span.length and drops_pages(request.cachingStrategy, default=is_long):
                snapshot.files.drop_pages(span.start, span.length)
            snapshot.files.close()

    def _readahead_bytes(self, wish: data_transfer.CachingStrategyProto, span: Range) -> int:
        if wish.HasField("readahead"):
            return wish.readahead
        return self._settings.readahead_bytes if span.length > LONG_READ_BYTES else 0

    @restated_in("datanode::read_runs::finish_read")
    def _read_status(self, snapshot: ReplicaSnapshot) -> bool:
        status = self._stream.message(data_transfer.ClientReadStatusProto).status
        if status == ERROR_CHECKSUM:
            self._check_reported(snapshot)
        return True

    def _check_reported(self, snapshot: ReplicaSnapshot) -> None:
        """Verifies a replica for which a client reported a bad checksum. The replica is marked
        corrupt only if the data on this disk is wrong, since the network may be at fault (invariant
        P8)."""
        replica = snapshot.replica
        if replica.state is not ReplicaState.FINALIZED:
            return
        try:
            snapshot.files.verify(replica.on_disk)
        except CorruptData as error:
            log.error("%s", error)
            self._store.corrupt_replicas.mark(replica, str(error))

    def _snapshot(self, block: Block, wanted: int) -> ReplicaSnapshot:
        for _ in range(READ_WAIT_ATTEMPTS):
            snapshot = self._store.open_for_read(block)
            growing = snapshot.replica.state is ReplicaState.RBW
            if snapshot.replica.on_disk >= wanted or not growing:
                return snapshot
            snapshot.files.close()
            time.sleep(READ_WAIT_MS / 1000)
        return self._store.open_for_read(block)

    def _reply_error(self, reason: str, status: int = Status.ERROR) -> bool:
        log.info("%s: %s", self._stream.peer, reason)
        self._stream.send(delimited(op_reply(status, reason)))
        self._stream.discard_until_closed()
        return False

    # -- checksums

    def _block_checksum(self, request: data_transfer.OpBlockChecksumProto) -> bool:
        block = extended_block_of(request.header.block)
        options = request.blockChecksumOptions
        try:
            snapshot = self._snapshot(block, 0)
            try:
                answer = replica_checksum(snapshot, block.num_bytes, options)
            finally:
                snapshot.files.close()
        except (*OPERATION_ERRORS, ValueError) as error:
            return self._reply_error(
                f"opBlockChecksum {block} received exception {reason_of(error)}"
            )
        return self._reply_checksum(answer)

    def _group_checksum(self, request: data_transfer.OpBlockGroupChecksumProto) -> bool:
        try:
            answer = group_checksum(self._peers, request, self._stream.check_interrupted)
        except (*OPERATION_ERRORS, ValueError) as error:
            group = extended_block_of(request.header.block)
            return self._reply_error(
                f"opBlockGroupChecksum {group} received exception {reason_of(error)}",
                Status.ERROR_ACCESS_TOKEN if isinstance(error, InvalidToken) else Status.ERROR,
            )
        return self._reply_checksum(answer)

    def _reply_checksum(self, answer: data_transfer.OpBlockChecksumResponseProto) -> bool:
        reply = op_reply(Status.SUCCESS)
        reply.checksumResponse.CopyFrom(answer)
        self._stream.send(delimited(reply))
        return True

    # -- writing

    def _write_natively(self) -> bool:
        """Handles a write if its request is ordinary, and returns whether it was."""
        stream = self._stream
        stream.await_message(data_transfer.OpWriteBlockProto)
        new = native.extension.NewBlock.parse(stream.view[stream.start : stream.end].tobytes())
        if not (new and (pool := self._pools.find(new.pool_id)) and is_ordinary(new, pool.peers)):
            return False
        stream.start, self._idle_since_s = stream.end, None
        self._mark_proven()
        _run_write(NativeWrite(pool.store.open_replicas, pool.peers, stream, new))
        return True

    @restated_in("datanode::write_requests::parse")
    def _write_block(self, request: data_transfer.OpWriteBlockProto) -> bool:
        write = BlockWrite(self._store.open_replicas, self._peers, self._stream, request)
        is_copy, check = not request.header.clientName, self._stream.check_interrupted
        with self._peers.limits.repairs.one_arrival(check) if is_copy else nullcontext():
            _run_write(write)
        return False

    # -- copies between DataNodes

    def _transfer_block(self, request: data_transfer.OpTransferBlockProto) -> bool:
        """Copies the local replica to a new node, for a client whose pipeline lost one."""
        block = extended_block_of(request.header.baseHeader.block)
        copy = BlockCopy(
            block, request.targets, request.targetStorageTypes, request.targetStorageIds
        )
        due, reply = DueReply(self._stream), op_reply(Status.SUCCESS)
        self._peers.writers.replies[due] = lambda: True
        try:
            replica = self._store.find(block.block_id)
            writing = replica is not None and replica.state is ReplicaState.RBW
            stage = Stage.TRANSFER_RBW if writing else Stage.TRANSFER_FINALIZED
            copy.run(self._store, self._peers, stage=stage, client=request.header.clientName)
        except OPERATION_ERRORS as error:
            reason = f"opTransferBlock {block} received exception {reason_of(error)}"
            log.info("%s: %s", self._stream.peer, reason)
            reply = op_reply(Status.ERROR, reason)
        finally:
            self._peers.writers.replies.pop(due, None)
        with due.lock:
            due.send(reply)
        if reply.status == Status.SUCCESS:
            return True
        self._stream.discard_until_closed()
        return False

    def _copy_block(self, request: data_transfer.OpCopyBlockProto) -> bool:
        return BlockMove(self._store, self._peers, self._stream).copy(request)

    def _replace_block(self, request: data_transfer.OpReplaceBlockProto) -> bool:
        return BlockMove(self._store, self._peers, self._stream).replace(request)


def _run_write(write: BlockWrite) -> None:
    try:
        write.run()
    except BadChecksum as error:
        log.error("%s", error)
    except LinkError as error:
        log.info("%s: %s", write.block, error)


_HANDLERS: Mapping[int, Callable[[Xceiver, Any], bool]] = {
    Op.READ_BLOCK: Xceiver._read_block,
    Op.WRITE_BLOCK: Xceiver._write_block,
    Op.REQUEST_SHORT_CIRCUIT_FDS: Xceiver._pass_descriptors,
    Op.BLOCK_CHECKSUM: Xceiver._block_checksum,
    Op.BLOCK_GROUP_CHECKSUM: Xceiver._group_checksum,
    Op.TRANSFER_BLOCK: Xceiver._transfer_block,
    Op.COPY_BLOCK: Xceiver._copy_block,
    Op.REPLACE_BLOCK: Xceiver._replace_block,
}
