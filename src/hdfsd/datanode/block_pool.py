"""Driver. All that a DataNode runs for one nameservice: actors, a cache, checks and scans.

The ports, the limits and the directories are shared by all block pools; `server` owns them.

An operation chooses its pool once, in `datanode.transfer.port_pools`.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from hdfsd.base.config.fields import DAY_MS
from hdfsd.base.config.nameservices import NameNodeAddresses
from hdfsd.base.config.settings.datanode import DataNodeSettings
from hdfsd.base.ids import Address, Block, NodeId
from hdfsd.base.ports.process import ProcessPorts
from hdfsd.datanode.copies.reconstruction import Reconstructions
from hdfsd.datanode.data_port.xceiver import XceiverServer
from hdfsd.datanode.disk.volume import Volume
from hdfsd.datanode.namenodes.actor import Actor
from hdfsd.datanode.namenodes.lifeline import Lifeline
from hdfsd.datanode.namenodes.messages import DataNodeAddresses
from hdfsd.datanode.namenodes.nameservice import Nameservice, Served
from hdfsd.datanode.namenodes.recoverer import Recoverer
from hdfsd.datanode.namenodes.repair_requests import RepairRequests
from hdfsd.datanode.replicas.dataset import ScanCounts
from hdfsd.datanode.replicas.latency_watch import LatencyWatch, OutlierReports
from hdfsd.datanode.short_circuit.segments import PoolSlots, Segments
from hdfsd.datanode.transfer.port_pools import PortPool
from hdfsd.datanode.upkeep.block_scanner import BlockScanner, ScanSettings
from hdfsd.datanode.upkeep.directory_scanner import DirectoryScanner
from hdfsd.datanode.upkeep.locked_replicas import CacheTotals, open_cache
from hdfsd.datanode.upkeep.volume_checker import VolumeChecker
from hdfsd.protocol.rpc.calling.client import ClientLimits, RpcClient
from hdfsd.protocol.wire.messages import erasure_coding, hdfs
from hdfsd.protocol.wire.services import DATANODE_LIFELINE_PROTOCOL, DATANODE_PROTOCOL

log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class Shared:
    """The parts of a DataNode that all of its block pools use."""

    settings: DataNodeSettings
    ports: ProcessPorts
    user: str
    latencies: LatencyWatch
    xceivers: XceiverServer
    reconstructions: Reconstructions
    segments: Segments | None
    cache_totals: CacheTotals = field(default_factory=CacheTotals)
    scans_due_s: dict[str, float] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class _Transfers:
    """The `dataset.Copier` and `dataset.Reconstructor` of one pool. Its counts cover the whole
    DataNode, because every NameNode must see the whole load."""

    shared: Shared
    pool: PortPool

    @property
    def copies_running(self) -> int:
        return self.shared.xceivers.copies_running

    @property
    def transfers_running(self) -> int:
        return self.shared.xceivers.transfers_running

    @property
    def xmits(self) -> int:
        return self.shared.reconstructions.xmits

    def copy(
        self,
        block: Block,
        targets: Sequence[hdfs.DatanodeInfoProto],
        storage_types: Sequence[int],
        storage_ids: Sequence[str],
    ) -> None:
        self.shared.xceivers.copy(block, targets, storage_types, storage_ids, self.pool)

    def submit(self, command: erasure_coding.BlockECReconstructionInfoProto) -> None:
        self.shared.reconstructions.submit(command, self.pool)


class BlockPool:
    """One nameservice of a DataNode, with its replicas."""

    def __init__(self, shared: Shared, port: PortPool, addresses: DataNodeAddresses) -> None:
        """Builds the parts without starting them. Raises ConfigError."""
        self._shared = shared
        self.port = port
        self.store = store = port.store
        settings, keys = shared.settings, port.peers.keys
        anchors = None if shared.segments is None else PoolSlots(shared.segments, store)
        self._cache = open_cache(store, settings.cache, anchors, shared.cache_totals)
        recoverer = Recoverer(
            store,
            network=shared.ports.network,
            dice=shared.ports.dice,
            user=shared.user,
            timeout_ms=settings.transfer.timeout_ms or DAY_MS,
            use_hostname=settings.transfer.use_hostname,
            connect_ms=2 * settings.pipeline_silence_ms,
        )
        transfers = _Transfers(shared, port)
        self.nameservice = Nameservice(
            store,
            transfers,
            recoverer,
            addresses,
            self._cache,
            store.activity,
            keys=keys,
            reconstructor=transfers,
        )
        self.served = Served(store, self.nameservice, keys)
        self._checker = VolumeChecker(
            store,
            period_ms=settings.volumes.disk_check_gap_ms,
            timeout_ms=settings.volumes.disk_check_timeout_ms,
            hang_ms=settings.volumes.hang_ms,
        )
        self._directory_scanner: DirectoryScanner | None = None
        self._block_scanner: BlockScanner | None = None
        self._actor_tasks: dict[Address, asyncio.Task[None]] = {}
        """The actors that run, by the address of their NameNode."""

    # -- NameNodes

    def set_namenodes(
        self, namenodes: Sequence[NameNodeAddresses], settings: DataNodeSettings
    ) -> None:
        """Makes actors for new NameNodes, and ends those of NameNodes that are not listed."""
        wanted = {namenode.for_servers: namenode for namenode in namenodes}
        for address in set(self._actor_tasks) - set(wanted):
            log.info(
                "disconnecting from the NameNode at %s, which is no longer configured", address
            )
            self._actor_tasks.pop(address).cancel()
        known = {actor.address: actor for actor in self.nameservice.actors}
        self.nameservice.set_actors(
            [known.get(address) or self._actor(one, settings) for address, one in wanted.items()]
        )

    def run_actors(self, start: Callable[[Nameservice, Actor], asyncio.Task[None]]) -> None:
        """Starts each actor that does not run yet."""
        for actor in self.nameservice.actors:
            if (task := self._actor_tasks.get(actor.address)) is None or task.done():
                log.info("connecting to the NameNode at %s", actor.address)
                self._actor_tasks[actor.address] = start(self.nameservice, actor)

    def cancel_actors(self) -> list[asyncio.Task[None]]:
        """Cancels all actors, and returns their tasks."""
        tasks, self._actor_tasks = list(self._actor_tasks.values()), {}
        for task in tasks:
            task.cancel()
        return tasks

    def _actor(self, namenode: NameNodeAddresses, settings: DataNodeSettings) -> Actor:
        ports, activity = self._shared.ports, self.store.activity
        lifeline = None
        if namenode.lifeline_rpc is not None:
            client = self._client(namenode.lifeline_rpc, DATANODE_LIFELINE_PROTOCOL)
            lifeline = Lifeline(client, settings.lifeline_interval_ms, ports.clock, activity)
        return Actor(
            NodeId(namenode.node_id or str(namenode.for_servers)),
            self._client(namenode.for_servers, DATANODE_PROTOCOL),
            self.store,
            self.nameservice,
            settings=settings.actor,
            activity=activity,
            clock=ports.clock,
            dice=ports.dice,
            outliers=OutlierReports(self._shared.latencies),
            keys=self.nameservice.keys,
            lifeline=lifeline,
            repairs=RepairRequests(self.port.peers.limits.repairs),
            sizes=settings.sizes,
        )

    def _client(self, address: Address, protocol: str) -> RpcClient:
        shared, ports = self._shared, self._shared.ports
        pulse_ms = shared.settings.pulse_ms if protocol == DATANODE_PROTOCOL else 0
        limits = ClientLimits(connect_ms=shared.settings.rpc_connect_ms, pulse_ms=pulse_ms)
        return RpcClient(
            ports.network, address, protocol, user=shared.user, dice=ports.dice, limits=limits
        )

    # -- volumes

    def start_scans(self) -> None:
        """Starts the checks of the volumes and both scanners."""
        settings, volumes = self._shared.settings, self._shared.settings.volumes
        if settings.scan_period_ms and volumes.block_scan_bytes_per_s:
            scans = ScanSettings(
                period_ms=settings.scan_period_ms,
                bytes_per_s=volumes.block_scan_bytes_per_s,
                skips_recent=volumes.block_scan_skips_recent,
                join_ms=volumes.block_scan_join_ms,
            )
            self._block_scanner = BlockScanner(self.store, scans, self._shared.scans_due_s)
        for volume in self.store.volumes:
            self._check(volume)
        if interval_ms := settings.directory_scan_interval_ms:
            self._directory_scanner = DirectoryScanner(
                self.store,
                interval_ms=interval_ms,
                threads=volumes.directory_scan_threads,
                ms_per_s=volumes.directory_scan_ms_per_s,
            )
            # A random delay keeps the DataNodes of a cluster from scanning at the same time.
            self._directory_scanner.start(first_ms=self._shared.ports.dice.below(interval_ms))
        if self._block_scanner is not None:
            self._block_scanner.start()

    def watch_volume(self, path: str) -> None:
        """Starts the checks and the scans of a volume that was added."""
        for volume in self.store.volumes:
            if volume.path == path:
                self._check(volume)
                if self._block_scanner is not None:
                    self._block_scanner.scan(volume)

    def _check(self, volume: Volume) -> None:
        volume.timer_of = self._shared.latencies.timer_of
        volume.hadoop_cache_root = self._shared.settings.hadoop_cache_root or ""
        if self._shared.settings.directory_scan_interval_ms:  # A scan must verify the list.
            volume.saved_list_expiry_ms = self._shared.settings.volumes.saved_list_expiry_ms
        self._checker.watch(volume)

    def scan_counts(self) -> ScanCounts:
        return self._block_scanner.counts() if self._block_scanner is not None else ScanCounts()

    async def stop(self) -> None:
        """Stops the work in the background. The block scanner saves its positions."""
        self._checker.stop()
        if self._directory_scanner is not None:
            self._directory_scanner.stop()
        self._cache.close()
        self.store.lazy_writer.stop()
        self.store.duplicates.stop()
        self.store.deletions.cancel()
        if self._block_scanner is not None:
            await asyncio.to_thread(self._block_scanner.stop)
