"""Core. The daemons of a cluster on one machine, with their ports and directories."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from hdfsd.base.config.protection.security import Protection
from hdfsd.base.errors import ConfigError
from hdfsd.base.ids import Address
from hdfsd.testing.minicluster.exposure import HOST, check_advertised, check_bind, standard_port
from hdfsd.testing.minicluster.hardware import layout_named, racks_of, volume_types_of

NAMESERVICE = "hdfsd"
"""The default name of a cluster's only nameservice, or of the mount table of a federation."""
NAMESERVICES_MAX = 16
JOURNAL_KEY = "dfs.namenode.shared.edits.dir"
PORT_MAX = 65535
FORMAT_VERSION = 1
"""The version of the plan in cluster.json."""

_TOPOLOGY_KEY = re.compile(r"(net\.)?topology\..*\.(file\.name|impl)")

ROLES = ("journalnode", "namenode", "zkfc", "datanode")
PORT_NAMES: Mapping[str, Sequence[str]] = {
    "journalnode": ("rpc", "http"),
    "namenode": ("rpc", "http"),
    "zkfc": ("rpc",),
    "datanode": ("data", "http", "rpc"),
}
LATER_PORT_NAMES: Mapping[str, Sequence[str]] = {
    "zkfc": ("http",),
    "kdc": ("rpc",),
    "kms": ("http",),
    "s3": ("http", "data"),
}
"""The ports that were added to each role later. All ports of PORT_NAMES are numbered first, daemon
by daemon, and then these. So a cluster keeps its addresses when a daemon gets another port."""


@dataclass(frozen=True, slots=True)
class ClusterOptions:
    """The user's choices for a cluster."""

    namenodes: int = 2
    journalnodes: int = 3
    datanodes: int = 3
    volumes: int = 1
    """The number of data directories of each DataNode."""
    zookeeper: str | None = None
    """The ZooKeeper servers as HOST:PORT[,...], or None for the file lock."""
    overrides: Mapping[str, str] = field(default_factory=dict)
    bind: str = HOST
    """The address at which the daemons listen."""
    advertise: str | None = None
    """The name by which clients on other machines reach this one."""
    standard_ports: bool = False
    secure: bool = False
    """Whether the cluster has a Kerberos realm of its own."""
    protection: str | None = None
    """The levels for calls and block transfers of a secure cluster, separated by commas."""
    kms: bool = False
    s3: bool = False
    racks: str | None = None
    """The number of racks, or the rack of each DataNode, separated by commas."""
    storage_types: tuple[str, ...] = ()
    """The types of the volumes, with commas: one text for all DataNodes, or one for each."""
    erasure_coding: str | None = None
    """The policy that this start sets on the root. The namespace keeps it, not cluster.json."""
    nameservices: int = 1
    """The number of nameservices. Each has `namenodes` NameNodes, and all share the rest."""
    name: str = NAMESERVICE
    """The authority of the cluster's URL."""

    @property
    def nameservice_ids(self) -> tuple[str, ...]:
        if self.nameservices == 1:
            return (self.name,)
        return tuple(f"ns{number}" for number in range(1, self.nameservices + 1))

    def check(self) -> None:
        """Raises ConfigError for a cluster that could not work."""
        if not re.fullmatch(r"[a-z]([a-z0-9-]{0,61}[a-z0-9])?", self.name):
            raise ConfigError(f"--name {self.name!r}: write a word in lower case, such as east-2")
        if self.name != NAMESERVICE and self.name in ("localhost", self.advertise):
            raise ConfigError(f"--name {self.name} is also a host: choose another name")
        if not 1 <= self.nameservices <= NAMESERVICES_MAX:
            raise ConfigError(
                f"--nameservices {self.nameservices}: write a number from 1 to {NAMESERVICES_MAX}"
            )
        if self.nameservices > 1 and JOURNAL_KEY in self.overrides:
            raise ConfigError(
                f"-D {JOURNAL_KEY}: each nameservice needs a journal of its own: write"
                f" {JOURNAL_KEY}.ns1 and so on"
            )
        if self.nameservices > 1 and self.s3:
            raise ConfigError("--s3: a gateway serves one nameservice, so leave out --nameservices")
        if self.namenodes < 2:
            raise ConfigError(f"--namenodes {self.namenodes}: an HA cluster has 2 or more")
        if self.journalnodes < 1 or self.journalnodes % 2 == 0:
            raise ConfigError(
                f"--journalnodes {self.journalnodes}: use an odd number, such as 1, 3 or 5:"
                " an even one tolerates no more failures and costs one node more"
            )
        if self.datanodes < 1:
            raise ConfigError(f"--datanodes {self.datanodes}: files need at least 1")
        if self.erasure_coding is not None:
            layout = layout_named(self.erasure_coding)
            if self.datanodes < layout.data_units:
                raise ConfigError(
                    f"--erasure-coding {self.erasure_coding} needs at least {layout.data_units}"
                    f" DataNodes, and {layout.units} for all of its parity: the cluster has"
                    f" {self.datanodes}"
                )
        if self.volumes < 1:
            raise ConfigError(f"--volumes {self.volumes}: a DataNode needs at least 1")
        volume_types_of(self.storage_types, self.datanodes, self.volumes)
        if racks_of(self.racks, self.datanodes):
            for key in filter(_TOPOLOGY_KEY.fullmatch, self.overrides):
                raise ConfigError(f"--racks writes a topology of its own: leave out -D {key}")
        if self.protection is not None:
            if not self.secure:
                raise ConfigError("--protection needs --secure")
            if not set(self.protection.split(",")) <= set(map(str, Protection)):
                raise ConfigError(
                    f"--protection {self.protection}: write authentication, integrity or privacy,"
                    " or several with commas"
                )
        check_bind(self.bind)
        if self.advertise is not None:
            check_advertised(self.advertise)


@dataclass(frozen=True, slots=True)
class ClusterDaemon:
    """One process: its role, name, ports and data directories."""

    role: str
    id: str
    ports: Mapping[str, int]
    dirs: tuple[str, ...]
    host: str = HOST
    """The address at which processes on this machine reach the daemon."""
    rack: str | None = None
    """The rack of a DataNode in a cluster with racks."""
    storage_types: tuple[str, ...] = ()
    """The type of each of a DataNode's directories."""
    nameservice: str | None = None
    """The nameservice of a NameNode or a controller."""

    @property
    def last_port(self) -> int:
        """The port that the daemon opens last."""
        return next(self.ports[name] for name in ("rpc", "data", "http") if name in self.ports)

    def address(self, name: str) -> Address | None:
        """Returns the address for `rpc`, `http` or `data`; None if the daemon does not have it."""
        return Address(self.host, self.ports[name]) if name in self.ports else None


@dataclass(frozen=True, slots=True)
class ClusterPlan:
    """A cluster as described in cluster.json; it stays the same after `down` and `up`."""

    directory: str
    options: ClusterOptions
    daemons: tuple[ClusterDaemon, ...]

    @property
    def replication(self) -> int:
        """The default replication of the cluster's files."""
        return int(self.options.overrides.get("dfs.replication", min(3, self.options.datanodes)))

    @property
    def url(self) -> str:
        """The default file system: the nameservice, or the mount table of a federation."""
        return f"{'hdfs' if self.options.nameservices == 1 else 'viewfs'}://{self.options.name}"

    def resolve(self, path: str) -> tuple[str, str]:
        """Returns the nameservice of a path in the default file system, and the path there. In a
        federation, `/ns2/a` is `/a` of ns2, and all other paths belong to the first nameservice."""
        names = self.options.nameservice_ids
        first, _, rest = path.lstrip("/").partition("/")
        return (first, f"/{rest}") if names[1:] and first in names else (names[0], path)

    @property
    def conf_dir(self) -> str:
        """The HADOOP_CONF_DIR for clients."""
        return f"{self.directory}/conf"

    @property
    def remote_conf_dir(self) -> str:
        """The HADOOP_CONF_DIR for clients on other machines, if the cluster advertises a name."""
        return f"{self.directory}/remote-conf"

    @property
    def security_dir(self) -> str:
        """The private directory with the realm, keytabs, tickets and certificates."""
        return f"{self.directory}/security"

    @property
    def http_policy(self) -> str:
        default = "HTTPS_ONLY" if self.options.secure else "HTTP_ONLY"
        return self.options.overrides.get("dfs.http.policy", default).upper()

    @property
    def host(self) -> str:
        """The address at which processes on this machine reach the daemons."""
        return self.daemons[0].host

    def at(self, host: str) -> ClusterPlan:
        """Returns the same plan with another host in all addresses."""
        return replace(self, daemons=tuple(replace(daemon, host=host) for daemon in self.daemons))

    def conf_dir_of(self, daemon: ClusterDaemon) -> str:
        """Returns the HADOOP_CONF_DIR of one daemon, with its own addresses and directories."""
        return f"{self.directory}/conf/{daemon.id}"

    def of_role(self, role: str, nameservice: str | None = None) -> tuple[ClusterDaemon, ...]:
        """Returns the daemons of one role, in order; with `nameservice`, only its own."""
        return tuple(
            daemon
            for daemon in self.daemons
            if daemon.role == role and nameservice in (None, daemon.nameservice)
        )

    def find(self, daemon_id: str) -> ClusterDaemon:
        """Returns the daemon with this id. Raises ConfigError, which lists the ids."""
        for daemon in self.daemons:
            if daemon.id == daemon_id:
                return daemon
        names = ", ".join(daemon.id for daemon in self.daemons)
        raise ConfigError(f"no daemon {daemon_id!r}: there are {names}")

    def to_json(self) -> dict[str, Any]:
        """Returns the plan as it is stored in cluster.json."""
        options = self.options
        return {
            "format": FORMAT_VERSION,
            "directory": self.directory,
            "name": options.name,
            "nameservices": options.nameservices,
            "namenodes": options.namenodes,
            "journalnodes": options.journalnodes,
            "datanodes": options.datanodes,
            "volumes": options.volumes,
            "zookeeper": options.zookeeper,
            "overrides": dict(options.overrides),
            "bind": options.bind,
            "advertise": options.advertise,
            "standard_ports": options.standard_ports,
            "secure": options.secure,
            "protection": options.protection,
            "kms": options.kms,
            "s3": options.s3,
            "racks": options.racks,
            "storage_types": list(options.storage_types),
            "host": self.host,
            "ports": {daemon.id: dict(daemon.ports) for daemon in self.daemons},
        }

    @classmethod
    def from_json(cls, found: Mapping[str, Any], directory: str) -> ClusterPlan:
        """Reads a plan from cluster.json. Raises ConfigError if the file has another format
        version."""
        if found.get("format") != FORMAT_VERSION:
            raise ConfigError(
                f"{directory}/cluster.json: format {found.get('format')!r} is not supported:"
                " bring it down with the version that made it, or use another directory"
            )
        options = ClusterOptions(
            name=found.get("name", NAMESERVICE),
            nameservices=found.get("nameservices", 1),
            namenodes=found["namenodes"],
            journalnodes=found["journalnodes"],
            datanodes=found["datanodes"],
            volumes=found.get("volumes", 1),
            zookeeper=found["zookeeper"],
            overrides=found["overrides"],
            bind=found.get("bind", HOST),
            advertise=found.get("advertise"),
            standard_ports=found.get("standard_ports", False),
            secure=found.get("secure", False),
            protection=found.get("protection"),
            kms=found.get("kms", False),
            s3=found.get("s3", False),
            racks=found.get("racks"),
            storage_types=tuple(found.get("storage_types", ())),
        )
        return _with_ports(directory, options, found["ports"]).at(found.get("host", HOST))


def ids(options: ClusterOptions) -> Iterator[tuple[str, str]]:
    """Yields the role and id of every daemon."""
    for number in range(1, options.journalnodes + 1):
        yield "journalnode", f"jn{number}"
    for number in range(1, options.nameservices * options.namenodes + 1):
        yield "namenode", f"nn{number}"
        yield "zkfc", f"zkfc{number}"
    for number in range(1, options.datanodes + 1):
        yield "datanode", f"dn{number}"
    if options.secure:
        yield "kdc", "kdc"
    if options.kms:
        yield "kms", "kms"
    if options.s3:
        yield "s3", "s3"


def port_names(options: ClusterOptions) -> list[tuple[str, str]]:
    """Returns the daemon and name of each port that the cluster needs, in the order of their
    numbers."""
    return [
        (daemon_id, name)
        for names in (PORT_NAMES, LATER_PORT_NAMES)
        for role, daemon_id in ids(options)
        for name in names.get(role, ())
    ]


def standard_ports(options: ClusterOptions) -> list[int]:
    """Returns the ports for --standard-ports, in the order of `port_names`. Raises ConfigError."""
    roles = {daemon_id: role for role, daemon_id in ids(options)}
    ports = [
        standard_port(roles[daemon_id], int(re.sub(r"^s3|\D", "", daemon_id) or 1), name)
        for daemon_id, name in port_names(options)
    ]
    if len(set(ports)) < len(ports):
        raise ConfigError("--standard-ports: the ports of so many daemons overlap: use --port-base")
    return ports


def plan(directory: str, options: ClusterOptions, ports: Sequence[int]) -> ClusterPlan:
    """Plans the cluster, and assigns the ports in order. Raises ConfigError."""
    options.check()
    names = port_names(options)
    if len(ports) != len(names) or any(not 0 < port <= PORT_MAX for port in ports):
        raise ConfigError(f"the cluster needs {len(names)} ports between 1 and {PORT_MAX}")
    assigned: dict[str, dict[str, int]] = {daemon_id: {} for _, daemon_id in ids(options)}
    for (daemon_id, name), port in zip(names, ports, strict=True):
        assigned[daemon_id][name] = port
    return _with_ports(directory, options, assigned)


def _with_ports(
    directory: str, options: ClusterOptions, ports: Mapping[str, Mapping[str, int]]
) -> ClusterPlan:
    """Builds a plan from `ports`, which are keyed by daemon and port name."""
    racks = iter(racks_of(options.racks, options.datanodes))
    volumes = iter(volume_types_of(options.storage_types, options.datanodes, options.volumes))
    services = iter(
        [name for name in options.nameservice_ids for _ in range(2 * options.namenodes)]
    )
    daemons = []
    for role, daemon_id in ids(options):
        rack, types = (next(racks, None), next(volumes)) if role == "datanode" else (None, ())
        dirs = _dirs(f"{directory}/data/{daemon_id}", role, len(types))
        nameservice = next(services) if role in ("namenode", "zkfc") else None
        daemons.append(
            ClusterDaemon(
                role,
                daemon_id,
                ports[daemon_id],
                dirs,
                rack=rack,
                storage_types=types,
                nameservice=nameservice,
            )
        )
    return ClusterPlan(directory, options, tuple(daemons))


def _dirs(own: str, role: str, volumes: int) -> tuple[str, ...]:
    if role in ("zkfc", "kdc", "s3"):
        return ()
    return tuple(f"{own}/volume{n}" for n in range(1, volumes + 1)) if volumes > 1 else (own,)
