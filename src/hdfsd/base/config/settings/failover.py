"""Data. The settings of a failover controller, checked before it starts."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from types import MappingProxyType

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import (
    bind_address,
    directory_of,
    fencing_methods,
    graceful_fence_connect_ms,
    keyed_values,
    setting,
)
from hdfsd.base.config.nameservices import (
    ZOOKEEPER_PORT,
    JournalAddress,
    LocalHost,
    NameNodeAddresses,
    journal_of,
    local_namenode,
    namenode,
    namenode_ids,
    shared_directory_of,
)
from hdfsd.base.config.protection.security import Role, SecuritySettings
from hdfsd.base.config.protection.znode_owners import ZnodeOwners
from hdfsd.base.config.settings.locks import LeaseSettings, lease_settings, takeover_silence_ms
from hdfsd.base.config.web_addresses import HttpPolicy, http_policy, web_address
from hdfsd.base.errors import ConfigError
from hdfsd.base.ids import Address

PAGES_KEY, PAGES_PORT = "hdfsd.ha.zkfc.http-address", 8018
ELECTION_YIELD_MS_MAX = 60_000
"""The longest allowed yield. An outage lasts that much longer if the NameNodes that should take
over first are dead."""


@dataclass(frozen=True, slots=True, kw_only=True)
class HealthSettings:
    """How the failover controller monitors its NameNode."""

    connect_retry_interval_ms: int = setting("ha.health-monitor.connect-retry-interval.ms")
    check_interval_ms: int = setting("ha.health-monitor.check-interval.ms")
    pause_after_disconnect_ms: int = setting("ha.health-monitor.sleep-after-disconnect.ms")
    rpc_timeout_ms: int = setting("ha.health-monitor.rpc-timeout.ms")
    heartbeat_ms: int
    """A NameNode without a sign of life for this long counts as frozen
    (hdfsd.ha.heartbeat.timeout). With 0, only replies to health checks count; that is the default
    if Hadoop's own key is set."""

    @classmethod
    def from_configuration(cls, conf: Configuration) -> HealthSettings:
        heartbeat = "hdfsd.ha.heartbeat.timeout"
        hadoops_alone = (
            conf.source("ha.health-monitor.rpc-timeout.ms") != "default"
            and conf.source(heartbeat) == "default"
        )
        return cls(
            heartbeat_ms=0 if hadoops_alone else conf.get_duration_ms(heartbeat),
            **keyed_values(cls, conf),
        )


@dataclass(frozen=True, slots=True)
class ZooKeeperTls:
    """The files of hadoop.zk.ssl.*, in PEM, PKCS12 or JKS form. An empty path means no file."""

    truststore: str
    truststore_password: str
    keystore: str
    keystore_password: str


@dataclass(frozen=True, slots=True, kw_only=True)
class ZooKeeperSettings:
    quorum: str
    """The servers, as `host:port,host:port`."""
    session_timeout_ms: int = setting("ha.zookeeper.session-timeout.ms")
    parent_znode: str
    acl: str = setting("ha.zookeeper.acl")
    """The ACL of new znodes, as comma-separated scheme:id:perms or as `@file`."""
    auth: str
    """The credentials, as comma-separated scheme:auth or as `@file`. They may be empty."""
    retries_max: int = setting("ha.failover-controller.active-standby-elector.zk.op.retries")
    tls: ZooKeeperTls | None
    security: SecuritySettings = field(default_factory=SecuritySettings)
    """The NameNode's login, which is used unless a JAAS file has another."""
    owners: ZnodeOwners | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class FailoverSettings:
    nameservice: str
    node_id: str
    namenode: NameNodeAddresses
    """The NameNode that this controller monitors."""
    peers: tuple[NameNodeAddresses, ...]
    bind: Address
    http: Address
    """The address of the controller's web pages. It is a TlsAddress with HTTPS_ONLY."""
    http_is_configured: bool
    """Whether the user chose that address. If not, the pages give way to any daemon that needs
    their port, because Hadoop has no such pages."""
    automatic_failover: bool = setting("dfs.ha.automatic-failover.enabled")
    zookeeper: ZooKeeperSettings | None
    lease: LeaseSettings | None = None
    """The settings of etcd or Kubernetes, if one of them has the lock."""
    lock_dir: str | None
    """The directory of the embedded lock, which is used if no other lock service is configured
    (hdfsd.ha.lock.dir)."""
    fencing_methods: tuple[str, ...]
    """The fencing methods in their order, such as `sshfence(user:port)` or `shell(command)`."""
    ssh_connect_timeout_ms: int = setting("dfs.ha.fencing.ssh.connect-timeout")
    ssh_key_files: tuple[str, ...] = setting("dfs.ha.fencing.ssh.private-key-files")
    fencing_timeout_ms: int = setting("hdfsd.ha.fencing.timeout")
    health: HealthSettings
    election_yield_ms: int
    """How long this NameNode leaves a free lock to the others (hdfsd.ha.election.yield)."""
    peers_yield_ms: int = 0
    """The longest such time among the other NameNodes."""
    takeover_silence_ms: int = 0
    """The silence after which the lock is taken from a lost machine (hdfsd.ha.takeover.silence).
    It is 0 if this site has to wait for the session."""
    witnesses: JournalAddress | None = None
    """The JournalNodes that are asked about that silence, unless it is 0."""
    shares_directory: bool = False
    """Whether the journal is a shared directory, where only fencing excludes a second writer."""
    election_eligible: bool = setting("hdfsd.ha.election.eligible")
    new_active_timeout_ms: int = setting("ha.failover-controller.new-active.rpc-timeout.ms")
    graceful_fence_timeout_ms: int = setting("ha.failover-controller.graceful-fence.rpc-timeout.ms")
    graceful_fence_connect_ms: int
    """The time limit for only connecting to the former active NameNode
    (hdfsd.ha.graceful-fence.connect.timeout.ms)."""
    environment: Mapping[str, str]
    """All configuration values, as the local NameNode sees them."""
    environments: Mapping[str, Mapping[str, str]]
    """The values as each NameNode sees them, by its id, for the commands that fence it. The names
    still have their dots here."""

    @classmethod
    def from_configuration(cls, conf: Configuration, is_local: LocalHost) -> FailoverSettings:
        nameservice, node_id = local_namenode(conf, is_local)
        conf = conf.scoped(nameservice, node_id)
        own = namenode(conf, nameservice, node_id)
        bind = bind_address(conf, "dfs.namenode.rpc-bind-host", own.zkfc)
        pages = conf.get_address(PAGES_KEY, PAGES_PORT) or Address(bind.host, PAGES_PORT)
        tls = http_policy(conf) is HttpPolicy.HTTPS_ONLY
        silence_ms = takeover_silence_ms(conf)
        journal = journal_of(conf, nameservice, node_id) if silence_ms else None
        return cls(
            shares_directory=shared_directory_of(conf, nameservice, node_id) is not None,
            takeover_silence_ms=silence_ms,
            witnesses=journal if isinstance(journal, JournalAddress) else None,
            http=web_address(pages.host, pages.port, tls=tls),
            http_is_configured=conf.get(PAGES_KEY) is not None,
            nameservice=nameservice,
            node_id=node_id,
            namenode=own,
            peers=tuple(
                namenode(conf.scoped("", ""), nameservice, other)
                for other in namenode_ids(conf, nameservice)
                if other != node_id
            ),
            bind=bind,
            zookeeper=_zookeeper(conf, own),
            lease=lease_settings(conf, nameservice),
            lock_dir=_lock_dir(conf),
            fencing_methods=fencing_methods(conf),
            health=HealthSettings.from_configuration(conf),
            election_yield_ms=_election_yield_ms(conf),
            peers_yield_ms=max(
                (
                    _election_yield_ms(conf.scoped(nameservice, other))
                    for other in namenode_ids(conf, nameservice)
                    if other != node_id
                ),
                default=0,
            ),
            graceful_fence_connect_ms=graceful_fence_connect_ms(conf),
            environment=MappingProxyType(dict(conf.set_values())),
            environments={
                other: environment_of(conf, namenode(conf.scoped("", ""), nameservice, other))
                for other in namenode_ids(conf, nameservice)
            },
            **keyed_values(cls, conf),
        )

    @property
    def used_lock_dir(self) -> str | None:
        """The directory of the embedded lock, if the election uses that."""
        return self.lock_dir if self.zookeeper is None and self.lease is None else None


def configured_hosts(conf: Configuration, port: int) -> Iterator[tuple[str, str]]:
    """Yields each key that gives this port to a daemon, with the host at which that listens."""
    for key, value in conf.set_values():
        if "address" in key and value.endswith(f":{port}") and not key.startswith(PAGES_KEY):
            address = value
        elif "port" in key.split(".") and value == str(port):
            # A controller listens at the host of its NameNode.
            address = conf.get(key.replace("dfs.ha.zkfc.port", "dfs.namenode.rpc-address")) or ""
        else:
            continue
        yield key, address.rpartition(":")[0].rpartition("/")[2].strip("[]") or "0.0.0.0"


def environment_of(conf: Configuration, node: NameNodeAddresses) -> dict[str, str]:
    """Returns every value as a NameNode sees it: a key with its suffix counts for the plain key
    too.

    Source: Hadoop's NameNode.initializeGenericKeys, which NNHAServiceTarget calls for the target.
    """
    scoped = conf.scoped(node.nameservice, node.node_id)
    values = dict(scoped.set_values())
    for suffix in (f".{node.nameservice}", f".{node.nameservice}.{node.node_id}"):
        for key in [key for key in values if key.endswith(suffix)]:
            values[key.removesuffix(suffix)] = values[key]
    return {
        **values,
        "dfs.nameservice.id": node.nameservice,
        "dfs.ha.namenode.id": node.node_id,
        "fs.defaultFS": f"hdfs://{node.rpc}",
    }


def _election_yield_ms(conf: Configuration) -> int:
    key = "hdfsd.ha.election.yield"
    wait_ms = conf.get_duration_ms(key)
    if not 0 <= wait_ms <= ELECTION_YIELD_MS_MAX:
        raise conf.bad_value(key, f"0 to {ELECTION_YIELD_MS_MAX // 1000}s")
    return wait_ms


def _zookeeper(conf: Configuration, own: NameNodeAddresses) -> ZooKeeperSettings | None:
    quorum = zookeeper_quorum(conf, "ha.zookeeper.quorum")
    if quorum is None:
        return None
    parent = conf.get_path("ha.zookeeper.parent-znode") or ""
    if not parent.startswith("/"):
        raise conf.bad_value("ha.zookeeper.parent-znode", "an absolute path such as /hadoop-ha")
    return ZooKeeperSettings(
        quorum=quorum,
        parent_znode=parent,
        auth=conf.get("ha.zookeeper.auth") or "",
        tls=_zookeeper_tls(conf),
        security=SecuritySettings.of_service(
            conf, Role.NAMENODE.principal_key, Role.NAMENODE.keytab_key, own.rpc.host
        ),
        owners=ZnodeOwners.of(conf, own.nameservice, own.node_id),
        **keyed_values(ZooKeeperSettings, conf),
    )


def zookeeper_quorum(conf: Configuration, key: str) -> str | None:
    """Reads `host:port,…[/chroot]`, and removes blanks, line breaks and empty parts."""
    text = conf.get(key)
    if text is None:
        return None
    listed, _, chroot = text.partition("/")
    parts = [part.strip() for part in re.split("[,\n]", listed) if part.strip()]
    try:
        servers = [str(Address.parse(part, ZOOKEEPER_PORT)) for part in parts]
    except ValueError as error:
        raise conf.bad_value(key, "HOST:PORT,HOST:PORT,HOST:PORT") from error
    if not servers:
        raise conf.bad_value(key, "HOST:PORT,HOST:PORT,HOST:PORT")
    chroot = chroot.strip().strip("/")
    return ",".join(servers) + (f"/{chroot}" if chroot else "")


def _zookeeper_tls(conf: Configuration) -> ZooKeeperTls | None:
    """Reads the TLS settings. If hadoop.zk.ssl.enabled is set, it overrides the controllers' own
    key."""
    central = "hadoop.zk.ssl.enabled"
    key = central if conf.get(central) else "dfs.ha.zkfc.client.ssl.enabled"
    if not conf.get_bool(key):
        return None
    truststore = conf.get_path("hadoop.zk.ssl.truststore.location")
    if truststore is None:
        raise ConfigError(
            f"{key} is true and hadoop.zk.ssl.truststore.location is not set: name a PEM, PKCS12"
            " or JKS file with the certificates to trust"
        )
    return ZooKeeperTls(
        truststore=truststore,
        truststore_password=conf.get("hadoop.zk.ssl.truststore.password") or "",
        keystore=conf.get_path("hadoop.zk.ssl.keystore.location") or "",
        keystore_password=conf.get("hadoop.zk.ssl.keystore.password") or "",
    )


def _lock_dir(conf: Configuration) -> str | None:
    path = conf.get_path("hdfsd.ha.lock.dir")
    return None if path is None else directory_of(path)
