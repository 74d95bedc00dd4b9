"""Adapter. JSON requests to any one of several equivalent HTTP servers."""

from __future__ import annotations

import asyncio
import json
import ssl
import time
from collections.abc import AsyncIterator, Callable, Collection, Iterator, Mapping, Sequence
from contextlib import asynccontextmanager, contextmanager
from dataclasses import dataclass
from email.utils import parsedate_to_datetime
from http import HTTPStatus
from typing import Any
from urllib.parse import urlsplit

import aiohttp

from hdfsd.base.errors import ConnectFailed, DeadlineExceeded, LinkError, OutcomeUnknown
from hdfsd.base.ids import Address
from hdfsd.io.http.connector import ClosingConnector

ANSWER_BYTES_MAX = 1 << 22
"""The size limit of an answer, which is above that of an object in etcd and Kubernetes."""
MESSAGE_CHARACTERS_MAX = 300
RETRY_AFTER_S_MAX = 60
"""The longest pause that a server can ask for. No failover is possible meanwhile."""
_BUSY = (HTTPStatus.REQUEST_TIMEOUT, HTTPStatus.TOO_MANY_REQUESTS)


@dataclass(frozen=True, slots=True)
class Answer:
    server: str
    status: int
    body: Mapping[str, Any]
    """The JSON object. Any other content is in its field `message`."""

    @property
    def is_ok(self) -> bool:
        return self.status < HTTPStatus.MULTIPLE_CHOICES

    @property
    def message(self) -> str:
        text = str(self.body.get("message") or self.body.get("error") or f"status {self.status}")
        return " ".join(text.split())[:MESSAGE_CHARACTERS_MAX]


class JsonServers:
    """A client that stays with one server until that fails, and then tries the others in turn."""

    def __init__(self, urls: Sequence[str], tls: ssl.SSLContext | None, timeout_ms: int) -> None:
        """Creates a client that gives each attempt `timeout_ms`."""
        self.urls = tuple(urls)
        self._tls = tls
        self._timeout_ms = timeout_ms
        self._current = 0
        self._session: aiohttp.ClientSession | None = None
        self.addresses = tuple(map(_address_of, self.urls))
        self._avoided: frozenset[str] = frozenset()
        self._paused_until_s: dict[str, float] = {}
        self._limits: dict[asyncio.Timeout, str] = {}
        """The time limit of each running request, with its server."""

    def _obey_retry_after(self, server: str, response: aiohttp.ClientResponse) -> None:
        """Pauses the requests to a server that has refused one and asks for a pause."""
        if not response.ok and (wanted := response.headers.get("Retry-After")):
            pause_s = min(_seconds_in(wanted), RETRY_AFTER_S_MAX)
            self._paused_until_s[server] = asyncio.get_running_loop().time() + pause_s

    def avoid(self, servers: Collection[Address]) -> None:
        """Ends the requests to these servers, and sends them no others until the next call."""
        self._avoided = frozenset(url for url in self.urls if _address_of(url) in servers)
        for limit, server in self._limits.items():
            if server in self._avoided and not limit.expired():
                limit.reschedule(0)

    @asynccontextmanager
    async def _limited(self, server: str, timeout_s: float | None) -> AsyncIterator[None]:
        if server in self._avoided:
            raise ConnectFailed(f"{server}: its machine does not answer")
        left_s = self._paused_until_s.get(server, 0) - asyncio.get_running_loop().time()
        if left_s > 0:
            raise ConnectFailed(f"{server}: it asks for a pause of {left_s:.0f} s (Retry-After)")
        async with asyncio.timeout(timeout_s) as limit:
            self._limits[limit] = server
            try:
                yield
            finally:
                del self._limits[limit]

    async def request(
        self, method: str, path: str, body: object, headers: Mapping[str, str]
    ) -> Answer:
        """Returns the first answer that is not a server's own failure. The request may be carried
        out more than once. Raises a LinkError that names the failure of each server."""
        session, failures = self._opened(), []
        for _ in self.urls:
            server = self.urls[self._current]
            try:
                with self._translated(server):
                    answer = await self._attempt(session, server, method, path, body, headers)
                if answer.status < HTTPStatus.INTERNAL_SERVER_ERROR and answer.status not in _BUSY:
                    return answer
                raise OutcomeUnknown(f"{server}: {answer.message}")
            except LinkError as error:
                failures.append(error)
                self._current = (self._current + 1) % len(self.urls)
        if len(failures) == 1:
            raise failures[0]
        was_sent = not all(isinstance(failure, ConnectFailed) for failure in failures)
        raise (OutcomeUnknown if was_sent else ConnectFailed)("; ".join(map(str, failures)))

    async def _attempt(
        self,
        session: aiohttp.ClientSession,
        server: str,
        method: str,
        path: str,
        body: object,
        headers: Mapping[str, str],
    ) -> Answer:
        if session.closed:
            raise ConnectFailed(f"{server}: the client was closed")
        content = bytearray()
        async with self._limited(server, self._timeout_ms / 1000):
            async with session.request(
                method, server + path, json=body, headers=headers, allow_redirects=False
            ) as response:
                self._obey_retry_after(server, response)
                async for chunk in response.content.iter_any():
                    content += chunk
                    if len(content) > ANSWER_BYTES_MAX:
                        raise OutcomeUnknown(f"{server}: the answer is too long")
        return Answer(server, response.status, _object_in(bytes(content)))

    async def watch(
        self,
        method: str,
        path: str,
        body: object,
        headers: Mapping[str, str],
        is_change: Callable[[Mapping[str, Any]], bool],
    ) -> None:
        """Reads a stream of JSON lines from the current server until one is a change. Raises a
        LinkError if the stream ends before that."""
        server = self.urls[self._current]
        with self._translated(server):
            async with (
                self._limited(server, None),
                self._opened().request(
                    method, server + path, json=body, headers=headers, allow_redirects=False
                ) as response,
            ):
                self._obey_retry_after(server, response)
                async for line in response.content:
                    if is_change(_object_in(line)):
                        return
        raise OutcomeUnknown(f"{server}: the watch ended with status {response.status}")

    async def close(self) -> None:
        session, self._session = self._session, None
        if session is not None:
            await session.close()

    def _opened(self) -> aiohttp.ClientSession:
        if self._session is None:
            self._session = aiohttp.ClientSession(
                connector=ClosingConnector(
                    ssl=self._tls or True, use_dns_cache=False, renews_links=True
                ),
                cookie_jar=aiohttp.DummyCookieJar(),
                timeout=aiohttp.ClientTimeout(total=None),
            )
        return self._session

    @contextmanager
    def _translated(self, server: str) -> Iterator[None]:
        try:
            yield
        except aiohttp.ClientConnectorCertificateError as error:
            reason = error.certificate_error
            raise ConnectFailed(f"{server}: its certificate is not accepted: {reason}") from None
        except aiohttp.ClientConnectorError as error:
            raise ConnectFailed(f"{server}: {error.os_error}") from None
        except TimeoutError:
            raise DeadlineExceeded(f"{server}: no answer in {self._timeout_ms} ms") from None
        except aiohttp.ClientResponseError as error:
            raise OutcomeUnknown(f"{server}: {' '.join(error.message.split())}") from None
        except (
            aiohttp.ClientError,
            aiohttp.http.HttpProcessingError,
            OSError,
            ValueError,
        ) as error:
            raise OutcomeUnknown(f"{server}: {error}") from None


@contextmanager
def expected_format(answer: Answer) -> Iterator[Mapping[str, Any]]:
    """Yields the answer's body, and turns a missing or malformed field into a LinkError."""
    try:
        yield answer.body
    except (LookupError, TypeError, ValueError, AttributeError) as error:
        raise OutcomeUnknown(f"{answer.server}: unexpected answer: {error!r}") from error


def _seconds_in(retry_after: str) -> float:
    """Reads a number of seconds or a date. Anything else asks for no pause."""
    try:
        if retry_after.strip().isdecimal():
            return float(retry_after)
        return parsedate_to_datetime(retry_after).timestamp() - time.time()
    except ValueError, OverflowError:
        return 0


def _address_of(url: str) -> Address:
    parts = urlsplit(url)
    return Address(parts.hostname or "", parts.port or (443 if parts.scheme == "https" else 80))


def _object_in(content: bytes) -> Mapping[str, Any]:
    try:
        found = json.loads(content)
    except ValueError, RecursionError:
        found = None
    return found if isinstance(found, dict) else {"message": content.decode(errors="replace")}
