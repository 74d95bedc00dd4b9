"""Driver. One DataNode: its volumes, data port, RPC and HTTP addresses, one actor per NameNode."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Sequence
from dataclasses import replace

from hdfsd.base.errors import ConfigError, IOFault, NotBuilt, StorageError, one_error
from hdfsd.base.ids import Address, NodeId
from hdfsd.config.configuration import Configuration
from hdfsd.config.fields import DAY_MS
from hdfsd.config.nameservices import NameNodeAddresses
from hdfsd.config.settings.datanode import DataNodeSettings
from hdfsd.datanode.admin_commands import Orders
from hdfsd.datanode.administrators import Administrators
from hdfsd.datanode.disk_balancer.executor import DiskBalancer
from hdfsd.datanode.namenodes.actor import Actor, ActorSettings
from hdfsd.datanode.namenodes.lifeline import Lifeline
from hdfsd.datanode.namenodes.messages import DataNodeAddresses
from hdfsd.datanode.namenodes.nameservice import Nameservice
from hdfsd.datanode.namenodes.recoverer import Recoverer
from hdfsd.datanode.namenodes.replica_events import EventLoopListener
from hdfsd.datanode.reconfigurable import reconfigurable
from hdfsd.datanode.replicas.dataset import ScanCounts
from hdfsd.datanode.replicas.latency_watch import LatencyWatch, OutlierReports
from hdfsd.datanode.replicas.replica_cache import NoCache
from hdfsd.datanode.replicas.volume_health import too_many_failed
from hdfsd.datanode.services import ClientDatanodeService, InterDatanodeService
from hdfsd.datanode.short_circuit.domain_server import DomainServer, start_domain_server
from hdfsd.datanode.transfer.limits import Limits
from hdfsd.datanode.transfer.peers import Peers, TransferSettings
from hdfsd.datanode.transfer.reconstruction import Reconstructions
from hdfsd.datanode.transfer.xceiver import XceiverServer
from hdfsd.datanode.volumes.block_scanner import BlockScanner, ScanSettings
from hdfsd.datanode.volumes.directory_scanner import DirectoryScanner
from hdfsd.datanode.volumes.locked_replicas import LockedReplicas, open_cache
from hdfsd.datanode.volumes.store import Store
from hdfsd.datanode.volumes.volume import Volume
from hdfsd.datanode.volumes.volume_changes import VolumeChanges
from hdfsd.datanode.volumes.volume_checker import VolumeChecker
from hdfsd.datanode.volumes.volume_list import open_volumes
from hdfsd.ports.http import Handler
from hdfsd.ports.network import Listener
from hdfsd.ports.process import ProcessPorts
from hdfsd.rpc.client import ClientLimits, RpcClient
from hdfsd.rpc.impersonation import Impersonation
from hdfsd.rpc.policy import CallPolicy, Counted
from hdfsd.rpc.reconfiguration import Reconfiguration
from hdfsd.rpc.server import RpcServer, ServerLimits
from hdfsd.security.tokens.block_keys import DataNodeKeys
from hdfsd.wire.messages import hdfs
from hdfsd.wire.services import (
    CLIENT_DATANODE_PROTOCOL,
    DATANODE_LIFELINE_PROTOCOL,
    DATANODE_PROTOCOL,
    INTER_DATANODE_PROTOCOL,
)

log = logging.getLogger(__name__)

REPLY_S = 0.2
"""How long a DataNode keeps running after a shutdown request, so that it can send the reply."""
MakeHandler = Callable[
    [Store, Nameservice, Callable[[], ScanCounts], LatencyWatch, Sequence[Counted]], Handler
]
"""Makes the handler of the HTTP address (web.daemons.datanode_pages), which this package can't
import."""


class DataNodeServer:
    """One DataNode. Call `startup`, `run` and `shutdown`, in this order."""

    def __init__(
        self,
        settings: DataNodeSettings,
        ports: ProcessPorts,
        *,
        user: str,
        host_name: str,
        ip: str,
        make_handler: MakeHandler,
        rollback: bool = False,
        impersonation: Impersonation | None = None,
        read_configuration: Callable[[], Configuration] = Configuration.defaults,
        conf: Configuration | None = None,
    ) -> None:
        """Prepares a DataNode. NameNodes and clients reach this machine at `host_name` and `ip`.
        With `rollback`, replicas that a rolling upgrade moved to the trash are restored.
        `impersonation` says who may act for whom; None allows nobody to. `read_configuration` reads
        the site files again; it blocks and raises ConfigError. `conf` has the `ipc.*` keys."""
        self._settings = settings
        self._ports = ports
        self._user = user
        self._host_name = host_name
        self._ip = ip
        self._make_handler = make_handler
        self._rollback = rollback
        self._policy = CallPolicy(impersonation, conf=conf)
        self._namenodes = served_namenodes(settings)
        self._read_configuration = read_configuration
        self._ending = asyncio.Event()
        self._running: asyncio.TaskGroup | None = None
        self._actor_tasks: dict[Address, asyncio.Task[None]] = {}
        """The actors that run, by the address of their NameNode."""
        self._volumes: list[Volume] = []
        self._xceivers: XceiverServer | None = None
        self._reconstructions: Reconstructions | None = None
        self._domain: DomainServer | None = None
        self._rpc: RpcServer | None = None
        self._store: Store | None = None
        self._checker: VolumeChecker | None = None
        self._directory_scanner: DirectoryScanner | None = None
        self._block_scanner: BlockScanner | None = None
        self._cache: LockedReplicas | NoCache = NoCache()
        self._http: Listener | None = None
        self.latencies = LatencyWatch(settings.outliers)
        self.keys = DataNodeKeys(settings.block_tokens)
        self.nameservice: Nameservice | None = None
        self.disk_balancer: DiskBalancer | None = None
        self.limits = Limits(settings.limits, self._balance_rate)

    async def startup(self) -> None:
        """Locks the volumes and opens the ports. Raises ConfigError or StorageError."""
        settings, ports = self._settings, self._ports
        self._volumes, failures = open_volumes(
            settings.directories,
            mode=settings.directory_mode,
            failures_max=settings.failed_volumes_tolerated,
            lock=ports.disk.lock,
        )
        listener = EventLoopListener()
        self._store = store = Store(
            self._volumes,
            listener,
            rollback=self._rollback,
            placement=settings.placement,
            failures=failures,
            sync_on_close=settings.sync_on_close,
            restart_ms=settings.restart_ms,
            memory=settings.memory,
        )
        self.disk_balancer = DiskBalancer(store, settings.disk_balancer)
        self._checker = VolumeChecker(
            store,
            period_ms=settings.volumes.disk_check_gap_ms,
            timeout_ms=settings.volumes.disk_check_timeout_ms,
        )
        for volume in self._volumes:
            volume.timer_of = self.latencies.timer_of
            volume.hadoop_cache_root = settings.hadoop_cache_root or ""
        peers = Peers(
            TransferSettings.of(settings),
            self._datanode_id,
            self.latencies,
            store.activity,
            keys=self.keys,
            limits=self.limits,
            is_slow=self._is_slow,
            report_corrupt=listener.remote_replica_corrupt,
        )
        self._reconstructions = Reconstructions(store, peers)
        self._xceivers = xceivers = XceiverServer(store, peers)
        data = xceivers.start(settings.data)
        socket_failure = self._serve_domain_socket(data.port, store, peers, xceivers)
        anchors = None if self._domain is None else self._domain.segments
        self._cache = open_cache(store, settings.cache, anchors)
        recoverer = Recoverer(
            store,
            network=ports.network,
            dice=ports.dice,
            user=self._user,
            timeout_ms=settings.socket_timeout_ms or DAY_MS,
            use_hostname=settings.use_hostname,
        )
        registered = DataNodeAddresses(self._ip, self._host_name, data.port, 0, 0).with_pages(
            settings.http, settings.https
        )
        self.nameservice = nameservice = Nameservice(
            store,
            xceivers,
            recoverer,
            registered,
            self._cache,
            peers.activity,
            keys=self.keys,
            reconstructor=self._reconstructions,
        )
        listener.nameservice = nameservice
        nameservice.socket_failure = socket_failure
        client_service = ClientDatanodeService(
            store,
            nameservice,
            ports.clock,
            balance_bandwidth=settings.balance_bandwidth,
            administrators=Administrators(
                self._user,
                settings.supergroup,
                self._policy.impersonation.groups_of,
                enabled=settings.permissions_enabled,
            ),
            orders=Orders(self._shut_down, self._refresh_namenodes),
            reconfiguration=Reconfiguration(
                self._read_configuration,
                reconfigurable(
                    nameservice,
                    self.latencies,
                    self._change_volumes,
                    self.limits,
                    self.disk_balancer,
                ),
                ports.clock,
            ),
            keys=self.keys,
            disk_balancer=self.disk_balancer,
        )
        self._policy.stages = replace(self._policy.stages, verify_token=client_service.verify_token)
        self._rpc = RpcServer(
            {
                CLIENT_DATANODE_PROTOCOL: client_service,
                INTER_DATANODE_PROTOCOL: InterDatanodeService(store),
            },
            clock=ports.clock,
            policy=self._policy,
            limits=ServerLimits(
                frame_bytes_max=settings.rpc_frame_bytes_max,
                handlers_key="dfs.datanode.handler.count",
            ),
        )
        await self._serve_pages(store, nameservice)
        settings.data_security.check_ports(data, None if self._http is None else settings.http)
        await self._rpc.start(ports.network, settings.ipc)
        nameservice.addresses = replace(nameservice.addresses, ipc=self._rpc.address.port)
        nameservice.set_actors(
            [self._actor(store, nameservice, namenode) for namenode in self._namenodes]
        )
        self._checker.start()
        self._start_directory_scanner(store)
        self._start_block_scanner(store)
        log.info("DataNode up: data at %s, RPC at %s", data, self._rpc.address)

    def _serve_domain_socket(
        self, port: int, store: Store, peers: Peers, xceivers: XceiverServer
    ) -> str:
        """Serves dfs.domain.socket.path if it is configured. Returns the reason if the path is
        refused; the DataNode then runs without the socket."""
        settings = self._settings.domain_socket
        try:
            self._domain = start_domain_server(settings, port, store, peers, xceivers)
        except ConfigError as error:
            log.error(
                "this DataNode serves no domain socket, so clients read over TCP. Set another path,"
                " or make %s a directory that only root and the DataNode's user can change; then"
                " restart the DataNode. The reason is %s",
                settings.path_of(port).rpartition("/")[0] or "its parent",
                error,
            )
            return str(error)
        return ""

    def _balance_rate(self) -> int:
        ordered = self.nameservice.balance_bandwidth if self.nameservice is not None else 0
        return max(0, ordered or self._settings.balance_bandwidth)

    async def _change_volumes(self, conf: Configuration) -> None:
        assert self._store is not None
        assert self.nameservice is not None
        directories = DataNodeSettings.from_configuration(conf).directories
        changes = VolumeChanges(
            self._store,
            mode=self._settings.directory_mode,
            lock=self._ports.disk.lock,
            on_added=self._watch_volume,
        )
        try:
            await asyncio.to_thread(changes.apply, directories)
        finally:
            self._volumes = list({*self._volumes, *self._store.volumes})
            self._settings = replace(self._settings, directories=directories)
            for actor in self.nameservice.actors:
                actor.report_now(incremental=False)

    def _watch_volume(self, volume: Volume) -> None:
        volume.timer_of = self.latencies.timer_of
        if self._checker is not None:
            self._checker.watch(volume)
        if self._block_scanner is not None:
            self._block_scanner.scan(volume)

    async def _serve_pages(self, store: Store, nameservice: Nameservice) -> None:
        """Serves /jmx and /metrics. If their port is in use, the DataNode runs without them."""
        handler = self._make_handler(
            store, nameservice, self._scan_counts, self.latencies, self._policy.servers
        )
        try:
            self._http = await self._ports.http_server.serve(
                self._settings.http, handler, self._settings.https
            )
        except ConfigError as error:
            log.error("dfs.datanode.http.address: %s; /jmx and /metrics are not served", error)
            return
        nameservice.addresses = nameservice.addresses.with_pages(
            self._http.address, self._http.second
        )

    def _scan_counts(self) -> ScanCounts:
        return self._block_scanner.counts() if self._block_scanner is not None else ScanCounts()

    def _start_directory_scanner(self, store: Store) -> None:
        interval_ms = self._settings.directory_scan_interval_ms
        if not interval_ms:
            return
        self._directory_scanner = DirectoryScanner(
            store,
            interval_ms=interval_ms,
            threads=self._settings.volumes.directory_scan_threads,
            ms_per_s=self._settings.volumes.directory_scan_ms_per_s,
        )
        # A random delay keeps the DataNodes of a cluster from scanning at the same time.
        self._directory_scanner.start(first_ms=self._ports.dice.below(interval_ms))

    def _start_block_scanner(self, store: Store) -> None:
        settings = self._settings.volumes
        if not (self._settings.scan_period_ms and settings.block_scan_bytes_per_s):
            return
        self._block_scanner = BlockScanner(
            store,
            ScanSettings(
                period_ms=self._settings.scan_period_ms,
                bytes_per_s=settings.block_scan_bytes_per_s,
                skips_recent=settings.block_scan_skips_recent,
                join_ms=settings.block_scan_join_ms,
            ),
        )
        self._block_scanner.start()

    def _actor(self, store: Store, nameservice: Nameservice, namenode: NameNodeAddresses) -> Actor:
        settings, ports = self._settings, self._ports
        lifeline = None
        if namenode.lifeline_rpc is not None:
            client = self._client(namenode.lifeline_rpc, DATANODE_LIFELINE_PROTOCOL)
            lifeline = Lifeline(
                client, settings.lifeline_interval_ms, ports.clock, nameservice.activity
            )
        return Actor(
            NodeId(namenode.node_id or str(namenode.for_servers)),
            self._client(namenode.for_servers, DATANODE_PROTOCOL),
            store,
            nameservice,
            settings=ActorSettings.of(settings),
            activity=nameservice.activity,
            clock=ports.clock,
            dice=ports.dice,
            outliers=OutlierReports(self.latencies),
            keys=self.keys,
            lifeline=lifeline,
        )

    def _client(self, address: Address, protocol: str) -> RpcClient:
        ports, limits = self._ports, ClientLimits(connect_ms=self._settings.rpc_connect_ms)
        return RpcClient(
            ports.network, address, protocol, user=self._user, dice=ports.dice, limits=limits
        )

    def _is_slow(self) -> bool:
        return self.nameservice is not None and any(one.is_slow for one in self.nameservice.actors)

    def _datanode_id(self) -> hdfs.DatanodeIDProto:
        assert self.nameservice is not None
        return self.nameservice.datanode_id

    async def run(self) -> None:
        """Serves until cancelled, or until an administrator shuts this DataNode down. Raises
        StorageError when too many volumes have failed, DisallowedDatanode when every NameNode
        refuses this DataNode, and InvariantBroken."""
        assert self._rpc is not None
        assert self.nameservice is not None
        nameservice = self.nameservice
        with one_error():
            async with asyncio.TaskGroup() as group:
                self._running = group
                serving = group.create_task(self._rpc.run())
                for actor in nameservice.actors:
                    self._run_actor(actor)
                watching = group.create_task(self._watch_volumes(nameservice))
                ending = group.create_task(self._ending.wait())
                try:
                    await asyncio.wait((watching, ending), return_when=asyncio.FIRST_COMPLETED)
                except asyncio.CancelledError:
                    await nameservice.announce_stop()
                    raise
                reason = "" if self._ending.is_set() else watching.result()
                for task in (serving, watching, ending, *self._actor_tasks.values()):
                    task.cancel()
        if reason:
            raise StorageError(f"DataNode is shutting down due to failed volumes: {reason}")

    def _run_actor(self, actor: Actor) -> None:
        assert self._running is not None
        assert self.nameservice is not None
        work = self.nameservice.run_actor(actor)
        self._actor_tasks[actor.address] = self._running.create_task(work)

    async def _shut_down(self, for_restart: bool) -> None:
        """Starts the shutdown. Before a restart, writers are ended first and their clients are
        asked to wait for this DataNode."""
        if self._ending.is_set():
            raise IOFault("Shutdown already in progress.")
        assert self._store is not None
        assert self.nameservice is not None
        log.warning("shutting down, as an administrator requested")
        await self.nameservice.announce_stop()
        if for_restart:
            await self._store.evict_writers(for_restart=True)
        # The delay lets the reply be sent first.
        asyncio.get_running_loop().call_later(REPLY_S, self._ending.set)

    async def _refresh_namenodes(self) -> None:
        """Connects to newly configured NameNodes, and disconnects from those that are no longer
        configured."""
        assert self.nameservice is not None
        assert self._store is not None
        try:
            conf = await asyncio.to_thread(self._read_configuration)
            namenodes = served_namenodes(DataNodeSettings.from_configuration(conf))
        except (ConfigError, NotBuilt) as error:
            raise IOFault(f"the former NameNodes are still served: {error}") from error
        wanted = {namenode.for_servers: namenode for namenode in namenodes}
        kept = [actor for actor in self.nameservice.actors if actor.address in wanted]
        for address in set(self._actor_tasks) - set(wanted):
            log.info(
                "disconnecting from the NameNode at %s, which is no longer configured", address
            )
            self._actor_tasks.pop(address).cancel()
        known = {actor.address for actor in kept}
        new = [
            self._actor(self._store, self.nameservice, namenode)
            for address, namenode in wanted.items()
            if address not in known
        ]
        self.nameservice.set_actors([*kept, *new])
        for actor in new:
            log.info("connecting to the NameNode at %s", actor.address)
            self._run_actor(actor)

    async def _watch_volumes(self, nameservice: Nameservice) -> str:
        """Reports failed volumes; returns the reason if too many have failed (handleDiskError)."""
        assert self._store is not None
        while True:
            failure = await nameservice.failures.get()
            settings = self._settings
            reason = too_many_failed(
                len(settings.directories),
                self._store.failures(),
                settings.failed_volumes_tolerated,
            )
            message = f"DataNode failed volumes:{failure.path};"
            await nameservice.report_disk_error(message, fatal=bool(reason))
            if reason:
                return reason

    async def shutdown(self) -> None:
        if self._checker is not None:
            self._checker.stop()
        if self._directory_scanner is not None:
            self._directory_scanner.stop()
        self._cache.close()
        if self.disk_balancer is not None:
            self.disk_balancer.stop()
        if self._store is not None:
            self._store.lazy_writer.stop()
        if self._block_scanner is not None:
            await asyncio.to_thread(self._block_scanner.stop)
        if self._domain is not None:
            self._domain.stop()
        if self._reconstructions is not None:
            self._reconstructions.stop()
        if self._xceivers is not None:
            self._xceivers.stop()
        if self._http is not None:
            await self._http.close()
        if self._rpc is not None:
            await self._rpc.stop()
        for volume in self._volumes:
            volume.close()


def served_namenodes(settings: DataNodeSettings) -> tuple[NameNodeAddresses, ...]:
    """Returns the NameNodes that a DataNode reports to. Raises NotBuilt for several
    nameservices."""
    if len(settings.nameservices) != 1:
        raise NotBuilt(
            f"a DataNode of several nameservices ({', '.join(settings.nameservices)}); "
            "name one in dfs.internal.nameservices"
        )
    return next(iter(settings.nameservices.values()))
