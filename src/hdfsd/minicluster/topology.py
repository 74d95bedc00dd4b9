"""Core. The daemons of a cluster on one machine, with their ports and their configuration.

The site files are ordinary ones: any Hadoop client or daemon can use them.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from html import escape
from typing import Any
from urllib.parse import quote

from hdfsd.base.errors import ConfigError
from hdfsd.base.ids import Address
from hdfsd.config.keys import DEPRECATED
from hdfsd.config.settings.web import CROSS_ORIGIN_FILTER
from hdfsd.minicluster.exposure import HOST, check_advertised, check_bind, standard_port

NAMESERVICE = "hdfsd"
PROXY_PROVIDER = "org.apache.hadoop.hdfs.server.namenode.ha.ConfiguredFailoverProxyProvider"
PORT_MAX = 65535
FORMAT_VERSION = 1
"""The version of the plan in cluster.json."""

ROLES = ("journalnode", "namenode", "zkfc", "datanode")
PORT_NAMES: Mapping[str, Sequence[str]] = {
    "journalnode": ("rpc", "http"),
    "namenode": ("rpc", "http"),
    "zkfc": ("rpc",),
    "datanode": ("data", "http", "rpc"),
}
LATER_PORT_NAMES: Mapping[str, Sequence[str]] = {"zkfc": ("http",)}
"""The ports that were added to each role later. All ports of PORT_NAMES are numbered first, daemon
by daemon, and then these. So a cluster keeps its addresses when a daemon gets another port."""
_LAYOUT_KEY = re.compile(
    r"fs\.defaultFS|hadoop\.tmp\.dir|dfs\.(internal\.)?nameservice.*|dfs\.datanode\.hostname"
    r"|ha\.zookeeper\.(quorum|parent-znode)|dfs\.ha\.(namenode|zkfc\.port|automatic|fencing).*"
    r"|(dfs\.(namenode|journalnode|datanode)|hdfsd\.ha)\..*[.-](address|bind-host|dir)(\..*)?"
    r"|dfs\.datanode\.address"
)
"""Matches the keys that name the daemons of a cluster, their addresses and their directories."""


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

    def check(self) -> None:
        """Raises ConfigError for a cluster that could not work."""
        if self.namenodes < 2:
            raise ConfigError(f"--namenodes {self.namenodes}: an HA cluster has 2 or more")
        if self.journalnodes < 1 or self.journalnodes % 2 == 0:
            raise ConfigError(
                f"--journalnodes {self.journalnodes}: use an odd number, such as 1, 3 or 5:"
                " an even one tolerates no more failures and costs one node more"
            )
        if self.datanodes < 1:
            raise ConfigError(f"--datanodes {self.datanodes}: files need at least 1")
        if self.volumes < 1:
            raise ConfigError(f"--volumes {self.volumes}: a DataNode needs at least 1")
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
    def conf_dir(self) -> str:
        """The HADOOP_CONF_DIR for clients."""
        return f"{self.directory}/conf"

    @property
    def remote_conf_dir(self) -> str:
        """The HADOOP_CONF_DIR for clients on other machines, if the cluster advertises a name."""
        return f"{self.directory}/remote-conf"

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

    def of_role(self, role: str) -> tuple[ClusterDaemon, ...]:
        """Returns the daemons of one role, in order."""
        return tuple(daemon for daemon in self.daemons if daemon.role == role)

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
            "namenodes": options.namenodes,
            "journalnodes": options.journalnodes,
            "datanodes": options.datanodes,
            "volumes": options.volumes,
            "zookeeper": options.zookeeper,
            "overrides": dict(options.overrides),
            "bind": options.bind,
            "advertise": options.advertise,
            "standard_ports": options.standard_ports,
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
            namenodes=found["namenodes"],
            journalnodes=found["journalnodes"],
            datanodes=found["datanodes"],
            volumes=found.get("volumes", 1),
            zookeeper=found["zookeeper"],
            overrides=found["overrides"],
            bind=found.get("bind", HOST),
            advertise=found.get("advertise"),
            standard_ports=found.get("standard_ports", False),
        )
        return _with_ports(directory, options, found["ports"]).at(found.get("host", HOST))


def ids(options: ClusterOptions) -> Iterator[tuple[str, str]]:
    """Yields the role and id of every daemon."""
    for number in range(1, options.journalnodes + 1):
        yield "journalnode", f"jn{number}"
    for number in range(1, options.namenodes + 1):
        yield "namenode", f"nn{number}"
        yield "zkfc", f"zkfc{number}"
    for number in range(1, options.datanodes + 1):
        yield "datanode", f"dn{number}"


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
        standard_port(roles[daemon_id], int(re.sub(r"\D", "", daemon_id)), name)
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
    daemons = (
        ClusterDaemon(
            role, daemon_id, ports[daemon_id], _dirs(f"{directory}/data", role, daemon_id, options)
        )
        for role, daemon_id in ids(options)
    )
    return ClusterPlan(directory, options, tuple(daemons))


def _dirs(data: str, role: str, daemon_id: str, options: ClusterOptions) -> tuple[str, ...]:
    if role == "zkfc":
        return ()
    if role != "datanode" or options.volumes == 1:
        return (f"{data}/{daemon_id}",)
    return tuple(f"{data}/{daemon_id}/volume{n}" for n in range(1, options.volumes + 1))


def is_layout_key(key: str) -> bool:
    """Returns whether a key names daemons, addresses or directories, which the plan decides."""
    return _LAYOUT_KEY.fullmatch(DEPRECATED.get(key, key)) is not None


def _is_literal(path: str) -> bool:
    """Returns whether every setting can contain the path as it is. Commas separate the items of
    lists, `${` starts a variable, and `%` starts an escape in URIs."""
    return path.isprintable() and not any(special in path for special in (",", "${", "%"))


def _file_uri(path: str) -> str:
    return f"file://{quote(path)}"


def _path_or_uri(path: str) -> str:
    return path if _is_literal(path) else _file_uri(path)


def needs_working_directory(plan: ClusterPlan, daemon: ClusterDaemon) -> bool:
    """Returns whether a daemon's settings have paths that are relative to the cluster's directory.
    dfs.datanode.data.dir has no escapes, so some absolute paths can't be written there."""
    return daemon.role == "datanode" and not _is_literal(plan.directory.replace("%", ""))


def core_site(plan: ClusterPlan) -> dict[str, str]:
    """Returns the settings of core-site.xml, for clients and daemons alike."""
    values = {
        "fs.defaultFS": f"hdfs://{NAMESERVICE}",
        "hadoop.tmp.dir": f"{plan.directory}/tmp",
        "ha.health-monitor.check-interval.ms": "500",
        "ha.health-monitor.connect-retry-interval.ms": "100",
        "ha.health-monitor.sleep-after-disconnect.ms": "100",
        "ha.health-monitor.rpc-timeout.ms": "1000",
        "ha.failover-controller.graceful-fence.rpc-timeout.ms": "1000",
    }
    if not _is_literal(plan.directory):
        del values["hadoop.tmp.dir"]  # The cluster's own daemons do not use it.
    if plan.options.standard_ports:
        # Clients may know only the port of nn1, so a pause of the container must not cause a
        # failover. A NameNode that has ended is still replaced at once.
        values["ha.health-monitor.rpc-timeout.ms"] = "45000"
    if plan.options.zookeeper is None:
        values["hdfsd.ha.lock.dir"] = _path_or_uri(f"{plan.directory}/lock")
    else:
        # Clusters that share a ZooKeeper differ in their ports or in their name, which keeps their
        # elections apart.
        name = f"-{plan.options.advertise}" if plan.options.advertise else ""
        values["ha.zookeeper.quorum"] = plan.options.zookeeper
        values["ha.zookeeper.parent-znode"] = f"/hdfsd-{min(_all_ports(plan))}{name}"
        values["ha.zookeeper.session-timeout.ms"] = "4000"
    return values


def _all_ports(plan: ClusterPlan) -> Iterator[int]:
    for daemon in plan.daemons:
        yield from daemon.ports.values()


def hdfs_site(plan: ClusterPlan) -> dict[str, str]:
    """Returns the cluster's hdfs-site.xml: settings that suit tests, overridden by the user's
    own."""
    namenodes = plan.of_role("namenode")
    journals = ";".join(str(daemon.address("rpc")) for daemon in plan.of_role("journalnode"))
    values = {
        "dfs.nameservices": NAMESERVICE,
        f"dfs.ha.namenodes.{NAMESERVICE}": ",".join(daemon.id for daemon in namenodes),
        f"dfs.client.failover.proxy.provider.{NAMESERVICE}": PROXY_PROVIDER,
        "dfs.namenode.shared.edits.dir": f"qjournal://{journals}/{NAMESERVICE}",
        "dfs.ha.automatic-failover.enabled": "true",
        "dfs.ha.fencing.methods": _fencing(plan),
        "dfs.ha.tail-edits.in-progress": "true",
        "dfs.ha.tail-edits.period": "100ms",
        "dfs.replication": str(plan.replication),
        "dfs.namenode.safemode.extension": "0",
        "dfs.namenode.fs-limits.min-block-size": "0",
        "dfs.namenode.datanode.registration.ip-hostname-check": "false",
        "dfs.heartbeat.interval": "1s",
        "dfs.namenode.heartbeat.recheck-interval": "1000",
        "dfs.namenode.stale.datanode.interval": "3000",
        "dfs.namenode.redundancy.interval.seconds": "1s",
        # In a cluster of three, one connection more than the others makes a DataNode "too busy":
        # files would get two replicas, and an append to such a file fails in the client.
        "dfs.namenode.redundancy.considerLoad": "false",
        # By default, Hadoop requires 1 GiB of free space beyond the size of a block.
        "dfs.datanode.round-robin-volume-choosing-policy.additional-available-space": "0",
        # nn1 is usually the first active NameNode, so clients find it at once.
        "dfs.client.failover.random.order": "false",
        "dfs.client.failover.sleep.base.millis": "50",
        "dfs.client.failover.sleep.max.millis": "500",
        "dfs.client.failover.max.attempts": "100",
    }
    for daemon, controller in zip(namenodes, plan.of_role("zkfc"), strict=True):
        suffix = f"{NAMESERVICE}.{daemon.id}"
        values[f"dfs.namenode.rpc-address.{suffix}"] = str(daemon.address("rpc"))
        values |= _web(plan, daemon, "dfs.namenode.http{}-address." + suffix)
        values[f"dfs.namenode.name.dir.{suffix}"] = _file_uri(daemon.dirs[0])
        values[f"dfs.ha.zkfc.port.{suffix}"] = str(controller.ports["rpc"])
    return values | dict(plan.options.overrides)


def _web(plan: ClusterPlan, daemon: ClusterDaemon, key: str) -> dict[str, str]:
    """Returns the settings for a daemon's HTTP and HTTPS addresses, as far as dfs.http.policy uses
    them."""
    values = {key.format(""): str(daemon.address("http"))}
    policy = dict(plan.options.overrides).get("dfs.http.policy", "").upper()
    if policy == "HTTPS_ONLY":
        return {key.format("s"): str(daemon.address("http"))}
    if policy == "HTTP_AND_HTTPS":
        values[key.format("s")] = f"{daemon.host}:0"
    return values


def _fencing(plan: ClusterPlan) -> str:
    """Returns the cluster's fencing method. JournalNodes keep a replaced NameNode from writing
    without further fencing (P2). With a shared directory, the method kills the process whose pid is
    in the lock of the NameNode's name directory."""
    journal = dict(plan.options.overrides).get("dfs.namenode.shared.edits.dir", "")
    if not journal.startswith(("file:", "/")):
        return "shell(/bin/true)"
    return (
        r'shell(path=${dfs_namenode_name_dir:7}; printf -v path %b "${path//%/\\x}";'
        ' pid=$(sed "s/@.*//" "$path/in_use.lock") || exit 0;'
        " if grep -qs hdfsd-nn /proc/$pid/comm; then kill -9 $pid || true; fi)"
    )


def own_site(plan: ClusterPlan, daemon: ClusterDaemon) -> dict[str, str]:
    """Returns the settings that one daemon's hdfs-site.xml has in addition to the cluster's."""
    bind = plan.options.bind
    listening = replace(daemon, host=bind)
    match daemon.role:
        case "journalnode":
            return {
                "dfs.journalnode.rpc-address": str(daemon.address("rpc")),
                **_web(plan, daemon, "dfs.journalnode.http{}-address"),
                **_bind_hosts(plan, daemon.role),
                "dfs.journalnode.edits.dir": _path_or_uri(daemon.dirs[0]),
            }
        case "datanode":
            return {
                "dfs.datanode.address": str(listening.address("data")),
                **_web(plan, listening, "dfs.datanode.http{}.address"),
                "dfs.datanode.ipc.address": str(listening.address("rpc")),
                "dfs.datanode.hostname": plan.options.advertise or daemon.host,
                "dfs.datanode.data.dir": _data_directories(plan, daemon),
                **_upload_origins(plan),
            }
        case "namenode":
            return {"dfs.ha.namenode.id": daemon.id, **_bind_hosts(plan, "namenode")}
        case _:
            return {
                "dfs.ha.namenode.id": daemon.id.replace("zkfc", "nn"),
                **_bind_hosts(plan, "namenode"),
                # Clusters of earlier versions have no HTTP port for a controller; any free port
                # will do.
                "hdfsd.ha.zkfc.http-address": str(listening.address("http") or Address(bind, 0)),
            }


def _bind_hosts(plan: ClusterPlan, role: str) -> dict[str, str]:
    servers = () if plan.options.bind == plan.host else ("rpc", "http", "https")
    return {f"dfs.{role}.{server}-bind-host": plan.options.bind for server in servers}


def _upload_origins(plan: ClusterPlan) -> dict[str, str]:
    """Returns the settings with which a DataNode accepts uploads from the NameNodes' pages at the
    advertised name, unless the user has rules for other origins."""
    name, own = plan.options.advertise, ("hadoop.http.filter.", "hadoop.http.cross-origin.")
    if name is None or any(key.startswith(own) for key in plan.options.overrides):
        return {}
    pages = [daemon.address("http") for daemon in plan.at(name.lower()).of_role("namenode")]
    origins = [f"{scheme}://{page}" for page in pages for scheme in ("http", "https")]
    return {
        "hadoop.http.filter.initializers": CROSS_ORIGIN_FILTER,
        "hadoop.http.cross-origin.enabled": "true",
        "hadoop.http.cross-origin.allowed-origins": ",".join(origins),
        "hadoop.http.cross-origin.allowed-methods": "GET,POST,HEAD,PUT",
    }


def _data_directories(plan: ClusterPlan, daemon: ClusterDaemon) -> str:
    if needs_working_directory(plan, daemon):
        return ",".join(path.removeprefix(f"{plan.directory}/") for path in daemon.dirs)
    return ",".join(f"file://{path}" for path in daemon.dirs)


def _remote_site_files(plan: ClusterPlan, name: str) -> Iterator[tuple[str, str]]:
    """Yields the files for clients that reach this machine by `name`, without local paths."""
    values = {
        "dfs.client.use.datanode.hostname": "true",
        **{k: v for k, v in hdfs_site(plan.at(name)).items() if ".name.dir." not in k},
    }
    core = {"fs.defaultFS": f"hdfs://{NAMESERVICE}"}
    yield f"{plan.remote_conf_dir}/core-site.xml", site_xml(core)
    yield f"{plan.remote_conf_dir}/hdfs-site.xml", site_xml(values)


def site_files(plan: ClusterPlan) -> Iterator[tuple[str, str]]:
    """Yields the path and text of every configuration file of the cluster."""
    core, common = core_site(plan), hdfs_site(plan)
    yield f"{plan.conf_dir}/core-site.xml", site_xml(core)
    yield f"{plan.conf_dir}/hdfs-site.xml", site_xml(common)
    for daemon in plan.daemons:
        directory = plan.conf_dir_of(daemon)
        yield f"{directory}/core-site.xml", site_xml(core)
        yield f"{directory}/hdfs-site.xml", site_xml(common | own_site(plan, daemon))
    if plan.options.advertise is not None:
        yield from _remote_site_files(plan, plan.options.advertise)


def site_xml(values: Mapping[str, str]) -> str:
    """Returns the text of a Hadoop configuration file."""
    rows = "".join(
        f"  <property><name>{escape(key, quote=False)}</name>"
        f"<value>{escape(value, quote=False)}</value></property>\n"
        for key, value in values.items()
    )
    return f'<?xml version="1.0" encoding="UTF-8"?>\n<configuration>\n{rows}</configuration>\n'
