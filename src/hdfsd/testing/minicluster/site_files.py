"""Core. The configuration files of a cluster on one machine.

They are ordinary site files: any Hadoop client or daemon can use them.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from dataclasses import replace
from html import escape
from urllib.parse import quote

from hdfsd.base.config import site_defaults
from hdfsd.base.config.http.web import CROSS_ORIGIN_FILTER
from hdfsd.base.config.keys import DEPRECATED
from hdfsd.base.config.site_defaults import (
    EXCLUDE_FILE,
    EXCLUDE_KEY,
    FENCING_KEY,
    PROXY_PROVIDER,
    is_core_key,
)
from hdfsd.base.ids import Address
from hdfsd.testing.minicluster import secure_site
from hdfsd.testing.minicluster.layout import (
    JOURNAL_KEY,
    ClusterDaemon,
    ClusterPlan,
)

TABLE = "conf/topology.table"
USERS_FILES = ("kms-acls.xml", "hadoop-policy.xml", EXCLUDE_FILE)
"""The files that are written only once, because writing them again would undo the user's rules."""
_LAYOUT_KEY = re.compile(
    r"fs\.defaultFS|hadoop\.tmp\.dir|dfs\.(internal\.)?nameservice.*|dfs\.datanode\.hostname"
    r"|ha\.zookeeper\.(quorum|parent-znode)|dfs\.ha\.(namenode|zkfc\.port|automatic|fencing).*"
    r"|(dfs\.(namenode|journalnode|datanode)|hdfsd\.ha)\..*[.-](address|bind-host|dir)(\..*)?"
    r"|dfs\.datanode\.address"
)
"""Matches the keys that name the daemons of a cluster, their addresses and their directories."""
_LOCAL_PATH = re.compile(r"\.name\.dir\.|\.keytab|\.hosts\.exclude")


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
    dfs.datanode.data.dir has no escapes, so some absolute paths can't be written there. The same
    holds for the topology table and the list of excluded DataNodes."""
    return daemon.role in ("datanode", "namenode") and _has_relative_paths(plan)


def _has_relative_paths(plan: ClusterPlan) -> bool:
    return not _is_literal(plan.directory.replace("%", ""))


def _plain_path(plan: ClusterPlan, name: str) -> str:
    return name if _has_relative_paths(plan) else f"{plan.directory}/{name}"


def _defaults(plan: ClusterPlan) -> dict[str, str]:
    return site_defaults.settings_with(
        site_defaults.LOCAL,
        site_defaults.LOCAL_WITH_ZOOKEEPER if plan.options.zookeeper else {},
        site_defaults.LOCAL_WITH_STANDARD_PORTS if plan.options.standard_ports else {},
    )


def core_site(plan: ClusterPlan) -> dict[str, str]:
    """Returns the settings of core-site.xml, for clients and daemons alike."""
    values = {
        **_default_file_system(plan),
        "hadoop.tmp.dir": f"{plan.directory}/tmp",
        **{key: value for key, value in _defaults(plan).items() if is_core_key(key)},
    }
    if not _is_literal(plan.directory):
        del values["hadoop.tmp.dir"]  # The cluster's own daemons do not use it.
    if plan.options.zookeeper is None:
        values["hdfsd.ha.lock.dir"] = _path_or_uri(f"{plan.directory}/lock")
    else:
        # Clusters that share a ZooKeeper differ in their ports or in their name, which keeps their
        # elections apart.
        name = f"-{plan.options.advertise}" if plan.options.advertise else ""
        values["ha.zookeeper.quorum"] = plan.options.zookeeper
        values["ha.zookeeper.parent-znode"] = f"/hdfsd-{min(_all_ports(plan))}{name}"
    if plan.options.s3:
        values |= _overridden(plan, {f"hadoop.proxyuser.s3.{k}": "*" for k in ("hosts", "users")})
    return values | _overridden(plan, _security_keys(plan) | secure_site.core_paths(plan))


def _default_file_system(plan: ClusterPlan) -> dict[str, str]:
    """Returns fs.defaultFS, and the mount table of a federation with the user's further links."""
    values, names = {"fs.defaultFS": plan.url}, plan.options.nameservice_ids
    if len(names) > 1:
        table = f"fs.viewfs.mounttable.{plan.options.name}"
        values |= {f"{table}.link./{name}": f"hdfs://{name}/" for name in names}
        values[f"{table}.linkFallback"] = f"hdfs://{names[0]}/"
        values |= {k: v for k, v in plan.options.overrides.items() if k.startswith(f"{table}.")}
    return values


def _security_keys(plan: ClusterPlan) -> dict[str, str]:
    """Returns the settings of Kerberos and of the KMS that also hold on other machines."""
    values = secure_site.core_keys(plan)
    for kms in plan.of_role("kms"):
        scheme = "https" if plan.options.secure else "http"
        values["hadoop.security.key.provider.path"] = f"kms://{scheme}@{kms.address('http')}/kms"
    return values


def _kms_files(plan: ClusterPlan, kms: ClusterDaemon, user: str) -> dict[str, dict[str, str]]:
    """Returns the files of a KMS at which everybody may use every key. DataNodes and gateways act
    for their callers there; without Kerberos, they run as `user`."""
    own = (secure_site.SUPERUSER, "httpfs") if plan.options.secure else filter(None, [user])
    proxies = (*own, *(daemon.id for daemon in plan.of_role("s3")))
    values = {
        "hadoop.kms.http.host": plan.options.bind,
        "hadoop.kms.http.port": str(kms.last_port),
        "hadoop.kms.key.provider.uri": f"jceks://file@{quote(kms.dirs[0])}/kms.keystore",
        **{f"hadoop.kms.proxyuser.{name}.{k}": "*" for name in proxies for k in ("users", "hosts")},
        **secure_site.kms_keys(plan),
    }
    operations = ("MANAGEMENT", "GENERATE_EEK", "DECRYPT_EEK", "READ")
    acls = {f"default.key.acl.{operation}": "*" for operation in operations}
    return {"kms-site.xml": _overridden(plan, values), "kms-acls.xml": acls}


def _overridden(plan: ClusterPlan, values: Mapping[str, str]) -> dict[str, str]:
    """Applies the user's settings to these keys only. Java reads some of them without
    hdfs-site.xml, which has all of the user's settings."""
    return {key: plan.options.overrides.get(key, value) for key, value in values.items()}


def _all_ports(plan: ClusterPlan) -> Iterator[int]:
    for daemon in plan.daemons:
        yield from daemon.ports.values()


def hdfs_site(plan: ClusterPlan) -> dict[str, str]:
    """Returns the cluster's hdfs-site.xml: settings that suit tests, overridden by the user's
    own."""
    journals = ";".join(str(daemon.address("rpc")) for daemon in plan.of_role("journalnode"))
    names = plan.options.nameservice_ids
    values = {"dfs.nameservices": ",".join(names)}
    for name in names:
        values[f"dfs.ha.namenodes.{name}"] = ",".join(d.id for d in plan.of_role("namenode", name))
        values[f"dfs.client.failover.proxy.provider.{name}"] = PROXY_PROVIDER
        journal_key = f"{JOURNAL_KEY}.{name}" if names[1:] else JOURNAL_KEY
        values[journal_key] = f"qjournal://{journals}/{name}"
    values |= {
        **{key: value for key, value in _defaults(plan).items() if not is_core_key(key)},
        FENCING_KEY: _fencing(plan),
        EXCLUDE_KEY: _plain_path(plan, f"conf/{EXCLUDE_FILE}"),
        "dfs.replication": str(plan.replication),
    }
    for daemon, controller in zip(plan.of_role("namenode"), plan.of_role("zkfc"), strict=True):
        suffix = f"{daemon.nameservice}.{daemon.id}"
        values[f"dfs.namenode.rpc-address.{suffix}"] = str(daemon.address("rpc"))
        values |= _web(plan, daemon, "dfs.namenode.http{}-address." + suffix)
        values[f"dfs.namenode.name.dir.{suffix}"] = _file_uri(daemon.dirs[0])
        values[f"dfs.ha.zkfc.port.{suffix}"] = str(controller.ports["rpc"])
    return values | secure_site.hdfs_keys(plan) | dict(plan.options.overrides)


def _web(plan: ClusterPlan, daemon: ClusterDaemon, key: str) -> dict[str, str]:
    """Returns the settings for a daemon's HTTP and HTTPS addresses, as far as dfs.http.policy uses
    them."""
    values = {key.format(""): str(daemon.address("http"))}
    if plan.http_policy == "HTTPS_ONLY":
        return {key.format("s"): str(daemon.address("http"))}
    if plan.http_policy == "HTTP_AND_HTTPS":
        values[key.format("s")] = f"{daemon.host}:0"
    return values


def _fencing(plan: ClusterPlan) -> str:
    """Returns the cluster's fencing method. JournalNodes keep a replaced NameNode from writing
    without further fencing (P2). With a shared directory, the method kills the process whose pid is
    in the lock of the NameNode's name directory."""
    journals = [v for key, v in plan.options.overrides.items() if key.startswith(JOURNAL_KEY)]
    if not any(journal.startswith(("file:", "/")) for journal in journals):
        return site_defaults.COMMON[FENCING_KEY]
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
            return {
                "dfs.ha.namenode.id": daemon.id,
                **_own_nameservice(plan, daemon),
                **_bind_hosts(plan, "namenode"),
                **_topology(plan),
            }
        case "kms":
            return {}
        case "s3":
            return {
                "hdfsd.s3.address": str(listening.address("data")),
                "hdfsd.s3.http-address": str(listening.address("http")),
                **secure_site.s3_keys(plan),
            }
        case _:
            return {
                "dfs.ha.namenode.id": daemon.id.replace("zkfc", "nn"),
                **_own_nameservice(plan, daemon),
                **_bind_hosts(plan, "namenode"),
                # Clusters of earlier versions have no HTTP port for a controller; any free port
                # will do.
                "hdfsd.ha.zkfc.http-address": str(listening.address("http") or Address(bind, 0)),
            }


def _own_nameservice(plan: ClusterPlan, daemon: ClusterDaemon) -> dict[str, str]:
    return {"dfs.nameservice.id": daemon.nameservice or ""} if plan.options.nameservices > 1 else {}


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
    paths = [f"file://{path}" for path in daemon.dirs]
    if needs_working_directory(plan, daemon):
        paths = [path.removeprefix(f"{plan.directory}/") for path in daemon.dirs]
    return ",".join(
        path if kind == "DISK" else f"[{kind}]{path}"
        for kind, path in zip(daemon.storage_types, paths, strict=True)
    )


def _table(plan: ClusterPlan) -> str:
    """Returns the topology table, or "" without racks. The DataNodes share one host, so its entries
    have their data ports."""
    return "".join(
        f"{plan.options.advertise or daemon.host}:{daemon.ports['data']} {daemon.rack}\n"
        for daemon in plan.daemons
        if daemon.rack is not None
    )


def _topology(plan: ClusterPlan) -> dict[str, str]:
    if not _table(plan):
        return {}
    return {
        "net.topology.node.switch.mapping.impl": "org.apache.hadoop.net.TableMapping",
        "net.topology.table.file.name": _plain_path(plan, TABLE),
    }


def _remote_site_files(plan: ClusterPlan, name: str) -> Iterator[tuple[str, str]]:
    """Yields the files for clients that reach this machine by `name`, without local paths."""
    values = {
        "dfs.client.use.datanode.hostname": "true",
        **{k: v for k, v in hdfs_site(plan.at(name)).items() if not _LOCAL_PATH.search(k)},
    }
    core = _default_file_system(plan)
    core |= _overridden(plan, _security_keys(plan.at(name)))
    if plan.options.kms:  # The NameNodes would name the KMS by its address on this machine.
        values["dfs.client.ignore.namenode.default.kms.uri"] = "true"
    if plan.options.secure:
        trusted = secure_site.client_tls("${env.HADOOP_CONF_DIR}")
        yield f"{plan.remote_conf_dir}/ssl-client.xml", site_xml(trusted)
    yield f"{plan.remote_conf_dir}/core-site.xml", site_xml(core)
    yield f"{plan.remote_conf_dir}/hdfs-site.xml", site_xml(values)


def site_files(plan: ClusterPlan, user: str = "") -> Iterator[tuple[str, str]]:
    """Yields the path and text of every configuration file of a cluster that `user` runs."""
    core, common = core_site(plan), hdfs_site(plan)
    everywhere = {"core-site.xml": core, **secure_site.further_files(plan)}
    directories = {
        plan.conf_dir: {"hdfs-site.xml": common, **secure_site.gateway_files(plan)},
        **{
            plan.conf_dir_of(daemon): {"hdfs-site.xml": common | own_site(plan, daemon)}
            for daemon in plan.daemons
            if daemon.role != "kdc"
        },
    }
    for kms in plan.of_role("kms"):
        directories[plan.conf_dir_of(kms)] |= _kms_files(plan, kms, user)
    for directory, own in directories.items():
        for name, values in (everywhere | own).items():
            yield f"{directory}/{name}", site_xml(values)
    yield f"{plan.conf_dir}/{EXCLUDE_FILE}", ""
    if table := _table(plan):
        yield f"{plan.directory}/{TABLE}", table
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
