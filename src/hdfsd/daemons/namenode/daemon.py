"""Adapter. `hdfsd namenode`: runs namenode.server with the settings and ports of this machine."""

from __future__ import annotations

import asyncio
import logging
import os
import socket
from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack
from dataclasses import replace
from functools import partial

from hdfsd.base.command_syntax import Syntax
from hdfsd.base.config.checks.review import Daemon
from hdfsd.base.config.checks.single_writer import check_single_writer
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.nameservices import local_namenode
from hdfsd.base.config.protection.security import Role
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.errors import ConfigError, IOFault
from hdfsd.base.ports.audit_output import AuditOutput
from hdfsd.base.ports.http import Handler
from hdfsd.base.ports.stalls import Stall, Stalls
from hdfsd.base.storage.expected_mounts import bare_mount_point, record_mounts
from hdfsd.base.storage.mount_points import Mounts
from hdfsd.daemons.command_lines import NAMENODE_COPIES, NAMENODE_JOBS, NAMENODE_STARTS, SITE
from hdfsd.daemons.impersonation import service_authorization_of
from hdfsd.daemons.namenode.backup import ROLES, run_copy
from hdfsd.daemons.namenode.commands import COMMANDS
from hdfsd.daemons.namenode.crashes import marking_crashes, with_chosen_rules
from hdfsd.daemons.namenode.edits_location import (
    LAST_RECORD_MS,
    check_location,
    keep_members,
    keep_progress,
    keep_recorded,
)
from hdfsd.daemons.namenode.format import new_cluster_id
from hdfsd.daemons.namenode.fsck_repairs import FsckRepairs
from hdfsd.daemons.namenode.host_files import read_host_lists
from hdfsd.daemons.namenode.import_checkpoint import import_into
from hdfsd.daemons.namenode.overview import Overview
from hdfsd.daemons.namenode.rack_files import read_rack_source
from hdfsd.daemons.namenode.readiness_probe import NameNodeProbe
from hdfsd.daemons.namenode.rolling_upgrade import is_rollback, undo_rolling_upgrade
from hdfsd.daemons.namenode.upgrade import UpgradeOptions, parse_upgrade_options, upgrade
from hdfsd.daemons.real_ports import RealPorts, keep_addresses, ports_of, ports_with_conf_page
from hdfsd.daemons.run_daemon import run_daemon
from hdfsd.daemons.service_manager import report_status, service_manager
from hdfsd.daemons.service_user import require_service_user
from hdfsd.daemons.settings_check import check_settings
from hdfsd.daemons.web.metrics.common_beans import CommonBeans
from hdfsd.daemons.web.namenode.beans.backup_node_metrics import SubordinatePages
from hdfsd.daemons.web.namenode.beans.plain_rules_panel import PlainRulesPanel
from hdfsd.daemons.web.namenode.failover_explainer import Explainer
from hdfsd.daemons.web.namenode.failover_page import FailoverPage
from hdfsd.daemons.web.namenode.fsck_page import FsckPage
from hdfsd.daemons.web.namenode.routes import NameNodePages
from hdfsd.daemons.web.namenode.startup_pages import LoadingPages, progress_route
from hdfsd.daemons.web.namenode.stop_page import stop_route
from hdfsd.daemons.web.namenode.usage_page import USAGE_PATH, UsageMetrics, UsagePage
from hdfsd.daemons.web.namenode.usage_reports import UsageReports
from hdfsd.daemons.web.server.router import Route
from hdfsd.daemons.web.webhdfs.datanode_choice import DataNodeChoice
from hdfsd.daemons.web.webhdfs.direct_listings import DirectListings
from hdfsd.daemons.web.webhdfs.namenode import WebHdfs
from hdfsd.failover.calls import RpcClients
from hdfsd.io.child_module import end_child, start_child
from hdfsd.io.daemon_threads import in_daemon_thread
from hdfsd.io.default_directories import refuse_two_defaults
from hdfsd.io.files.disk import RealDisk
from hdfsd.io.java_addresses import host_name
from hdfsd.io.java_properties import java_properties
from hdfsd.io.process.audit_log import open_audit_log, with_audit_properties
from hdfsd.io.process.forked_writer import ForkingSnapshotWriter
from hdfsd.io.process.heartbeat import HeartbeatSender
from hdfsd.io.process.loop_watch import LoopWatch
from hdfsd.io.process.malloc_tuning import return_large_blocks
from hdfsd.io.process.process_figures import this_process
from hdfsd.io.process.recent_errors import keep_recent_errors
from hdfsd.io.randomness import RealDice
from hdfsd.io.security.group_mapping import uncached_groups
from hdfsd.io.security.groups import UnixGroups
from hdfsd.io.security.login import daemon_login
from hdfsd.io.site import (
    configuration_of,
    current_user,
    impersonation_rules,
    is_local_host,
    look_up_hosts,
)
from hdfsd.namenode.calls.direct_reads import DirectReads
from hdfsd.namenode.calls.handler_context import HandlerContext
from hdfsd.namenode.calls.operator_files import OperatorFiles
from hdfsd.namenode.ha.lifecycle import Lifecycle
from hdfsd.namenode.rpc_servers import check_call_queues
from hdfsd.namenode.server import NameNodeServer, StartupPage
from hdfsd.namenode.state.startup_progress import StartupProgress
from hdfsd.namenode.storage.name_directories import NameStorage
from hdfsd.protocol.rpc.access.impersonation import Impersonation
from hdfsd.protocol.rpc.policy import CallPolicy
from hdfsd.protocol.rpc.scheduling.settings import check_server_keys
from hdfsd.protocol.security.proxy_users import ProxyUser

log = logging.getLogger(__name__)


def name_node(
    settings: NameNodeSettings,
    ports: RealPorts,
    user: str,
    stalls: Stalls | None = None,
    impersonation: Impersonation | None = None,
    files: OperatorFiles | None = None,
    conf: Configuration | None = None,
    overview: Overview | None = None,
    audit: AuditOutput | None = None,
) -> NameNodeServer:
    """Builds a NameNode for this machine. Its pages show `stalls`, and the page about failovers
    reads `conf`. `impersonation` decides which users may act for others; without it, none may.
    `files` gives the lists of DataNodes and the log directory."""
    shown = stalls or Stalls()
    policy = CallPolicy(impersonation, conf=conf)
    if conf is not None:
        check_call_queues(settings, conf)
    webhdfs = WebHdfs(
        policy,
        settings.webhdfs,
        clock=ports.clock,
        dice=ports.dice,
        login=ports.network.login,
        ha=settings.ha,
    )
    webhdfs.name_for_datanodes = (
        settings.nameservice if settings.ha else str(settings.addresses.rpc)
    )
    webhdfs.token_service = str(settings.addresses.rpc)

    chosen_files = files or OperatorFiles()

    def make_handler(
        context: HandlerContext, storage: NameStorage, lifecycle: Lifecycle
    ) -> Handler:
        datanodes = context.state.blocks.datanodes
        webhdfs.any_datanode = DataNodeChoice(datanodes, ports.clock, ports.dice).near
        webhdfs.awaits_recovery = context.state.blocks.status.awaits_recovery
        clients = RpcClients(ports.network, ports.dice, user)
        failovers = FailoverPage(
            settings,
            conf or Configuration.defaults(),
            Explainer(clients, ports.http_client),
            ports.clock,
        )
        reads = DirectReads(policy)
        webhdfs.listings = DirectListings(context, reads)
        fsck = FsckPage(
            context,
            reads,
            FsckRepairs(settings.addresses.rpc, ports, chosen_files.read_configuration, policy),
        )
        usage = UsageReports(storage.images, partial(compute_usage, settings))
        if overview is not None:
            overview.usage = usage
        usage_page = UsagePage(usage, context, reads, conf or Configuration.defaults())
        top = settings.usage_metrics_top
        return NameNodePages(
            settings=settings,
            state=context.state,
            storage=storage,
            lifecycle=lifecycle,
            disk=ports.disk,
            clock=ports.clock,
            stalls=shown,
            webhdfs=webhdfs.handle if settings.webhdfs.enabled else None,
            fsck=fsck.handle,
            rolling_upgrade=lifecycle.rolling_upgrade,
            panels=[
                PlainRulesPanel(settings, server.awaits_image),
                *([SubordinatePages(lifecycle.subordinates)] if lifecycle.subordinates else ()),
            ],
            common=CommonBeans(
                "NameNode", this_process(), policy.servers, ports.clock, is_secure=ports.is_secure
            ),
            more={
                **failovers.routes(),
                **stop_route(context.state, lifecycle),
                **progress_route(context.state, ports.clock),
                **(overview.routes(context.state, policy.servers) if overview else {}),
                USAGE_PATH: Route(usage_page.handle),
            },
            more_metrics=[UsageMetrics(usage, top)] if top else (),
        ).handle

    groups = (
        UnixGroups(settings.group_overrides, settings.group_lookups_max)
        if conf is None
        else uncached_groups(
            conf.scoped(settings.nameservice, settings.node_id), settings.group_lookups_max
        )
    )
    progress = StartupProgress()
    server = NameNodeServer(
        settings,
        ports,
        user=user,
        groups=groups,
        snapshots=ForkingSnapshotWriter(),
        make_handler=make_handler,
        policy=policy,
        files=chosen_files,
        startup=StartupPage(progress, LoadingPages(progress, ports.clock, ha=settings.ha).handle),
        audit=audit,
    )
    return server


COLUMN_BYTES = 1 << 20
"""The size from which copying a column of inodes or blocks (D12) takes noticeably long."""
REGULAR, OBSERVER = "-regular", "-observer"
UPGRADE, ROLLING_UPGRADE = "-upgrade", "-rollingupgrade"
IMPORT, GENERATE_ID = "-importcheckpoint", "-genclusterid"
READS_ONLY = "-metadataversion"
START_OPTIONS = frozenset(map(str.lower, NAMENODE_STARTS))
"""The start options of Hadoop's NameNode; its other options run a command and end."""


USAGE = f"""\
Usage: hdfsd namenode {SITE} [OPTION]
Runs a NameNode; its data go to dfs.namenode.name.dir and to the shared journal.
{Syntax(commands=NAMENODE_STARTS).help_table(22)}
Copies the NameNode of a cluster without HA:
{Syntax(commands=NAMENODE_COPIES).help_table(22)}
Or prepares its directories:
{Syntax(commands=NAMENODE_JOBS).help_table(22)}"""


async def serve(
    settings: NameNodeSettings,
    ports: RealPorts,
    user: str,
    impersonation: Impersonation | None = None,
    upgrading: UpgradeOptions | None = None,
    *,
    rolls_back: bool = False,
    rolling_upgrade_started: bool = False,
    files: OperatorFiles | None = None,
    conf: Configuration | None = None,
) -> None:
    """Runs a NameNode until it is cancelled. It first undoes a rolling upgrade if `rolls_back` is
    set, and upgrades its files if `upgrading` is given."""
    return_large_blocks(COLUMN_BYTES)
    report_status("loading the namespace", is_ready=False)
    check_location(settings, ports.disk)
    await undo_rolling_upgrade(settings, ports, user, asked=rolls_back)
    if upgrading is not None:
        await upgrade(settings, upgrading, ports, user)
    stalls, opened = Stalls(), ExitStack()
    audit = opened.enter_context(open_audit_log(settings.audit))
    overview = Overview(conf or Configuration.defaults(), ports.clock)
    daemon = name_node(settings, ports, user, stalls, impersonation, files, conf, overview, audit)
    try:
        await daemon.startup(rolling_upgrade_started=rolling_upgrade_started)
        if upgrading is not None and settings.ha:
            # The other NameNodes can only follow this one, as in Hadoop (NameNode.createHAState).
            await daemon.lifecycle.become_active()
        service_manager().probe = NameNodeProbe(daemon, settings, ports)
        watch = watch_loop(settings, stalls)
        recording = asyncio.create_task(keep_recorded(daemon, settings, ports.disk))
        members = asyncio.create_task(keep_members(daemon, settings, ports.disk))
        progress = asyncio.create_task(keep_progress(daemon))
        try:
            async with overview.running():
                await daemon.run()
        finally:
            recording.cancel()
            members.cancel()
            progress.cancel()
            watch.stop()
    finally:
        with opened:
            await daemon.shutdown(record_ms=LAST_RECORD_MS)


def watch_loop(settings: NameNodeSettings, stalls: Stalls) -> LoopWatch:
    """Logs stalls of the event loop, and sends heartbeats to the failover controller."""

    def on_stall(stall: Stall) -> None:
        if stalls.add(stall):
            log.warning("%s", stall.describe())

    try:
        giver = HeartbeatSender(settings.addresses.for_servers)
    except OSError as error:
        log.warning("the failover controller gets no heartbeats from this NameNode: %s", error)
        return LoopWatch(on_stall, on_beat=lambda _: None, on_end=lambda: None)
    return LoopWatch(on_stall, on_beat=giver.beat, on_end=giver.close)


def as_started(settings: NameNodeSettings, option: str) -> NameNodeSettings:
    """Returns the settings with the change that a start option makes. Raises ConfigError."""
    if option != OBSERVER:
        return settings
    if not settings.ha:
        # Hadoop's NameNode would start as active without a warning.
        raise ConfigError(
            "namenode -observer: there is no active NameNode to follow without"
            " dfs.ha.namenodes.<nameservice>: configure HA, or leave the option out"
        )
    return replace(settings, observer=True)


def _refuse_more(words: Sequence[str]) -> None:
    if words[1:]:
        raise ConfigError(f"namenode {words[0]} takes nothing more, not {' '.join(words[1:])!r}")


def main(arguments: Sequence[str]) -> int:
    """Runs `hdfsd namenode` and returns its exit code."""
    conf, rest = configuration_of(arguments, anywhere=True)
    refuse_two_defaults(conf)

    def rules() -> Mapping[str, ProxyUser]:
        """Reads the files again, because an administrator can have the rules refreshed."""
        return impersonation_rules(configuration_of(arguments, anywhere=True)[0])

    def read_own() -> Configuration:
        conf = configuration_of(arguments, anywhere=True)[0]
        return conf.scoped(settings.nameservice, settings.node_id)

    impersonation = Impersonation(
        rules,
        addresses_of=look_up_hosts,
        services=service_authorization_of(conf, arguments),
    )
    option = rest[0].lower() if rest else REGULAR
    if option == GENERATE_ID:
        _refuse_more(rest)
        print(new_cluster_id(RealDice()))
        return 0
    if option in ROLES:
        _refuse_more(rest)
        return run_copy(ROLES[option], conf, current_user(), impersonation)
    nameservice, node_id = local_namenode(conf, is_local_host)
    if option in START_OPTIONS:
        # This check comes first, because the settings may lack an address for the same reason.
        check_single_writer(conf, nameservice, node_id, is_local_host)

    keep_recent_errors()
    check_server_keys(conf)
    audited = with_audit_properties(conf, os.environ)
    settings = NameNodeSettings.of_namenode(audited, nameservice, node_id)
    if option != READS_ONLY:
        require_service_user(conf, (*settings.name_dirs, *settings.edits_dirs))
        settings = with_chosen_rules(settings, RealDisk())
    login = daemon_login(
        conf.scoped(nameservice, node_id), Role.NAMENODE, settings.addresses.rpc.host
    )
    user = login.user
    upgrading, rolls_back = None, False
    if option == UPGRADE:
        upgrading = parse_upgrade_options(rest[1:])
    elif option == ROLLING_UPGRADE:
        rolls_back = is_rollback(rest[1:])
    elif option in START_OPTIONS:
        _refuse_more(rest)
        settings = as_started(settings, option)
        if option == IMPORT:
            import_into(settings, conf)
    else:
        work = {name.lower(): work for name, work in COMMANDS.items()}.get(option)
        if work is None:
            raise ConfigError(f"namenode takes no argument {rest[0]!r}")
        return work(settings, rest[1:], user, ports_of(conf, login))
    check_settings(conf, Daemon.NAMENODE)
    keep_addresses(conf)
    ports = ports_with_conf_page(
        conf, (settings.http_bind, settings.https_bind), login=login, impersonation=impersonation
    )
    with marking_crashes(settings):
        return run_daemon(
            lambda: serve(
                settings,
                ports,
                user,
                impersonation,
                upgrading,
                rolls_back=rolls_back,
                rolling_upgrade_started=option == ROLLING_UPGRADE and not rolls_back,
                files=operator_files(read_own),
                conf=conf,
            ),
            "NameNode",
        )


# --- the administrator's files: lists of DataNodes, and the log directory ---


def operator_files(read_configuration: Callable[[], Configuration]) -> OperatorFiles:
    """Returns access to these files. `read_configuration` rereads the site files, which may name
    other lists by now."""
    return OperatorFiles(
        lambda: read_host_lists(read_configuration()),
        write_report,
        read_configuration,
        lambda: read_rack_source(read_configuration()),
        has_name=lambda ip: is_local_host(ip) or host_name(ip) != ip,
        in_thread=in_daemon_thread,
        mounts=Mounts(bare_mount_point, record_mounts),
    )


def write_report(name: str, lines: Sequence[str]) -> None:
    """Replaces a file in the log directory. Raises IOFault or OSError."""
    directory = java_properties(os.environ).get("hadoop.log.dir")
    if directory is None:
        raise IOFault(f"{name} can't be written: set HADOOP_LOG_DIR for this NameNode")
    path = os.path.join(directory, name)
    partial = f"{path}.part"
    with open(partial, "w", encoding="utf-8", errors="surrogateescape") as file:
        file.writelines(f"{line}\n" for line in lines)
    os.replace(partial, path)


# --- the child process that computes the usage of an image ---
#
# The child is a new program and no fork, so it shares nothing with the NameNode. It reads the image
# as columns and builds no namespace.

MODULE = "hdfsd.cli.usage.child"
OUTPUT_BYTES_MAX = 1 << 26
PAGE_ROWS = 10


async def compute_usage(settings: NameNodeSettings, path: str) -> list[bytes]:
    """Returns the lines that the child prints. Raises OSError, or ValueError if they are too
    long. The child ends if the caller is cancelled."""
    limit = max(PAGE_ROWS, settings.usage_metrics_top)
    access_times = "on" if settings.limits.access_time_precision_ms > 0 else "off"
    ours, theirs = socket.socketpair()
    with theirs:
        reader, writer = await asyncio.open_connection(sock=ours, limit=OUTPUT_BYTES_MAX)
        try:
            pid = start_child(MODULE, theirs, 1, path, str(limit), access_times)
        except OSError:
            writer.close()
            raise
    try:
        return [line async for line in reader]
    finally:
        writer.close()
        end_child(pid)
