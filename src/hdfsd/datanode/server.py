"""Driver. One DataNode: its volumes, data port, RPC and HTTP addresses, and its block pools."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Sequence
from dataclasses import replace
from itertools import count

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.nameservices import NameNodeAddresses
from hdfsd.base.config.settings.datanode import DataNodeSettings
from hdfsd.base.errors import (
    ConfigError,
    DisallowedDatanode,
    IOFault,
    NotBuilt,
    StorageError,
    one_error,
)
from hdfsd.base.futures import shielded
from hdfsd.base.ids import Address
from hdfsd.base.ports.http import Handler
from hdfsd.base.ports.network import Listener
from hdfsd.base.ports.process import ProcessPorts
from hdfsd.datanode.admin_commands import Orders
from hdfsd.datanode.administrators import Administrators
from hdfsd.datanode.block_pool import BlockPool, Shared
from hdfsd.datanode.copies.reconstruction import Reconstructions
from hdfsd.datanode.data_port.xceiver import XceiverServer
from hdfsd.datanode.disk.volume import Volume
from hdfsd.datanode.disk_balancer.executor import DiskBalancer
from hdfsd.datanode.namenodes.actor import Actor
from hdfsd.datanode.namenodes.messages import DataNodeAddresses
from hdfsd.datanode.namenodes.nameservice import Nameservice, Served
from hdfsd.datanode.namenodes.renaming import former_names
from hdfsd.datanode.namenodes.replica_events import EventLoopListener
from hdfsd.datanode.namenodes.shared_names import has_shared_name, present_namenodes
from hdfsd.datanode.reconfigurable import reconfigurable
from hdfsd.datanode.replicas.dataset import ScanCounts
from hdfsd.datanode.replicas.latency_watch import LatencyWatch
from hdfsd.datanode.replicas.volume_health import VolumeFailure, too_many_failed
from hdfsd.datanode.services import ClientDatanodeService, InterDatanodeService
from hdfsd.datanode.short_circuit.domain_server import DomainServer, start_domain_server
from hdfsd.datanode.transfer.limits import Limits
from hdfsd.datanode.transfer.peers import Peers
from hdfsd.datanode.transfer.port_pools import PortPool, PortPools
from hdfsd.datanode.transfer.stalled_writes import StalledWrites
from hdfsd.datanode.transfer.successors import Successors
from hdfsd.datanode.transfer.waiting_writers import WaitingWriters
from hdfsd.datanode.transfer.witnesses import Witnesses
from hdfsd.datanode.upkeep.list_saver import save_lists
from hdfsd.datanode.upkeep.volume_changes import VolumeChanges
from hdfsd.datanode.volumes.store import Store
from hdfsd.datanode.volumes.volume_list import open_volumes
from hdfsd.protocol.rpc.access.impersonation import Impersonation
from hdfsd.protocol.rpc.policy import CallPolicy, Counted
from hdfsd.protocol.rpc.reconfiguration import Reconfiguration
from hdfsd.protocol.rpc.server import RpcServer, ServerLimits
from hdfsd.protocol.security.tokens.block_keys import DataNodeKeys
from hdfsd.protocol.wire.messages import hdfs
from hdfsd.protocol.wire.services import (
    CLIENT_DATANODE_PROTOCOL,
    INTER_DATANODE_PROTOCOL,
)

log = logging.getLogger(__name__)

LOOK_UP_S_MIN = 1.0
IDLE_LOOK_UPS = 5
"""While all NameNodes are connected, shared names are looked up once in so many heartbeats."""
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
        self._served_settings = settings
        """The settings that name the NameNodes, which -refreshNamenodes replaces."""
        self._namenodes: dict[str, tuple[NameNodeAddresses, ...]] = {}
        """The NameNodes of each nameservice, with the hosts behind shared names."""
        self._following_names: asyncio.Task[None] | None = None
        self._ports = ports
        self._user = user
        self._host_name = host_name
        self._ip = ip
        self._make_handler = make_handler
        self._rollback = rollback
        self._policy = CallPolicy(impersonation, conf=conf)
        self._read_configuration = read_configuration
        self._ending = asyncio.Event()
        self._stops_cleanly = False
        self._running: asyncio.TaskGroup | None = None
        self._volumes: list[Volume] = []
        self._shared: Shared | None = None
        self._pools: list[BlockPool] = []
        self.served: list[Served] = []
        """The block pools that are served. The services and the pages share this list, so it is
        changed in place."""
        self.conf = conf
        """The configuration from which the NameNodes were last read."""
        self._failures: asyncio.Queue[VolumeFailure] = asyncio.Queue()
        self._scanned_before = ScanCounts()
        """The counts of the block pools that are no longer served."""
        self._domain: DomainServer | None = None
        self._rpc: RpcServer | None = None
        self._http: Listener | None = None
        self.latencies = LatencyWatch(settings.outliers)
        self._successors = Successors(Witnesses(self._other_servers))
        self._writers = WaitingWriters()
        self._stalls = StalledWrites()
        self.disk_balancer: DiskBalancer | None = None
        self.limits = Limits(settings.limits, self._balance_rate)

    @property
    def nameservice(self) -> Nameservice | None:
        """The first nameservice, or None before `startup`."""
        return self._pools[0].nameservice if self._pools else None

    @property
    def port_pools(self) -> PortPools:
        assert self._shared is not None
        return self._shared.xceivers.pools

    async def startup(self) -> None:
        """Locks the volumes and opens the ports. Raises ConfigError or StorageError."""
        settings, ports = self._settings, self._ports
        self._volumes, failures = open_volumes(
            settings.directories,
            mode=settings.directory_mode,
            failures_max=settings.failed_volumes_tolerated,
            lock=ports.disk.lock,
        )
        listener = EventLoopListener(ports.clock)
        store = Store(
            self._volumes,
            listener,
            rollback=self._rollback,
            placement=settings.placement,
            failures=failures,
            sync_on_close=settings.sync_on_close,
            restart_ms=settings.restart_ms,
            memory=settings.memory,
            sizes=settings.sizes,
        )
        self.disk_balancer = DiskBalancer(store, settings.disk_balancer)
        peers = self._peers(store, listener)
        xceivers = XceiverServer(store, peers)
        data = xceivers.start(settings.data)
        socket_failure = self._serve_domain_socket(data.port, store, peers, xceivers)
        segments = None if self._domain is None else self._domain.segments
        reconstructions = Reconstructions(store, peers)
        self._shared = Shared(
            settings, ports, self._user, self.latencies, xceivers, reconstructions, segments
        )
        registered = DataNodeAddresses(self._ip, self._host_name, data.port, 0, 0).with_pages(
            settings.http, settings.https
        )
        first = self._new_pool(xceivers.pools.all[0], listener, registered)
        nameservice = first.nameservice
        nameservice.name = next(iter(settings.nameservices))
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
                    self.served,
                ),
                ports.clock,
            ),
            disk_balancer=self.disk_balancer,
            pools=self.served,
        )
        self._policy.stages = replace(self._policy.stages, verify_token=client_service.verify_token)
        self._rpc = RpcServer(
            {
                CLIENT_DATANODE_PROTOCOL: client_service,
                INTER_DATANODE_PROTOCOL: InterDatanodeService(store, store.all_pools),
            },
            clock=ports.clock,
            policy=self._policy,
            limits=ServerLimits(
                frame_bytes_max=settings.rpc_frame_bytes_max,
                handlers_key="dfs.datanode.handler.count",
            ),
        )
        await self._serve_pages(store, nameservice)
        settings.transfer.security.check_ports(data, None if self._http is None else settings.http)
        await self._rpc.start(ports.network, settings.ipc)
        nameservice.addresses = replace(nameservice.addresses, ipc=self._rpc.address.port)
        await self._serve_nameservices(settings)
        first.start_scans()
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
        ordered = self._pools[0].nameservice.balance_bandwidth if self._pools else 0
        return max(0, ordered or self._settings.balance_bandwidth)

    def _set_balance_rate(self, bytes_per_s: int) -> None:
        for pool in self._pools:
            pool.nameservice.balance_bandwidth = bytes_per_s

    async def _change_volumes(self, conf: Configuration) -> None:
        directories = DataNodeSettings.from_configuration(conf).directories
        async with self._pools[0].store.changing:
            stores = [pool.store for pool in self._pools]
            store = next((one for one in stores if one.namespace is not None), stores[0])
            changes = VolumeChanges(
                store,
                mode=self._settings.directory_mode,
                lock=self._ports.disk.lock,
                on_added=self._watch_volume,
            )
            try:
                await asyncio.to_thread(changes.apply, directories)
            finally:
                self._volumes = list({*self._volumes, *store.volumes})
                self._settings = replace(self._settings, directories=directories)
                for actor in self._actors():
                    actor.report_now(incremental=False)

    def _watch_volume(self, volume: Volume) -> None:
        for pool in self._pools:
            pool.watch_volume(volume.path)

    def _volumes_in_use(self) -> list[Volume]:
        return [volume for pool in self._pools for volume in pool.store.volumes]

    def _other_servers(self) -> list[Address]:
        return [*(actor.address for actor in self._actors()), *self._settings.journalnodes]

    def _actors(self) -> list[Actor]:
        return [actor for pool in self._pools for actor in pool.nameservice.actors]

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
        return sum((pool.scan_counts() for pool in self._pools), self._scanned_before)

    # -- block pools

    def _peers(self, store: Store, listener: EventLoopListener) -> Peers:
        def datanode_id() -> hdfs.DatanodeIDProto:
            assert listener.nameservice is not None
            return listener.nameservice.datanode_id

        def is_slow() -> bool:
            nameservice = listener.nameservice
            return nameservice is not None and any(one.is_slow for one in nameservice.actors)

        return Peers(
            self._settings.transfer,
            datanode_id,
            self.latencies,
            store.activity,
            keys=DataNodeKeys(self._settings.block_tokens),
            limits=self.limits,
            is_slow=is_slow,
            report_corrupt=listener.remote_replica_corrupt,
            successors=self._successors,
            writers=self._writers,
            stalls=self._stalls,
        )

    def _new_pool(
        self, port: PortPool, listener: EventLoopListener, addresses: DataNodeAddresses
    ) -> BlockPool:
        assert self._shared is not None
        pool = BlockPool(self._shared, port, addresses)
        listener.nameservice = pool.nameservice
        pool.nameservice.failures = self._failures
        pool.nameservice.on_bandwidth = self._set_balance_rate
        self._pools.append(pool)
        self.served.append(pool.served)
        return pool

    def _add_pool(self) -> BlockPool:
        assert self._shared is not None
        listener, first = EventLoopListener(self._ports.clock), self._pools[0].nameservice
        store = self._pools[0].store.for_another_pool(listener)
        port = PortPool(store, self._peers(store, listener))
        pool = self._new_pool(port, listener, first.addresses)
        pool.nameservice.socket_failure = first.socket_failure
        pool.nameservice.balance_bandwidth = first.balance_bandwidth
        if self._domain is not None:
            self._domain.add_pool(store)
        self._shared.xceivers.add_pool(port)
        pool.start_scans()
        return pool

    async def _remove_pool(self, pool: BlockPool) -> None:
        await pool.nameservice.announce_stop()
        self.port_pools.remove(pool.port)
        self._pools.remove(pool)
        self.served.remove(pool.served)
        self._scanned_before += pool.scan_counts()
        if tasks := pool.cancel_actors():
            await asyncio.wait(tasks)
        pool.nameservice.set_actors([])
        await pool.stop()
        await asyncio.to_thread(pool.store.retire)
        log.info(
            "the nameservice %s is no longer served; the files of its block pool %s stay",
            pool.nameservice.name,
            pool.served.pool_id,
        )

    async def _serve_nameservices(self, settings: DataNodeSettings) -> None:
        """Adds and removes block pools and actors, so that they match the settings."""
        self._served_settings = settings
        self._namenodes = await self._find_namenodes(settings)
        running = {
            pool.nameservice.name: [actor.address for actor in pool.nameservice.actors]
            for pool in self._pools
        }
        wanted = {
            name: [namenode.for_servers for namenode in namenodes]
            for name, namenodes in self._namenodes.items()
        }
        former = former_names(running, wanted)
        unwanted = {pool.nameservice.name: pool for pool in self._pools}
        for name, namenodes in self._namenodes.items():
            pool = unwanted.pop(former[name]) if name in former else self._add_pool()
            pool.nameservice.name = name
            pool.set_namenodes(namenodes, settings)
        for pool in unwanted.values():
            await self._remove_pool(pool)

    async def _find_namenodes(
        self, settings: DataNodeSettings
    ) -> dict[str, tuple[NameNodeAddresses, ...]]:
        connected = {actor.address for actor in self._actors() if actor.is_connected}
        return {
            name: await present_namenodes(
                self._ports.network, nodes, self._namenodes.get(name, ()), connected
            )
            for name, nodes in settings.nameservices.items()
        }

    async def _follow_shared_names(self) -> None:
        """Connects to NameNodes that have appeared behind a shared name, or have moved."""
        settings = self._served_settings
        if not any(map(has_shared_name, settings.nameservices.values())):
            return
        for turn in count(1):
            await asyncio.sleep(max(settings.actor.heartbeat_interval_ms / 1000, LOOK_UP_S_MIN))
            if turn % IDLE_LOOK_UPS and all(actor.is_connected for actor in self._actors()):
                continue
            settings = self._served_settings
            found = await self._find_namenodes(settings)
            async with self._pools[0].store.changing:
                if settings is self._served_settings and found != self._namenodes:
                    former, self._namenodes = self._namenodes, found
                    for pool in self._pools:
                        if found[name := pool.nameservice.name] != former[name]:
                            pool.set_namenodes(found[name], settings)
                    self._run_actors()

    def _start_following_names(self) -> None:
        assert self._running is not None
        if self._following_names is None or self._following_names.done():
            self._following_names = self._running.create_task(self._follow_shared_names())

    async def _refresh_namenodes(self) -> None:
        """Connects to newly configured nameservices and NameNodes, and disconnects from those that
        are no longer configured."""
        try:
            conf = await asyncio.to_thread(self._read_configuration)
            settings = DataNodeSettings.from_configuration(conf)
        except (ConfigError, NotBuilt) as error:
            raise IOFault(f"the former NameNodes are still served: {error}") from error
        assert self._running is not None
        # A caller that disconnects must not leave a block pool half removed.
        await shielded(self._running.create_task(self._follow(conf, settings)))

    async def _follow(self, conf: Configuration, settings: DataNodeSettings) -> None:
        async with self._pools[0].store.changing:
            self.conf = conf
            await self._serve_nameservices(settings)
            if not self._ending.is_set():
                self._run_actors()
                self._start_following_names()

    # -- running

    async def run(self) -> None:
        """Serves until cancelled, or until an administrator shuts this DataNode down. Raises
        StorageError when too many volumes have failed, DisallowedDatanode when every NameNode
        refuses this DataNode, and InvariantBroken."""
        try:
            await self._serve()
        except asyncio.CancelledError:
            self._stops_cleanly = True
            raise
        self._stops_cleanly = True

    async def _serve(self) -> None:
        assert self._rpc is not None
        with one_error():
            async with asyncio.TaskGroup() as group:
                self._running = group
                serving = group.create_task(self._rpc.run())
                self._run_actors()
                self._start_following_names()
                watching = group.create_task(self._watch_volumes())
                probing = group.create_task(
                    self._successors.watch(self._ports.network, self._settings.pipeline_silence_ms)
                )
                holding = group.create_task(self._writers.watch(self._settings.writer_hold_ms))
                reviewing = group.create_task(self._stalls.watch(self._volumes_in_use))
                ending = group.create_task(self._ending.wait())
                try:
                    await asyncio.wait((watching, ending), return_when=asyncio.FIRST_COMPLETED)
                except asyncio.CancelledError:
                    await self._announce_stop()
                    raise
                reason = "" if self._ending.is_set() else watching.result()
                self._ending.set()
                for task in (serving, watching, probing, holding, reviewing, ending):
                    task.cancel()
                if self._following_names is not None:
                    self._following_names.cancel()
                for pool in self._pools:
                    pool.cancel_actors()
        if reason:
            raise StorageError(f"DataNode is shutting down due to failed volumes: {reason}")

    def _run_actors(self) -> None:
        group = self._running
        assert group is not None
        for pool in self._pools:
            pool.run_actors(lambda owner, actor: group.create_task(self._run_actor(owner, actor)))

    async def _run_actor(self, nameservice: Nameservice, actor: Actor) -> None:
        try:
            await nameservice.run_actor(actor)
        except DisallowedDatanode:
            if not self._actors():
                raise
            log.error(
                "all NameNodes of %s refuse this DataNode; dfsadmin -refreshNamenodes tries again",
                nameservice.name,
            )

    async def _announce_stop(self) -> None:
        await asyncio.gather(*(pool.nameservice.announce_stop() for pool in self._pools))

    async def _shut_down(self, for_restart: bool) -> None:
        """Starts the shutdown. Before a restart, writers are ended first and their clients are
        asked to wait for this DataNode."""
        if self._ending.is_set():
            raise IOFault("Shutdown already in progress.")
        log.warning("shutting down, as an administrator requested")
        await self._announce_stop()
        if for_restart:
            await asyncio.gather(
                *(pool.store.evict_writers(for_restart=True) for pool in self._pools)
            )
        # The delay lets the reply be sent first.
        asyncio.get_running_loop().call_later(REPLY_S, self._ending.set)

    async def _watch_volumes(self) -> str:
        """Reports failed volumes; returns the reason if too many have failed (handleDiskError)."""
        reported: set[VolumeFailure] = set()
        while True:
            if (failure := await self._failures.get()) in reported:
                continue  # Every block pool passes the failure on.
            reported.add(failure)
            settings = self._settings
            reason = too_many_failed(
                len(settings.directories),
                self._pools[0].store.failures(),
                settings.failed_volumes_tolerated,
            )
            message, fatal = f"DataNode failed volumes:{failure.path};", bool(reason)
            await asyncio.gather(
                *(pool.nameservice.report_disk_error(message, fatal=fatal) for pool in self._pools)
            )
            if reason:
                return reason

    async def shutdown(self) -> None:
        if self.disk_balancer is not None:
            self.disk_balancer.stop()
        for pool in self._pools:
            await pool.stop()
        if self._domain is not None:
            self._domain.stop()
        if self._shared is not None:
            self._shared.reconstructions.stop()
            self._shared.xceivers.stop()
        if self._http is not None:
            await self._http.close()
        if self._rpc is not None:
            await self._rpc.stop()
        if self._stops_cleanly and not self._pools[0].store.changing.locked():
            stores = [pool.store for pool in self._pools]
            await asyncio.to_thread(save_lists, stores, self._settings.sizes.saved_replicas_from)
        for volume in (*self._volumes, *self._volumes_in_use()):
            volume.close()
