"""Driver. The connection to one NameNode: registration, heartbeats, reports and commands.

An actor runs until its NameNode refuses this DataNode, and retries after other errors. Reports are
sent one at a time, so that a change that a full report has missed arrives after that report.
Commands begin in order, each in a task of its own, so that one which waits for a disk delays
neither heartbeats nor repairs (P25). Block recoveries have a queue of their own. Source: Hadoop's
BPServiceActor.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Mapping, Sequence
from typing import Any, Protocol

from hdfsd.base.config.protection.block_tokens import ENABLE_KEY
from hdfsd.base.config.settings.datanode import ActorSettings
from hdfsd.base.config.sizes import ORDINARY, Sizes
from hdfsd.base.errors import (
    DisallowedDatanode,
    HdfsdError,
    InvalidReportLease,
    RemoteFault,
    StandbyError,
    UnregisteredNode,
    one_error,
)
from hdfsd.base.ids import Address, Block, NodeId, TxId
from hdfsd.base.java.versions import require_version
from hdfsd.base.logs.log_backoff import Absence
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.randomness import Dice
from hdfsd.datanode.namenodes import messages
from hdfsd.datanode.namenodes.cache_reporter import CacheReporter
from hdfsd.datanode.namenodes.contact import Contact
from hdfsd.datanode.namenodes.lifeline import Lifeline
from hdfsd.datanode.namenodes.repair_requests import RepairRequests
from hdfsd.datanode.namenodes.reporter import PendingChanges, ReportSchedule
from hdfsd.datanode.replicas.activity import Activity
from hdfsd.datanode.replicas.block_change import BlockChange
from hdfsd.datanode.replicas.columns import ReplicaListing
from hdfsd.datanode.replicas.dataset import CONCURRENT_RECOVERIES_MAX, Dataset, StorageUsage
from hdfsd.datanode.replicas.latency_watch import OutlierReports
from hdfsd.datanode.replicas.replica import Replica
from hdfsd.datanode.replicas.replica_cache import ReplicaCache
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.security.tokens.block_keys import DataNodeKeys, no_keys
from hdfsd.protocol.transfer.packet_loss import SAMPLE_S, PacketLoss
from hdfsd.protocol.transfer.tcp_state import discard_at_close, is_unacknowledged, sent_segments
from hdfsd.protocol.wire.messages import Message, datanode, hdfs, hdfs_server

log = logging.getLogger(__name__)
RETRY_MS_MIN = 100
RETRY_MS_MAX = 500
LOST_MACHINE_MS = 3_000
LOSSY_REPEATS_MIN = 6
"""The number of retransmitted TCP segments from which a link counts as lossy. A single interruption
causes fewer."""
ERROR_REPORT_MS = 2_000
"""Deadline of an error report: a DataNode that has to stop waits no longer for it."""
COMMANDS_MAX = 10_000
"""The number of commands that may wait for execution. Further commands are dropped; the NameNode
repeats copies, deletions and recoveries that were not carried out."""


class NameserviceCallbacks(Protocol):
    """State shared by the actors of one nameservice."""

    addresses: messages.DataNodeAddresses
    cache: ReplicaCache

    @property
    def copies_running(self) -> int: ...

    @property
    def transfers_running(self) -> int: ...

    @property
    def reaches_active(self) -> bool:
        """Whether this DataNode has a connection to the NameNode that it considers active."""
        ...

    def registered(self, message: datanode.DatanodeRegistrationProto) -> None:
        """Records that a NameNode has accepted the registration. `message` is the NameNode's reply,
        with the id under which it lists this DataNode."""
        ...

    def ha_state_received(self, node: NodeId, *, claims_active: bool, txid: TxId) -> None:
        """Records the HA state and the transaction id from a heartbeat reply."""
        ...

    async def rolling_upgrade(self, node: NodeId, *, in_progress: bool | None) -> None:
        """Applies the state of a rolling upgrade from a heartbeat reply. None means that there is
        no upgrade, and that none was finalized lately."""
        ...

    async def execute(self, node: NodeId, command: datanode.DatanodeCommandProto) -> None:
        """Executes a command other than registration, key update and recovery, but only from the
        NameNode that is active (invariant P5)."""
        ...

    async def recover(self, node: NodeId, block: hdfs_server.RecoveringBlockProto) -> None:
        """Recovers one block, but only for the active NameNode (invariant P5)."""
        ...


CALLS: Mapping[str, str] = {
    "sendHeartbeat": "Heartbeats",
    "blockReport": "BlockReports",
    "blockReceivedAndDeleted": "IncrementalBlockReports",
    "cacheReport": "CacheReports",
}
"""The name of each call's metric in DataNodeActivity."""


class Actor:
    """Handles the communication with one NameNode. The other methods may be called during `run`."""

    def __init__(
        self,
        node: NodeId,
        client: RpcClient,
        dataset: Dataset,
        nameservice: NameserviceCallbacks,
        *,
        settings: ActorSettings,
        clock: Clock,
        dice: Dice,
        outliers: OutlierReports | None = None,
        activity: Activity | None = None,
        keys: DataNodeKeys | None = None,
        lifeline: Lifeline | None = None,
        repairs: RepairRequests | None = None,
        sizes: Sizes = ORDINARY,
    ) -> None:
        self._sizes = sizes
        self.node = node
        self.is_slow = False
        """Whether the NameNode counts this DataNode among the slow ones."""
        self._lifeline = lifeline
        self._keys = keys or DataNodeKeys.without_tokens()
        self.contact = Contact()
        self._outliers = outliers
        self._repairs = repairs
        self._activity = activity or Activity()
        self._client = client
        self._dataset = dataset
        self._nameservice = nameservice
        self._settings = settings
        self._clock = clock
        self._dice = dice
        self._pending = PendingChanges()
        self._schedule = ReportSchedule(
            settings.heartbeat_interval_ms, settings.block_report_interval_ms
        )
        self._registration: datanode.DatanodeRegistrationProto | None = None
        self._commands: asyncio.Queue[datanode.DatanodeCommandProto] = asyncio.Queue(COMMANDS_MAX)
        self._recoveries: asyncio.Queue[hdfs_server.RecoveringBlockProto] = asyncio.Queue(
            COMMANDS_MAX
        )
        self._absence = Absence()
        self._wake = asyncio.Event()
        self._timer: asyncio.TimerHandle | None = None
        """The timer that ends the current pause, if there is a pause."""
        self._changes_due_ms = 0
        self._is_standby = False
        self._lease_id = 0
        self._reports_sent = 0
        self._corrupt: dict[tuple[str, Block], None] = {}
        self._remote_corrupt: dict[Block, hdfs.DatanodeInfoProto] = {}
        self._accepts_corrupt = True
        """Whether to report corrupt replicas. After a standby has refused such a report, this is
        False until that NameNode becomes active."""

    @property
    def address(self) -> Address:
        return self._client.address

    @property
    def is_connected(self) -> bool:
        return self._client.connected

    async def run(self) -> None:
        """Runs until cancelled. Raises DisallowedDatanode if the NameNode refuses this DataNode."""
        try:
            with one_error():
                async with asyncio.TaskGroup() as group:
                    group.create_task(self._stay_registered())
                    group.create_task(self._execute_commands(group))
                    group.create_task(self._report_cache())
                    group.create_task(self._watch_connection())
                    if self._lifeline is not None:
                        group.create_task(self._lifeline.run(self._lifeline_request))
                    if self._repairs is not None:
                        group.create_task(self._repairs.run(self._commands.join, self._ask_early))
                    for _ in range(CONCURRENT_RECOVERIES_MAX):
                        group.create_task(self._recover())
        finally:
            await self._client.close()

    # -- called by other tasks of the event loop

    def replica_changed(self, change: BlockChange, age_ms: int = 0) -> None:
        """Queues a change, which happened `age_ms` ago, for the next incremental report."""
        now_ms = self._clock.now_ms()
        delay_ms = change.delay_ms(
            self._settings.incremental_report_interval_ms,
            transfers=self._nameservice.transfers_running,
            # Without an active NameNode, a standby may take over and get clients at any moment.
            is_awaited=not (self._is_standby and self._nameservice.reaches_active),
        )
        due_ms = now_ms - age_ms + delay_ms
        if not self._pending.changes or due_ms < self._changes_due_ms:
            self._changes_due_ms = due_ms
            if due_ms <= now_ms:
                self._wake.set()
            elif self._timer is not None and due_ms < self._schedule.next_heartbeat:
                self._timer.cancel()
                self._timer = self._wake_after(due_ms - now_ms)
        if len(self._pending.changes) >= self._sizes.queued_changes:
            self._pending.take()
            self._schedule.full_report_wanted(self._clock.now_ms())
            self._wake.set()
        self._pending.add(change)
        if change.was_corrupt:
            self._corrupt.pop((change.storage_id, change.block), None)
            self._corrupt.pop((change.moved_from, change.block), None)

    def replica_corrupt(self, block: Block, storage_id: str) -> None:
        """Queues a corrupt replica to be reported."""
        self._corrupt[(storage_id, block)] = None
        self._wake.set()

    def remote_replica_corrupt(self, block: Block, node: hdfs.DatanodeInfoProto) -> None:
        """Queues the report of a corrupt replica that another DataNode has sent."""
        self._remote_corrupt[block] = node
        self._wake.set()

    def report_now(self, *, incremental: bool) -> None:
        """Schedules a report at once: an administrator requested it
        (triggerBlockReport), or a volume failed."""
        self._changes_due_ms = self._clock.now_ms()
        if not incremental:
            self._schedule.full_report_wanted(self._clock.now_ms())
        self._wake.set()

    def change_intervals(self, heartbeat_interval_ms: int, block_report_interval_ms: int) -> None:
        """Changes the intervals, with effect from the next heartbeat and the next full report
        on."""
        self._schedule.heartbeat_interval_ms = heartbeat_interval_ms
        self._schedule.block_report_interval_ms = block_report_interval_ms

    def _ask_early(self) -> None:
        self._schedule.next_heartbeat = self._clock.now_ms()
        self._wake.set()

    # -- registration, heartbeats and commands

    async def _stay_registered(self) -> None:
        delay_ms = RETRY_MS_MIN
        while True:
            try:
                if self._registration is None:
                    await self._register()
                    delay_ms = RETRY_MS_MIN
                await self._run_registered()
            except UnregisteredNode as error:
                log.info(
                    "%s no longer recognises this DataNode; registering again: %s", self.node, error
                )
                self._registration = None
            except DisallowedDatanode:
                raise
            except HdfsdError as error:
                self.contact.failure = str(error)
                if self._absence.failed(error, self._clock.now_ms()):
                    log.warning("%s at %s: %s; trying again", self.node, self.address, error)
            # The random part keeps the DataNodes of a cluster from
            # reconnecting to a NameNode in step.
            await asyncio.sleep((delay_ms + self._dice.below(delay_ms)) / 2000)
            delay_ms = min(2 * delay_ms, RETRY_MS_MAX)

    async def _watch_connection(self) -> None:
        """Drops the connection if the NameNode's machine stops acknowledging data. TCP retransmits
        at intervals of up to two minutes, so a new connection notices much sooner when the machine
        is back. This task also flags a lossy link, which the RPC client then reports to the
        NameNode."""
        loss = PacketLoss(LOSSY_REPEATS_MIN)
        while True:
            await asyncio.sleep(SAMPLE_S)
            loss.record(sent_segments(self._client.socket))
            self._client.is_lossy = loss.is_heavy
            if (sock := self._client.socket) and is_unacknowledged(sock, LOST_MACHINE_MS):
                discard_at_close(sock)  # A late report would undo newer ones at the NameNode.
                await self._client.disconnect("its machine acknowledges no data")

    async def _register(self) -> None:
        reply = await self._call("versionRequest", hdfs_server.VersionRequestProto())
        minimum = self._settings.namenode_version_min
        require_version(reply.info.softwareVersion, minimum, theirs="NameNode", ours="DataNode")
        namespace = messages.namespace_of(reply.info)
        await self._dataset.attach(namespace)
        request = messages.registration(
            self._nameservice.addresses, self._dataset.datanode_uuid, namespace
        )
        answer = await self._call(
            "registerDatanode", datanode.RegisterDatanodeRequestProto(registration=request)
        )
        self._take_keys(answer.registration.keys)
        # Every later call repeats the registration, and must not carry the keys.
        answer.registration.keys.CopyFrom(no_keys())
        self._registration = answer.registration
        self._lease_id = 0
        self._nameservice.registered(answer.registration)
        delay_ms = self._schedule.first_report_delay_ms(
            self._settings.block_report_delay_ms, self._dice.below
        )
        self._schedule.registered(self._clock.now_ms(), delay_ms)
        log.info("registered with %s at %s", self.node, self.address)

    def _take_keys(self, exported: hdfs_server.ExportedBlockKeysProto) -> None:
        """Adds the keys for block tokens. Standbys and observers sign tokens too, so their keys are
        accepted as well."""
        self._keys.merge(self.node, self._pool_id(), exported, now_ms=self._clock.wall_ms())
        if self._keys.required and not exported.isBlockTokenEnabled:
            log.error(
                "%s has no block keys, so this DataNode refuses its clients: set %s to the same"
                " value on all NameNodes and DataNodes",
                self.node,
                ENABLE_KEY,
            )

    async def _run_registered(self) -> None:
        while self._registration is not None:
            now_ms = self._clock.now_ms()
            if now_ms >= self._schedule.next_heartbeat:
                await self._heartbeat(self._registration)
            elif self._corrupt and self._accepts_corrupt:
                await self._report_corrupt(self._registration)
            elif self._remote_corrupt:
                await self._report_remote_corrupt()
            elif self._pending.changes and now_ms >= self._changes_due_ms:
                await self._report_changes(self._registration)
            elif self._lease_id:
                await self._report_all(self._registration)
            else:
                await self._pause(now_ms)

    async def _pause(self, now_ms: int) -> None:
        until = self._schedule.next_heartbeat
        if self._pending.changes:
            until = min(until, self._changes_due_ms)
        self._wake.clear()
        self._timer = self._wake_after(until - now_ms)
        try:
            await self._wake.wait()
        finally:
            self._timer.cancel()
            self._timer = None

    def _wake_after(self, delay_ms: int) -> asyncio.TimerHandle:
        return asyncio.get_running_loop().call_later(delay_ms / 1000, self._wake.set)

    def _heartbeat_request(
        self, registered: datanode.DatanodeRegistrationProto, *, wants_lease: bool = False
    ) -> datanode.HeartbeatRequestProto:
        return messages.heartbeat(
            registered,
            self._dataset.usage(),
            self._dataset.failures(),
            copies=self._nameservice.copies_running,
            transfers=self._nameservice.transfers_running,
            wants_lease=wants_lease,
            cache=self._nameservice.cache.usage(),
        )

    def _lifeline_request(self) -> datanode.HeartbeatRequestProto | None:
        return None if self._registration is None else self._heartbeat_request(self._registration)

    async def _heartbeat(self, registered: datanode.DatanodeRegistrationProto) -> None:
        now_ms = self._clock.now_ms()
        wants_lease = self._schedule.full_report_due(now_ms)
        request = self._heartbeat_request(registered, wants_lease=wants_lease)
        if self._outliers is not None:
            self._outliers.add_to(request, now_ms)
        if self._repairs is not None:
            self._repairs.add_to(request)
        # The heartbeat is recorded before it is sent, so that a heartbeat requested meanwhile is
        # not postponed.
        self._schedule.heartbeat_sent(now_ms)
        try:
            answer = await self._call("sendHeartbeat", request)
        except HdfsdError:
            self._schedule.next_heartbeat = now_ms
            if self._outliers is not None:
                self._outliers.failed()
            raise
        self.contact.answered(self._clock.wall_ms())
        self.is_slow = answer.isSlownode
        if self._lifeline is not None:
            self._lifeline.postpone(self._schedule.next_heartbeat)
        if self._absence.over():
            log.info("%s at %s is responding again", self.node, self.address)
        status = answer.haStatus
        active = status.state == hdfs_server.NNHAStatusHeartbeatProto.ACTIVE
        self._nameservice.ha_state_received(self.node, claims_active=active, txid=TxId(status.txid))
        self._accepts_corrupt |= active
        self._is_standby = status.state == hdfs_server.NNHAStatusHeartbeatProto.STANDBY
        if answer.fullBlockReportLeaseId:
            self._lease_id = answer.fullBlockReportLeaseId
        # This must precede the commands of the reply, because the replicas that they delete may
        # belong in the trash.
        upgrading = messages.rolling_upgrade_of(answer, self._pool_id())
        await self._nameservice.rolling_upgrade(self.node, in_progress=upgrading)
        self._take_commands(answer.cmds)
        if self._repairs is not None:
            self._repairs.answered(answer)
        # The next heartbeat may be due already, and must count the transfers of replicas that this
        # reply has ordered (P18).
        await self._commands.join()

    def _take_commands(self, commands: Sequence[datanode.DatanodeCommandProto]) -> None:
        for command in commands:
            if command.cmdType == datanode.DatanodeCommandProto.RegisterCommand:
                log.info("%s requests a new registration", self.node)
                self._registration = None
            elif command.cmdType == datanode.DatanodeCommandProto.KeyUpdateCommand:
                self._take_keys(command.keyUpdateCmd.keys)
            elif command.cmdType == datanode.DatanodeCommandProto.BlockRecoveryCommand:
                for block in command.recoveryCmd.blocks:
                    self._enqueue(self._recoveries, block)
            else:
                self._enqueue(self._commands, command)

    def _enqueue[M: Message](self, queue: asyncio.Queue[M], item: M) -> None:
        if queue.full():
            log.warning(
                "dropping a command from %s: %d commands are waiting already",
                self.node,
                COMMANDS_MAX,
            )
        else:
            queue.put_nowait(item)

    async def _execute_commands(self, group: asyncio.TaskGroup) -> None:
        while True:
            command = await self._commands.get()
            group.create_task(self._nameservice.execute(self.node, command))
            await asyncio.sleep(0)  # The task begins now.
            self._commands.task_done()

    async def _recover(self) -> None:
        while True:
            block = await self._recoveries.get()
            await self._nameservice.recover(self.node, block)

    # -- reports

    async def _report_changes(self, registered: datanode.DatanodeRegistrationProto) -> None:
        """Sends the changes that are pending now, in as many calls as necessary."""
        count = self._sizes.reported_changes
        for _ in range(0, len(self._pending.changes), count):
            changes, types = self._pending.take(count), self._dataset.storage_types()
            request = messages.incremental_report(registered, self._pool_id(), changes, types)
            try:
                await self._call("blockReceivedAndDeleted", request)
            except HdfsdError:
                self._pending.put_back(changes)
                if any(change.moved_from for change in changes):
                    # The call may have taken effect, so the NameNode may expect either volume.
                    self._schedule.full_report_wanted(self._clock.now_ms())
                raise

    async def _report_corrupt(self, registered: datanode.DatanodeRegistrationProto) -> None:
        corrupt = list(self._corrupt)
        if self._pending.changes:
            # A NameNode ignores a corruption report for a replica that has not been reported to it
            # yet.
            await self._report_changes(registered)
        storages = {one.storage_id: one for one in self._storages()}
        for storage_id, block in filter(self._corrupt.__contains__, corrupt):
            # If its storage has failed, the replica is lost anyway.
            if (storage := storages.get(storage_id)) is not None:
                request = messages.corrupt_replica_report(
                    registered, self._pool_id(), block, storage
                )
                try:
                    await self._call("reportBadBlocks", request)
                except StandbyError:
                    self._accepts_corrupt = False
                    return
                except UnregisteredNode:
                    raise
                except RemoteFault as error:
                    # Retrying the report would hold up all other reports.
                    log.warning(
                        "%s refused the report of corrupt replica %s: %s", self.node, block, error
                    )
            self._corrupt.pop((storage_id, block), None)

    async def _report_remote_corrupt(self) -> None:
        """Reports one corrupt replica of another DataNode. A failed report is not repeated, because
        the next reader of that replica finds the damage again."""
        block, node = self._remote_corrupt.popitem()
        request = messages.bad_block_report(self._pool_id(), block, node)
        try:
            await self._call("reportBadBlocks", request)
        except RemoteFault as error:
            log.info("%s refused the report of corrupt replica %s: %s", self.node, block, error)

    async def _report_cache(self) -> None:
        reporter = CacheReporter(
            self._nameservice.cache,
            self._settings.cache_report_interval_ms,
            lambda request: self._call("cacheReport", request),
        )
        await reporter.run(lambda: self._registration, self._pool_id)

    async def _report_all(self, registered: datanode.DatanodeRegistrationProto) -> None:
        if self._pending.changes:
            await self._report_changes(registered)
        lease_id, self._lease_id = self._lease_id, 0
        storages, listed = self._storages(), dict(self._dataset.replicas_by_storage())
        self._pending.keep_moved(listed)
        self._reports_sent += 1
        # The report is recorded before it is sent, so that another report requested meanwhile is
        # still sent.
        self._schedule.full_report_sent(self._clock.now_ms())
        reports = [await self._encode(one, listed.pop(one.storage_id, [])) for one in storages]
        total = sum(report.numberOfBlocks for report in reports)
        whole = total < self._settings.split_threshold
        calls = [reports] if whole else [[report] for report in reports]
        try:
            await self._send_reports(registered, calls, lease_id)
        except InvalidReportLease:
            self._schedule.full_report_refused(self._clock.now_ms())
            raise
        except HdfsdError:
            self._schedule.full_report_wanted(self._clock.now_ms())
            raise
        self.contact.reported(self._clock.wall_ms(), total)
        log.info("sent a full block report to %s: %d replicas", self.node, total)

    async def _encode(
        self, storage: StorageUsage, replicas: list[Replica] | ReplicaListing
    ) -> datanode.StorageBlockReportProto:
        """Builds the report of one storage in steps."""
        await asyncio.sleep(0)
        first, *others = ReplicaListing.of(replicas).pieces(self._sizes.reported_replicas_step)
        report = self._storage_report(storage, first)
        for piece in filter(None, others):
            await asyncio.sleep(0)
            part = self._storage_report(storage, piece)
            report.numberOfBlocks += part.numberOfBlocks
            report.blocksBuffers.extend(part.blocksBuffers)
        return report

    def _storage_report(
        self, storage: StorageUsage, replicas: list[Replica] | ReplicaListing
    ) -> datanode.StorageBlockReportProto:
        """Builds a report of these replicas, and queues new corruption reports for the corrupt
        ones. A full report can't mark a replica as corrupt, and the NameNode may have lost the
        earlier corruption report in a restart, or ignored it because the block was unknown then."""
        for replica in ReplicaListing.of(replicas).objects:
            # The replica may have been read again since an earlier step.
            if replica.corrupt and (self._dataset.find(replica.block_id) or replica).corrupt:
                self.replica_corrupt(replica.block, replica.storage_id)
        return messages.storage_report(storage, replicas)

    async def _send_reports(
        self,
        registered: datanode.DatanodeRegistrationProto,
        calls: Sequence[Sequence[datanode.StorageBlockReportProto]],
        lease_id: int,
    ) -> None:
        report_id = self._report_id()
        for index, part in enumerate(calls):
            context = datanode.BlockReportContextProto(
                totalRpcs=len(calls), curRpc=index, id=report_id, leaseId=lease_id
            )
            request = datanode.BlockReportRequestProto(
                registration=registered, blockPoolId=self._pool_id(), reports=part, context=context
            )
            answer = await self._call("blockReport", request)
            if answer.HasField("cmd"):
                self._take_commands([answer.cmd])

    def _report_id(self) -> int:
        # Returns an id that differs from those of all earlier reports of this DataNode.
        return (self._clock.wall_ms() << 20 | self._reports_sent & 0xFFFFF) & (1 << 62) - 1

    def _storages(self) -> list[StorageUsage]:
        return self._dataset.usage()

    def _pool_id(self) -> str:
        namespace = self._dataset.namespace
        assert namespace is not None, "registered before the volumes were attached"
        return namespace.block_pool_id

    async def report_error(self, code: int, message: str) -> None:
        """Reports an error to the NameNode, if it can be reached soon."""
        if self._registration is None:
            return
        request = datanode.ErrorReportRequestProto(
            registartion=self._registration, errorCode=code, msg=message
        )
        try:
            await self._client.call("errorReport", request, deadline_ms=ERROR_REPORT_MS)
        except HdfsdError as error:
            log.warning("%s did not accept an error report: %s", self.node, error)

    async def commit_recovery(
        self, request: datanode.CommitBlockSynchronizationRequestProto
    ) -> None:
        """Reports the outcome of a block recovery. Raises RemoteFault or LinkError."""
        await self._call("commitBlockSynchronization", request)

    async def _call(self, method: str, request: Message) -> Any:
        answer: asyncio.Future[Any] = asyncio.get_running_loop().create_future()
        with self._activity.timed(CALLS.get(method, "OtherCalls")):
            payload, deadline_ms = request.SerializeToString(), self._settings.rpc_timeout_ms
            self._client.send_now(method, payload, deadline_ms=deadline_ms, waiter=answer)
            return await answer
