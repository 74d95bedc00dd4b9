"""Adapter. Connects a KMS or HttpFS server to the tokens and cookies that it shares with others."""

from __future__ import annotations

import asyncio
import logging
import os
import re
import secrets
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from dataclasses import replace
from functools import partial

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.protection.security import KRB5_CONF_KEY, SecuritySettings
from hdfsd.base.config.protection.tls import KeyFile
from hdfsd.base.config.protection.token_signing import TokenSigning
from hdfsd.base.config.settings.shared_logins import OF_KMS, SharedLogins, Switches
from hdfsd.base.errors import LinkError, StorageError
from hdfsd.base.java.java_options import variables_of
from hdfsd.base.ports.znode_acl import parse_acl
from hdfsd.base.ports.znodes import Znodes
from hdfsd.daemons.readiness import Readiness
from hdfsd.daemons.service_manager import service_manager
from hdfsd.daemons.web.server.shared_issuer import SharedIssuer
from hdfsd.daemons.web.server.shared_secrets import SharedSecrets
from hdfsd.io.clock import RealClock
from hdfsd.io.java_properties import java_properties
from hdfsd.io.security.credentials import secret
from hdfsd.io.security.login import service_login
from hdfsd.io.zookeeper.tls import context_for
from hdfsd.protocol.security.signed_cookie import Secrets
from hdfsd.protocol.security.tokens.delegation import SCAN_INTERVAL_MS, MemoryIssuer, TokenLifetimes

log = logging.getLogger(__name__)

RETRY_MS = 2000
POLL_MS = 60_000
"""The longest time between two reads of the secrets, whose znode an operator may delete."""


class Logins:
    """The issuer of a server's tokens, and the secrets of its cookies if they are in ZooKeeper."""

    def __init__(
        self, conf: Configuration, keys: Switches, kind: str, lifetimes: TokenLifetimes
    ) -> None:
        """Reads the service's settings. Raises ConfigError or NotBuilt."""
        random, signing = secrets.token_bytes, TokenSigning.from_configuration(conf)
        self.issuer: MemoryIssuer | SharedIssuer = MemoryIssuer(kind, lifetimes, random, signing)
        self.cookie_secrets: Secrets | None = None
        self._shared_secrets: SharedSecrets | None = None
        self._znodes: Znodes | None = None
        self._has_reached_zookeeper = False
        self._clock = RealClock()
        if (shared := SharedLogins.of_service(conf, keys)) is None:
            return
        self._znodes = znodes = _znodes(conf, shared, "kms" if keys is OF_KMS else "httpfs")
        if shared.tokens_path is not None:
            self.issuer = SharedIssuer(znodes, shared.tokens_path, kind, lifetimes, random, signing)
        if shared.secret_path is not None:
            self._shared_secrets = SharedSecrets(
                znodes, shared.secret_path, shared.secret_ms, random
            )
            self.cookie_secrets = self._shared_secrets.accepted

    @asynccontextmanager
    async def kept_current(self) -> AsyncIterator[None]:
        """Maintains the znodes while the block runs. Raises StorageError if ZooKeeper refuses this
        server. A ZooKeeper that is down only causes a warning, because tickets work without it."""
        tasks = []
        try:
            try:
                await self._refresh_secrets()
                if isinstance(self.issuer, SharedIssuer):
                    await self.issuer.prepare()
                self._has_reached_zookeeper = True
            except LinkError as error:
                log.warning("shared tokens and cookies fail until ZooKeeper answers: %s", error)
            if self._znodes is not None:
                jobs = (self._refresh_secrets, self._remove_expired)
                tasks = [asyncio.create_task(_repeat(job)) for job in jobs]
            yield
        finally:
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)
            if self._znodes is not None:
                await self._znodes.close()

    def report_serving(self, url: str) -> None:
        """Makes the server ready as soon as it has reached its ZooKeeper, if it has one. It stays
        ready in a later outage, in which a load balancer would otherwise drop all servers."""

        async def probe() -> Readiness:
            if self._znodes is None or self._has_reached_zookeeper:
                return Readiness(True, f"serving at {url}")
            status = f"serving at {url}, but ZooKeeper has not answered yet"
            return Readiness(False, status, awaits_operator=True)

        service_manager().probe = probe

    async def _refresh_secrets(self) -> int:
        if self._shared_secrets is None:
            return POLL_MS
        change_ms = await self._shared_secrets.refresh(self._clock.wall_ms())
        self._has_reached_zookeeper = True
        return min(POLL_MS, change_ms - self._clock.wall_ms())

    async def _remove_expired(self) -> int:
        if isinstance(self.issuer, SharedIssuer):
            await self.issuer.remove_expired(self._clock.wall_ms())
            self._has_reached_zookeeper = True
        return SCAN_INTERVAL_MS


async def _repeat(job: Callable[[], Awaitable[int]]) -> None:
    """Runs a job for ever. It returns the milliseconds until it is due again."""
    while True:
        try:
            pause_ms = await job()
        except (LinkError, StorageError) as error:
            log.warning("the shared tokens and cookies can't be maintained: %s", error)
            pause_ms = RETRY_MS if isinstance(error, LinkError) else POLL_MS
        await asyncio.sleep(pause_ms / 1000)


def _znodes(conf: Configuration, shared: SharedLogins, daemon: str) -> Znodes:
    # The imports are local because a single server needs no kazoo.
    from hdfsd.io.zookeeper.closing import close_secrets
    from hdfsd.io.zookeeper.sasl import ZooKeeperLogin, login_for
    from hdfsd.io.zookeeper.znodes import ZooKeeperZnodes

    own = SecuritySettings(krb5_conf=conf.value(KRB5_CONF_KEY))
    if shared.keytab is None:
        log.warning(
            "whoever reaches ZooKeeper can forge tokens or cookies: set %s=sasl", shared.auth_key
        )
        login, acl = login_for(os.environ, variables_of(daemon), own), "world:anyone:cdrwa"
    else:
        own = replace(own, kerberos=True, keytab=shared.keytab)
        service_login(own)
        properties = dict(java_properties(os.environ))
        if shared.server_principal is not None:
            properties["zookeeper.server.principal"] = shared.server_principal
        login = ZooKeeperLogin(own, properties, is_required=True)
        acl = f"sasl:{re.split('[/@]', shared.keytab.principal)[0]}:cdrwa"
    stores = (one and _with_password(conf, one) for one in (shared.truststore, shared.keystore))
    entries, paths = parse_acl(acl), [*filter(None, (shared.secret_path, shared.tokens_path))]
    close = partial(close_secrets, paths=paths, acl=frozenset(entries))
    return ZooKeeperZnodes(
        shared.quorum,
        session_timeout_ms=shared.session_ms,
        patience_ms=shared.patience_ms,
        login=login,
        tls=context_for(daemon, *stores),
        acl=entries,
        update_acl=close if shared.keytab else None,
        advice=f"compare {shared.auth_key} and its principal with the ACL of that znode",
    )


def _with_password(conf: Configuration, store: KeyFile) -> KeyFile:
    found = secret(f"{store.key}.password", store.password, dict(conf.set_values()), os.environ)
    return replace(store, password=found)
