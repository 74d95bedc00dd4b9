"""Adapter. `hdfsd zkfc`: runs a failover controller with its lock and RPC server, or
`-formatZK`.

`gracefulFailover` makes the called controller's NameNode active. It asks the other controllers to
leave the election for a while with `cedeActive`, whose time of -1 (rejoin now) travels
as 4294967295.
"""

from __future__ import annotations

import asyncio
import logging
import sys
from collections.abc import Sequence
from dataclasses import replace

import uvloop

from hdfsd.base.config.checks.review import Daemon, review
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.nameservices import WILDCARDS, SharedDirectory, shared_directory_of
from hdfsd.base.config.protection.security import Role
from hdfsd.base.config.settings.failover import PAGES_KEY, FailoverSettings, configured_hosts
from hdfsd.base.config.settings.locks import SERVERS_KEYS, KubernetesSettings, LockKind
from hdfsd.base.config.web_addresses import url_of
from hdfsd.base.errors import ConfigError, LinkError
from hdfsd.base.ids import Address
from hdfsd.base.ports.http import Handler
from hdfsd.daemons.command_lines import FORCE, FORMAT_LOCK, NON_INTERACTIVE, ZKFC
from hdfsd.daemons.impersonation import impersonation_of
from hdfsd.daemons.lock_choice import coordination_of, place_of
from hdfsd.daemons.readiness import Readiness, controller_readiness
from hdfsd.daemons.real_ports import RealPorts, keep_addresses, ports_of, ports_with_conf_page
from hdfsd.daemons.run_daemon import run_daemon
from hdfsd.daemons.service_manager import service_manager
from hdfsd.daemons.service_user import require_service_user
from hdfsd.daemons.settings_check import check_settings
from hdfsd.daemons.web.daemons.controller_pages import ControllerPages
from hdfsd.daemons.web.metrics.common_beans import CommonBeans
from hdfsd.daemons.web.metrics.jmx_client import read_transitions
from hdfsd.daemons.web.metrics.outside_services import OutsideServices
from hdfsd.daemons.web.server.response_cache import RecentAnswer
from hdfsd.failover import server
from hdfsd.failover.address.selector import keep_selected
from hdfsd.failover.controller import FailoverController
from hdfsd.failover.elector import ElectionState
from hdfsd.failover.fence.fence_methods import METHODS_KEY, check_for_directory, parse_methods
from hdfsd.failover.service import ADMINISTRATORS_KEY
from hdfsd.failover.target import describe
from hdfsd.io.http.spare_port import SparePortServer
from hdfsd.io.java_addresses import host_name, resolved_address, resolved_ips
from hdfsd.io.network import TcpNetwork
from hdfsd.io.process.heartbeat import LocalHeartbeats
from hdfsd.io.process.process_figures import this_process
from hdfsd.io.prompt import confirm
from hdfsd.io.security.login import daemon_login
from hdfsd.io.shell import RealShell
from hdfsd.io.site import arrives_at, configuration_of, is_local_host
from hdfsd.io.ssh import RealSsh
from hdfsd.protocol.rpc.access.impersonation import Impersonation
from hdfsd.protocol.rpc.scheduling.settings import check_server_keys

log = logging.getLogger(__name__)

FORMAT_DENIED, NO_PARENT, NO_FENCER, NOT_AUTOMATIC, NO_LOCK_SERVICE = 2, 3, 4, 5, 6
"""Exit codes of Hadoop's ZKFailoverController."""
JMX_TIMEOUT_MS = 3000
"""The time limit for asking the NameNode for its own record of a past failover."""
USAGE = f"""\
Usage: hdfsd zkfc [ {ZKFC.commands[FORMAT_LOCK].after(FORMAT_LOCK)} ]
\t-force: formats the znode if the znode exists.
\t-nonInteractive: formats the znode aborts if the znode exists,
\tunless -force option is specified."""
EXISTS_WARNING = """\
===============================================
The configured parent znode {0} already exists.
Are you sure you want to clear all failover information from
ZooKeeper?
WARNING: Before proceeding, ensure that all HDFS services and
failover controllers are stopped!
==============================================="""
LEASE_EXISTS_WARNING = """\
{0} already exists. Formatting clears its lock and the record of the last active NameNode.
WARNING: Stop all NameNodes and failover controllers first."""


def main(arguments: Sequence[str]) -> int:
    """Runs `hdfsd zkfc` and returns its exit code."""
    conf, rest = configuration_of(arguments, anywhere=True)
    unknown = set(rest) - {FORMAT_LOCK, *ZKFC.commands[FORMAT_LOCK].options}
    if unknown or (rest and rest[0] != FORMAT_LOCK):
        print(f"{USAGE}\n\nBad argument: {' '.join(rest)}", file=sys.stderr)
        return 1
    settings = FailoverSettings.from_configuration(conf, is_local_host)
    if not settings.automatic_failover:
        log.error(
            "automatic failover is not enabled for %s: set dfs.ha.automatic-failover.enabled=true"
            " before running the failover controller",
            describe(settings.namenode),
        )
        return NOT_AUTOMATIC
    if settings.used_lock_dir is not None:
        require_service_user(conf, (settings.used_lock_dir,))
    if rest:
        force, interactive = FORCE.name in rest, NON_INTERACTIVE.name not in rest
        return uvloop.run(format_lock(settings, force=force, interactive=interactive))
    check_settings(conf, Daemon.FAILOVER)
    keep_addresses(conf)
    check_server_keys(conf)
    own = settings.namenode
    shared = shared_directory_of(conf, own.nameservice, own.node_id)
    code = uvloop.run(check(settings, shared))
    # The value must not be trimmed, because a list with only groups begins with a space.
    administrators = conf.get_raw(ADMINISTRATORS_KEY) or ""
    impersonation = impersonation_of(conf, arguments)
    ports, with_pages = _ports(conf, settings)
    return code or run_daemon(
        lambda: serve(
            settings,
            ports,
            administrators=administrators,
            impersonation=impersonation,
            with_pages=with_pages,
            conf=conf,
        ),
        "DFSZKFailoverController",
    )


def _ports(conf: Configuration, settings: FailoverSettings) -> tuple[RealPorts, bool]:
    """Returns the controller's ports and whether it serves web pages. A bad certificate only turns
    the pages off, because a failover must not depend on it."""
    own = settings.namenode
    login = daemon_login(conf.scoped(own.nameservice, own.node_id), Role.NAMENODE, own.rpc.host)
    if may_serve_pages(conf):
        try:
            ports = ports_with_conf_page(conf, (settings.http,), login=login)
            if settings.http_is_configured:
                return ports, True
            _require_spare(conf, settings.http)
            return replace(ports, http_server=SparePortServer(ports.http_server)), True
        except ConfigError as error:
            log.warning("this controller has no web pages: %s", error)
    return replace(ports_of(conf, login), network=TcpNetwork(login, renews_links=True)), False


def _require_spare(conf: Configuration, pages: Address) -> None:
    """Raises ConfigError if the configuration gives the address of the pages to a daemon. That
    daemon may be Hadoop's, which can't ask the controller to release the port."""
    for key, host in configured_hosts(conf, pages.port):
        if host in WILDCARDS or arrives_at(host, pages.host):
            raise ConfigError(f"{key} needs port {pages.port}: set {PAGES_KEY} to another one")


def may_serve_pages(conf: Configuration) -> bool:
    """Returns False if the configuration requires a protection of web pages that hdfsd lacks. Other
    daemons refuse to start then, but a controller works without HTTP."""
    missing = review(conf, Daemon.SECONDARY).refusals
    if missing:
        log.warning("this controller has no web pages: %s", "; ".join(missing))
    return not missing


async def format_lock(settings: FailoverSettings, *, force: bool, interactive: bool) -> int:
    """Creates the parent znode for `-formatZK`. If it exists, the user is asked first."""
    coordination, directory = coordination_of(settings)
    try:
        await coordination.open(lambda _: None)
        if await coordination.parent_exists() and not force:
            if not interactive:
                return FORMAT_DENIED
            warning = EXISTS_WARNING if settings.lease is None else LEASE_EXISTS_WARNING
            print(warning.format(directory), file=sys.stderr)
            if not confirm(f"Proceed formatting {directory}?"):
                return FORMAT_DENIED
        await coordination.format()
        log.info("successfully created %s", directory)
        return 0
    except LinkError as error:
        return _log_lock_service_error(settings, error)
    finally:
        await coordination.close()


async def check(settings: FailoverSettings, shared: SharedDirectory | None = None) -> int:
    """Returns 0 if the controller can start, and otherwise the exit code for the reason. `shared`
    is the journal, if that is a directory."""
    coordination, directory = coordination_of(settings)
    try:
        await coordination.open(lambda _: None)
        if not await coordination.parent_exists():
            log.error("%s does not exist: create it with hdfsd zkfc -formatZK", directory)
            return NO_PARENT
    except LinkError as error:
        return _log_lock_service_error(settings, error)
    finally:
        await coordination.close()
    try:
        methods = parse_methods(settings.fencing_methods)
        if not methods:
            raise ConfigError(f"{METHODS_KEY} is not set: set it to shell(command) or sshfence")
        if shared is not None and (doubt := check_for_directory(methods, shared.path)):
            log.warning("%s", doubt)
    except ConfigError as error:
        log.error("fencing is not configured for %s: %s", describe(settings.namenode), error)
        return NO_FENCER
    return 0


def _log_lock_service_error(settings: FailoverSettings, error: LinkError) -> int:
    kind = LockKind.ZOOKEEPER if settings.lease is None else settings.lease.kind
    log.error("%s: check %s and that %s is running", error, SERVERS_KEYS[kind], kind)
    return NO_LOCK_SERVICE


async def serve(
    settings: FailoverSettings,
    ports: RealPorts,
    *,
    administrators: str = "",
    impersonation: Impersonation | None = None,
    with_pages: bool = False,
    conf: Configuration | None = None,
) -> None:
    """Runs the failover controller of this machine until it is cancelled."""
    coordination, directory = coordination_of(settings)
    log.info("the lock is in %s", directory)
    place = place_of(settings, directory)
    selecting: list[asyncio.Task[None]] = []

    def make_handler(controller: FailoverController) -> Handler:
        common = CommonBeans("FailoverController", this_process(), (), ports.clock)
        return ControllerPages(controller, ports.clock, place, common).handle

    def on_started(controller: FailoverController) -> None:
        refusals = RecentAnswer(controller.lock_refusal, ports.clock, fresh_ms=10_000)

        async def readiness() -> Readiness:
            health, election = controller.health, controller.election
            refusal = await refusals.get() if election is ElectionState.STANDBY else ""
            return controller_readiness(
                health, election, stays_out=controller.stays_out, refusal=refusal
            )

        service_manager().probe = readiness
        if isinstance(lease := settings.lease, KubernetesSettings) and lease.service:
            selecting.append(asyncio.create_task(_select(lease, settings.node_id, controller)))

    namenode_url = url_of(settings.namenode.http)
    try:
        await server.serve(
            settings,
            ports,
            coordination=coordination,
            shell=RealShell(),
            ssh=RealSsh(),
            address_text=resolved_address,
            addresses_of=resolved_ips,
            user=ports.user,
            hostname=host_name(settings.namenode.for_servers.host),
            administrators=administrators,
            impersonation=impersonation,
            transitions=lambda: read_transitions(
                ports.http_client, namenode_url, timeout_ms=JMX_TIMEOUT_MS
            ),
            outside_services=OutsideServices(this_process()).attributes,
            heartbeats=LocalHeartbeats(),
            conf=conf,
            make_handler=make_handler if with_pages else None,
            on_started=on_started,
        )
    finally:
        for task in selecting:
            task.cancel()
            await asyncio.wait([task])


async def _select(lease: KubernetesSettings, pod: str, controller: FailoverController) -> None:
    """Points the Service at this pod whenever its NameNode is active."""
    from hdfsd.io.locks.lease_stores import service_of  # The other locks need no HTTP client.

    service = service_of(lease)
    try:
        await keep_selected(service, pod, lambda: controller.election is ElectionState.ACTIVE)
    finally:
        await service.close()
