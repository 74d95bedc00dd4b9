"""Adapter. `hdfsd journalnode`: runs journal.node.server with the settings and ports of this
machine."""

from __future__ import annotations

import asyncio
import hashlib
import os
import socket
from collections.abc import Sequence
from functools import partial
from pathlib import Path

from hdfsd.base import native
from hdfsd.base.config.checks.review import Daemon
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.protection.security import Role
from hdfsd.base.config.settings.journalnode import JournalNodeSettings
from hdfsd.base.ids import Address
from hdfsd.base.storage.expected_mounts import refuse_unmounted
from hdfsd.daemons.command_lines import SITE
from hdfsd.daemons.ignored_words import ignore_words
from hdfsd.daemons.impersonation import impersonation_of
from hdfsd.daemons.readiness import Absence, Readiness, journalnode_readiness
from hdfsd.daemons.real_ports import RealPorts, keep_addresses, ports_with_conf_page
from hdfsd.daemons.run_daemon import run_daemon
from hdfsd.daemons.service_manager import service_manager
from hdfsd.daemons.service_user import require_service_user
from hdfsd.daemons.settings_check import check_settings
from hdfsd.daemons.web.daemons.journalnode_pages import JournalNodePages
from hdfsd.daemons.web.metrics.common_beans import CommonBeans
from hdfsd.daemons.web.server.response_cache import RecentAnswer
from hdfsd.io.default_directories import refuse_two_defaults
from hdfsd.io.files.direct_io import DiskOfLogs
from hdfsd.io.process.malloc_tuning import return_large_blocks
from hdfsd.io.process.process_figures import this_process
from hdfsd.io.security.login import daemon_login
from hdfsd.io.site import arrives_at, configuration_of
from hdfsd.journal.contact.seat_search import SeatSearch
from hdfsd.journal.node.server import JournalNodeServer
from hdfsd.journal.node.single_batches import answer_single_batch
from hdfsd.journal.node.state import JournalState
from hdfsd.protocol.rpc.access.impersonation import Impersonation
from hdfsd.protocol.rpc.policy import CallPolicy, Stages
from hdfsd.protocol.rpc.scheduling.settings import check_server_keys
from hdfsd.protocol.wire.services import QJOURNAL_PROTOCOL

USAGE = f"""\
Usage: hdfsd journalnode {SITE}
Runs a JournalNode; its data go to dfs.journalnode.edits.dir."""

PEER_S = 2
WRITER_GONE_MS = 3000
"""The silence after which a journal counts as having no writer. A running one is heard sooner."""


class JournalNodeDaemon(JournalNodeServer):
    """A JournalNode on this machine."""

    def __init__(
        self,
        settings: JournalNodeSettings,
        ports: RealPorts,
        impersonation: Impersonation | None = None,
        conf: Configuration | None = None,
    ) -> None:
        policy = CallPolicy(impersonation, conf=conf)
        common = CommonBeans("JournalNode", this_process(), policy.servers, ports.clock)
        super().__init__(
            settings,
            ports,
            make_handler=lambda node: (
                JournalNodePages(node, ports.clock, common, settings.download_bandwidth).handle
            ),
            arrives_at=arrives_at,
            user=ports.user,
            policy=policy,
        )
        self.node.identity = _identity(settings)
        self.node.check_disk = refuse_unmounted
        self._joined: set[str] = set()
        self._absences = RecentAnswer(self._find_absences, ports.clock)
        if native.AVAILABLE:
            answer = partial(answer_single_batch, self.node)
            policy.stages = Stages(runs={(QJOURNAL_PROTOCOL, "journal"): answer})

    async def readiness(self) -> Readiness:
        journals = self.node.journals()
        states = [journal.acceptor.state for journal in journals.values() if journal.is_open]
        return journalnode_readiness(
            {name: journal.failure for name, journal in journals.items()},
            is_learning=any(state.learn_until is not None for state in states),
            absences=await self._absences.get(),
        )

    async def _find_absences(self) -> dict[str, Absence]:
        """Checks the journals that this JournalNode has not taken part in since its start."""
        found = {}
        for one in self._settings.journals:
            journal = self.node.journal(name := one.journal_id)
            state = journal.acceptor.state if journal.is_open else JournalState()
            if journal.is_open and journal.acceptor.open_first and state.learn_until is None:
                self._joined.add(name)
            if name in self._joined or (state.place is not None and not state.place.is_voter):
                continue
            if state.place is None:
                search = SeatSearch(
                    one, self._ports.network, self._ports.dice, self._user, PEER_S * 1000
                )
                nodes = await search.nodes()
            else:
                nodes = state.place.record.members
            is_listed = state.place is not None or self._is_listed(nodes)
            if one.is_resolved and not is_listed:
                continue  # A Service may list this pod only when it is ready.
            if state.storage is not None:
                absence = Absence.BEHIND if is_listed else Absence.UNLISTED
            elif is_listed or len(self._settings.journals) == 1:
                absence = Absence.UNFORMATTED
            else:
                continue  # In a federation, other JournalNodes may have this journal.
            if any(await asyncio.gather(*(self._hears_writer(node, name) for node in nodes))):
                found[name] = absence
        return found

    def _is_listed(self, nodes: Sequence[Address]) -> bool:
        return any(map(self._is_own_address, nodes))

    async def _hears_writer(self, node: Address, journal_id: str) -> bool:
        if self._is_listed([node]):
            return False
        peer = self._peer(node, journal_id)
        try:
            async with asyncio.timeout(PEER_S):
                silent_ms = await peer.writer_silent_ms()
        except TimeoutError:
            return False
        finally:
            await peer.close()
        return silent_ms is not None and silent_ms < WRITER_GONE_MS


def _identity(settings: JournalNodeSettings) -> str:
    """Returns the JournalNode's identity (N3). It is not stored, because operators copy the
    directory of one JournalNode to make another."""
    try:
        boot = Path("/proc/sys/kernel/random/boot_id").read_text()
        os.makedirs(settings.edits_dir, settings.directory_mode, exist_ok=True)
        directory = os.stat(settings.edits_dir)
    except OSError:
        return os.urandom(8).hex()
    facts = boot, socket.gethostname(), directory.st_dev, directory.st_ino, settings.rpc_bind
    return hashlib.sha256(repr(facts).encode()).hexdigest()[:16]


async def serve(
    settings: JournalNodeSettings,
    ports: RealPorts,
    impersonation: Impersonation | None = None,
    conf: Configuration | None = None,
) -> None:
    """Runs a JournalNode until it is cancelled."""
    return_large_blocks()
    daemon = JournalNodeDaemon(settings, ports, impersonation, conf)
    try:
        await daemon.startup()
        service_manager().probe = daemon.readiness
        await daemon.run()
    finally:
        await daemon.shutdown()


def main(arguments: Sequence[str]) -> int:
    """Runs `hdfsd journalnode` and returns its exit code."""
    conf, rest = configuration_of(arguments, anywhere=True)
    refuse_two_defaults(conf)
    ignore_words("journalnode", rest)
    check_settings(conf, Daemon.JOURNALNODE)
    keep_addresses(conf)
    check_server_keys(conf)
    settings = JournalNodeSettings.from_configuration(conf)
    require_service_user(conf, (settings.edits_dir, *settings.edits_dirs.values()))
    login = daemon_login(conf, Role.JOURNALNODE, settings.rpc.host)
    addresses = settings.http_bind, settings.https_bind
    ports = ports_with_conf_page(conf, addresses, disk=DiskOfLogs(), login=login)
    impersonation = impersonation_of(conf, arguments)
    return run_daemon(lambda: serve(settings, ports, impersonation, conf), "JournalNode")
