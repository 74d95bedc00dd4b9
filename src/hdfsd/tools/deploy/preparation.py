"""Adapter. Carries out the steps of `hdfsd prepare` for the roles of this host."""

from __future__ import annotations

import asyncio
import socket
from collections.abc import Awaitable, Callable, Sequence
from functools import partial

from hdfsd.base.config.checks.single_writer import check_single_writer
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.nameservices import local_namenode
from hdfsd.base.config.settings.datanode import DataNodeSettings
from hdfsd.base.config.settings.journalnode import JournalNodeSettings
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.errors import ConfigError, HdfsdError, LinkError, QuorumLost
from hdfsd.base.ids import Address
from hdfsd.base.storage.expected_mounts import refuse_unmounted
from hdfsd.daemons.namenode.bootstrap import bootstrap_standby
from hdfsd.daemons.namenode.format import format_namenode
from hdfsd.daemons.namenode.name_directories import FormatOptions
from hdfsd.daemons.real_ports import RealPorts
from hdfsd.io.site import addresses_of, arrives_at, is_local_host
from hdfsd.journal.contact.seat_search import SeatSearch
from hdfsd.journal.node.node import JournalNode
from hdfsd.journal.node.peers import Peer
from hdfsd.journal.node.syncer import JournalSyncer, SyncOptions
from hdfsd.journal.rules import seats
from hdfsd.namenode.secondary.bootstrap import FAILED_CONNECT, LOGS_UNAVAILABLE
from hdfsd.tools.deploy import survey
from hdfsd.tools.deploy.roles import DATANODE, JOURNALNODE, NAMENODE, ZKFC
from hdfsd.tools.deploy.steps import Action, Content, Step, Unknown, journalnode_step, namenode_step

POLL_S = 0.5
RETRY_S = 5.0
"""The pause after a bootstrap that failed, which prints many lines."""
REMINDER_MS = 30_000
"""The time after which the command repeats what it is waiting for."""
UNKNOWN_NAME_MS = 60_000
"""The wait for a JournalNode's name that is unknown, and may as well be that of a lost host."""
DONE = {Action.NOTHING: "nothing to do", Action.FORMAT: "formatted", Action.COPY: "copied"}


class Preparation:
    """The steps of one role. `report` receives a line for each result and each wait."""

    def __init__(
        self,
        conf: Configuration,
        workers: Sequence[str],
        ports: RealPorts,
        *,
        timeout_ms: int,
        began_ms: int,
        report: Callable[[str], None],
    ) -> None:
        """`timeout_ms` counts from `began_ms`, the start of the command."""
        self._conf = conf
        self._workers = workers
        self._ports = ports
        self._timeout_ms = timeout_ms
        self._deadline_ms = began_ms + timeout_ms
        self._report = report

    async def prepare(self, role: str) -> None:
        """Returns when the role's daemon can be started. Raises HdfsdError or OSError."""
        if role == JOURNALNODE:
            settings = JournalNodeSettings.from_configuration(self._conf)
            for journal in settings.journals:
                await self._repeat(role, partial(self._journal, settings, journal.journal_id))
        else:
            attempts = {NAMENODE: self._namenode, ZKFC: self._lock, DATANODE: self._volumes}
            await self._repeat(role, attempts[role])

    async def _repeat(self, role: str, attempt: Callable[[], Awaitable[Step]]) -> None:
        reported, reported_ms = "", 0
        while (step := await attempt()).action is Action.WAIT:
            now_ms = self._ports.clock.now_ms()
            if now_ms >= self._deadline_ms:
                raise HdfsdError(
                    f"{role}: gave up after {self._timeout_ms / 1000:g} s of waiting for"
                    f" {step.reason}"
                )
            if step.reason != reported or now_ms - reported_ms >= REMINDER_MS:
                self._report(f"{role}: waiting for {step.reason}")
                reported, reported_ms = step.reason, now_ms
            await asyncio.sleep(POLL_S)
        if step.action is Action.REFUSE:
            raise HdfsdError(f"{role}: {step.reason}")
        self._report(f"{role}: {DONE[step.action]}: {step.reason}")

    async def _namenode(self) -> Step:
        conf, ports = self._conf, self._ports
        nameservice, node_id = local_namenode(conf, is_local_host)
        check_single_writer(conf, nameservice, node_id, is_local_host)
        settings = NameNodeSettings.of_namenode(conf, nameservice, node_id)
        step = namenode_step(await survey.namenode_facts(conf, settings, self._workers, ports))
        if step.action not in (Action.FORMAT, Action.COPY):
            return step
        # With these options, both commands look for data again and never replace any.
        options = FormatOptions(force=False, interactive=False)
        work = format_namenode if step.action is Action.FORMAT else bootstrap_standby
        try:
            code = await work(settings, options, ports, ports.user)
        except QuorumLost as error:
            return Step(Action.WAIT, f"the shared journal to answer: {error}")
        if code in (FAILED_CONNECT, LOGS_UNAVAILABLE):
            await asyncio.sleep(RETRY_S)
            return Step(Action.WAIT, "the other NameNode and the shared journal, as said above")
        return Step(Action.REFUSE, "nothing was changed, for the reason above") if code else step

    async def _lock(self) -> Step:
        try:
            async with survey.lock_service(self._conf) as (coordination, place):
                if await coordination.parent_exists():
                    return Step(Action.NOTHING, f"{place} exists")
                await coordination.format(keep=True)
                return Step(Action.FORMAT, f"{place} was missing")
        except LinkError as error:
            return Step(Action.WAIT, f"the lock service to answer: {error}")

    async def _volumes(self) -> Step:
        settings = DataNodeSettings.from_configuration(self._conf)
        for directory in settings.directories:
            self._ports.disk.make_dirs(directory.path, settings.directory_mode)
        return Step(Action.NOTHING, "a DataNode formats its directories when it joins the cluster")

    async def _journal(self, settings: JournalNodeSettings, journal_id: str) -> Step:
        base = settings.edits_dir_of(journal_id)
        refuse_unmounted(base)
        self._ports.disk.make_dirs(base, settings.directory_mode)
        peers = settings.peers_of(journal_id, lambda host: arrives_at(host, settings.rpc_bind.host))
        journal = next(one for one in settings.journals if one.journal_id == journal_id)
        nodes, doubt, ports = journal.nodes, "", self._ports
        content = survey.journal_directory_content(f"{base}/{journal_id}")
        if journal.is_resolved:
            seating = await SeatSearch(journal, ports.network, ports.dice, ports.user).run()
            nodes = seating.nodes if seating.record is None else seating.record.members
            doubt = seating.doubt if seating.formatted and seating.record is None else ""
            found = seats.others(nodes, partial(_is_own_address, settings))
            peers = nodes if found is None else found
        own = [node for node in nodes if node not in peers]
        if content is Content.EMPTY:
            if doubt:
                return Step(Action.WAIT, f"the number of JournalNodes to be certain: {doubt}")
            record = await survey.journal_record(nodes, journal_id, self._ports)
            if record is not None and (why := record.mismatch(journal.nodes, journal_id)):
                hosts = [node.host for node in record.members if node.port == settings.rpc.port]
                if any(arrives_at(host, settings.rpc_bind.host) for host in hosts):
                    return Step(Action.REFUSE, why)
                return Step(Action.NOTHING, f"this JournalNode is not a member, and {why}")
        if not own and content is Content.EMPTY:
            if late := await self._late_name(settings, nodes, journal_id):
                return Step(Action.WAIT, f"the name {late}, which may be this host's, to lead here")
        if not own:
            return Step(Action.NOTHING, f"journal {journal_id} is on other JournalNodes")
        answers = await asyncio.gather(
            *(survey.journal_content(node, journal_id, self._ports) for node in (own[0], *peers))
        )
        step = journalnode_step(
            content,
            dict(zip(map(str, peers), answers[1:])),
            runs=not isinstance(answers[0], Unknown),
        )
        if step.action is Action.COPY and not await self._copy_journal(settings, journal_id, peers):
            return Step(Action.WAIT, "the other JournalNodes to agree on the journal")
        return step

    async def _late_name(
        self, settings: JournalNodeSettings, nodes: Sequence[Address], journal_id: str
    ) -> str | None:
        """Returns a JournalNode's name that may soon lead to this host, if there is a journal to
        copy. The name of a new pod is unknown at first, or has the former pod's address."""
        waited_ms = self._ports.clock.now_ms() - (self._deadline_ms - self._timeout_ms)
        own_label = socket.gethostname().partition(".")[0].lower()
        late = [
            node.host
            for node in nodes
            if node.port == settings.rpc.port
            and not is_local_host(node.host)
            and (
                node.host.partition(".")[0].lower() == own_label
                or (waited_ms < UNKNOWN_NAME_MS and not addresses_of(node.host))
            )
        ]
        asked = (survey.journal_content(node, journal_id, self._ports) for node in nodes)
        return late[0] if late and Content.DATA in await asyncio.gather(*asked) else None

    async def _copy_journal(
        self, settings: JournalNodeSettings, journal_id: str, peers: Sequence[Address]
    ) -> bool:
        """Runs one round of a JournalNode's synchronization, and returns whether the journal is
        formatted afterwards. The JournalNode fetches the rest when it runs."""
        ports = self._ports
        node = JournalNode(
            settings.edits_dir_of,
            disk=ports.disk,
            http=ports.http_client,
            clock=ports.clock,
            directory_mode=settings.directory_mode,
            fetch_timeout_ms=settings.transfer_timeout_ms,
            fetch_bandwidth=settings.transfer_bandwidth,
        )
        node.configured = {one.journal_id: one.nodes for one in settings.journals}
        make_peer = partial(
            Peer,
            network=ports.network,
            http=ports.http_client,
            dice=ports.dice,
            user=ports.user,
            timeout_ms=survey.ANSWER_MS,
        )
        if not settings.sync_enabled:
            raise ConfigError(
                "this JournalNode is empty and its peers are not, but it could never catch up:"
                " set dfs.journalnode.enable.sync to true"
            )
        options = SyncOptions(settings.sync_interval_ms, may_format=True)
        try:
            await JournalSyncer(
                node, journal_id, peers, options=options, make_peer=make_peer
            ).round()
            return node.journal(journal_id).acceptor.state.storage is not None
        finally:
            await node.close()


def _is_own_address(settings: JournalNodeSettings, node: Address) -> bool:
    return node.port == settings.rpc.port and arrives_at(node.host, settings.rpc_bind.host)
