"""Driver. A BackupNode: a copy of a NameNode's namespace that follows its edits.

At start it loads its own directories, or fetches the newest image into empty ones. Then it
registers with the NameNode (backup.subscription), which streams its edits here (backup.follower),
and fetches what it has missed. Checkpoints are saved from memory, without a download, and uploaded.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Iterator, Sequence
from functools import partial

from hdfsd.base.config.settings.backup import BackupSettings
from hdfsd.base.errors import (
    IncorrectVersion,
    LinkError,
    RemoteFault,
    StorageError,
    UnregisteredNode,
    Unsupported,
    one_error,
)
from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION, TxId
from hdfsd.base.ports.forked_writer import SnapshotWriter, WrittenFile
from hdfsd.base.ports.groups import Groups
from hdfsd.base.ports.http import Handler
from hdfsd.base.ports.network import Listener
from hdfsd.base.ports.process import ProcessPorts
from hdfsd.journal.editlog.frames import Run
from hdfsd.namenode.background.image_saver import Images
from hdfsd.namenode.background.loader import load_with_settings
from hdfsd.namenode.background.monitors import Monitors
from hdfsd.namenode.backupnode.follower import Follower, apply_contiguous
from hdfsd.namenode.backupnode.missing_edits import MissingEdits
from hdfsd.namenode.backupnode.namenode_link import NameNodeLink
from hdfsd.namenode.backupnode.registration import Rejected
from hdfsd.namenode.backupnode.roles import Role, gate_of
from hdfsd.namenode.backupnode.storage import NodeStorage
from hdfsd.namenode.backupnode.stream_position import Phase
from hdfsd.namenode.backupnode.subscription import Subscription
from hdfsd.namenode.calls.delegation_tokens import DelegationTokens
from hdfsd.namenode.calls.handler_context import HandlerContext
from hdfsd.namenode.calls.principals import Principals
from hdfsd.namenode.edits.local_edits import LocalEdits
from hdfsd.namenode.rpc_servers import find_callers, handler_context, start_servers
from hdfsd.namenode.secondary.primary import DownloadFailed
from hdfsd.namenode.services.client import ClientService
from hdfsd.namenode.services.users import GroupsService
from hdfsd.namenode.standby.checkpointer import Checkpointer
from hdfsd.namenode.standby.image_upload import SavedImage
from hdfsd.namenode.state.allowed_calls import HAState
from hdfsd.namenode.state.background_work import repeat
from hdfsd.namenode.state.tasks import Tasks
from hdfsd.protocol.rpc.policy import CallPolicy, Stages
from hdfsd.protocol.rpc.server import Call, RpcServer
from hdfsd.protocol.wire.integers import int32
from hdfsd.protocol.wire.messages import journal as messages
from hdfsd.protocol.wire.services import (
    CLIENT_PROTOCOL,
    GET_USER_MAPPINGS_PROTOCOL,
    JOURNAL_PROTOCOL,
)

log = logging.getLogger(__name__)

RETRY_S = 1.0
IN_STEP_S = 60.0
"""How long a checkpoint waits for the segment that the NameNode starts for it."""


class BackupNode:
    """A BackupNode daemon. Call `startup`, `run` and `shutdown`, in this order. `run` raises
    ImageNeeded when the daemon has to start again."""

    # The web pages read these attributes, as they do from a NameNode (namenode.page_sources).
    role = Role.BACKUP.value
    writer = None
    timeline = ()
    lacked_journals = ""
    last_transition_wall_ms = 0

    def __init__(
        self,
        settings: BackupSettings,
        ports: ProcessPorts,
        *,
        user: str,
        groups: Groups,
        snapshots: SnapshotWriter,
        make_handler: Callable[[BackupNode], Handler],
        policy: CallPolicy,
    ) -> None:
        self.settings = settings
        self._ports = ports
        self._user = user
        self._groups = groups
        self._snapshots = snapshots
        self._make_handler = make_handler
        self._policy = policy
        self._link = NameNodeLink(Role.BACKUP, settings, ports, user)
        self.storage = NodeStorage.of(settings.own, ports)
        self._tasks = Tasks()
        self._servers: list[RpcServer] = []
        self._http: Listener | None = None
        self._local: LocalEdits | None = None
        self._principals: Principals | None = None

    async def startup(self) -> None:
        """Loads the namespace and opens the addresses. Raises StorageError, ConfigError or
        WrongNameNode; waits while the NameNode does not answer."""
        settings, ports, storage = self.settings.own, self._ports, self.storage
        await storage.open()
        info = await self._link.namespace()
        storage.check(info)
        missing = MissingEdits(self._link.primary, storage, info, ports.disk)
        if storage.newest_image_txid() is None:
            await missing.fetch_image()
        await storage.write_versions(info)
        self.state = state = load_with_settings(settings, ports, self._user, storage, info)
        self._local = local = LocalEdits(
            disk=ports.disk, storage=storage, directories_min=settings.edits_dirs_min
        )
        await local.recover_unclosed()
        await apply_contiguous(state, local, ports.clock)
        state.startup.edits_loaded(state.applied_txid, ports.clock.now_ms())
        state.ha_state = HAState.STANDBY
        self.follower = Follower(
            state=state, storage=storage, local=local, clock=ports.clock, fail=self._tasks.fail
        )
        self.images = Images(
            settings=settings.checkpoint,
            state=state,
            storage=storage,
            committer=lambda: None,
            clock=ports.clock,
            disk=ports.disk,
            snapshots=_ThawingWriter(self._snapshots, self.follower.thaw),
            tasks=self._tasks,
        )
        self._monitors = Monitors(
            state=state, storage=storage, clock=ports.clock, disk=ports.disk, settings=settings
        )
        self.checkpointer = Checkpointer(
            clock=ports.clock,
            disk=ports.disk,
            http=ports.http_client,
            peers=[self.settings.namenode.http],
            storage=lambda: info.storage,
            settings=settings.checkpoint,
            applied_txid=lambda: state.applied_txid,
            image_txid=lambda: storage.newest_image_txid() or TxId(0),
            image_age_ms=self.images.age_ms(),
            save=self._checkpoint,
            on_sent=self._link.registration.end_checkpoint,
        )
        self.subscription = Subscription(
            registration=self._link.registration,
            primary=self._link.primary,
            follower=self.follower,
            namespace=info,
            clock=ports.clock,
        )
        self._missing = missing
        await self._serve()

    async def _serve(self) -> None:
        settings, ports, policy = self.settings.own, self._ports, self._policy
        self._principals = principals = find_callers(
            settings, self._groups, ports.clock, self._user, policy
        )
        context = handler_context(settings, self.state, ports.clock, principals)
        tokens = DelegationTokens(context, settings.delegation_tokens, ports.network.login)
        policy.stages = Stages(
            look_up=principals.look_up,
            check_state=gate_of(Role.BACKUP),
            repeat=partial(repeat, self.state),
            verify_token=tokens.owner_of if tokens.is_enabled else None,
        )
        services = {
            CLIENT_PROTOCOL: ClientService(context, settings.server_defaults, self.images),
            GET_USER_MAPPINGS_PROTOCOL: GroupsService(principals),
            JOURNAL_PROTOCOL: JournalService(context, self.follower),
        }
        self._http = await ports.http_server.serve(
            settings.http_bind, self._make_handler(self), settings.https_bind
        )
        self._servers = await start_servers(services, settings, ports, policy)
        for server in self._servers:
            log.info("%s up: RPC at %s", self.role, server.address)

    async def run(self) -> None:
        """Works until cancelled. Raises Rejected, ImageNeeded, or the error of a disk."""
        with one_error():
            async with asyncio.TaskGroup() as group:
                group.create_task(self._tasks.run())
                group.create_task(self.subscription.run())
                group.create_task(self._catch_up())
                group.create_task(self._monitors.watch_removals())
                group.create_task(self._monitors.watch_blocks())
                group.create_task(self._monitors.watch_resources())
                group.create_task(self.checkpointer.run())
                for server in self._servers:
                    group.create_task(server.run())

    async def shutdown(self) -> None:
        await self._link.close()
        for server in self._servers:
            await server.stop()
        await self._tasks.end_all()
        if self._local is not None:
            self._local.close()
        if self._principals is not None:
            await self._principals.close()
        if self._http is not None:
            await self._http.close()
        self.storage.unlock()

    # --- work ---

    async def _catch_up(self) -> None:
        """Fetches and applies what the stream did not bring."""
        while True:
            await self.follower.is_behind.wait()
            try:
                has_fetched = False
                while not await self.follower.apply_local():
                    missing = self.follower.missing()
                    if missing is not None:
                        await self._missing.fetch(missing)
                        has_fetched = True
                if has_fetched:
                    log.info("in sync with the NameNode at transaction %d", self.state.applied_txid)
            except (DownloadFailed, LinkError, RemoteFault) as error:
                log.warning("can't fetch missing edits: %s; trying again", error)
                await asyncio.sleep(RETRY_S)

    async def _checkpoint(self) -> SavedImage:
        """Saves an image that ends with the segment that the NameNode closes for it."""
        not_in_sync = StorageError("the namespace is not in sync with the NameNode")
        if self.follower.phase is not Phase.IN_SYNC:
            raise not_in_sync
        async with self.follower.freezing():
            try:
                await self._link.registration.start_checkpoint()
            except Rejected as error:
                self._tasks.fail(error)
                raise
            try:
                async with asyncio.timeout(IN_STEP_S):
                    if not await self.follower.frozen():
                        raise not_in_sync
            except TimeoutError:
                raise StorageError(
                    f"the NameNode has not started a new segment here in {IN_STEP_S:.0f} s"
                ) from None
            return await self.images.save()


class _ThawingWriter:
    """Lets the namespace change again as soon as there is a copy of its memory."""

    def __init__(self, writer: SnapshotWriter, thaw: Callable[[], None]) -> None:
        self._writer = writer
        self._thaw = thaw

    async def write(
        self, paths: Sequence[str], chunks: Callable[[], Iterator[bytes]]
    ) -> WrittenFile:
        writing = asyncio.ensure_future(self._writer.write(paths, chunks))
        try:
            await asyncio.sleep(0)  # The copy exists when `write` waits for the first time.
            self._thaw()
            return await writing
        finally:
            writing.cancel()

    async def look(self, check: Callable[[], None]) -> None:
        await self._writer.look(check)


# --- the calls by which a NameNode streams its edits to this BackupNode ---


class JournalService:
    """The handlers of org.apache.hadoop.hdfs.server.protocol.JournalProtocol."""

    def __init__(self, context: HandlerContext, follower: Follower) -> None:
        self._context = context
        self._follower = follower

    async def start_log_segment(
        self, request: messages.StartLogSegmentRequestProto, call: Call
    ) -> messages.StartLogSegmentResponseProto:
        self._verify(request.journalInfo, call)
        await self._follower.start_segment(TxId(request.txid))
        return messages.StartLogSegmentResponseProto()

    async def journal(
        self, request: messages.JournalRequestProto, call: Call
    ) -> messages.JournalResponseProto:
        self._verify(request.journalInfo, call)
        run = Run(TxId(request.firstTxnId), request.numTxns, request.records)
        await self._follower.write(run)
        return messages.JournalResponseProto()

    def fence(self, request: messages.FenceRequestProto, call: Call) -> messages.FenceResponseProto:
        log.info("Fenced by %s with epoch %d", request.fencerInfo, request.epoch)
        raise Unsupported("BackupNode does not support fence")

    def _verify(self, info: messages.JournalInfoProto, call: Call) -> None:
        """Checks that the call comes from our NameNode. Hadoop's BackupNode accepts any caller."""
        self._context.require_superuser(call.caller, "journal")
        layout, ours = int32(info.layoutVersion), self._context.state.info.storage
        if layout != NAMENODE_LAYOUT_VERSION:
            raise IncorrectVersion(
                f"Unexpected version of data node. Reported: {layout}. "
                f"Expecting = {NAMENODE_LAYOUT_VERSION}."
            )
        if (int32(info.namespaceID), info.clusterID) != (ours.namespace_id, ours.cluster_id):
            raise UnregisteredNode(
                f"Unregistered server: the journal belongs to namespace {int32(info.namespaceID)}"
                f" in cluster {info.clusterID}, but this BackupNode to {ours.namespace_id} in"
                f" {ours.cluster_id}"
            )
