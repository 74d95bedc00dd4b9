"""Data. Which lock service a configuration names, and the settings of etcd and Kubernetes."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import StrEnum

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.nameservices import SHARED_EDITS
from hdfsd.base.errors import ConfigError

QUORUM_KEY, DIRECTORY_KEY = "ha.zookeeper.quorum", "hdfsd.ha.lock.dir"
ETCD_KEY, KUBERNETES_KEY = "hdfsd.ha.etcd.endpoints", "hdfsd.ha.kubernetes.enabled"
USER_KEY, PASSWORD_KEY = "hdfsd.ha.etcd.user", "hdfsd.ha.etcd.password"
API_SERVERS_KEY = "hdfsd.ha.kubernetes.api-servers"
ACCOUNT_KEY = "hdfsd.ha.kubernetes.service-account.dir"
NAMESPACE_KEY = "hdfsd.ha.kubernetes.namespace"
SERVICE_KEY = "hdfsd.ha.kubernetes.service"
LEASE_S_MIN, LEASE_S_MAX = 2, 3600
"""The limits of a lease's duration. etcd with its default timing grants no less than 2 s."""
CONFIRMED_MS = 2_000
"""How long a majority's confirmation that a NameNode is the writer is valid."""
SILENCE_KEY = "hdfsd.ha.takeover.silence"
SILENCE_MS_MIN, SILENCE_MS_MAX = 200, 60_000
PORT_MAX = 65535
_URL = re.compile(r"(https?)://([\w.-]+|\[[0-9a-fA-F:.]+\])(?::(\d{1,5}))?/?", re.ASCII)
_LABEL = re.compile(r"[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?")


class LockKind(StrEnum):
    """The lock services, with their names in messages."""

    ZOOKEEPER = "ZooKeeper"
    ETCD = "etcd"
    KUBERNETES = "the Kubernetes API"
    FILE = "the lock directory"


SERVERS_KEYS: Mapping[LockKind, str] = {
    LockKind.ZOOKEEPER: QUORUM_KEY,
    LockKind.ETCD: ETCD_KEY,
    LockKind.KUBERNETES: API_SERVERS_KEY,
}
"""The key that lists the servers of each lock service."""


def lock_kind(conf: Configuration) -> LockKind | None:
    """Returns the configured lock service. The file lock counts only if there is no other. Raises
    ConfigError if there are two others, because controllers might then hold two elections."""
    keys = {
        LockKind.ZOOKEEPER: conf.get(QUORUM_KEY) and QUORUM_KEY,
        LockKind.ETCD: conf.get(ETCD_KEY) and ETCD_KEY,
        LockKind.KUBERNETES: conf.get_bool(KUBERNETES_KEY) and KUBERNETES_KEY,
    }
    chosen = {kind: key for kind, key in keys.items() if key}
    if len(chosen) > 1:
        raise ConfigError(
            f"{' and '.join(chosen.values())} are set, but an election has one lock service:"
            " keep only one of them"
        )
    return next(iter(chosen), LockKind.FILE if conf.get(DIRECTORY_KEY) else None)


def session_timeout_ms(conf: Configuration) -> int | None:
    """Returns how long a dead controller keeps the lock; None if the kernel releases it."""
    kind = lock_kind(conf)
    if kind is LockKind.ZOOKEEPER:
        return conf.get_duration_ms("ha.zookeeper.session-timeout.ms")
    return _lease_ms(conf) if kind in (LockKind.ETCD, LockKind.KUBERNETES) else None


def takeover_silence_ms(conf: Configuration) -> int:
    """Returns the silence after which a standby takes the lock from a lost machine, or 0 if it
    waits for the session. Only JournalNodes can confirm the silence, and only their epochs make it
    safe to act on it. `conf` is scoped to a NameNode. Raises ConfigError."""
    silence_ms = conf.get_duration_ms(SILENCE_KEY)
    if silence_ms and not SILENCE_MS_MIN <= silence_ms <= SILENCE_MS_MAX:
        raise conf.bad_value(SILENCE_KEY, f"0, or {SILENCE_MS_MIN}ms to {SILENCE_MS_MAX // 1000}s")
    journal = (conf.get_path(SHARED_EDITS) or "").strip(", \n")
    if not conf.get_bool("dfs.ha.automatic-failover.enabled") or not journal.startswith(
        "qjournal:"
    ):
        return 0
    return 0 if lock_kind(conf) is LockKind.FILE else silence_ms


@dataclass(frozen=True, slots=True)
class StoreFile:
    """A trust store or key store. `key` is the name of its setting, without `.location`."""

    key: str
    path: str
    password: str = field(repr=False)

    @property
    def password_key(self) -> str:
        return f"{self.key}.password"


@dataclass(frozen=True, slots=True, kw_only=True)
class EtcdSettings:
    kind = LockKind.ETCD
    servers: tuple[str, ...]
    """The URLs of the members, each as `SCHEME://HOST:PORT`."""
    directory: str
    """The common beginning of the election's keys."""
    duration_ms: int
    user: str
    password: str = field(repr=False)
    truststore: StoreFile | None
    keystore: StoreFile | None


@dataclass(frozen=True, slots=True, kw_only=True)
class KubernetesSettings:
    kind = LockKind.KUBERNETES
    servers: tuple[str, ...]
    """The URLs of the API servers; empty for the one that a pod's environment names."""
    lease: str
    namespace: str
    """The namespace of the Lease; empty for that of the service account."""
    duration_ms: int
    account_dir: str
    service: str = ""
    """The Service that selects the active NameNode's pod, if there is one."""


LeaseSettings = EtcdSettings | KubernetesSettings


def lease_settings(conf: Configuration, nameservice: str) -> LeaseSettings | None:
    """Reads the settings of etcd or Kubernetes, if one of them is the lock service. Raises
    ConfigError."""
    kind = lock_kind(conf)
    if conf.get(SERVICE_KEY) and kind is not LockKind.KUBERNETES:
        raise ConfigError(f"{SERVICE_KEY} works only with {KUBERNETES_KEY}=true")
    if kind is LockKind.ETCD:
        return _etcd(conf, nameservice)
    return _kubernetes(conf, nameservice) if kind is LockKind.KUBERNETES else None


def _etcd(conf: Configuration, nameservice: str) -> EtcdSettings:
    example = "https://HOST:2379,https://HOST:2379,https://HOST:2379, or http:// for all"
    servers = _urls(conf, ETCD_KEY, 2379, example)
    schemes = {server.partition(":")[0] for server in servers}
    if len(schemes) != 1:
        raise conf.bad_value(ETCD_KEY, example)
    truststore = _key_file(
        conf, "hdfsd.ha.etcd.truststore.location", "hdfsd.ha.etcd.truststore.password"
    )
    keystore = _key_file(conf, "hdfsd.ha.etcd.keystore.location", "hdfsd.ha.etcd.keystore.password")
    if schemes == {"http"} and (unused := truststore or keystore):
        raise ConfigError(
            f"{unused.key}.location is set, but {ETCD_KEY} has no TLS: write https://"
        )
    if schemes == {"https"} and truststore is None:
        raise ConfigError(
            f"{ETCD_KEY} has https:// and hdfsd.ha.etcd.truststore.location is not set: name a PEM,"
            " PKCS12 or JKS file with the certificates to trust"
        )
    user, password = conf.get(USER_KEY) or "", conf.get(PASSWORD_KEY) or ""
    if password and not user:
        raise ConfigError(f"{PASSWORD_KEY} is set and {USER_KEY} is not: name the user")
    prefix = conf.get_path("hdfsd.ha.etcd.prefix") or ""
    return EtcdSettings(
        servers=servers,
        directory=f"{prefix.rstrip('/')}/{nameservice}",
        duration_ms=_lease_ms(conf),
        user=user,
        password=password,
        truststore=truststore,
        keystore=keystore,
    )


def _kubernetes(conf: Configuration, nameservice: str) -> KubernetesSettings:
    example = "https://HOST:PORT,https://HOST:PORT"
    servers = _urls(conf, API_SERVERS_KEY, 443, example)
    if not all(server.startswith("https:") for server in servers):
        raise conf.bad_value(API_SERVERS_KEY, f"{example}, because requests contain a token")
    key = "hdfsd.ha.kubernetes.lease.prefix"
    lease = f"{conf.get(key) or ''}-{nameservice.lower().replace('_', '-')}"
    if not all(_LABEL.fullmatch(label) for label in lease.split(".")):
        raise ConfigError(
            f"{key} and the nameservice give the Lease the name {lease!r}, which Kubernetes"
            " refuses: use at most 63 lower-case letters, digits and -"
        )
    namespace = conf.get(NAMESPACE_KEY) or ""
    if namespace and not _LABEL.fullmatch(namespace):
        raise conf.bad_value(NAMESPACE_KEY, "the name of a namespace")
    service = conf.get(SERVICE_KEY) or ""
    if service and not _LABEL.fullmatch(service):
        raise conf.bad_value(SERVICE_KEY, "the name of a Service")
    return KubernetesSettings(
        service=service,
        servers=servers,
        lease=lease,
        namespace=namespace,
        duration_ms=_lease_ms(conf),
        account_dir=conf.get_path(ACCOUNT_KEY) or "",
    )


def _urls(conf: Configuration, key: str, default_port: int, example: str) -> tuple[str, ...]:
    urls = []
    for text in conf.get_list(key):
        if "@" in text:  # The usual message would show the password.
            raise ConfigError(f"{key} has a URL with a user: write {example}")
        found = _URL.fullmatch(text)
        if found is None or not 0 < (port := int(found[3] or default_port)) <= PORT_MAX:
            raise conf.bad_value(key, example)
        urls.append(f"{found[1]}://{found[2]}:{port}")
    return tuple(dict.fromkeys(urls))


def _key_file(conf: Configuration, location_key: str, password_key: str) -> StoreFile | None:
    path = conf.get_path(location_key)
    if path is None:
        return None
    return StoreFile(location_key.removesuffix(".location"), path, conf.get(password_key) or "")


def _lease_ms(conf: Configuration) -> int:
    key = "hdfsd.ha.lease.duration"
    seconds, rest = divmod(conf.get_duration_ms(key), 1000)
    if rest or not LEASE_S_MIN <= seconds <= LEASE_S_MAX:
        raise conf.bad_value(key, f"whole seconds from {LEASE_S_MIN}s to {LEASE_S_MAX}s")
    return seconds * 1000
