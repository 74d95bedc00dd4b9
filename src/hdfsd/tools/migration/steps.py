"""Core. The steps that replace the daemons of a running cluster, each with its checks.

The way in replaces JournalNodes, DataNodes, and then NameNodes with their controllers. The way out
takes these groups in the opposite order, so it can begin wherever the way in has stopped.

After some renames under snapshots, Hadoop can't carry out a deletion that hdfsd has logged, and
exits when it replays that edit. On the way out, each NameNode therefore starts from a new image.
"""

from __future__ import annotations

import shlex
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.nameservices import (
    JournalAddress,
    NameNodeAddresses,
    journal_of,
    namenodes,
    nameservice_ids,
)
from hdfsd.base.ids import Address
from hdfsd.protocol.wire.extension_ids import CATCH_UP

HADOOP, HADOOP_2, HDFSD = "hdfs", "hadoop-daemon.sh", "hdfsd"
"""The programs that start and stop daemons."""
EACH_DATANODE = "each DataNode"
DATANODE_HOST, IPC_PORT, WEB_PORT, ACTIVE = "HOST", "IPC_PORT", "WEB_PORT", "ACTIVE"
"""The words in commands that the operator replaces, because the site files lack them."""
_SNAPSHOT_KEYS = (
    "If the cluster has snapshots, first add hdfsd.namenode.snapshot.replay-like-hadoop=true to"
    " hdfs-site.xml"
)
"""Hadoop's edits do not record that its snapshots of open files grow (`snapshot_sharing`)."""
_STOPPED_DATANODES = (
    "If a DataNode is down, first start it with Hadoop and wait until it is live. Only then does it"
    " keep its blocks for a rollback"
)


@dataclass(frozen=True, slots=True)
class Check:
    """A command whose output must contain `prints` and must not contain `lacks`."""

    command: str
    prints: str
    lacks: str = ""


@dataclass(frozen=True, slots=True)
class Step:
    title: str
    commands: tuple[str, ...]
    checks: tuple[Check, ...]
    """The checks, which the operator repeats until all pass."""
    host: str = ""
    """The machine that runs the commands. It is empty if any machine can."""
    member: str = ""
    """The id of the NameNode, or the address of the JournalNode, that the step is about."""
    while_failing: str = ""
    """A command to run whenever a check fails."""

    def also_checking(self, *checks: Check) -> Step:
        return replace(self, checks=(*self.checks, *checks))


@dataclass(frozen=True, slots=True)
class Nameservice:
    name: str
    namenodes: tuple[NameNodeAddresses, ...]
    journalnodes: tuple[Address, ...]
    has_controllers: bool
    secondary_host: str
    """The machine of the SecondaryNameNode. It is empty if the site files name none."""

    @property
    def has_ha(self) -> bool:
        return len(self.namenodes) > 1

    @property
    def uri(self) -> str:
        return f"hdfs://{self.name if self.has_ha else self.namenodes[0].rpc}"

    def dfsadmin(self, *words: str) -> str:
        return ours("dfsadmin", "-fs", self.uri, *words)

    def haadmin(self, *words: str) -> str:
        return ours("haadmin", "-ns", self.name, *words)


NodesOf = Callable[[JournalAddress], Sequence[Address]]
"""A function that lists the JournalNodes of a journal, also those behind a shared name."""


def own_nameservices(
    conf: Configuration, nodes_of: NodesOf = lambda journal: journal.nodes
) -> tuple[Nameservice, ...]:
    """Returns the nameservices of this cluster, without those that only its clients use. Raises
    ConfigError or NotBuilt."""
    names = conf.get_list("dfs.internal.nameservices") or nameservice_ids(conf)
    return tuple(_nameservice(conf, name, nodes_of) for name in names)


def _nameservice(conf: Configuration, name: str, nodes_of: NodesOf) -> Nameservice:
    nodes = namenodes(conf, name)
    scoped = conf.scoped(name, nodes[0].node_id)
    journal = journal_of(conf, name, nodes[0].node_id)
    keys = [f"dfs.namenode.secondary.{web}-address" for web in ("http", "https")]
    secondaries = [scoped.get_address(key) for key in keys if scoped.source(key) != "default"]
    has_ha = len(nodes) > 1
    return Nameservice(
        name,
        nodes,
        journalnodes=tuple(nodes_of(journal)) if isinstance(journal, JournalAddress) else (),
        has_controllers=has_ha and scoped.get_bool("dfs.ha.automatic-failover.enabled"),
        secondary_host=next((one.host for one in secondaries if one and not has_ha), ""),
    )


@dataclass(frozen=True, slots=True)
class Daemon:
    """A daemon that steps stop and start, or each of the DataNodes."""

    command: str
    name: str
    host: str
    member: str
    is_hdfsd: Check
    is_hadoop: Check
    is_stopped: Check
    is_ready: tuple[Check, ...] = ()
    hint: str = ""
    """A sentence for each title, which explains the words that the operator replaces."""

    def control(self, program: str, action: str, *options: str) -> str:
        prefix = program if program == HADOOP_2 else f"{program} --daemon"
        return " ".join((prefix, action, self.command, *options))

    def checks(self, program: str) -> tuple[Check, ...]:
        """Returns the checks which prove that this program's daemon has taken over the port."""
        return self.is_hdfsd if program == HDFSD else self.is_hadoop, *self.is_ready

    def step(self, title: str, commands: tuple[str, ...], checks: tuple[Check, ...]) -> Step:
        title = f"{title}. {self.hint}" if self.hint else title
        return Step(title, commands, checks, self.host, self.member)

    def stop(self, program: str) -> Step:
        return self.step(f"Stop {self.name}", (self.control(program, "stop"),), (self.is_stopped,))

    def start(self, program: str, *options: str) -> Step:
        command = self.control(program, "start", *options)
        return self.step(f"Start {self.name}", (command,), self.checks(program))

    def swap(self, old: str, new: str, *options: str) -> Step:
        commands = self.control(old, "stop"), self.control(new, "start", *options)
        return self.step(f"Replace {self.name}", commands, self.checks(new))


def ours(*words: str) -> str:
    return shlex.join((HDFSD, *words))


def jmxget(role: str, host: str, port: int | str, attribute: str) -> str:
    return ours("jmxget", "-server", host, "-port", str(port), "-service", role, attribute)


def _by_version(role: str, host: str, port: int | str) -> tuple[Check, Check, Check]:
    """Returns the checks that hdfsd, Hadoop or no daemon answers on a web port."""
    command, mark = jmxget(role, host, port, "Version"), f", {HDFSD}"
    return Check(command, mark), Check(command, "Version=", mark), Check(command, "Cannot connect")


DATANODES = Daemon(
    "datanode",
    "the DataNodes",
    EACH_DATANODE,
    "",
    *_by_version("DataNode", DATANODE_HOST, WEB_PORT),
    hint=f"{DATANODE_HOST} and {WEB_PORT} are those of the DataNode",
)


def namenode(service: Nameservice, node: NameNodeAddresses) -> Daemon:
    name = f"{node.node_id} of {service.uri}" if service.has_ha else node.rpc
    checks = _by_version("NameNode", node.http.host, node.http.port)
    return Daemon("namenode", f"the NameNode {name}", node.rpc.host, node.node_id, *checks)


def controller(service: Nameservice, node: NameNodeAddresses) -> Daemon:
    explain, mark = service.haadmin("-explain"), f"controller of {node.node_id} runs {HDFSD}"
    return Daemon(
        "zkfc",
        f"the failover controller of {node.node_id}",
        node.rpc.host,
        node.node_id,
        is_hdfsd=Check(explain, mark),
        is_hadoop=Check(explain, "controller:", mark),
        is_stopped=Check(explain, f"{node.zkfc}: Connection refused"),
    )


def journalnodes(services: Sequence[Nameservice]) -> Iterator[Daemon]:
    for node in dict.fromkeys(node for service in services for node in service.journalnodes):
        yield Daemon(
            "journalnode",
            f"the JournalNode {node}",
            node.host,
            str(node),
            *_by_version("JournalNode", node.host, WEB_PORT),
            is_ready=(_doctor("[journalnode-unreachable]"),),
            hint=f"{WEB_PORT} is its web port",
        )


def secondaries(services: Sequence[Nameservice]) -> Iterator[Daemon]:
    for service in services:
        if host := service.secondary_host:
            yield Daemon(
                "secondarynamenode",
                f"the SecondaryNameNode of {service.uri}",
                host,
                "",
                *_by_version("SecondaryNameNode", host, WEB_PORT),
                hint=f"{WEB_PORT} is its web port",
            )


def steps_in(
    services: Sequence[Nameservice], *, upgrades: bool = False, hadoop: str = HADOOP
) -> list[Step]:
    """Returns the steps from Hadoop, whose daemons the program `hadoop` stops, to hdfsd. With
    `upgrades`, the cluster has an older storage layout, and the steps are a rolling upgrade."""
    options = ("-rollingUpgrade", "started") if upgrades else ()
    steps = [_save_image(service) for service in services]
    if upgrades:
        # An older SecondaryNameNode can't read hdfsd's edits, and hdfsd's needs the new layout.
        steps += (daemon.stop(hadoop) for daemon in secondaries(services))
        steps += map(_prepare_upgrade, services)
    steps += _replace_journalnodes(services, hadoop, HDFSD)
    datanodes = _replace_datanodes(services, hadoop, HDFSD)
    if upgrades:
        datanodes = replace(datanodes, title=f"{datanodes.title}. {_STOPPED_DATANODES}")
    steps.append(datanodes)
    for service in services:
        steps += _replace_namenodes(service, hadoop, HDFSD, options)
    if upgrades:
        steps += map(_finalize_upgrade, services)
        steps += (daemon.start(HDFSD) for daemon in secondaries(services))
    else:
        steps += _replace_secondaries(services, hadoop, HDFSD)
    return [*steps, confirm(services)]


def steps_out(services: Sequence[Nameservice]) -> list[Step]:
    """Returns the steps from hdfsd to Hadoop 3.4."""
    steps = [_save_image(service) for service in services]
    for service in services:
        steps += _replace_namenodes(service, HDFSD, HADOOP)
    steps += _replace_secondaries(services, HDFSD, HADOOP)
    steps.append(_replace_datanodes(services, HDFSD, HADOOP))
    steps += _replace_journalnodes(services, HDFSD, HADOOP)
    return [*steps, confirm(services)]


def keep_ports(settings: Mapping[str, str]) -> Step:
    pairs = ", ".join(f"{key}={value}" for key, value in settings.items())
    return Step(
        f"Keep the ports of Hadoop 2: add {pairs} to hdfs-site.xml on every machine that does not"
        " set these keys. No daemon needs a restart",
        (),
        tuple(Check(ours("getconf", "-confKey", key), value) for key, value in settings.items()),
    )


def has_left_safe_mode(node: NameNodeAddresses) -> Check:
    command = ours("dfsadmin", "-fs", f"hdfs://{node.rpc}", "-safemode", "get")
    return Check(command, "Safe mode is OFF")


def _doctor(lacks: str) -> Check:
    return Check(ours("doctor"), "Checked the configuration and", lacks)


def all_controllers_run() -> Check:
    return _doctor("[controller-")


def _all_replicas(service: Nameservice) -> Check:
    # The NameNode's counters leave out blocks that are being copied, and fsck does not.
    return Check(ours("fsck", f"{service.uri}/"), "is HEALTHY", "Under replicated")


def _save_image(service: Nameservice) -> Step:
    return Step(
        f"Keep a copy of the image of {service.uri}, and make sure that the cluster is healthy",
        (service.dfsadmin("-fetchImage", "."),),
        (_doctor("CRITICAL"), _all_replicas(service)),
    )


def confirm(services: Sequence[Nameservice], *, with_all_replicas: bool = True) -> Step:
    fscks = (
        one if with_all_replicas else replace(one, lacks="") for one in map(_all_replicas, services)
    )
    checks = (_doctor("CRITICAL"), *fscks)
    return Step("Make sure that the cluster is healthy", (), checks)


def _prepare_upgrade(service: Nameservice) -> Step:
    enter = () if service.has_ha else (service.dfsadmin("-safemode", "enter"),)
    outage = ". Without HA, clients fail or wait while the image is saved" if enter else ""
    caution = (
        "Avoid appends until the DataNodes are replaced. If a file is appended to or its pipeline"
        " is rebuilt before then, its last block can be unreadable after a rollback"
    )
    return Step(
        f"Prepare a rolling upgrade of {service.uri}{outage}. {caution}",
        (*enter, service.dfsadmin("-rollingUpgrade", "prepare")),
        (Check(service.dfsadmin("-rollingUpgrade", "query"), "Proceed with rolling upgrade"),),
    )


def _finalize_upgrade(service: Nameservice) -> Step:
    return Step(
        f"Finalize the upgrade of {service.uri}. After this step, the older Hadoop can't return",
        (service.dfsadmin("-rollingUpgrade", "finalize"),),
        (Check(service.dfsadmin("-rollingUpgrade", "query"), "no rolling upgrade in progress"),),
    )


def _replace_journalnodes(services: Sequence[Nameservice], old: str, new: str) -> Iterator[Step]:
    for daemon in journalnodes(services):
        yield daemon.swap(old, new)
        # Hadoop's NameNode writes to a restarted JournalNode only from the next segment on. If the
        # next JournalNode stopped before that, the NameNode would lose its majority.
        # The check covers all nameservices, so one step rolls them all.
        served = [one for one in services if daemon.member in map(str, one.journalnodes)]
        rolls = tuple(one.dfsadmin("-rollEdits") for one in served)
        uris = " and ".join(one.uri for one in served)
        title = f"Start a segment of {uris} in which {daemon.member} takes part"
        yield Step(title, rolls, (_doctor("[journalnode-"),), while_failing="; ".join(rolls))


def _replace_datanodes(services: Sequence[Nameservice], old: str, new: str) -> Step:
    actors = jmxget("DataNode", DATANODE_HOST, WEB_PORT, "BPServiceActorInfo")
    title = (
        f"Replace the DataNodes, one at a time. {DATANODE_HOST}, {IPC_PORT} and {WEB_PORT} are"
        " those of the DataNode"
    )
    if old != HADOOP_2:
        title += (
            ". First pause Java's writers of striped files, which can hang when it stops, and"
            " resume them after these commands"
        )
    # The script of Hadoop 2 has no `status`, but hdfsd reads its pid files.
    status = DATANODES.control(HDFSD if old == HADOOP_2 else old, "status")
    return Step(
        title,
        (
            ours("dfsadmin", "-shutdownDatanode", f"{DATANODE_HOST}:{IPC_PORT}", "upgrade"),
            f"while {status}; do sleep 1; done",
            DATANODES.control(new, "start"),
        ),
        (
            *DATANODES.checks(new),
            Check(actors, "RUNNING", "CONNECTING"),
            *map(_all_replicas, services),
        ),
        EACH_DATANODE,
    )


def _replace_namenodes(
    service: Nameservice, old: str, new: str, options: Sequence[str] = ()
) -> Iterator[Step]:
    """Replaces the active NameNode last, so that no old NameNode has to follow a new one."""
    *others, last = service.namenodes
    if others:
        yield _activate(service, last)
        for node in others:
            yield from _replace_namenode(service, node, old, new, options)
        failover = _activate(service, others[0], last.node_id)
        yield _with_remedy(failover) if new == HADOOP else failover
    yield from _replace_namenode(service, last, old, new, options)


def _activate(service: Nameservice, node: NameNodeAddresses, active: str = "") -> Step:
    others = [other.node_id for other in service.namenodes if other != node]
    active = active or (others[0] if len(others) == 1 else ACTIVE)
    hint = f". {ACTIVE} is the id of the active one" if active == ACTIVE else ""
    return Step(
        f"Make {node.node_id} the active NameNode of {service.uri}{hint}",
        (),
        (Check(service.haadmin("-getServiceState", node.node_id), "active"),),
        member=node.node_id,
        while_failing=service.haadmin("-failover", active, node.node_id),
    )


def _replace_namenode(
    service: Nameservice, node: NameNodeAddresses, old: str, new: str, options: Sequence[str]
) -> Iterator[Step]:
    checks = [has_left_safe_mode(node)]
    title = f"Replace the NameNode {node.rpc}. Without HA, clients fail or wait until it is back"
    if service.has_ha:
        title = f"Replace the standby NameNode {node.node_id} of {service.uri}"
        checks.append(_doctor("[datanode-unknown-to-standby]"))
    if new == HDFSD:
        title += f". {_SNAPSHOT_KEYS}"
    swap = replace(namenode(service, node).swap(old, new, *options), title=title)
    swap = swap.also_checking(*checks)
    if new == HADOOP:
        yield _save_for_hadoop(service, node)
    yield _with_remedy(swap) if new == HADOOP else swap
    if service.has_controllers:
        yield controller(service, node).swap(old, new).also_checking(all_controllers_run())


def _save_for_hadoop(service: Nameservice, node: NameNodeAddresses) -> Step:
    admin = ("dfsadmin", "-fs", f"hdfs://{node.rpc}")
    title = f"Save an image on hdfsd's NameNode {node.rpc}, so that Hadoop skips the edits so far"
    # The image is saved by a check, because the operator must not go on without it.
    saved = Check(ours(*admin, "-saveNamespace"), "Save namespace successful")
    if not service.has_ha:
        enter = ours(*admin, "-safemode", "enter")
        return Step(f"{title}. Clients can't write from now on", (enter,), (saved,))
    catch_up = ours("dfsadmin", "-refresh", str(node.for_servers), CATCH_UP)
    return Step(title, (service.dfsadmin("-rollEdits"), catch_up), (saved,), member=node.node_id)


def _with_remedy(step: Step) -> Step:
    remedy = (
        f"If Hadoop's NameNode exits, run `{HDFSD} --daemon start namenode` on its machine, and"
        " go back to the step that saves its image"
    )
    return replace(step, title=f"{step.title}. {remedy}")


def _replace_secondaries(services: Sequence[Nameservice], old: str, new: str) -> Iterator[Step]:
    for daemon in secondaries(services):
        yield daemon.swap(old, new).also_checking(_doctor("[secondary-"))
