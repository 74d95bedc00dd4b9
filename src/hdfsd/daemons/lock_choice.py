"""Adapter. Creates the lock service that the configuration names."""

from __future__ import annotations

import os
import ssl
from pathlib import Path

from hdfsd.base.config.protection.tls import KeyFile
from hdfsd.base.config.settings.failover import FailoverSettings, ZooKeeperTls
from hdfsd.base.config.settings.locks import ETCD_KEY, KUBERNETES_KEY
from hdfsd.base.errors import ConfigError
from hdfsd.base.ports.coordination import Coordination
from hdfsd.base.ports.znode_acl import AUTH_KEY, needs_sasl, parse_acl, parse_auth
from hdfsd.failover.leases.coordination import LeaseCoordination
from hdfsd.io.clock import RealClock
from hdfsd.io.locks.file import FileLockCoordination
from hdfsd.io.randomness import RealDice
from hdfsd.io.security.credentials import resolved, secret
from hdfsd.io.zookeeper.tls import context_for


def coordination_of(settings: FailoverSettings) -> tuple[Coordination, str]:
    """Creates the configured lock service, and returns it with its directory. Raises
    ConfigError."""
    zookeeper = settings.zookeeper
    if zookeeper is not None:
        # The import is local because the file lock needs no kazoo.
        from hdfsd.io.locks.zookeeper import ZooKeeperCoordination
        from hdfsd.io.zookeeper.sasl import CONTROLLER_OPTIONS, login_for

        directory = f"{zookeeper.parent_znode.rstrip('/')}/{settings.nameservice}"
        acl = parse_acl(resolved(zookeeper.acl))
        lock = ZooKeeperCoordination(
            zookeeper.quorum,
            directory,
            session_timeout_ms=zookeeper.session_timeout_ms,
            acl=acl,
            owners=zookeeper.owners,
            auth=parse_auth(resolved(_secret(settings, AUTH_KEY, zookeeper.auth))),
            retries_max=zookeeper.retries_max,
            tls=zookeeper_context(settings, zookeeper.tls),
            login=login_for(
                os.environ, CONTROLLER_OPTIONS, zookeeper.security, is_needed=needs_sasl(acl)
            ),
        )
        return lock, directory
    if settings.lease is not None:
        from hdfsd.io.locks.lease_stores import store_of  # The other locks need no HTTP client.

        store, duration_ms = (
            store_of(settings.lease, settings.environment),
            settings.lease.duration_ms,
        )
        leases = LeaseCoordination(
            store, RealClock(), RealDice(), node=settings.node_id, duration_ms=duration_ms
        )
        return leases, str(store)
    if settings.lock_dir is not None:
        directory = str(Path(settings.lock_dir, settings.nameservice))
        return FileLockCoordination(directory), directory
    raise ConfigError(
        "neither ha.zookeeper.quorum nor hdfsd.ha.lock.dir is set: write the HOST:PORT list of"
        " ZooKeeper, or a directory when all NameNodes are on this machine, or set"
        f" {ETCD_KEY} or {KUBERNETES_KEY}"
    )


def place_of(settings: FailoverSettings, directory: str) -> str:
    """Describes where the election is held, for the controller's pages."""
    if settings.zookeeper is not None:
        return f"ZooKeeper at {settings.zookeeper.quorum}, {directory}"
    if settings.lease is not None:
        from hdfsd.io.locks.lease_stores import servers_of

        return f"{directory} at {','.join(servers_of(settings.lease))}"
    return directory


def zookeeper_context(
    settings: FailoverSettings, tls: ZooKeeperTls | None
) -> ssl.SSLContext | None:
    """Builds the controller's TLS context for ZooKeeper, if it has TLS. The passwords of Hadoop's
    keys may be in a credential provider, whereas Hadoop takes them only in clear text."""
    if tls is None:
        return context_for("zkfc")
    truststore = _store(settings, "truststore", tls.truststore, tls.truststore_password)
    keystore = _store(settings, "keystore", tls.keystore, tls.keystore_password)
    return context_for("zkfc", truststore, keystore if tls.keystore else None)


def _store(settings: FailoverSettings, kind: str, path: str, clear_text: str) -> KeyFile:
    key = f"hadoop.zk.ssl.{kind}"
    return KeyFile(key, path, _secret(settings, f"{key}.password", clear_text))


def _secret(settings: FailoverSettings, key: str, clear_text: str) -> str:
    return secret(key, clear_text, settings.environment, os.environ)
