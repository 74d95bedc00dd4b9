"""Adapter. Lets the extension serve a connection's short reads and short-circuit operations.

Every system call of an operation would hand the GIL to another thread, so the extension makes them
all. It takes the GIL once per request, for the decisions of this module, and not at all for a read
whose block and token were granted a moment ago. It leaves everything unusual to `xceiver`, which
defines the behaviour.

A grant lasts for 500 ms, so new settings may lag by that time. The files are opened for each
request, so a lost or shortened file is noticed at once.
"""

from __future__ import annotations

import errno
import os
from typing import NamedTuple

from hdfsd.base import native
from hdfsd.base.errors import HdfsdError, LinkError
from hdfsd.datanode.data_port.local_operations import LocalOperations
from hdfsd.datanode.namenodes.messages import extended_block_of
from hdfsd.datanode.replicas.activity import SHORT_READS
from hdfsd.datanode.transfer.peers import Peers, wall_ms
from hdfsd.datanode.transfer.port_pools import PortPools
from hdfsd.datanode.transfer.sender import SHORT_READ_BYTES
from hdfsd.datanode.transfer.stream import ReplicaStream
from hdfsd.datanode.volumes.store import Store
from hdfsd.protocol.security.tokens.block_tokens import AccessMode
from hdfsd.protocol.wire.messages import data_transfer, hdfs
from hdfsd.protocol.wire.packets import Op, parse

RUN_OPERATIONS = (Op.READ_BLOCK, Op.REQUEST_SHORT_CIRCUIT_FDS, Op.RELEASE_SHORT_CIRCUIT_FDS)
GRANT_MS = 500
"""How long a decision on a block and a token is reused. New settings apply after this time. The
token must be valid throughout, and a change of any finalized replica ends it at once."""
_Replica = tuple[str, str, int]


class Rules(NamedTuple):
    """The limits of one run. A timeout of 0 means no limit."""

    idle_ms: int
    timeout_ms: int
    read_bytes_max: int
    grant_ms: int
    is_local: bool


class Outcome(NamedTuple):
    """The result of one run."""

    unused: tuple[int, int]
    """The start and end of the unused bytes in the receive buffer."""
    op: int
    """The operation that the run has begun but not completed, or 0."""
    request: bytes
    elapsed_ns: int
    errno: int
    """The error of the socket, or 0."""


class Grants:
    """The decisions and counters that the runs of all connections share."""

    def __init__(self, store: Store, peers: Peers) -> None:
        self.native = native.extension.ReadGrants()
        self._activity = peers.activity
        self.watch(store)
        peers.activity.collect = self._collect

    def watch(self, store: Store) -> None:
        """Ends all grants whenever a finalized replica of this store changes."""
        store.watch_finalized(lambda block_id: self.native.revoke())

    def _collect(self) -> None:
        counts = self.native.take_counts()
        self._activity.add(
            BlocksRead=counts["local_reads"] + counts["remote_reads"],
            BytesRead=counts["local_bytes"] + counts["remote_bytes"],
            ReadsFromLocalClient=counts["local_reads"],
            ReadsFromRemoteClient=counts["remote_reads"],
            RemoteBytesRead=counts["remote_bytes"],
            BlocksGetLocalPathInfo=counts["descriptors"],
        )
        if counts["operations"]:
            self._activity.add_duration("ReadBlockOp", counts["duration_ns"], counts["operations"])
            self._activity.add_duration(SHORT_READS, counts["duration_ns"], counts["operations"])


class ReadRuns:
    """The runs of one plain connection whose peer is trusted."""

    def __init__(
        self,
        grants: Grants,
        pools: PortPools,
        stream: ReplicaStream,
        local: LocalOperations,
    ) -> None:
        self._native = native.extension.ReadRuns(grants.native)
        self._pools = pools
        self._peers = pools.all[0].peers
        """The source of the settings and limits, which all block pools share."""
        self._stream = stream
        self._local = local

    def idle_ms(self) -> int | None:
        """Returns how long a run has waited for a request, or None if it does not wait for one."""
        return self._native.idle_ms()

    def run(self) -> tuple[hdfs.ExtendedBlockProto, int] | None:
        """Serves requests until one is left to the caller. If the caller must receive the status of
        a read first, this returns its block and its duration so far. Raises LinkError."""
        stream, settings = self._stream, self._peers.settings
        rules = Rules(
            settings.keepalive_ms, settings.timeout_ms, SHORT_READ_BYTES, GRANT_MS, stream.is_local
        )
        connection = stream.fileno(), stream.view, stream.start, stream.end
        outcome = Outcome(**self._native.run(rules, connection, self))
        stream.start, stream.end = outcome.unused
        waited_ms = settings.timeout_ms if outcome.op else settings.keepalive_ms
        stream.set_timeouts(waited_ms, settings.write_timeout_ms)
        if outcome.op == Op.REQUEST_SHORT_CIRCUIT_FDS:
            self._local.abandon(
                parse(data_transfer.OpRequestShortCircuitAccessProto, outcome.request)
            )
        if outcome.errno == errno.ETIMEDOUT:
            raise stream.silence()
        if outcome.errno == errno.EAGAIN:
            raise stream.stalled()
        if outcome.errno:
            raise LinkError(f"{stream.peer}: {os.strerror(outcome.errno)}")
        if outcome.op != Op.READ_BLOCK:
            return None
        request = parse(data_transfer.OpReadBlockProto, outcome.request)
        return request.header.baseHeader.block, outcome.elapsed_ns

    # -- called by the extension; after a refusal, `xceiver` meets the same error and reports it

    def grant_read(self, body: bytes) -> _Replica | None:
        if self._peers.limits.reads.is_limited():
            return None
        try:
            header = parse(data_transfer.OpReadBlockProto, body).header.baseHeader
            store = self._permitted(header)
        except HdfsdError:
            return None
        return None if store is None else store.finalized_files(extended_block_of(header.block))

    def grant_descriptors(self, body: bytes) -> tuple[_Replica, bool] | None:
        """Registers the slot, and returns the replica and whether the client sends a receipt."""
        try:
            request = parse(data_transfer.OpRequestShortCircuitAccessProto, body)
            store = self._permitted(request.header)
            # The slot comes first, so that it misses no change of the replica.
            if store is None or not self._local.try_register(request, store):
                return None
        except HdfsdError:
            return None
        replica = store.finalized_files(extended_block_of(request.header.block))
        return None if replica is None else (replica, request.supportsReceiptVerification)

    def release(self, body: bytes) -> bool:
        try:
            request = parse(data_transfer.ReleaseShortCircuitAccessRequestProto, body)
            return self._local.try_release(request)
        except HdfsdError:
            return False

    def _permitted(self, header: data_transfer.BaseHeaderProto) -> Store | None:
        """Returns the store of the block if the extension may serve the block to the bearer of this
        token on any connection. Raises InvalidToken."""
        if (pool := self._pools.find(header.block.poolId)) is None:
            return None
        store, peers = pool
        if peers.watch is not None and peers.watch.settings.disk_percentage > 0:
            return None
        end_ms = wall_ms() + GRANT_MS
        peers.keys.check_access(header.token, header.block, AccessMode.READ, now_ms=end_ms)
        return store
