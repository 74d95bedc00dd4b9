"""Core. The registry of DataNodes and storages: registration, liveness, staleness, free space.

Behaviour: Hadoop's DatanodeManager, HeartbeatManager, DatanodeDescriptor, DatanodeStorageInfo.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from itertools import islice
from typing import Any

from hdfsd.base.config.replicas.blocks import BlockSettings
from hdfsd.base.config.second_replica import pipeline_min
from hdfsd.base.config.sizes import ORDINARY, Sizes
from hdfsd.base.containers.paged_dict import PagedDict
from hdfsd.base.delays import Delays
from hdfsd.base.errors import UnregisteredNode
from hdfsd.base.ids import BlockId, NamespaceInfo
from hdfsd.namenode.blocks.call_order import Origin
from hdfsd.namenode.blocks.events import NODE_RETURNED, STORAGE_FAILED, Events
from hdfsd.namenode.blocks.node_index import ROOMY_BYTES, Entry, NodeIndex
from hdfsd.namenode.blocks.queues.deletions import Deletions
from hdfsd.namenode.blocks.queues.packed_deletions import Deletion
from hdfsd.namenode.blocks.rowset import RowSet
from hdfsd.namenode.blocks.topology.racks import DEFAULT_RACK, Racks
from hdfsd.protocol.wire.integers import int32
from hdfsd.protocol.wire.messages import datanode, hdfs
from hdfsd.protocol.wire.storage_policies import DISK, NVDIMM, RAM_DISK

CLIENT_IDLE_MS = 10_000
"""ipc.client.connection.maxidletime of a DataNode that has not set it."""
EXCLUSION_MS = 600_000
"""How long clients avoid a DataNode that has failed them, by default."""
SCHEDULED_ROLL_MS = 600_000
"""Scheduled writes that are never reported are dropped after one to two of these intervals."""
WAITS_KEPT = 64
"""The number of a DataNode's waits that are remembered. A report may have one for each volume."""
MAINTENANCE = (
    hdfs.DatanodeInfoProto.ENTERING_MAINTENANCE,
    hdfs.DatanodeInfoProto.IN_MAINTENANCE,
)


class Scan(RowSet):
    """The state of a full block report of one storage while the NameNode processes it.

    The set holds the rows of the blocks that the report, or a newer message, has found on the
    storage. At the end, the storage's replicas of all other blocks are removed from the block map.

    The NameNode serves other calls between the steps of a report, so the report can become
    outdated. A failover, a failure of the storage and an incremental report are recorded in the
    attributes below. A new registration or another full report replaces `Storage.scan`, which
    aborts this report.
    """

    __slots__ = ("has_failed", "is_fresh", "last_message", "newer_ids")

    def __init__(self, *, is_fresh: bool = False, last_message: int = 0) -> None:
        super().__init__()
        self.is_fresh = is_fresh
        """Whether the DataNode knew of this NameNode's last failover when it made the report."""
        self.last_message = last_message
        """The number of the last queued message that is older than the report."""
        self.has_failed = False
        """Whether the storage has failed since, even if it has come back."""
        self.newer_ids: set[int] = set()
        """The blocks that newer incremental reports have named."""


class Storage:
    """One volume of one DataNode; `index` is its number in block rows."""

    __slots__ = (
        "block_pool_used",
        "capacity",
        "contents_stale",
        "deleted_replicas",
        "dfs_used",
        "failed",
        "has_skipped_report",
        "heartbeat_since_failover",
        "index",
        "mount",
        "node",
        "non_dfs_used",
        "read_only",
        "remaining",
        "report_count",
        "rows",
        "scan",
        "storage_id",
        "storage_type",
    )

    def __init__(self, index: int, node: DataNode, proto: hdfs.DatanodeStorageProto) -> None:
        self.index = index
        self.node = node
        self.storage_id = proto.storageUuid
        self.storage_type: hdfs.StorageTypeProto = proto.storageType
        self.read_only = proto.state == hdfs.DatanodeStorageProto.READ_ONLY_SHARED
        self.failed = False
        self.capacity = self.dfs_used = self.remaining = 0
        self.block_pool_used = self.non_dfs_used = 0
        self.mount = ""
        self.rows = RowSet()
        self.scan: Scan | None = None
        self.deleted_replicas: PagedDict[Deletion] = PagedDict()
        """Replicas of deleted blocks and outdated replicas, which were found while this NameNode
        gave no commands. If no other NameNode has deleted them, this one will."""
        self.report_count = 0
        self.has_skipped_report = False
        """Whether the NameNode ignored this storage's last full report because the storage was
        marked as failed. The report of a repaired disk can arrive before the heartbeat that lists
        the disk as healthy. That heartbeat then makes the DataNode register and report again."""
        self.contents_stale = True
        """Whether there has been no full report since this NameNode became active (P5). The
        previous active NameNode may have had replicas on this storage deleted already
        (blockContentsStale)."""
        self.heartbeat_since_failover = False

    @property
    def is_lost(self) -> bool:
        """Whether the storage has failed or its DataNode is dead. No replica on such a storage may
        be added to the block map. A background job removes the storage's replicas in a single pass,
        so a replica that is added during or after that pass could count as live forever."""
        return self.failed or not self.node.alive

    def update(self, report: hdfs.StorageReportProto, *, is_lifeline: bool = False) -> None:
        self.capacity = report.capacity
        self.dfs_used = report.dfsUsed
        self.remaining = report.remaining
        self.block_pool_used = report.blockPoolUsed
        # Older DataNodes do not send nonDfsUsed (PBHelperClient.convert).
        self.non_dfs_used = (
            report.nonDfsUsed
            if report.HasField("nonDfsUsed")
            else max(0, report.capacity - report.dfsUsed - report.remaining)
        )
        self.mount = report.mount
        self.failed = report.failed
        # The reply to a lifeline does not tell the DataNode which NameNode is active.
        self.heartbeat_since_failover |= not is_lifeline

    def clear_statistics(self) -> None:
        """Resets the figures of a dead node's storage (DatanodeDescriptor.resetBlocks)."""
        self.capacity = self.dfs_used = self.remaining = 0
        self.block_pool_used = self.non_dfs_used = 0

    def stale_after_failover(self) -> None:
        self.heartbeat_since_failover = False
        self.contents_stale = True
        if self.scan is not None:
            self.scan.is_fresh = False

    def want_report_if_stale(self) -> None:
        """Requests a full report, once, if the last one was made before the failover."""
        if self.contents_stale and self.report_count and not self.node.report_asked:
            self.node.report_wanted = True

    def reported(self) -> None:
        """Call this after a full report was processed completely."""
        if self.scan.is_fresh if self.scan is not None else self.heartbeat_since_failover:
            self.contents_stale = False
        self.scan = None
        self.report_count += 1

    def __str__(self) -> str:
        return f"{self.node.xfer_address}[{self.storage_id}]"


@dataclass(frozen=True, slots=True)
class Transfer:
    """A block that a node must copy to others."""

    block_id: BlockId
    targets: tuple[Storage, ...]
    is_urgent: bool = False
    """Whether the node has the last replica. Such copies are at the front of its queue."""


@dataclass(frozen=True, slots=True)
class Reconstruction:
    """The units of a block group that a node must compute from others."""

    group_id: BlockId
    sources: Mapping[int, DataNode]
    """The node to read each unit from, by index, in the order of preference."""
    targets: Mapping[int, Storage]
    """The storage for each new unit, by index."""
    is_urgent: bool = False
    """Whether one more loss would destroy the group. Such tasks are at the front of the queue."""


def urgent_in(orders: deque[Transfer] | deque[Reconstruction]) -> int:
    return sum(order.is_urgent for order in orders)


class DataNode:
    """One registered DataNode: identity, statistics, and the work that waits for its heartbeat."""

    __slots__ = (
        "admin_state",
        "alive",
        "balancer_bandwidth",
        "cache_capacity",
        "cache_used",
        "capacity_lost",
        "connected",
        "disallowed",
        "dropped_deletions",
        "failed_locations",
        "failed_volumes",
        "host",
        "in_service",
        "info",
        "info_bytes",
        "info_port",
        "info_secure_port",
        "invalidate",
        "ip",
        "ipc_port",
        "last_call",
        "last_report_ms",
        "last_report_wall_ms",
        "last_update_ms",
        "last_update_wall_ms",
        "last_volume_failure_wall_ms",
        "link",
        "location",
        "must_register",
        "open_reports",
        "placed",
        "quiet",
        "quiet_ms",
        "reconstructions",
        "recoveries",
        "registrations",
        "report_asked",
        "report_wanted",
        "reports_begun",
        "scheduled_now",
        "scheduled_rolled_ms",
        "scheduled_then",
        "software_version",
        "stopped_ms",
        "stopping",
        "storages",
        "suspect",
        "transfers",
        "upgrade_domain",
        "uuid",
        "waits",
        "xceivers",
        "xfer_port",
        "xmits",
    )

    def __init__(self, uuid: str, sizes: Sizes = ORDINARY) -> None:
        self.uuid = uuid
        self.ip = self.host = ""
        self.xfer_port = self.info_port = self.info_secure_port = self.ipc_port = 0
        self.software_version = ""
        self.location = DEFAULT_RACK
        self.storages: dict[str, Storage] = {}
        self.alive = False
        self.connected = False
        """Whether the connection of its last heartbeat or registration is open, as far as known."""
        self.link: object = None
        """The connection of its last heartbeat or registration. It is compared by identity."""
        self.last_call: Origin | None = None
        """The origin of its last accepted registration, heartbeat or report."""
        self.must_register = False
        self.stopping = False
        """Whether it has announced its stop and has not registered since."""
        self.stopped_ms: int | None = None
        """The time at which it last announced a stop."""
        self.suspect = False
        """Whether it seems lost or frozen (blocks.manager_parts.suspicion)."""
        self.quiet = False
        """Whether its pulses or the answers to probes are missing, even if that does not make it
        suspect. A pipeline may then have lost it."""
        self.quiet_ms: int | None = None
        """The last time at which it was quiet."""
        self.admin_state: hdfs.DatanodeInfoProto.AdminState = hdfs.DatanodeInfoProto.NORMAL
        """Whether it is leaving the cluster (blocks.decommission)."""
        self.in_service = True
        """Whether `admin_state` is NORMAL: the node gets new blocks, and its replicas count. This
        is a separate field, because every evaluation of a block reads it."""
        self.upgrade_domain = ""
        """The upgrade domain from the list of DataNodes."""
        self.placed = "", ""
        """The rack and upgrade domain that the registry knows of (`node_changed`)."""
        self.disallowed = False
        """Whether it has been taken off the list of DataNodes; its next heartbeat is refused."""
        self.balancer_bandwidth = 0
        """A new bandwidth limit to send with the next heartbeat reply; 0 if there is none."""
        self.registrations = 0
        """The number of registrations; a report that began before the last one is dropped."""
        self.report_wanted = self.report_asked = False
        """Whether work waits for a full report of a stale storage, and whether the report was
        requested (once per failover)."""
        self.last_update_ms = self.last_update_wall_ms = 0
        self.last_report_ms = self.last_report_wall_ms = 0
        self.reports_begun = 0
        """The number of its full and incremental reports so far."""
        self.open_reports = 0
        """The number of its long reports that this NameNode has not answered yet."""
        self.waits = Delays(WAITS_KEPT)
        """The periods with such reports. Hadoop's DataNode sends nothing else in them."""
        self.xceivers = self.xmits = self.failed_volumes = 0
        self.capacity_lost = 0
        """The capacity of the failed volumes, as reported by the DataNode."""
        self.failed_locations: tuple[str, ...] = ()
        self.last_volume_failure_wall_ms = 0
        self.cache_capacity = self.cache_used = 0
        self.scheduled_now, self.scheduled_then = _per_type(), _per_type()
        self.scheduled_rolled_ms = 0
        self.transfers: deque[Transfer] = deque()
        self.reconstructions: deque[Reconstruction] = deque()
        self.info: hdfs.DatanodeInfoProto | None = None
        """The node's description for clients, as of its last heartbeat; None until it is needed."""
        self.info_bytes = b""
        """The serialised `info`. It is valid only while that is not None."""
        self.recoveries: dict[BlockId, None] = {}
        self.invalidate = Deletions(sizes)
        self.dropped_deletions = False
        """Whether this NameNode has lost the active role with unfinished deletions for the node,
        and has got no full report since, which would show what is left of them."""

    @property
    def xfer_address(self) -> str:
        return f"{self.ip}:{self.xfer_port}"

    @property
    def domain(self) -> str:
        """The upgrade domain. A node without one forms a domain of its own."""
        return self.upgrade_domain or self.xfer_address

    def set_admin_state(self, state: hdfs.DatanodeInfoProto.AdminState) -> None:
        self.admin_state = state
        self.in_service = state == hdfs.DatanodeInfoProto.NORMAL
        self.info = None

    @property
    def in_maintenance(self) -> bool:
        """Whether its replicas count although it may be switched off."""
        return not self.in_service and self.admin_state == hdfs.DatanodeInfoProto.IN_MAINTENANCE

    @property
    def registered(self) -> bool:
        return self.alive and not self.must_register

    @property
    def has_reported(self) -> bool:
        """Whether every working storage has sent a full report since the node registered."""
        storages = self.storages.values()
        return bool(storages) and all(one.report_count or one.failed for one in storages)

    @property
    def has_reported_since_failover(self) -> bool:
        """Works like `has_reported`, but counts no report that was made before a failover."""
        storages = self.storages.values()
        return self.has_reported and all(one.failed or not one.contents_stale for one in storages)

    @property
    def scheduled(self) -> int:
        """The number of blocks on their way to this node (getBlocksScheduled)."""
        return sum(self.scheduled_now) + sum(self.scheduled_then)

    def scheduled_on(self, storage_type: int) -> int:
        return self.scheduled_now[storage_type] + self.scheduled_then[storage_type]

    @property
    def used_percent(self) -> float:
        """The share of the capacity that replicas occupy (getDfsUsedPercent)."""
        used = capacity = 0
        for storage in self.storages.values():
            used += storage.dfs_used
            capacity += storage.capacity
        return 100 * used / capacity if capacity else 100

    def writable(self) -> list[Storage]:
        return [s for s in self.storages.values() if not (s.failed or s.read_only)]

    @property
    def num_blocks(self) -> int:
        return sum(storage.rows.count for storage in self.storages.values())

    def block_scheduled(self, storage_type: int = DISK) -> None:
        self.scheduled_now[storage_type] += 1

    def block_arrived(self, storage_type: int = DISK) -> None:
        """Call this when a scheduled block has arrived
        (DatanodeDescriptor.decrementBlocksScheduled)."""
        if storage_type == RAM_DISK:
            storage_type = DISK  # The DataNode has used its memory in place of the chosen disk.
        if self.scheduled_then[storage_type]:
            self.scheduled_then[storage_type] -= 1
        elif self.scheduled_now[storage_type]:
            self.scheduled_now[storage_type] -= 1

    def roll_scheduled(self, now_ms: int) -> None:
        if now_ms - self.scheduled_rolled_ms >= SCHEDULED_ROLL_MS:
            self.scheduled_then, self.scheduled_now = self.scheduled_now, _per_type()
            self.scheduled_rolled_ms = now_ms

    @property
    def urgent_count(self) -> int:
        """The number of queued orders for blocks and groups that one more loss would destroy."""
        return urgent_in(self.transfers) + urgent_in(self.reconstructions)

    def queue_order(self, order: Transfer | Reconstruction) -> None:
        """Queues an order. An urgent order overtakes all that are not urgent."""
        queue: deque[Any] = self.transfers if isinstance(order, Transfer) else self.reconstructions
        queue.insert(urgent_in(queue) if order.is_urgent else len(queue), order)

    def report_began(self, now_ms: int) -> None:
        if not self.open_reports:
            self.waits.begin(now_ms)
        self.open_reports += 1

    def report_ended(self, now_ms: int) -> None:
        self.open_reports -= 1
        if not self.open_reports:
            self.waits.end(now_ms)

    def cancel_work(self) -> list[PagedDict[Deletion]]:
        """Cancels all work. Returns the deletions, because the caller has to free them in steps."""
        self.transfers.clear()
        self.reconstructions.clear()
        self.recoveries.clear()
        self.scheduled_now, self.scheduled_then = _per_type(), _per_type()
        return self.invalidate.take_all()

    def __str__(self) -> str:
        return self.xfer_address


def reserve_space(storages: Iterable[Storage]) -> None:
    """Reserves space on each storage for a block that is on its way."""
    for storage in storages:
        storage.node.block_scheduled(storage.storage_type)


def release_space(storages: Iterable[Storage]) -> None:
    """Ends one reservation on each storage, for a block that will not arrive. Unused reservations
    would make the DataNodes look full for up to 20 minutes."""
    for storage in storages:
        storage.node.block_arrived(storage.storage_type)


class DataNodeRegistry:
    """All DataNodes ever registered, by uuid; storages by index."""

    def __init__(
        self,
        settings: BlockSettings,
        namespace_info: NamespaceInfo,
        racks: Mapping[str, str] | None = None,
    ) -> None:
        """Takes the network location of each IP address or host name in `racks`. Other nodes are in
        the default rack."""
        self._settings = settings
        self.sizes = settings.sizes
        self._namespace = namespace_info
        self.racks = Racks(racks)
        self._nodes: dict[str, DataNode] = {}
        self._by_address: dict[tuple[str, int], DataNode] = {}
        self._by_host: dict[str, list[DataNode]] = {}
        """The nodes of each machine, under its IP address and under its name."""
        self.index: NodeIndex[DataNode] = NodeIndex()
        self.relocated = False
        """Whether a node with replicas has changed its rack or upgrade domain, and the blocks have
        not been checked since."""
        self.stale_ratio = 0.0
        """The share of the live nodes that were stale at the last tick."""
        self.suspect_ratio = 0.0
        self.slow_nodes: frozenset[DataNode] = frozenset()
        self.storages: list[Storage] = []
        """All storages, by index. An index is never reused."""
        self.now_ms = self.wall_ms = 0
        """The time of the last heartbeat or tick; there is one every few seconds. Ticks leave
        `wall_ms` as it is."""
        self.stalls = Delays()
        """The periods in which this NameNode's event loop did not run."""
        self.lost_storage_count = 0
        """The number of times that the removal of a lost storage's replicas has begun."""
        self.expired_count = 0
        """The number of times that a DataNode was declared dead."""
        self.events = Events()
        """The events for the log, to which all parts of the block layer add."""

    # --- registration --------------------------------------------------------------------------

    def register(
        self, registration: datanode.DatanodeRegistrationProto, ip: str, now_ms: int
    ) -> tuple[DataNode, list[DataNode]]:
        """Returns the node, new or known (perhaps with a new address), and the nodes that it
        replaces, which had its address with another uuid. Behaviour:
        DatanodeManager.registerDatanode."""
        identity = registration.datanodeID
        address = (ip, identity.xferPort)
        replaced = []
        node = self._nodes.get(identity.datanodeUuid)
        holder = self._by_address.get(address)
        if holder is not None and holder is not node:
            del self._by_address[address], self._nodes[holder.uuid]
            self._drop_host(holder)
            replaced.append(holder)
        if node is None:
            node = self._nodes[identity.datanodeUuid] = DataNode(identity.datanodeUuid, self.sizes)
        else:
            self._by_address.pop((node.ip, node.xfer_port), None)
            self._drop_host(node)
        self._by_address[address] = node
        self._identify(node, registration, ip)
        if node.registrations and not node.alive:
            self.events.add(NODE_RETURNED, node, (now_ms - node.last_update_ms) // 1000)
        node.alive, node.must_register, node.connected = True, False, True
        node.stopping = False
        node.registrations += 1
        if node.report_wanted:
            node.report_wanted, node.report_asked = False, True
        node.last_update_ms = node.scheduled_rolled_ms = now_ms
        for storage in node.storages.values():
            # Its contents may have changed meanwhile (DatanodeDescriptor.updateRegInfo).
            storage.report_count, storage.scan, storage.has_skipped_report = 0, None, False
        for name in dict.fromkeys((node.ip, node.host)):
            self._by_host.setdefault(name, []).append(node)
        self.node_changed(node)
        return node, replaced

    def _drop_host(self, node: DataNode) -> None:
        for name in dict.fromkeys((node.ip, node.host)):
            self._by_host[name].remove(node)
            if not self._by_host[name]:
                del self._by_host[name]

    def node_changed(self, node: DataNode) -> None:
        """Call this after a change of the node's rack, upgrade domain, liveness or admin state."""
        self.index.update(node, _entry(node) if node.alive and node.in_service else None)
        if node.placed != (placed := (node.location, node.upgrade_domain)):
            node.placed = placed
            self.relocated |= node.num_blocks > 0

    def _identify(
        self, node: DataNode, registration: datanode.DatanodeRegistrationProto, ip: str
    ) -> None:
        identity = registration.datanodeID
        node.info = None
        node.ip, node.host = ip, identity.hostName
        node.xfer_port, node.info_port = identity.xferPort, identity.infoPort
        node.info_secure_port, node.ipc_port = identity.infoSecurePort, identity.ipcPort
        node.software_version = registration.softwareVersion
        self.locate(node)

    def locate(self, node: DataNode) -> bool:
        """Puts a node into its rack. Returns whether that is another rack than before."""
        rack = self.racks.of_datanode(node.ip, node.host, node.xfer_port) or DEFAULT_RACK
        if rack != DEFAULT_RACK:
            # A table may list the node by its name, whereas clients there call from its address.
            self.racks.add_client(node.ip, rack)
        if rack == node.location:
            return False
        node.location, node.info = rack, None
        self.node_changed(node)
        return True

    def find(self, registration: datanode.DatanodeRegistrationProto) -> DataNode | None:
        """Returns the registered node of a request, or None when it has to register (again). Raises
        UnregisteredNode for a uuid that belongs to another address."""
        node = self._nodes.get(registration.datanodeID.datanodeUuid)
        if node is None:
            return None
        identity = registration.datanodeID
        if (node.ip, node.xfer_port) != (identity.ipAddr, identity.xferPort):
            raise UnregisteredNode(
                f"Data node {describe(registration)} is attempting to report storage ID "
                f"{node.uuid}. Node {node.xfer_address} is expected to serve this storage."
            )
        return node if node.registered else None

    def find_registered(self, registration: datanode.DatanodeRegistrationProto) -> DataNode | None:
        """Returns the registered node of a request, or None if the node must register first or its
        uuid belongs to another node. Raises UnregisteredNode for a DataNode of another
        namespace."""
        self.verify(registration)
        try:
            return self.find(registration)
        except UnregisteredNode:
            return None

    def verify(self, registration: datanode.DatanodeRegistrationProto) -> None:
        """Raises UnregisteredNode for a DataNode of another namespace."""
        # NameNodeRpcServer.verifyRequest compares namespace, cluster and creation time only.
        theirs, ours = registration.storageInfo, self._namespace.storage
        if (theirs.namespceID, theirs.clusterID, theirs.cTime) != (
            ours.namespace_id,
            ours.cluster_id,
            ours.ctime_ms,
        ):
            raise UnregisteredNode(f"Unregistered server: {describe(registration)}")

    def get(self, uuid: str) -> DataNode | None:
        return self._nodes.get(uuid)

    def by_name(self, name: str) -> DataNode | None:
        """Finds a node by the `ip:port` or `host:port` of its data port (favored nodes)."""
        host, _, port = name.rpartition(":")
        for node in self._by_host.get(host, ()):
            if port == str(node.xfer_port):
                return node
        return None

    def at_host(self, host: str) -> list[DataNode]:
        """Returns the live nodes on a machine, by its IP address or name."""
        return [node for node in self._by_host.get(host, ()) if node.alive]

    def storage(self, node: DataNode, proto: hdfs.DatanodeStorageProto) -> Storage:
        """Returns the storage of a report. Adds a new one, or updates type and state of a known
        one."""
        storage = node.storages.get(proto.storageUuid)
        if storage is None:
            storage = Storage(len(self.storages), node, proto)
            self.storages.append(storage)
            node.storages[proto.storageUuid] = storage
        else:
            if storage.storage_type != proto.storageType:
                storage.storage_type = proto.storageType
                node.info = None
            storage.read_only = proto.state == hdfs.DatanodeStorageProto.READ_ONLY_SHARED
        return storage

    # --- heartbeats and liveness ---------------------------------------------------------------

    def heartbeat(
        self,
        node: DataNode,
        request: datanode.HeartbeatRequestProto,
        now_ms: int,
        wall_ms: int,
        *,
        is_lifeline: bool = False,
    ) -> list[Storage]:
        """Updates the statistics; returns the storages that have just failed (reported as failed,
        or no longer reported at all)."""
        node.last_update_ms, node.last_update_wall_ms = now_ms, wall_ms
        self.wall_ms = wall_ms
        node.connected = True
        node.info = None
        node.xceivers, node.xmits = request.xceiverCount, request.xmitsInProgress
        node.failed_volumes = request.failedVolumes
        failures = request.volumeFailureSummary
        node.capacity_lost = failures.estimatedCapacityLostTotal
        node.failed_locations = tuple(failures.failedStorageLocations)
        node.last_volume_failure_wall_ms = failures.lastVolumeFailureDate
        node.cache_capacity, node.cache_used = request.cacheCapacity, request.cacheUsed
        node.roll_scheduled(now_ms)
        before = {storage_id for storage_id, s in node.storages.items() if s.failed}
        reported = set()
        for report in request.reports:
            storage = self.storage(node, _storage_of(report))
            storage.update(report, is_lifeline=is_lifeline)
            reported.add(storage.storage_id)
            # Registering again is the only command that makes a DataNode send a full report.
            node.must_register |= storage.has_skipped_report and not storage.failed
        for storage_id, storage in node.storages.items():
            if storage_id not in reported:
                storage.failed = True
        failed = [s for s_id, s in node.storages.items() if s.failed and s_id not in before]
        for storage in failed:
            self.events.add(STORAGE_FAILED, node, storage.storage_id, storage.rows.count)
            if storage.scan is not None:
                storage.scan.has_failed = True
        self.node_changed(node)
        return failed

    def disconnected(self, node: DataNode, link: object, now_ms: int) -> bool:
        """Call this when a connection of the node has ended. Returns True if the node may have
        died."""
        # Hadoop's client closes a connection that had no calls for a while.
        was_idle = now_ms - node.last_update_ms >= CLIENT_IDLE_MS
        if node.link is not link:
            return False
        node.link = None
        node.connected = was_idle
        return not was_idle

    def is_restarting(self, node: DataNode) -> bool:
        """Returns whether the node has announced its stop so recently that writers may wait for
        it."""
        return node.stopping and self._has_stopped_within(node, self._settings.restart_ms)

    def has_restarted(self, node: DataNode) -> bool:
        """Returns whether the node is back from an orderly stop, for which clients may still avoid
        it."""
        return not node.stopping and self._has_stopped_within(node, EXCLUSION_MS)

    def may_return(self, node: DataNode) -> bool:
        """Returns whether the node has been quiet so briefly that a writer may wait for it. When
        the network returns, the node's old connection can end before its new one begins, and the
        writer must wait through that gap too."""
        return_ms = self._settings.return_ms
        is_reconnecting = not node.connected and self._was_quiet_within(node, return_ms)
        is_brief = self.silence_ms(node, self.now_ms) < return_ms
        return (node.quiet or is_reconnecting) and is_brief and not self._settings.writers_continue

    def has_returned(self, node: DataNode) -> bool:
        """Returns whether the node is back from a silence, for which clients may still avoid it."""
        return node.connected and not node.quiet and self._was_quiet_within(node, EXCLUSION_MS)

    def is_back(self, node: DataNode) -> bool:
        return self.has_restarted(node) or self.has_returned(node)

    def is_heard(self, node: DataNode) -> bool:
        """Returns whether the node shows signs of life now, even if it is still suspected."""
        return not (node.quiet or self.is_silent(node))

    def _was_quiet_within(self, node: DataNode, time_ms: int) -> bool:
        return node.quiet_ms is not None and self.now_ms - node.quiet_ms < time_ms

    def _has_stopped_within(self, node: DataNode, time_ms: int) -> bool:
        return node.stopped_ms is not None and self.now_ms - node.stopped_ms < time_ms

    def delay_ms(self, node: DataNode | None, since_ms: int, now_ms: int) -> int:
        """Returns for how much of an interval this NameNode has kept the node waiting (P26). A
        stall during a report counts twice, which only makes a time-out later."""
        waited_ms = node.waits.between(since_ms, now_ms) if node else 0
        return waited_ms + self.stalls.between(since_ms, now_ms)

    def silence_ms(self, node: DataNode, now_ms: int) -> int:
        """Returns the time since the last heartbeat, without this NameNode's own delays."""
        since_ms = node.last_update_ms
        return max(0, now_ms - since_ms - self.delay_ms(node, since_ms, now_ms))

    def _is_silent_for(self, node: DataNode, time_ms: int, now_ms: int) -> bool:
        # The first comparison spares nearly all calls the search for delays.
        return now_ms - node.last_update_ms >= time_ms and self.silence_ms(node, now_ms) >= time_ms

    def is_stale(self, node: DataNode, now_ms: int) -> bool:
        return self._is_silent_for(node, self._settings.stale_interval_ms, now_ms)

    def is_avoided_by_writers(self, node: DataNode) -> bool:
        """Returns whether the node is suspected, and the settings let that count for writers."""
        settings = self._settings
        is_rare = self.suspect_ratio <= settings.placement.stale_ratio_max
        return node.suspect and settings.avoid_suspects_for_write and is_rare

    def is_silent(self, node: DataNode) -> bool:
        """Returns whether there is no proof that the node still runs. Its replicas are then no
        reason to delete those of other nodes. Our own delays prove nothing, so they count too."""
        if not node.registered or not node.connected or node.stopping:
            return True
        return self.now_ms - node.last_update_ms > self._settings.silent_after_ms

    def seems_away(self, node: DataNode) -> bool:
        """Works like `is_silent`, but excuses this NameNode's delays. Repairs may read from any
        other node."""
        if not node.registered or not node.connected or node.stopping:
            return True
        return self._is_silent_for(node, self._settings.silent_after_ms + 1, self.now_ms)

    def is_dead(self, node: DataNode, now_ms: int) -> bool:
        """Returns whether the node has been silent for too long, or was declared dead already."""
        return not node.alive or self._is_silent_for(node, self._settings.dead_after_ms + 1, now_ms)

    def newly_dead(self, now_ms: int) -> list[DataNode]:
        """Returns the nodes that count as alive and have been silent for too long."""
        return [n for n in self._nodes.values() if n.alive and self.is_dead(n, now_ms)]

    def nodes(self) -> list[DataNode]:
        """Returns all nodes, in the order of their first registration."""
        return list(self._nodes.values())

    def live(self) -> list[DataNode]:
        return [node for node in self._nodes.values() if node.alive]

    def live_count(self) -> int:
        return sum(node.alive for node in self._nodes.values())

    def pipeline_min(self, replication: int) -> int:
        """Returns the fewest DataNodes that may acknowledge the bytes of a file (P21). A DataNode
        is known even while it is dead, until the operator decommissions or removes it."""
        known = (
            node
            for node in self._nodes.values()
            if (node.in_service or node.admin_state in MAINTENANCE) and not node.disallowed
        )
        knows_two = len(list(islice(known, 2))) == 2
        is_required = self._settings.requires_second_replica
        return pipeline_min(replication, is_required=is_required, knows_two=knows_two)

    def stale_after_failover(self) -> None:
        """Marks all storages as stale: after a failover, a storage's contents are uncertain until
        its next full report (P5)."""
        for node in self._nodes.values():
            node.report_wanted = node.report_asked = False
            for storage in node.storages.values():
                storage.stale_after_failover()

    def select(self, node_uuids: Sequence[str], storage_ids: Sequence[str]) -> list[Storage]:
        """Returns the storages of these pairs of ids in order, and leaves out unknown pairs
        (DatanodeManager.getDatanodeStorageInfos)."""
        return list(filter(None, self.select_with_gaps(node_uuids, storage_ids)))

    def select_with_gaps(
        self, node_uuids: Sequence[str], storage_ids: Sequence[str]
    ) -> list[Storage | None]:
        """Works like `select`, but has None for an unknown pair. In a list for a block group, the
        position is the index of the unit."""
        nodes = map(self._nodes.get, node_uuids)
        return [node.storages.get(one) if node else None for node, one in zip(nodes, storage_ids)]


def _per_type() -> list[int]:
    """Returns a counter for each storage type, at the index of its number."""
    return [0] * (NVDIMM + 1)


def _entry(node: DataNode) -> Entry:
    storages = node.writable()
    types = frozenset(storage.storage_type for storage in storages)
    roomy = frozenset(s.storage_type for s in storages if s.remaining >= ROOMY_BYTES)
    return Entry(node.location, types, roomy, node.xceivers, len(storages))


def _storage_of(report: hdfs.StorageReportProto) -> hdfs.DatanodeStorageProto:
    if report.HasField("storage"):
        return report.storage
    return hdfs.DatanodeStorageProto(storageUuid=report.storageUuid)


def describe(registration: datanode.DatanodeRegistrationProto) -> str:
    """Describes a registration as Hadoop's DatanodeRegistration.toString does."""
    identity, info = registration.datanodeID, registration.storageInfo
    return (
        f"DatanodeRegistration({identity.ipAddr}:{identity.xferPort}, "
        f"datanodeUuid={identity.datanodeUuid}, infoPort={identity.infoPort}, "
        f"infoSecurePort={identity.infoSecurePort}, ipcPort={identity.ipcPort}, "
        f"storageInfo=lv={int32(info.layoutVersion)};cid={info.clusterID};"
        f"nsid={info.namespceID};c={info.cTime})"
    )
