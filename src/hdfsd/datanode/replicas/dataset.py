"""Data. The interface between the drivers of a DataNode and its stored replicas.

Everything here may be called from the event loop: calls that touch more than a few inodes of a disk
are coroutines. `ReplicaListener` receives the changes that must be reported to NameNodes, from any
thread, in the order in which they happened.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Protocol

from hdfsd.base.ids import Block, BlockId, GenStamp, NamespaceInfo
from hdfsd.datanode.replicas.block_change import BlockChange
from hdfsd.datanode.replicas.columns import ReplicaListing
from hdfsd.datanode.replicas.replica import Replica
from hdfsd.datanode.replicas.volume_health import VolumeFailure
from hdfsd.protocol.wire.messages import erasure_coding, hdfs

CONCURRENT_RECOVERIES_MAX = 64
"""How many `start_recovery` calls may run at the same time; each may wait for a writer to end."""


@dataclass(frozen=True, slots=True)
class StorageUsage:
    """One volume in a heartbeat; sizes in bytes."""

    storage_id: str
    storage_type: str
    path: str
    capacity: int
    used: int
    remaining: int
    non_dfs_used: int
    reserved: int = 0
    """The space that is reserved for other users of the file system."""
    reserved_for_replicas: int = 0
    """The space that is reserved for replicas being written, beyond what is already in their
    files."""
    replicas: int = 0
    """The number of replicas on the volume, in all block pools."""
    other_pools_used: int = 0
    """The part of `used` that belongs to the DataNode's other block pools."""
    hung_ms: int = 0
    """The time for which the disk has hung, or 0 if it answers."""


@dataclass(frozen=True, slots=True)
class ScanCounts:
    """Blocks that the block scanner has read since the start."""

    verified: int = 0
    failures: int = 0

    def __add__(self, other: ScanCounts) -> ScanCounts:
        return ScanCounts(self.verified + other.verified, self.failures + other.failures)


class ReplicaListener(Protocol):
    """The receiver of replica events. Any thread may call its methods."""

    def replica_changed(self, change: BlockChange) -> None:
        """Reports that a replica was received, is being received, or was deleted."""
        ...

    def replica_corrupt(self, block: Block, storage_id: str, reason: str) -> None:
        """Reports that a replica is corrupt and no longer served (invariant P8)."""
        ...

    def volume_failed(self, failure: VolumeFailure) -> None:
        """Reports that a volume is no longer used; its replicas are lost."""
        ...


class Dataset(Protocol):
    """The replicas of one block pool."""

    @property
    def datanode_uuid(self) -> str:
        """Returns the persistent identity of this DataNode."""
        ...

    @property
    def namespace(self) -> NamespaceInfo | None:
        """Returns the namespace that the volumes belong to, or None before `attach`."""
        ...

    async def attach(self, namespace: NamespaceInfo) -> None:
        """Formats or checks every volume for this namespace and loads its replicas.

        Later calls only check. Raises StorageError when the volumes belong to another cluster.
        """
        ...

    def usage(self) -> list[StorageUsage]:
        """Returns the volumes in use. A NameNode treats a storage that is missing here as
        failed."""
        ...

    def storage_types(self) -> dict[str, str]:
        """Returns the type of each storage in `usage`, without asking the disks."""
        ...

    def failures(self) -> Sequence[VolumeFailure]:
        """Returns the volumes that failed, at start or since."""
        ...

    def replicas(self, storage_id: str) -> list[Replica]:
        """Returns the replicas of a volume, without copies that are still being received
        (TEMPORARY)."""
        ...

    def replicas_by_storage(self) -> Mapping[str, list[Replica] | ReplicaListing]:
        """Returns `replicas` of all volumes at one moment, so that a full block report can't miss a
        replica that moves between them."""
        ...

    def find(self, block_id: BlockId) -> Replica | None: ...

    async def invalidate(self, blocks: Sequence[Block]) -> None:
        """Deletes replicas with exactly these generation stamps, and notifies the listener. They
        leave `replicas_by_storage` at once, however long their disks take (P5)."""
        ...

    async def evict_writers(self, *, for_restart: bool = False) -> None:
        """Ends all writes. With `for_restart`, clients are asked to wait for this DataNode."""
        ...

    async def delete_pool(self, pool_id: str, *, force: bool) -> None:
        """Deletes a block pool that the DataNode does not serve. A pool with blocks is deleted only
        with `force`. Raises IOFault."""
        ...

    async def rolling_upgrade(self, *, in_progress: bool) -> None:
        """Follows the state of a rolling upgrade. While it is in progress, deleted replicas go to
        the trash. Once it is finalized, the trash is deleted in the background. Repeated calls do
        nothing."""
        ...

    async def finalize_upgrade(self) -> None:
        """Deletes the state from before the last upgrade of the NameNode, in the background. Does
        nothing if there is none."""
        ...

    async def no_rolling_upgrade(self) -> None:
        """Restores the replicas in the trash. Call this when the active NameNode knows of no
        rolling upgrade, not even a finalized one, which means that it was rolled back. It will
        delete the replicas that it does not need."""
        ...

    async def start_recovery(self, block: Block, recovery_id: GenStamp) -> Replica | None:
        """Stops the writer; returns None if there is no replica. Raises RemoteFault."""
        ...

    async def update_recovered(
        self, block: Block, recovery_id: GenStamp, new_length: int, new_block_id: BlockId
    ) -> Replica:
        """Ends a recovery: finalizes the replica with the new stamp and length, or a copy of it
        under another block id (truncate with snapshots). Raises RemoteFault."""
        ...


class Copier(Protocol):
    """Sends replicas to other DataNodes, in the background."""

    @property
    def copies_running(self) -> int: ...

    @property
    def transfers_running(self) -> int:
        """Returns the number of data connections, including those for copies (xceiverCount)."""
        ...

    def copy(
        self,
        block: Block,
        targets: Sequence[hdfs.DatanodeInfoProto],
        storage_types: Sequence[int],
        storage_ids: Sequence[str],
    ) -> None:
        """Sends a finalized replica through a pipeline of the targets. Failures are logged; a
        replica that is shorter than the NameNode expects is reported as corrupt."""
        ...


class Reconstructor(Protocol):
    """Rebuilds lost units of block groups, in the background."""

    @property
    def xmits(self) -> int:
        """Returns the number of copies that the running and waiting reconstructions count as."""
        ...

    def submit(self, command: erasure_coding.BlockECReconstructionInfoProto) -> None:
        """Queues a reconstruction. Failures are logged, and the NameNode orders it again."""
        ...
