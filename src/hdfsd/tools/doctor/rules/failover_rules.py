"""Core. Faults of the election: settings that prevent a failover, controllers and ZooKeeper servers
that are missing, and failovers that did not work."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from hdfsd.base.config.fields import fencing_methods
from hdfsd.base.config.nameservices import SharedDirectory
from hdfsd.base.config.settings.failover import HealthSettings
from hdfsd.base.config.settings.locks import (
    ETCD_KEY,
    KUBERNETES_KEY,
    SERVERS_KEYS,
    LockKind,
    lease_settings,
    lock_kind,
)
from hdfsd.base.errors import ConfigError
from hdfsd.failover.fence.fence_methods import (
    METHODS_KEY,
    FenceMethod,
    MethodKind,
    check_for_directory,
    parse_methods,
)
from hdfsd.failover.reports.forecast import UNKNOWN, NodeView, obstacle_in_controller, obstacle_of
from hdfsd.tools.doctor.description import Cluster, Contact, NameNode, Nameservice
from hdfsd.tools.doctor.findings import Finding, critical, warning

AUTOMATIC = "dfs.ha.automatic-failover.enabled"
QUORUM = "ha.zookeeper.quorum"
LOCK_DIRECTORY = "hdfsd.ha.lock.dir"
FREEZE_MS_MAX = 10_000
"""The time within which a frozen NameNode should be noticed."""
NETWORK_FILE_SYSTEMS = ("nfs", "cifs", "smb", "fuse.", "ceph", "gluster", "lustre", "9p")
WITHOUT_SESSION = ("OPENING", "NEUTRAL", "FAILED")
HOUR_MS = 3_600_000
FAILOVERS_PER_HOUR_MAX = 3
START_SERVER = "free space or repair its disk if its log asks for that, and start it again"
REFILL_ZOOKEEPER = (
    "while the other servers serve, stop it, move version-2 out of its dataDir and dataLogDir, and"
    " start it, so that it copies the leader's znodes"
)
REPLACE_ETCD = (
    "If its data is lost, damaged or outdated, run `etcdctl member remove ID`, empty its data"
    " directory, run `etcdctl member add NAME --peer-urls=URL`, and start it with"
    " --initial-cluster-state=existing"
)


def _elected(cluster: Cluster) -> Iterator[Nameservice]:
    """Yields the nameservices that have automatic failover."""
    for service in cluster.nameservices:
        if service.has_ha and cluster.conf_of(service.namenodes[0]).get_bool(AUTOMATIC):
            yield service


def election_without_lock(cluster: Cluster) -> Iterator[Finding]:
    for service in _elected(cluster):
        conf = cluster.conf_of(service.namenodes[0])
        try:
            lease_settings(conf, service.namenodes[0].addresses.nameservice)
        except ConfigError as error:
            problem, remedy = str(error), "correct it: failover controllers do not start"
            yield critical(service.title, problem, remedy)
            continue
        if lock_kind(conf) is None:
            yield critical(
                service.title,
                f"{AUTOMATIC} is true, but {QUORUM} is not set: failover controllers do not start",
                f"set {QUORUM} to the ZooKeeper servers, HOST:PORT,HOST:PORT,HOST:PORT, or set"
                f" {ETCD_KEY} or {KUBERNETES_KEY}",
            )


def lock_directory_of_each_machine(cluster: Cluster) -> Iterator[Finding]:
    for service in _elected(cluster):
        conf = cluster.conf_of(service.namenodes[0])
        path = conf.get(LOCK_DIRECTORY)
        if path is None or lock_kind(conf) is not LockKind.FILE:
            continue
        hosts = {node.addresses.rpc.host for node in service.namenodes}
        kind = cluster.machine.mounts.get(path, ("", ""))[0]
        if len(hosts) > 1:
            problem = (
                f"its NameNodes are on {', '.join(sorted(hosts))}, but {LOCK_DIRECTORY}={path}"
            )
            problem += " elects an active NameNode on each machine"
        elif kind.startswith(NETWORK_FILE_SYSTEMS):
            problem = f"{LOCK_DIRECTORY}={path} is on a network file system ({kind}), which may"
            problem += " give the lock to two controllers"
        else:
            continue
        remedy = f"elect through ZooKeeper: set {QUORUM} and remove {LOCK_DIRECTORY}"
        yield critical(service.title, problem, remedy)


def _methods(cluster: Cluster, service: Nameservice) -> Sequence[FenceMethod]:
    """Returns the fencing methods of a nameservice. Raises ConfigError."""
    return parse_methods(fencing_methods(cluster.conf_of(service.namenodes[0])))


def fencing_unusable(cluster: Cluster) -> Iterator[Finding]:
    for service in _elected(cluster):
        try:
            problem = "" if _methods(cluster, service) else f"{METHODS_KEY} is not set"
        except ConfigError as error:
            problem = str(error)
        if problem:
            yield critical(
                service.title,
                f"{problem}: failover controllers do not start",
                "with JournalNodes, write sshfence and shell(/bin/true), one per line",
            )


def fencing_stops_nothing(cluster: Cluster) -> Iterator[Finding]:
    """Reports fencing methods that stop nothing although the edits are in a shared directory, which
    can't refuse the writes of a former active NameNode."""
    for service in _elected(cluster):
        if not isinstance(service.journal, SharedDirectory):
            continue
        try:
            text = check_for_directory(_methods(cluster, service), service.journal.path)
        except ConfigError as error:
            text = str(error)
        if text:
            yield critical(
                service.title,
                text,
                f"let each method of {METHODS_KEY} really stop the other NameNode",
            )


def fencing_needs_the_machine(cluster: Cluster) -> Iterator[Finding]:
    for service in _elected(cluster):
        methods = _methods(cluster, service)
        if methods and all(method.kind is MethodKind.SSH for method in methods):
            is_directory = isinstance(service.journal, SharedDirectory)
            last = "a shell(…) that cuts its power" if is_directory else "shell(/bin/true)"
            yield warning(
                service.title,
                f"{METHODS_KEY} has only sshfence: nothing takes over while the machine of the"
                " active NameNode does not answer",
                f"add {last} as the last method",
            )


def fencing_without_key(cluster: Cluster) -> Iterator[Finding]:
    key = "dfs.ha.fencing.ssh.private-key-files"
    for service in _elected(cluster):
        by_ssh = any(method.kind is MethodKind.SSH for method in _methods(cluster, service))
        if by_ssh and not cluster.conf_of(service.namenodes[0]).get_list(key):
            yield warning(
                service.title,
                f"{METHODS_KEY} has sshfence, but {key} is not set: it can't log in",
                f"name a private key without a passphrase in {key}",
            )


def freeze_noticed_late(cluster: Cluster) -> Iterator[Finding]:
    """Reports that Hadoop's time-out for health checks is set, which turns hdfsd's heartbeat
    off."""
    for service in _elected(cluster):
        health = HealthSettings.from_configuration(cluster.conf_of(service.namenodes[0]))
        limit_ms = health.check_interval_ms + health.rpc_timeout_ms
        if not cluster.is_hadoops and not health.heartbeat_ms and limit_ms > FREEZE_MS_MAX:
            yield warning(
                service.title,
                f"ha.health-monitor.rpc-timeout.ms is set, which turns the heartbeat off: a frozen"
                f" NameNode is noticed only after {limit_ms // 1000} s",
                "remove that key, or set hdfsd.ha.heartbeat.timeout=3s as well",
            )


def single_candidate(cluster: Cluster) -> Iterator[Finding]:
    key = "hdfsd.ha.election.eligible"
    for service in _elected(cluster):
        able = [n.name for n in service.namenodes if cluster.conf_of(n).get_bool(key)]
        if len(able) < 2:
            yield critical(
                service.title,
                f"{key}=false leaves {able[0] if able else 'no NameNode'} as the only candidate:"
                " nothing can take over from it",
                f"remove {key}=false for another NameNode",
            )


def no_successor(cluster: Cluster) -> Iterator[Finding]:
    """Reports that no NameNode could take over, so that the next failure of the active NameNode
    would end the service."""
    for service in _elected(cluster):
        leader = service.leader
        others = [node for node in service.namenodes if node is not leader]
        obstacles = [f"{node.name}: {obstacle_of(view_of(node))}" for node in others]
        if leader is not None and all(obstacle_of(view_of(node)) for node in others):
            yield critical(
                service.title,
                f"nothing could take over from {leader.name} now ({'; '.join(obstacles)})",
                "repair one of them soon; `hdfsd haadmin -explain` shows what each controller sees",
            )


def view_of(node: NameNode) -> NodeView:
    explained = node.controller.value or {}
    unhealthy = node.health.detail if node.health.contact is Contact.REFUSED else ""
    controller = explained.get("election", {}).get("state", UNKNOWN)
    return NodeView(
        node.name,
        node.state,
        unhealthy,
        controller if node.controller.is_alive else "",
        obstacle_in_controller(explained),
    )


def controller_unreachable(cluster: Cluster) -> Iterator[Finding]:
    for service in _elected(cluster):
        for node in service.namenodes:
            if node.controller.contact in (Contact.UNREACHABLE, Contact.SILENT):
                yield warning(
                    f"failover controller of {node.name}",
                    f"{node.addresses.zkfc} {node.controller.contact.value}"
                    f" ({node.controller.detail}): {node.name} takes no part in the election",
                    f"start `hdfsd zkfc` on {node.addresses.zkfc.host}; its log shows why it ended,"
                    " for example a missing znode (`hdfsd zkfc -formatZK`) or wrong credentials",
                )


def controller_without_session(cluster: Cluster) -> Iterator[Finding]:
    for node in cluster.namenodes():
        election = (node.controller.value or {}).get("election", {})
        if election.get("state") in WITHOUT_SESSION:
            yield warning(
                f"failover controller of {node.name}",
                f"it has no session with the lock service: {election.get('means')}"
                f" ({election.get('reason')})",
                f"check that it reaches the servers of {_servers_key(cluster)}, and its"
                " credentials there",
            )


def controller_of_another_namenode(cluster: Cluster) -> Iterator[Finding]:
    """Reports two controllers with the same dfs.ha.namenode.id."""
    for node in cluster.namenodes():
        watched = (node.controller.value or {}).get("namenode", {}).get("id", node.name)
        if watched != node.addresses.node_id and node.controller.value:
            yield critical(
                f"failover controller of {node.name}",
                f"the controller at {node.addresses.zkfc} watches {watched}, not {node.name}",
                f"set dfs.ha.namenode.id={node.name} on that machine, or leave the key out, and"
                " restart the controller",
            )


def lock_unreadable(cluster: Cluster) -> Iterator[Finding]:
    for node in cluster.namenodes():
        explained = node.controller.value or {}
        error = explained.get("lock", {}).get("error")
        # A controller that is out of the election or pauses has no session, and can't see the lock.
        if error and explained["election"]["state"] not in ("OUT", "RESTING", *WITHOUT_SESSION):
            yield critical(
                f"failover controller of {node.name}",
                f"it can't read the lock of the election: {error}",
                "repair what the message names; until then no NameNode takes over",
            )
        elif refusal := explained.get("lock", {}).get("refusal"):
            yield critical(
                f"failover controller of {node.name}",
                f"it could not take the lock of the election: {refusal}",
                f"repair what the message names; until then {node.name} can't take over",
            )


def failover_failed(cluster: Cluster) -> Iterator[Finding]:
    for service in _elected(cluster):
        tried = [(f["began_wall_ms"], node.name, f) for node, f in _failovers(service)]
        if service.actives or not tried:
            continue
        _, name, last = max(tried, key=lambda attempt: attempt[:2])
        if last["succeeded"] is False:
            yield critical(
                service.title,
                f"{name} could not become active: {last['outcome'] or last['cause']}",
                "repair what the message names; `hdfsd haadmin -explain` shows each step. If"
                " fencing failed, stop the old NameNode by hand",
            )


def _failovers(service: Nameservice) -> Iterator[tuple[NameNode, Mapping[str, Any]]]:
    for node in service.namenodes:
        for failover in (node.controller.value or {}).get("failovers", ()):
            yield node, failover


def many_failovers(cluster: Cluster) -> Iterator[Finding]:
    for service in cluster.nameservices:
        recent = [
            failover
            for _, failover in _failovers(service)
            if failover["succeeded"] and cluster.wall_ms - failover["began_wall_ms"] < HOUR_MS
        ]
        if len(recent) > FAILOVERS_PER_HOUR_MAX:
            last = max(recent, key=lambda failover: failover["began_wall_ms"])
            yield warning(
                service.title,
                f"the active NameNode changed {len(recent)} times within an hour, last because"
                f" {last['cause']}",
                "`hdfsd haadmin -explain` lists the causes; often a machine or its network is"
                " overloaded",
            )


def zookeeper_unreachable(cluster: Cluster) -> Iterator[Finding]:
    has_quorum = not any(zookeeper_without_majority(cluster))
    for address, reply in cluster.zookeepers:
        if reply.contact is not Contact.ANSWERED:
            problem = f"it {reply.contact.value} ({reply.detail})"
        elif has_quorum and reply.value == "":
            problem = "it runs, but has not joined the other servers"
        else:
            continue
        yield warning(
            f"ZooKeeper server {address}",
            problem,
            f"{START_SERVER}, or correct {QUORUM}. If it can't load its database, as with a torn"
            f" log: {REFILL_ZOOKEEPER}",
        )


def zookeeper_server_differs(cluster: Cluster) -> Iterator[Finding]:
    """Reports a server whose copy of an election differs from that of most servers. In a tie, the
    copy with the later transactions counts as right."""
    for znode, copies in cluster.election_copies.items():
        held = {at: (c.has_parent, c.breadcrumb_zxid, c.lock_zxid) for at, c in copies.items()}
        counts = Counter(held.values())
        usual = max(held, key=lambda at: (counts[held[at]], held[at]), default=None)
        for address, copy in copies.items():
            if usual is None or held[address] == held[usual]:
                continue
            problem = f"its copy of {znode} differs from that of {usual}"
            remedy = f"a damaged snapshot causes that: {REFILL_ZOOKEEPER}"
            if copy.members.isdisjoint(copies[usual].members):
                remedy = f"they belong to different ensembles: correct {QUORUM}"
            yield warning(f"ZooKeeper server {address}", problem, remedy)


def zookeeper_without_majority(cluster: Cluster) -> Iterator[Finding]:
    total = len(cluster.zookeepers)
    serving = sum(r.contact is Contact.ANSWERED and r.value != "" for _, r in cluster.zookeepers)
    if total and serving <= total // 2:
        yield critical(
            QUORUM,
            f"only {serving} of {total} ZooKeeper servers are serving: no NameNode can take over",
            "start the others; the active NameNode goes on meanwhile, so do not restart it",
        )


def _servers_key(cluster: Cluster) -> str:
    conf = next((cluster.conf_of(node) for node in cluster.namenodes()), cluster.conf)
    return SERVERS_KEYS.get(lock_kind(conf) or LockKind.ZOOKEEPER, QUORUM)


def lease_server_unusable(cluster: Cluster) -> Iterator[Finding]:
    key = _servers_key(cluster)
    for url, reply in cluster.lease_servers:
        if reply.contact not in (Contact.ANSWERED, Contact.NOT_ASKED):
            remedy = f"start it, or correct {key} and the credentials"
            if key == ETCD_KEY and reply.contact is not Contact.REFUSED:
                remedy = f"{START_SERVER}, or correct {key}. {REPLACE_ETCD}"
            yield warning(
                f"lock server {url}",
                f"the election can't be read from it: {reply.detail}",
                remedy,
            )


def lease_service_down(cluster: Cluster) -> Iterator[Finding]:
    """Reports that no server can be read. A member of etcd answers only as part of a majority."""
    contacts = {reply.contact for _, reply in cluster.lease_servers}
    if contacts and not contacts & {Contact.ANSWERED, Contact.REFUSED, Contact.NOT_ASKED}:
        yield critical(
            _servers_key(cluster),
            "no server of the lock service is serving: no NameNode can take over",
            "start them; the active NameNode goes on meanwhile, so do not restart it",
        )


RULES = (
    election_without_lock,
    lock_directory_of_each_machine,
    fencing_unusable,
    fencing_stops_nothing,
    failover_failed,
    lock_unreadable,
    controller_of_another_namenode,
    zookeeper_without_majority,
    lease_service_down,
    no_successor,
    single_candidate,
    controller_unreachable,
    controller_without_session,
    zookeeper_unreachable,
    zookeeper_server_differs,
    lease_server_unusable,
    fencing_without_key,
    fencing_needs_the_machine,
    freeze_noticed_late,
    many_failovers,
)
PASSING = (
    no_successor,
    controller_without_session,
    failover_failed,
    controller_unreachable,
    zookeeper_server_differs,
)
"""The rules for states that are normal for a moment, as during a failover."""
