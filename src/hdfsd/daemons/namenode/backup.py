"""Adapter. `hdfsd namenode -checkpoint` and `-backup`: copies of a NameNode without HA."""

from __future__ import annotations

import logging
import socket
from collections.abc import Mapping
from functools import partial

from hdfsd.base import native
from hdfsd.base.config.checks.review import Daemon
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.protection import security
from hdfsd.base.config.settings.backup import BackupSettings, backup_nameservice, has_standbys
from hdfsd.base.errors import ConfigError
from hdfsd.base.ports.groups import Groups
from hdfsd.base.ports.http import Handler
from hdfsd.base.ports.stalls import Stall, Stalls
from hdfsd.daemons.real_ports import RealPorts, ports_with_conf_page
from hdfsd.daemons.run_daemon import run_daemon
from hdfsd.daemons.service_manager import report_status, service_manager
from hdfsd.daemons.service_user import require_service_user
from hdfsd.daemons.settings_check import check_settings
from hdfsd.daemons.web.daemons.backup_pages import BackupPages
from hdfsd.daemons.web.daemons.checkpoint_node_pages import CheckpointNodePages
from hdfsd.daemons.web.metrics.common_beans import CommonBeans
from hdfsd.daemons.web.namenode.failover_page import FAILOVERS, without_ha
from hdfsd.daemons.web.namenode.routes import NameNodePages
from hdfsd.daemons.web.namenode.startup_pages import progress_route
from hdfsd.daemons.web.server.router import Route
from hdfsd.daemons.web.webhdfs.namenode import WebHdfs
from hdfsd.io.process.forked_writer import ForkingSnapshotWriter
from hdfsd.io.process.loop_watch import LoopWatch
from hdfsd.io.process.malloc_tuning import return_large_blocks
from hdfsd.io.process.process_figures import this_process
from hdfsd.io.security.group_mapping import uncached_groups
from hdfsd.io.security.login import daemon_login
from hdfsd.io.site import is_local_host
from hdfsd.namenode.backupnode.checkpoint_node import CheckpointNode
from hdfsd.namenode.backupnode.missing_edits import ImageNeeded
from hdfsd.namenode.backupnode.roles import Role
from hdfsd.namenode.backupnode.server import BackupNode
from hdfsd.namenode.edits.backup_nodes import REFUSED_WITH_HA
from hdfsd.protocol.rpc.access.impersonation import Impersonation
from hdfsd.protocol.rpc.policy import CallPolicy
from hdfsd.protocol.rpc.scheduling.settings import check_server_keys

log = logging.getLogger(__name__)

COLUMN_BYTES = 1 << 20
ROLES: Mapping[str, Role] = {"-backup": Role.BACKUP, "-checkpoint": Role.CHECKPOINT}
"""The role that each start option selects."""


def run_copy(role: Role, conf: Configuration, user: str, impersonation: Impersonation) -> int:
    """Runs a CheckpointNode or BackupNode until it gets a signal. Raises ConfigError in an HA
    cluster."""
    nameservice = backup_nameservice(conf, is_local_host)
    if has_standbys(conf, nameservice):
        raise ConfigError(REFUSED_WITH_HA.format(role.value))
    host = socket.gethostname()
    check_server_keys(conf)
    settings = BackupSettings.from_configuration(conf, nameservice, host)
    require_service_user(conf, (*settings.own.name_dirs, *settings.own.edits_dirs))
    check_settings(conf, Daemon.NAMENODE)
    if settings.own.plain_rules:
        native.turn_off()
    serve = _serve_checkpoints
    if role is Role.BACKUP:
        serve = partial(_serve_backup, uncached_groups(conf, settings.own.group_lookups_max))
    login = daemon_login(conf, security.Role.NAMENODE, settings.rpc_bind.host)
    user = login.user if login.settings.kerberos else user
    ports = ports_with_conf_page(conf, (settings.http_bind, settings.https_bind), login=login)
    return run_daemon(
        lambda: serve(settings, ports, user, CallPolicy(impersonation, conf=conf)),
        role.value,
    )


async def _serve_backup(
    groups: Groups, settings: BackupSettings, ports: RealPorts, user: str, policy: CallPolicy
) -> None:
    return_large_blocks(COLUMN_BYTES)
    own = settings.own
    webhdfs = WebHdfs(
        policy, own.webhdfs, clock=ports.clock, dice=ports.dice, login=ports.network.login
    )

    stalls = Stalls()

    def on_stall(stall: Stall) -> None:
        if stalls.add(stall):
            log.warning("%s", stall.describe())

    def make_handler(node: BackupNode) -> Handler:
        return NameNodePages(
            settings=own,
            state=node.state,
            storage=node.storage,
            lifecycle=node,
            disk=ports.disk,
            clock=ports.clock,
            stalls=stalls,
            webhdfs=webhdfs.handle if own.webhdfs.enabled else None,
            panels=[BackupPages(node)],
            common=CommonBeans(
                "NameNode", this_process(), policy.servers, ports.clock, is_secure=ports.is_secure
            ),
            more={**progress_route(node.state, ports.clock), FAILOVERS: Route(without_ha)},
        ).handle

    try:
        while True:
            node = BackupNode(
                settings,
                ports,
                user=user,
                groups=groups,
                snapshots=ForkingSnapshotWriter(),
                make_handler=make_handler,
                policy=policy,
            )
            try:
                with service_manager().blocked():  # This NameNode loads its image in one step.
                    await node.startup()
                report_status("following the NameNode", is_ready=True)
                watch = LoopWatch(on_stall, on_beat=lambda _: None, on_end=lambda: None)
                try:
                    await node.run()
                finally:
                    watch.stop()
            except ImageNeeded as reason:
                log.warning("loading the NameNode's newest image: %s", reason)
            finally:
                await node.shutdown()
    finally:
        await ports.http_client.close()


async def _serve_checkpoints(
    settings: BackupSettings, ports: RealPorts, user: str, policy: CallPolicy
) -> None:
    common = CommonBeans(
        "NameNode", this_process(), policy.servers, ports.clock, is_secure=ports.is_secure
    )
    node = CheckpointNode(
        settings,
        ports,
        user=user,
        snapshots=ForkingSnapshotWriter(),
        make_handler=lambda made: CheckpointNodePages(made, ports.disk, common).handle,
        policy=policy,
    )
    try:
        await node.startup()
        report_status("making checkpoints", is_ready=True)
        await node.run()
    finally:
        await node.shutdown()
        await ports.http_client.close()
