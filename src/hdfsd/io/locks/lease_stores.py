"""Adapter. Creates the client of etcd or Kubernetes, with its credentials."""

from __future__ import annotations

import os
from collections.abc import Mapping
from pathlib import Path

from hdfsd.base.config.protection.tls import KeyFile
from hdfsd.base.config.settings.locks import (
    ACCOUNT_KEY,
    API_SERVERS_KEY,
    PASSWORD_KEY,
    USER_KEY,
    EtcdSettings,
    KubernetesSettings,
    LeaseSettings,
)
from hdfsd.base.errors import ConfigError
from hdfsd.base.ports.lease_store import LeaseStore
from hdfsd.io.locks.etcd import EtcdStore
from hdfsd.io.locks.json_servers import JsonServers
from hdfsd.io.locks.kubernetes import KubernetesStore
from hdfsd.io.locks.kubernetes_service import KubernetesService
from hdfsd.io.security.credentials import resolved, secret
from hdfsd.io.security.tls_stores import trusting_context

ATTEMPTS_PER_LEASE = 5
"""A server gets this part of a lease's duration to answer, so that the holder can reach another
server before its lease ends."""


def servers_of(settings: LeaseSettings) -> tuple[str, ...]:
    """Returns the URLs of the store. Raises ConfigError."""
    if settings.servers:
        return settings.servers
    host = os.environ.get("KUBERNETES_SERVICE_HOST")
    if not host:
        raise ConfigError(
            f"KUBERNETES_SERVICE_HOST is not set, so this is not a pod: set {API_SERVERS_KEY}"
        )
    port = os.environ.get("KUBERNETES_SERVICE_PORT") or "443"
    return (f"https://[{host}]:{port}" if ":" in host else f"https://{host}:{port}",)


def store_of(
    settings: LeaseSettings, configuration: Mapping[str, str], timeout_ms: int | None = None
) -> LeaseStore:
    """Creates the store. `configuration` names the credential providers. Raises ConfigError."""
    timeout_ms = timeout_ms or settings.duration_ms // ATTEMPTS_PER_LEASE
    if isinstance(settings, EtcdSettings):
        return _etcd(settings, configuration, timeout_ms)
    servers, namespace, token_file = _kubernetes(settings, timeout_ms)
    return KubernetesStore(servers, namespace, settings.lease, token_file)


def service_of(settings: KubernetesSettings) -> KubernetesService:
    """Creates the client of the Service that follows the active NameNode. Raises ConfigError."""
    timeout_ms = settings.duration_ms // ATTEMPTS_PER_LEASE
    servers, namespace, token_file = _kubernetes(settings, timeout_ms)
    return KubernetesService(servers, namespace, settings.service, token_file)


def _etcd(settings: EtcdSettings, configuration: Mapping[str, str], timeout_ms: int) -> EtcdStore:
    truststore, keystore = (
        KeyFile(f.key, f.path, secret(f.password_key, f.password, configuration, os.environ))
        if f is not None
        else None
        for f in (settings.truststore, settings.keystore)
    )
    tls = None if truststore is None else trusting_context(truststore, keystore)

    def read_password() -> str:
        password = resolved(secret(PASSWORD_KEY, settings.password, configuration, os.environ))
        if not password:
            raise ConfigError(f"{USER_KEY} is set and {PASSWORD_KEY} is not: set it, or name @FILE")
        return password

    password = read_password() if settings.user else ""
    servers = JsonServers(settings.servers, tls, timeout_ms)
    return EtcdStore(
        servers,
        settings.directory,
        user=settings.user,
        password=password,
        read_password=read_password,
    )


def _kubernetes(settings: KubernetesSettings, timeout_ms: int) -> tuple[JsonServers, str, Path]:
    """Returns the API servers, the namespace and the file of the token."""
    urls, account = servers_of(settings), Path(settings.account_dir)
    try:
        for name in ("token", "ca.crt"):
            (account / name).read_bytes()
        namespace = settings.namespace or (account / "namespace").read_text("ascii").strip()
    except (OSError, UnicodeError) as error:
        raise ConfigError(
            f"the service account can't be read ({error}): mount its token in the pod, or set"
            f" {ACCOUNT_KEY} to a directory with token, ca.crt and namespace"
        ) from error
    tls = trusting_context(KeyFile(ACCOUNT_KEY, str(account / "ca.crt"), ""), None)
    return JsonServers(urls, tls, timeout_ms), namespace, account / "token"
