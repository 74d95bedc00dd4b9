"""Adapter. Replicas of this DataNode for its own web server, without a connection."""

from __future__ import annotations

import logging
from collections.abc import Iterator

from hdfsd.base.errors import CorruptData, HdfsdError, IOFault
from hdfsd.datanode.namenodes.messages import extended_block_of
from hdfsd.datanode.transfer.peers import Peers, wall_ms
from hdfsd.datanode.transfer.port_pools import PortPool, PortPools
from hdfsd.datanode.volumes.store import ReplicaSnapshot, Store
from hdfsd.datanode.writes.local_write import LocalWrite
from hdfsd.protocol.security.tokens.block_tokens import AccessMode
from hdfsd.protocol.wire.messages import data_transfer, hdfs
from hdfsd.protocol.wire.replica_state import ReplicaState

log = logging.getLogger(__name__)

PIECE_BYTES = 1 << 20


class LocalBlocks:
    """The implementation of client.datanodes.LocalDataNode."""

    def __init__(self, store: Store, peers: Peers, pools: PortPools | None = None) -> None:
        """Serves the block pool of `store`, or all `pools` if they are given."""
        self.datanode_uuid = store.datanode_uuid
        self._pools = pools or PortPools(PortPool(store, peers))
        self._peers = peers

    def write(self, request: data_transfer.OpWriteBlockProto) -> LocalWrite:
        pool_id = request.header.baseHeader.block.poolId
        if (pool := self._pools.find(pool_id)) is None:
            raise IOFault(f"this DataNode has not registered with a NameNode of {pool_id} yet")
        return LocalWrite(pool.store.open_replicas, pool.peers, request)

    def read(self, block: hdfs.LocatedBlockProto, offset: int) -> Iterator[bytes]:
        """Yields the verified data from `offset` on, or nothing if this DataNode has no finalized
        replica of the block or refuses its token."""
        if (pool := self._pools.find(block.b.poolId)) is None:
            return
        store, keys = pool.store, pool.peers.keys
        try:
            keys.check_access(block.blockToken, block.b, AccessMode.READ, now_ms=wall_ms())
            snapshot = store.open_for_read(extended_block_of(block.b))
        except (HdfsdError, OSError) as error:
            log.debug("%s is read from a DataNode's port: %s", block.b.blockId, error)
            return
        try:
            replica = snapshot.replica
            if replica.state is ReplicaState.FINALIZED and replica.on_disk >= block.b.numBytes:
                yield from self._counted(_verified(snapshot, offset, block.b.numBytes))
        except CorruptData as error:
            log.error("%s", error)
            store.corrupt_replicas.mark(snapshot.replica, str(error))
        except OSError as error:
            log.error("%s: %s", snapshot.files.path, error)
        finally:
            snapshot.files.close()

    def _counted(self, pieces: Iterator[bytes]) -> Iterator[bytes]:
        """Passes the pieces on and counts their bytes, even if the reader stops early."""
        size = 0
        try:
            for piece in pieces:
                self._peers.limits.reads.pace(len(piece))
                size += len(piece)
                yield piece
        finally:
            self._peers.activity.read(size, local=True)


def _verified(snapshot: ReplicaSnapshot, offset: int, end: int) -> Iterator[bytes]:
    """Yields the verified bytes from `offset` to `end`. Whole chunks are read for the
    verification."""
    files, checksum = snapshot.files, snapshot.files.checksum
    at = checksum.chunk_start(offset)
    step = max(checksum.bytes_per_checksum, checksum.chunk_start(PIECE_BYTES))
    whole_end = min(
        snapshot.replica.on_disk, checksum.chunk_count(end) * checksum.bytes_per_checksum
    )
    while at < end:
        count = min(step, whole_end - at)
        data = files.read_verified(at, count)
        if at < offset or at + count > end:
            data = data[max(0, offset - at) : end - at]
        yield data
        at += count
