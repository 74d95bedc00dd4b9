"""Core. Plans a cluster for `hdfsd init`: the hosts of each role, the files, and the commands."""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from html import escape

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.locks import LockKind, lock_kind
from hdfsd.base.config.site_defaults import (
    EXCLUDE_FILE,
    EXCLUDE_KEY,
    PROXY_PROVIDER,
    differences_of_init,
    is_core_key,
    settings_with,
)
from hdfsd.base.errors import ConfigError
from hdfsd.tools.deploy.roles import DATANODE, JOURNALNODE, NAMENODE, WORKERS, ZKFC

DAEMON_UNIT, ZOOKEEPER_UNIT = "hdfsd@.service", "hdfsd-zookeeper@.service"
DROP_INS = (
    "hdfsd@.service.d/00-hdfsd.conf",
    "hdfsd@zkfc.service.d/00-controller.conf",
)
SNAPSHOT_UNITS = ("hdfsd-snapshots.service", "hdfsd-snapshots.timer")
CONF_DIR, PROGRAM, USER, STORAGE = "/etc/hdfsd", "/usr/bin/hdfsd", "hdfs", "/var/lib/hdfsd"
"""The defaults, which the shipped units contain."""
NAME = "cluster1"
HOSTS_MIN = 3
_LABEL = r"[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?"
_HOST = re.compile(rf"(?=.{{1,253}}$){_LABEL}(\.{_LABEL})*")
_PATH = re.compile(r"(/[\w.+@-]+)+", re.ASCII)


@dataclass(frozen=True, slots=True, kw_only=True)
class Placement:
    namenodes: tuple[str, ...]
    journalnodes: tuple[str, ...]
    datanodes: tuple[str, ...]

    @property
    def hosts(self) -> tuple[str, ...]:
        return tuple(dict.fromkeys((*self.namenodes, *self.journalnodes, *self.datanodes)))


def place(
    hosts: Sequence[str],
    *,
    namenodes: Sequence[str] = (),
    journalnodes: Sequence[str] = (),
    datanodes: Sequence[str] = (),
) -> Placement:
    """Gives each role the hosts that are named for it, or else some of `hosts`. Every word may be
    a list with commas. Raises ConfigError."""
    given = _host_list(hosts)
    names = _host_list(namenodes) or given[:2]
    journals = _host_list(journalnodes) or given[:HOSTS_MIN]
    if len(journals) < HOSTS_MIN or len(names) < 2:
        raise ConfigError(
            "high availability needs two NameNodes and three JournalNodes: name at least three"
            " hosts. `hdfsd cluster up` runs a whole cluster on one machine"
        )
    if len(journals) % 2 == 0:
        raise ConfigError(
            f"{len(journals)} JournalNodes survive no more failures than {len(journals) - 1}:"
            " name an odd number"
        )
    others = tuple(host for host in given if host not in names)
    workers = _host_list(datanodes) or (others if len(others) >= HOSTS_MIN else given)
    placement = Placement(namenodes=names, journalnodes=journals, datanodes=workers)
    if not workers:
        raise ConfigError("no host is left for a DataNode: name some with --datanodes")
    placed = set(placement.hosts)
    if idle := [host for host in given if host not in placed]:
        raise ConfigError(f"{', '.join(idle)} would have no role: add it to --datanodes")
    return placement


def _host_list(words: Sequence[str]) -> tuple[str, ...]:
    hosts: dict[str, None] = {}
    for host in ",".join(words).lower().replace(",", " ").split():
        if not _HOST.fullmatch(host):
            raise ConfigError(
                f"{host!r} is not a host name or IPv4 address; write it without a port"
            )
        if host in ("localhost", "0.0.0.0") or re.fullmatch(r"127(\.\d+){3}", host):
            raise ConfigError(f"other machines can't reach {host}: write the host's own name")
        if host in hosts:
            raise ConfigError(f"{host} is named twice")
        hosts[host] = None
    return tuple(hosts)


@dataclass(frozen=True, slots=True, kw_only=True)
class SitePlan:
    """A cluster with high availability. Invalid values raise ConfigError."""

    placement: Placement
    name: str = NAME
    zookeeper: str | None = None
    """The servers of an existing ZooKeeper. Without it, the JournalNodes' hosts run one, unless
    `settings` name another lock service."""
    user: str = USER
    conf_dir: str = CONF_DIR
    storage: str = STORAGE
    program: str = PROGRAM
    s3: bool = False
    """Whether the NameNodes' hosts run S3 gateways."""
    settings: Mapping[str, str] = field(default_factory=dict)

    def __post_init__(self) -> None:
        # These values become parts of units, URIs and commands, each with its own quoting rules.
        if not re.fullmatch(r"[A-Za-z][A-Za-z0-9-]{0,62}", self.name):
            raise ConfigError(f"--name {self.name!r}: write a letter, then letters, digits or -")
        if self.name.lower() in self.placement.hosts:
            raise ConfigError(f"--name {self.name} is also a host: choose another name")
        if not re.fullmatch(r"[A-Za-z_][\w-]{0,31}", self.user, re.ASCII):
            raise ConfigError(f"--user {self.user!r} is not the name of a user")
        paths = {"--conf-dir": self.conf_dir, "--storage": self.storage, "--program": self.program}
        for option, path in paths.items():
            if not _PATH.fullmatch(path):
                raise ConfigError(
                    f"{option} {path!r}: write an absolute path of letters, digits and ._+@-"
                )
        for key, value in self.settings.items():
            if not key or not f"{key}{value}".replace("\n", "").replace("\t", "").isprintable():
                raise ConfigError(f"-D {key!r}: the key is empty, or a character is unprintable")

    @property
    def zookeepers(self) -> tuple[str, ...]:
        kind = lock_kind(Configuration.defaults().with_overrides(self.settings))
        has_other = self.zookeeper or kind in (LockKind.ETCD, LockKind.KUBERNETES)
        return () if has_other else self.placement.journalnodes


def settings_of(plan: SitePlan) -> dict[str, str]:
    name, placement = plan.name, plan.placement
    nodes = {f"nn{number}": host for number, host in enumerate(placement.namenodes, 1)}
    journals = ";".join(f"{host}:8485" for host in placement.journalnodes)
    quorum = plan.zookeeper or ",".join(f"{host}:2181" for host in plan.zookeepers)
    return {
        "fs.defaultFS": f"hdfs://{name}",
        **({"ha.zookeeper.quorum": quorum} if quorum else {}),
        "dfs.nameservices": name,
        f"dfs.ha.namenodes.{name}": ",".join(nodes),
        **{f"dfs.namenode.rpc-address.{name}.{n}": f"{host}:8020" for n, host in nodes.items()},
        **{f"dfs.namenode.http-address.{name}.{n}": f"{host}:9870" for n, host in nodes.items()},
        f"dfs.client.failover.proxy.provider.{name}": PROXY_PROVIDER,
        "dfs.namenode.shared.edits.dir": f"qjournal://{journals}/{name}",
        "dfs.journalnode.edits.dir": f"{plan.storage}/journal",
        "dfs.namenode.name.dir": f"{plan.storage}/name",
        "dfs.datanode.data.dir": f"{plan.storage}/data",
        "hdfsd.audit.log.dir": f"{plan.storage}/audit",
        EXCLUDE_KEY: f"{plan.conf_dir}/{EXCLUDE_FILE}",
        # Scripts may install only the site files, or leave them in another directory.
        **({} if EXCLUDE_KEY in plan.settings else {"hdfsd.hosts.exclude.optional": "true"}),
        "hdfsd.service.user": plan.user,
        **settings_with(differences_of_init(len(placement.datanodes))),
        **(_s3_rules(plan) if plan.s3 else {}),
        **plan.settings,
    }


def _s3_rules(plan: SitePlan) -> dict[str, str]:
    prefix = f"hadoop.proxyuser.{plan.settings.get('hdfsd.s3.user', 's3')}"
    return {f"{prefix}.hosts": ",".join(plan.placement.namenodes), f"{prefix}.users": "*"}


def site_files(plan: SitePlan) -> dict[str, str]:
    """Returns the configuration files by name. They are the same for all hosts."""
    settings = settings_of(plan)
    core = {key: value for key, value in settings.items() if is_core_key(key)}
    files = {
        "core-site.xml": _xml(core),
        "hdfs-site.xml": _xml({key: value for key, value in settings.items() if key not in core}),
        WORKERS: _lines(*plan.placement.datanodes),
    }
    if plan.zookeepers:
        files["zoo.cfg"] = _lines(
            "dataDir=/var/lib/hdfsd-zookeeper",
            "clientPort=2181",
            "# The servers replace a lost leader after syncLimit ticks. Sessions survive that.",
            "tickTime=100",
            "syncLimit=6",
            "initLimit=200",
            "# A server without a quorum looks for the others each second, not each minute.",
            "fastleader.maxNotificationInterval=1000",
            "minSessionTimeout=2000",
            "maxSessionTimeout=60000",
            "autopurge.purgeInterval=24",
            "admin.enableServer=false",
            *(f"server.{n}={host}:2888:3888" for n, host in enumerate(plan.zookeepers, 1)),
        )
    return files


def operator_files(plan: SitePlan) -> dict[str, str]:
    """Returns the first content of the files that only the operator may change."""
    is_used = settings_of(plan)[EXCLUDE_KEY] == f"{plan.conf_dir}/{EXCLUDE_FILE}"
    return {EXCLUDE_FILE: ""} if is_used else {}


def _xml(values: Mapping[str, str]) -> str:
    return _lines(
        '<?xml version="1.0" encoding="UTF-8"?>',
        "<configuration>",
        *(
            f"  <property>\n    <name>{escape(key, quote=False)}</name>\n"
            f"    <value>{escape(value, quote=False)}</value>\n  </property>"
            for key, value in values.items()
        ),
        "</configuration>",
    )


def _lines(*lines: str) -> str:
    return "".join(f"{line}\n" for line in lines)


def unit_names(plan: SitePlan) -> tuple[str, ...]:
    return (DAEMON_UNIT, *DROP_INS, *SNAPSHOT_UNITS, *([ZOOKEEPER_UNIT] if plan.zookeepers else []))


def adapted_unit(plan: SitePlan, shipped: str) -> str:
    """Returns a shipped unit with the plan's user and paths."""
    changes = {CONF_DIR: plan.conf_dir, PROGRAM: plan.program, f"User={USER}": f"User={plan.user}"}
    return re.sub("|".join(map(re.escape, changes)), lambda found: changes[found[0]], shipped)


@dataclass(frozen=True, slots=True)
class Commands:
    hosts: tuple[str, ...]
    lines: tuple[str, ...]

    def __str__(self) -> str:
        *first, last = self.hosts
        names = f"{', '.join(first)} and {last}" if first else last
        return _lines(f"# on {names}", *self.lines)


def commands_of(plan: SitePlan, *, has_units: bool) -> Iterator[Commands]:
    """Yields what to run where. No command waits for a later one, so they can be run one after the
    other. `has_units` says that a package has installed the plan's units."""
    placement = plan.placement
    prepare = shlex.join([plan.program, "--config", plan.conf_dir, "prepare"])
    if (plan.program, plan.conf_dir, has_units) == (PROGRAM, CONF_DIR, True):
        prepare = "hdfsd prepare"  # The package's command finds its configuration.
    if not has_units:
        copy = f"cp -r {plan.conf_dir}/systemd/hdfsd* /etc/systemd/system/"
        yield Commands(placement.hosts, (copy, "systemctl daemon-reload"))
    for number, host in enumerate(placement.journalnodes, 1):
        zookeeper = f"hdfsd-zookeeper@{number} " if plan.zookeepers else ""
        line = f"{prepare} {JOURNALNODE} && systemctl enable --now {zookeeper}hdfsd@{JOURNALNODE}"
        yield Commands((host,), (line,))
    groups: dict[str, list[str]] = {}
    namenodes, datanodes = set(placement.namenodes), set(placement.datanodes)
    for host in placement.hosts:
        roles = [NAMENODE, ZKFC] * (host in namenodes) + [DATANODE] * (host in datanodes)
        roles += ["s3"] * (plan.s3 and host in namenodes)
        if roles:
            groups.setdefault(" ".join(f"hdfsd@{role}" for role in roles), []).append(host)
    for units, hosts in groups.items():
        yield Commands(tuple(hosts), (f"{prepare} && systemctl enable --now {units}",))
