"""Driver. One NameNode: its state, services and HTTP address, wired to the ports of its process."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable
from contextlib import suppress
from functools import partial

from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.errors import StorageError, one_error
from hdfsd.base.ids import Address, NamespaceInfo
from hdfsd.base.ports.audit_output import AuditOutput
from hdfsd.base.ports.forked_writer import SnapshotWriter
from hdfsd.base.ports.groups import Groups
from hdfsd.base.ports.http import Handler, HttpRequest, HttpResponse
from hdfsd.base.ports.journal import Journal
from hdfsd.base.ports.network import Listener
from hdfsd.base.ports.process import ProcessPorts
from hdfsd.base.storage.name_version import in_current_layout
from hdfsd.journal.quorum.channel_parts.node_set import KnownMembers
from hdfsd.journal.quorum.channels import LAST_RECORDS_MS
from hdfsd.namenode.background.file_keys import KeySource, MakeProvider
from hdfsd.namenode.background.loader import load_in_steps, load_with_settings, replay_local
from hdfsd.namenode.background.monitors import Monitors
from hdfsd.namenode.background.retry_cache_loader import RecentCalls
from hdfsd.namenode.background.storage_repair import StorageRepair
from hdfsd.namenode.background.storage_scan import StorageScan
from hdfsd.namenode.calls.admission import Admission
from hdfsd.namenode.calls.audit import AuditLog
from hdfsd.namenode.calls.block_access import BlockAccess
from hdfsd.namenode.calls.delegation_tokens import DelegationTokens
from hdfsd.namenode.calls.handler_context import HandlerContext
from hdfsd.namenode.calls.native_calls import run_handlers, run_key
from hdfsd.namenode.calls.operator_files import OperatorFiles
from hdfsd.namenode.calls.principals import Principals
from hdfsd.namenode.calls.rack_lookups import RackLookups
from hdfsd.namenode.calls.refresh_access import RefreshAccess
from hdfsd.namenode.calls.routed_calls import RoutedCalls
from hdfsd.namenode.edits.backup_nodes import Subordinates
from hdfsd.namenode.edits.inotify_reader import EventReader
from hdfsd.namenode.edits.local_edits import LocalEdits
from hdfsd.namenode.edits.local_reader import LocalReader
from hdfsd.namenode.edits.shared_journal import check_shared_edits, open_journal, open_writer
from hdfsd.namenode.ha.crash_recovery import CrashRecovery
from hdfsd.namenode.ha.current_reads import CurrentReads
from hdfsd.namenode.ha.lifecycle import Lifecycle
from hdfsd.namenode.ha.predecessor import refuse_other_cluster
from hdfsd.namenode.ha.token_logins import verify_token
from hdfsd.namenode.history.divergence import Start
from hdfsd.namenode.history.histories import TOKEN_BYTES
from hdfsd.namenode.history.mixed_histories import (
    record_start,
    require_one_history,
    require_same_edits,
)
from hdfsd.namenode.rpc_servers import find_callers, handler_context, start_servers
from hdfsd.namenode.services.client import ClientService
from hdfsd.namenode.services.datanode import DatanodeLifelineService, DatanodeService
from hdfsd.namenode.services.ha import HaService
from hdfsd.namenode.services.namenode import PeerService
from hdfsd.namenode.services.reconfigurable import ReconfigurationService
from hdfsd.namenode.services.refresh import (
    AuthorizationPolicyService,
    CallQueueService,
    RefreshService,
)
from hdfsd.namenode.services.users import GroupsService, UserMappingsService
from hdfsd.namenode.state.background_work import repeat
from hdfsd.namenode.state.startup_progress import StartupProgress
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.namenode.storage.image_check import checker
from hdfsd.namenode.storage.leftovers import remove_leftovers
from hdfsd.namenode.storage.name_directories import NameStorage
from hdfsd.namenode.storage.needed_directories import Needs
from hdfsd.namenode.storage.peer_copies import PeerCopies
from hdfsd.namenode.storage.small_file_repair import SmallFileRepair
from hdfsd.namenode.storage.spare_directories import lock_usable, outdated_directories
from hdfsd.namenode.upgrade.offline import repair_directories
from hdfsd.namenode.upgrade.pending import PendingUpgrade
from hdfsd.namenode.upgrade.rollback_images import RollbackImages
from hdfsd.namenode.upgrade.rolling import check_rolling_start
from hdfsd.namenode.upgrade.shared_edits import open_shared_upgrade
from hdfsd.protocol.kms.client import key_provider
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.rpc.late_calls.terms import Terms
from hdfsd.protocol.rpc.policy import CallPolicy, Stages
from hdfsd.protocol.rpc.server import RpcServer
from hdfsd.protocol.wire.services import (
    CLIENT_PROTOCOL,
    DATANODE_LIFELINE_PROTOCOL,
    DATANODE_PROTOCOL,
    GENERIC_REFRESH_PROTOCOL,
    GET_USER_MAPPINGS_PROTOCOL,
    HA_SERVICE_PROTOCOL,
    JOURNAL_PROTOCOL,
    NAMENODE_PROTOCOL,
    RECONFIGURATION_PROTOCOL,
    REFRESH_AUTHORIZATION_POLICY_PROTOCOL,
    REFRESH_CALL_QUEUE_PROTOCOL,
    REFRESH_USER_MAPPINGS_PROTOCOL,
)

log = logging.getLogger(__name__)

UNLOCK_S = 5
"""How long a NameNode that stops waits for a disk that hangs."""
MakeHandler = Callable[[HandlerContext, NameStorage, Lifecycle], Handler]
"""A function that makes the handler of the HTTP address (web.namenode.routes), which this package
can't import."""


class StartupPage:
    """The handler of the HTTP address. It serves first the progress of the start, then the pages of
    the running NameNode."""

    def __init__(self, progress: StartupProgress, handler: Handler) -> None:
        self.progress = progress
        self._handler = handler

    def replace(self, handler: Handler) -> None:
        self._handler = handler

    async def handle(self, request: HttpRequest) -> HttpResponse:
        return await self._handler(request)


class NameNodeServer:
    """One NameNode: startup, run, shutdown."""

    def __init__(
        self,
        settings: NameNodeSettings,
        ports: ProcessPorts,
        *,
        user: str,
        groups: Groups,
        snapshots: SnapshotWriter,
        make_handler: MakeHandler,
        policy: CallPolicy | None = None,
        files: OperatorFiles | None = None,
        startup: StartupPage | None = None,
        audit: AuditOutput | None = None,
        keys: KeySource | None = None,
    ) -> None:
        """`startup` serves the HTTP address while the image is loaded. Without it, the address is
        opened after the load. `audit` takes the audit log. `keys` replaces the configured KMS."""
        self._settings = settings
        self._ports = ports
        self._user = user
        self._groups = groups
        self._snapshots = snapshots
        self._make_handler = make_handler
        self._policy = policy or CallPolicy()
        self._files = files or OperatorFiles()
        self._startup = startup
        self._audit = audit
        self._key_provider: MakeProvider | None = None
        if keys is not None:
            self._key_provider = lambda: keys
        elif settings.zones.provider.uri:
            provider = settings.zones.provider
            self._key_provider = lambda: key_provider(provider, ports.http_client, user)
        self._storage = NameStorage(
            disk=ports.disk,
            image_dirs=settings.name_dirs,
            edits_dirs=settings.edits_dirs,
            check=checker(ports.disk, snapshots, sizes=settings.sizes),
            check_received=checker(ports.disk, snapshots, is_own=False, sizes=settings.sizes),
            mode=settings.directory_mode,
            sizes=settings.sizes,
            needs=Needs.of(settings),
            mounts=self._files.mounts,
        )
        self._copies = PeerCopies(
            settings, ports.http_client, lambda address: self._client(address, NAMENODE_PROTOCOL)
        )
        self.state: NameNodeState | None = None
        """The NameNode's state; None until `startup` has loaded it."""
        self.known_members = KnownMembers(LAST_RECORDS_MS)
        self._servers: list[RpcServer] = []
        self._peers: list[RpcClient] = []
        self._ha_peers: list[RpcClient] = []
        self._subordinates: Subordinates | None = None
        self._principals: Principals | None = None
        self._racks: RackLookups | None = None
        self._events: EventReader | None = None
        self._tokens: DelegationTokens | None = None
        self._http: Listener | None = None
        self._lifecycle: Lifecycle | None = None
        self._crash_recovery: CrashRecovery | None = None
        self._current_reads: CurrentReads | None = None

    async def startup(self, *, rolling_upgrade_started: bool = False) -> None:
        """Loads the namespace, becomes standby (or active without HA) and opens the addresses.
        Raises StorageError or ConfigError. With `rolling_upgrade_started`, the files may have the
        layout of an older release."""
        settings, ports, storage = self._settings, self._ports, self._storage
        check_shared_edits(settings)
        rack_source = self._files.read_rack_source()
        has_journal = settings.journal is not None
        lock_usable(ports.disk, storage, has_journal=has_journal)
        storage.record_mounts()
        storage.may_lose_directories = True
        await repair_directories(settings, ports, storage)
        await remove_leftovers(ports.disk, storage.all_dirs)
        await SmallFileRepair(ports.disk, storage).run(
            self._copies.namespace, has_journal=has_journal
        )
        info = storage.read_info(any_layout=rolling_upgrade_started)
        if outdated := outdated_directories(ports.disk, storage):
            require_one_history(ports.disk, storage, has_journal=has_journal)
        check_rolling_start(info, RollbackImages(storage, ports.disk))
        if self._startup is not None:
            await self._serve_pages(self._startup.handle)
        if not has_journal:
            await require_same_edits(ports.disk, storage)
        state = await self._load_any_image(info)
        self.state = state
        state.blocks.decommission.set_lists(self._files.read_host_lists())
        local = LocalEdits(
            disk=ports.disk,
            storage=storage,
            directories_min=settings.edits_dirs_min,
            required=settings.required_edits_dirs,
        )
        if settings.journal is None:
            seen_txid = storage.read_seen_txid()
            image_txid = state.applied_txid
            await replay_local(state, local, seen_txid=seen_txid, now_ms=ports.clock.now_ms())
            calls = RecentCalls(state, ports.clock, settings.retry_cache_expiry_ms)
            with suppress(OSError):  # The namespace is whole without these edits.
                await calls.read(LocalReader(ports.disk, storage), image_txid)
            start = Start(state.applied_txid + 1, ports.dice.token(TOKEN_BYTES).hex())
            await record_start(ports.disk, storage, start)
            # A shorter copy of the last segment can be detected only after the replay.
            outdated = outdated_directories(ports.disk, storage)
        elif outdated:
            await local.recover_unclosed()  # Only finalized segments are copied.
        monitors = Monitors(
            state=state,
            storage=storage,
            clock=ports.clock,
            disk=ports.disk,
            settings=settings,
            key_provider=self._key_provider,
            user=self._user,
            network=ports.network,
        )
        self._peers = [self._client(peer.for_servers, NAMENODE_PROTOCOL) for peer in settings.peers]
        self._ha_peers = [
            self._client(peer.for_servers, HA_SERVICE_PROTOCOL) for peer in settings.peers
        ]
        for peer in self._ha_peers:
            peer.vet = partial(refuse_other_cluster, info.storage)
        self._policy.terms = Terms(lambda: state.is_active)
        self._subordinates = subordinates = Subordinates(
            in_current_layout(info),
            settings.addresses,
            ha=settings.ha,
            connect=lambda address: self._client(address, JOURNAL_PROTOCOL),
            clock=ports.clock,
        )
        self._lifecycle = lifecycle = Lifecycle(
            settings=settings,
            state=state,
            storage=storage,
            local=local,
            make_journal=self._journal_maker(info),
            make_writer=lambda: open_writer(settings, info, ports, self._user, self.known_members),
            peers=self._peers,
            clock=ports.clock,
            disk=ports.disk,
            http=ports.http_client,
            snapshots=self._snapshots,
            monitors=monitors,
            subordinates=subordinates,
            ha_peers=self._ha_peers,
            on_step_down=self._end_term,
        )
        self._crash_recovery = CrashRecovery(
            settings=settings,
            ports=ports,
            state=state,
            storage=storage,
            lifecycle=lifecycle,
            monitors=monitors,
            ha_peers=self._ha_peers,
        )
        self._principals = principals = find_callers(
            settings, self._groups, ports.clock, self._user, self._policy
        )
        context = handler_context(settings, state, ports.clock, principals)
        self._racks = context.racks
        context.racks.use(rack_source, rack_source.table)
        self._tokens = tokens = DelegationTokens(
            context, settings.delegation_tokens, ports.network.login
        )
        if settings.block_tokens.enabled:
            context.block_access = BlockAccess(settings, state, ports.clock, ports.dice)
        runs, audit = run_handlers(context, monitors.file_keys.take), None
        if self._audit is not None:
            audit = AuditLog(
                settings.audit,
                self._audit,
                state,
                ports.clock,
                lifecycle.check_state,
                tokens.short_name,
            )
            runs = audit.watch_runs(runs)
        if settings.ha and not settings.allow_stale_reads:
            self._current_reads = CurrentReads(
                state,
                [peer.for_servers for peer in settings.peers],
                lambda address: self._client(address, CLIENT_PROTOCOL),
                lifecycle.wake_tailer.set,
            )
        self._policy.stages = Stages(
            look_up=context.racks.after(principals.look_up),
            runs=runs,
            run_key=run_key,
            runs_mix_users=True,
            optional_runs={name for _, name in runs} - {"getListing", "getContentSummary"},
            check_state=lifecycle.check_state,
            wait_for_takeover=lifecycle.wait_for_takeover,
            wait_for_state=lifecycle.wait_for_state,
            catch_up=self._current_reads.wait if self._current_reads else None,
            repeat=partial(repeat, state),
            hold=lifecycle.hold,
            audit=audit,
            routers=RoutedCalls(settings.ip_proxy_users, settings.audit.separator),
            verify_token=(
                partial(verify_token, lifecycle, tokens.owner_of) if tokens.is_enabled else None
            ),
        )
        handler = self._make_handler(context, storage, lifecycle)
        if self._startup is None:
            await self._serve_pages(handler)
        else:
            self._startup.replace(handler)
        self._events = EventReader(
            self._journal_maker(info) or (lambda: LocalReader(ports.disk, storage)),
            settings.inotify_events_max,
            lambda: lifecycle.durable_txid,
            settings.sizes,
        )
        services = self._services(context, lifecycle, monitors, principals, subordinates)
        await lifecycle.images.failed_directories.bring_up_to_date(outdated)
        await lifecycle.start()
        lifecycle.images.failed_directories.retry()
        self._servers = await start_servers(
            services,
            settings,
            ports,
            self._policy,
            state_id=(lambda: state.applied_txid) if settings.state_context else None,
        )
        for server in self._servers:
            log.info("NameNode %s up: RPC at %s", settings.node_id, server.address)

    def _end_term(self) -> None:
        self._policy.terms.end(self._ports.clock.now_ns())
        for server in self._servers:
            server.forget_run_keys()

    async def _serve_pages(self, handler: Handler) -> None:
        self._http = await self._ports.http_server.serve(
            self._settings.http_bind, handler, self._settings.https_bind
        )

    async def _load_any_image(self, info: NamespaceInfo) -> NameNodeState:
        """Loads an image from the name directories, or from another NameNode if all are damaged
        (R7)."""
        storage = self._storage
        try:
            return await self._load(info)
        except StorageError:
            are_all_damaged = storage.damage.remaining and not storage.images()
            if not (are_all_damaged and await self._copies.fetch_newest_image(storage, info)):
                raise
        return await self._load(info)

    async def _load(self, info: NamespaceInfo) -> NameNodeState:
        if self._startup is None:
            return load_with_settings(self._settings, self._ports, self._user, self._storage, info)
        progress = self._startup.progress
        steps = load_in_steps(
            self._settings, self._ports, self._user, self._storage, info, progress
        )
        while True:
            try:
                next(steps)
            except StopIteration as done:
                state: NameNodeState = done.value
                return state
            await asyncio.sleep(0)

    def _services(
        self,
        context: HandlerContext,
        lifecycle: Lifecycle,
        monitors: Monitors,
        principals: Principals,
        subordinates: Subordinates,
    ) -> dict[str, object]:
        may_refresh = RefreshAccess(context, self._policy.impersonation).require
        return {
            CLIENT_PROTOCOL: ClientService(
                context,
                self._settings.server_defaults,
                lifecycle.images,
                self._upgrade(context),
                lifecycle.rolling_upgrade,
                self._files,
                self._events,
                principals.groups_of,
                tokens=self._tokens,
                file_keys=monitors.file_keys,
                reencrypter=monitors.reencrypter,
            ),
            DATANODE_PROTOCOL: DatanodeService(context, self._admission()),
            DATANODE_LIFELINE_PROTOCOL: DatanodeLifelineService(context),
            NAMENODE_PROTOCOL: PeerService(
                context, lifecycle.images, self._storage, self._ports.disk, subordinates
            ),
            GENERIC_REFRESH_PROTOCOL: RefreshService(context, lifecycle),
            RECONFIGURATION_PROTOCOL: ReconfigurationService(
                context, self._files.read_configuration
            ),
            REFRESH_AUTHORIZATION_POLICY_PROTOCOL: AuthorizationPolicyService(
                self._policy.impersonation, may_refresh
            ),
            REFRESH_CALL_QUEUE_PROTOCOL: CallQueueService(
                may_refresh, lambda: self._servers, self._files.read_configuration
            ),
            REFRESH_USER_MAPPINGS_PROTOCOL: UserMappingsService(
                principals, self._policy.impersonation, may_refresh
            ),
            GET_USER_MAPPINGS_PROTOCOL: GroupsService(principals),
            HA_SERVICE_PROTOCOL: HaService(
                context,
                lifecycle,
                monitors,
                automatic_failover=self._settings.automatic_failover,
                active_in_safemode=self._settings.active_in_safemode,
                hosts=self._settings.addresses.hosts,
            ),
        }

    def _admission(self) -> Admission:
        has_name = self._files.has_name if self._settings.datanodes_need_names else None
        return Admission(self._settings.datanode_version_min, has_name, self._files.in_thread)

    def _upgrade(self, context: HandlerContext) -> PendingUpgrade:
        settings, ports, info = self._settings, self._ports, context.state.info
        return PendingUpgrade(
            context.state,
            self._storage,
            ports.disk,
            lambda: open_shared_upgrade(settings, info, ports, self._user),
        )

    def _journal_maker(self, info: NamespaceInfo) -> Callable[[], Journal] | None:
        if self._settings.journal is None:
            return None
        return lambda: open_journal(
            self._settings, info, self._ports, self._user, self.known_members
        )

    def _client(self, address: Address, protocol: str) -> RpcClient:
        ports = self._ports
        return RpcClient(ports.network, address, protocol, user=self._user, dice=ports.dice)

    async def run(self) -> None:
        """Serves until cancelled; raises the error that ended a background task, a transition or a
        server."""
        assert self._lifecycle is not None
        assert self._tokens is not None
        assert self._crash_recovery is not None
        assert self.state is not None
        repair = StorageRepair(
            state=self.state,
            storage=self._storage,
            disk=self._ports.disk,
            images=self._lifecycle.images,
            peers=self._copies,
            make_journal=self._journal_maker(self.state.info),
        )
        scan = StorageScan(self._settings.scan, repair)
        with one_error():
            async with asyncio.TaskGroup() as group:
                group.create_task(self._lifecycle.run())
                group.create_task(self._tokens.run())
                group.create_task(self._crash_recovery.run())
                group.create_task(scan.keep_scanning())
                group.create_task(scan.keep_repairing())
                for server in self._servers:
                    group.create_task(server.run())

    async def shutdown(self, *, record_ms: int = 0) -> None:
        """Stops the NameNode, which has `record_ms` to record its last durable transaction."""
        if self._lifecycle is not None:
            # WebHDFS must end first, because a successor takes a closed RPC port as the end (P2).
            self._lifecycle.retire("This NameNode is stopping")
        for server in self._servers:
            await server.stop()
        if self._lifecycle is not None:
            await self._lifecycle.stop()
            if record_ms:
                with suppress(TimeoutError):
                    async with asyncio.timeout(record_ms / 1000):
                        await self._lifecycle.record_progress()
        if self._events is not None:
            await self._events.close()
        if self._principals is not None:
            await self._principals.close()
        if self._racks is not None:
            await self._racks.close()
        if self._subordinates is not None:
            await self._subordinates.close()
        for peer in (*self._peers, *self._ha_peers):
            await peer.close()
        if self._http is not None:
            await self._http.close()
        if self._current_reads is not None:
            await self._current_reads.close()
        await self._ports.http_client.close()
        with suppress(TimeoutError):
            async with asyncio.timeout(UNLOCK_S):
                await self._storage.unlock_in_threads()

    def awaits_image(self) -> bool:
        """Returns whether the next start would still avoid its fast paths because of the last
        crash, as it does until a new image is saved."""
        return self._crash_recovery is not None and self._crash_recovery.awaits_image

    @property
    def lifecycle(self) -> Lifecycle:
        """The HA state machine, which exists only after `startup`."""
        assert self._lifecycle is not None, "not started"
        return self._lifecycle
