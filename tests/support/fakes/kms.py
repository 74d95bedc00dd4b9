"""The API of `hdfsd kms` in memory, behind an HTTP client that needs no sockets."""

from __future__ import annotations

import secrets
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from dataclasses import dataclass
from urllib.parse import parse_qsl, unquote, urlsplit

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.protection.key_provider import KeyProviderSettings
from hdfsd.base.ports.http import HttpRequest, HttpResponse, first_values
from hdfsd.daemons.web.kms.acls import Acls
from hdfsd.daemons.web.kms.api import KmsApi
from hdfsd.daemons.web.server.token_operations import TokenOperations
from hdfsd.io.clock import RealClock
from hdfsd.io.site import impersonation_rules
from hdfsd.protocol.kms.client import KmsClient, key_provider
from hdfsd.protocol.kms.keyring import Keyring
from hdfsd.protocol.kms.settings import KmsSettings
from hdfsd.protocol.rpc.access.impersonation import Impersonation
from hdfsd.protocol.security.tokens.delegation import MemoryIssuer, TokenLifetimes
from hdfsd.protocol.security.tokens.encoding import KMS_KIND
from tests.support.http_requests import nothing
from tests.support.real.kms import OPEN_KEYS

URI = "kms://http@kms:9600/kms"
DAY_MS = 86_400_000


@dataclass
class Reply:
    status: int
    content: bytes
    headers: Mapping[str, str]
    reason: str = ""

    async def chunks(self) -> AsyncIterator[bytes]:
        yield self.content

    async def close(self) -> None:
        pass


class MemoryKms:
    """An HttpClient whose every request reaches one KMS. It is also that KMS's store."""

    def __init__(
        self, site: Mapping[str, str] | None = None, acls: Mapping[str, str] = OPEN_KEYS
    ) -> None:
        conf = Configuration.parse([], {"user.home": "/home/kms", **(site or {})})
        self.keys = Keyring("jceks://file@/keys", "none")
        self.groups: dict[str, tuple[str, ...]] = {}
        self.urls: list[str] = []
        """The URLs of all requests so far."""
        self.before: Callable[[str], Awaitable[HttpResponse | None]] | None = None
        """A function that gets each URL first. It may wait, raise, or answer for the KMS."""
        rules, clock = Acls.from_configuration(Configuration.parse([], acls)), RealClock()
        issuer = MemoryIssuer(KMS_KIND, TokenLifetimes(DAY_MS, DAY_MS, DAY_MS), secrets.token_bytes)
        proxies = Impersonation(lambda: impersonation_rules(conf, "hadoop.kms.proxyuser."))
        self.api = KmsApi(
            KmsSettings.from_configuration(conf),
            store=self,
            acls=lambda: rules,
            tokens=TokenOperations(issuer, str, proxies, clock),
            groups_of=self._groups_of,
            random=secrets.token_bytes,
            clock=clock,
        )

    def client(self, user: str = "root", uri: str = URI, **keys: str) -> KmsClient:
        settings = KeyProviderSettings.from_configuration(Configuration.parse([], keys))
        return key_provider(settings, self, user, uri)

    async def _groups_of(self, user: str) -> tuple[str, ...]:
        return self.groups.get(user, ())

    async def read[T](self, work: Callable[[Keyring], T]) -> T:
        return work(self.keys)

    async def change[T](self, work: Callable[[Keyring], tuple[Keyring, T]]) -> T:
        self.keys, result = work(self.keys)
        return result

    async def request(
        self,
        method: str,
        url: str,
        *,
        headers: Mapping[str, str] | None = None,
        body: AsyncIterator[bytes] | None = None,
        connect_ms: int = 0,
        read_ms: int = 0,
    ) -> Reply:
        self.urls.append(url)
        parts = urlsplit(url)
        request = HttpRequest(
            method,
            unquote(parts.path),
            first_values(parse_qsl(parts.query, keep_blank_values=True)),
            {name.lower(): value for name, value in (headers or {}).items()},
            body or nothing(),
            peer="127.0.0.1",
            query_text=parts.query,
        )
        response = (self.before and await self.before(url)) or await self.api.handle(request)
        assert isinstance(response.body, bytes)
        return Reply(response.status, response.body, response.headers)

    async def close(self) -> None:
        pass
