"""Driver. The client of a KMS's REST API (ports.key_provider), with failover between servers."""

from __future__ import annotations

import asyncio
import json
from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import count as count_from
from urllib.parse import quote, urlencode

from hdfsd.base.config.protection.key_provider import (
    PROVIDER_KEY,
    KeyProviderSettings,
    servers_of,
)
from hdfsd.base.errors import (
    AccessControl,
    ConnectFailed,
    DeadlineExceeded,
    IllegalArgument,
    IOFault,
    LinkError,
    OutcomeUnknown,
    RemoteFault,
)
from hdfsd.base.ports.http import TOKEN_HEADER, HttpClient
from hdfsd.base.ports.key_provider import (
    EncryptedKey,
    KeyMetadata,
    KeyOptions,
    KeyVersion,
    KmsUnreachable,
)
from hdfsd.protocol.kms import messages
from hdfsd.protocol.kms.messages import checked, required

UNAVAILABLE = (502, 503, 504)
"""The statuses with which a load balancer reports a dead server."""


@dataclass(frozen=True, slots=True)
class _Request:
    method: str
    path: str
    query: Mapping[str, str] = field(default_factory=dict, repr=False)
    body: object = field(default=None, repr=False)
    is_repeatable: bool = True
    """Whether the request may be sent again when its reply is lost."""
    finds_key: bool = False
    """Whether an empty object or a refused argument may mean that the server lacks the key."""


class _ServerFault(Exception):
    """A failure that other servers may not have, such as the loss of a server's key store."""

    def __init__(self, fault: RemoteFault) -> None:
        self.fault = fault


@dataclass(slots=True)
class _Servers:
    """The base URLs of a KMS. Requests begin with the server that answered last."""

    urls: tuple[str, ...]
    current: int = 0


def key_provider(
    settings: KeyProviderSettings, http: HttpClient, user: str, uri: str | None = None
) -> KmsClient:
    """Returns the client of the KMS at `uri`, or else of the configured one. `user` is the user of
    this process. Raises IOFault if there is no URI, and the errors of `servers_of`."""
    uri = uri or settings.uri
    if uri is None:
        raise IOFault(f"No KeyProvider is configured: set {PROVIDER_KEY}")
    return KmsClient(uri, settings, http, user, _Servers(servers_of(uri)))


@dataclass(frozen=True, slots=True)
class KmsClient:
    """A ports.key_provider.KeyProvider, made by `key_provider`. It has no connection to close."""

    uri: str
    settings: KeyProviderSettings
    http: HttpClient
    user: str
    servers: _Servers
    impersonated: str | None = None
    held_token: Callable[[], str | None] = field(default=lambda: None, repr=False)
    """A function that returns the token for the next request, if there is one."""

    def acting_for(self, user: str) -> KmsClient:
        if user == self.user:
            return replace(self, impersonated=None)
        # A token stands only for its owner.
        return replace(self, impersonated=user, held_token=lambda: None)

    def with_token(self, token: str) -> KmsClient:
        return replace(self, held_token=lambda: token)

    async def metadata(self, name: str) -> KeyMetadata | None:
        request = _Request("GET", f"{_key(name)}/_metadata", finds_key=True)
        return await self._call(request, lambda r: None if r == {} else messages.metadata_of(r))

    async def current_version(self, name: str) -> KeyVersion | None:
        request = _Request("GET", f"{_key(name)}/_currentversion", finds_key=True)
        return await self._call(request, lambda r: None if r == {} else messages.version_of(r))

    async def generate(self, name: str, count: int = 1) -> Sequence[EncryptedKey]:
        keys: list[EncryptedKey] = []
        while (wanted := min(count - len(keys), messages.BATCH_MAX)) > 0:
            query = {"eek_op": "generate", "num_keys": str(wanted)}
            keys += await self._keys(_Request("GET", f"{_key(name)}/_eek", query), name, wanted)
        return keys

    async def decrypt(self, key: EncryptedKey) -> bytes:
        path = f"keyversion/{_segment(key.version_name)}/_eek"
        body = messages.single_json(key)
        request = _Request("POST", path, {"eek_op": "decrypt"}, body, finds_key=True)
        return await self._call(request, lambda reply: messages.bytes_of(reply, "material"))

    async def reencrypt(self, keys: Sequence[EncryptedKey]) -> Sequence[EncryptedKey]:
        if len({key.name for key in keys}) > 1:
            raise IllegalArgument("All EncryptedKey must have the same key name.")
        done: list[EncryptedKey] = []
        while batch := keys[len(done) : len(done) + messages.BATCH_MAX]:
            name, body = batch[0].name, [messages.encrypted_json(key) for key in batch]
            request = _Request("POST", f"{_key(name)}/_reencryptbatch", body=body, finds_key=True)
            done += await self._keys(request, name, len(batch))
        return done

    async def names(self) -> Sequence[str]:
        def read(reply: object) -> list[str]:
            return [checked(name, str, "a name") for name in checked(reply, list)]

        return await self._call(_Request("GET", "keys/names"), read)

    async def versions(self, name: str) -> Sequence[KeyVersion]:
        request = _Request("GET", f"{_key(name)}/_versions")
        return await self._call(request, lambda r: [*map(messages.version_of, checked(r, list))])

    async def create(
        self, name: str, options: KeyOptions, material: bytes | None = None
    ) -> KeyVersion:
        body = messages.options_json(name, options) | _material_json(material)
        request = _Request("POST", "keys", body=body, is_repeatable=False)
        return await self._call(request, messages.version_of)

    async def roll(self, name: str, material: bytes | None = None) -> KeyVersion:
        request = _Request("POST", _key(name), body=_material_json(material), is_repeatable=False)
        version = await self._call(request, messages.version_of)
        try:
            await self.invalidate_cache(name)
        except KmsUnreachable as error:
            done = f"{version.version_name} was created, but a server may still use an older one"
            raise KmsUnreachable(f"{done}: {error.message}") from error
        return version

    async def delete(self, name: str) -> None:
        await self._call(_Request("DELETE", _key(name), is_repeatable=False), _ignore)

    async def invalidate_cache(self, name: str) -> None:
        request = _Request("POST", f"{_key(name)}/_invalidatecache", body={})
        failures = []
        for url in self.servers.urls:
            try:
                await replace(self, servers=_Servers((url,)))._call(request, _ignore)
            except KmsUnreachable as error:
                failures.append(error.message)
        if failures:
            raise KmsUnreachable("; ".join(failures))

    async def get_token(self, renewer: str | None) -> str:
        query = {"op": "GETDELEGATIONTOKEN"} | ({"renewer": renewer} if renewer else {})
        return await self._call(
            _Request("GET", "", query),
            lambda reply: required(required(reply, "Token", dict), "urlString", str),
        )

    async def renew_token(self, token: str) -> int:
        request = _Request("PUT", "", {"op": "RENEWDELEGATIONTOKEN", "token": token})
        return await self._call(request, lambda reply: required(reply, "long", int))

    async def cancel_token(self, token: str) -> None:
        query = {"op": "CANCELDELEGATIONTOKEN", "token": token}
        await self._call(_Request("PUT", "", query, is_repeatable=False), _ignore)

    async def _keys(self, request: _Request, name: str, count: int) -> list[EncryptedKey]:
        def read(reply: object) -> list[EncryptedKey]:
            keys = messages.encrypted_keys_of(name, reply)
            if len(keys) != count:
                raise IllegalArgument(f"it has {len(keys)} keys instead of {count}")
            return keys

        return await self._call(request, read)

    async def _call[T](self, request: _Request, read: Callable[[object], T]) -> T:
        content = await self._with_failover(request)
        try:
            return read(messages.parsed(content) if content else None)
        except IllegalArgument as error:
            raise IOFault(f"invalid reply from the KMS {self.uri}: {error.message}") from None

    async def _with_failover(self, request: _Request) -> bytes:
        """Tries each server at least once, and pauses whenever all have failed. A server that
        reports a fault of its own is not asked again, and that fault is raised if no other server
        succeeds. A server that lacks a key may have an outdated store, so the others are asked."""
        urls, first, settings = self.servers.urls, self.servers.current, self.settings
        retries = len(urls) if settings.retries_max is None else settings.retries_max
        failures: dict[str, str] = {}
        faults: dict[int, RemoteFault] = {}
        unknown: bytes | None = None
        pause_ms = settings.pause_ms
        for attempt in count_from():
            index = (first + attempt) % len(urls)
            try:
                content = await self._send(urls[index], request)
            except _ServerFault as error:
                faults[index] = error.fault
            except LinkError as error:
                failures[urls[index]] = _cause(error)
                if not request.is_repeatable and not isinstance(error, ConnectFailed):
                    failures[urls[index]] += " (the request may have been carried out)"
                    break
            else:
                if not (request.finds_key and content.split() in ([b"{}"], [b"{", b"}"])):
                    self.servers.current = index
                    return content
                unknown = content
            if attempt >= (len(urls) - 1 if faults or unknown else max(retries, len(urls) - 1)):
                break
            if (attempt + 1) % len(urls) == 0:
                await asyncio.sleep(min(pause_ms, settings.pause_max_ms) / 1000)
                pause_ms *= 2
        if unknown is not None:
            return unknown
        for fault in faults.values():
            raise fault
        details = "; ".join(f"{url}: {cause}" for url, cause in failures.items())
        raise KmsUnreachable(f"the KMS does not answer: {details}")

    async def _send(self, url: str, request: _Request) -> bytes:
        """Returns the body of a successful reply. Raises LinkError or the server's error."""
        query, headers = dict(request.query), {}
        # Nobody may use a token to get or renew one.
        needs_ticket = query.get("op") in ("GETDELEGATIONTOKEN", "RENEWDELEGATIONTOKEN")
        if not needs_ticket and (token := self.held_token()) is not None:
            headers[TOKEN_HEADER] = token
        else:
            query["user.name"] = self.user
            if self.impersonated is not None:
                query["doAs"] = self.impersonated
        body = None
        if request.body is not None:
            content = json.dumps(request.body).encode()
            headers |= {"Content-Type": "application/json", "Content-Length": str(len(content))}
            body = _once(content)
        target = f"{url}{request.path}?{urlencode(query)}".removesuffix("?")
        limit_ms = self.settings.timeout_ms
        reply = await self.http.request(
            request.method,
            target,
            headers=headers,
            body=body,
            connect_ms=limit_ms,
            read_ms=limit_ms,
        )
        try:
            content = await _whole(url, reply.chunks(), limit_ms)
        finally:
            await reply.close()
        if reply.status not in (200, 201):
            error = messages.fault_of(content) or _failure(url, reply.status, reply.reason)
            # Status 500 also reports that a key exists, and another server must not create it then.
            is_own = reply.status >= 500 and "already exists" not in str(error)
            is_own |= request.finds_key and isinstance(error, IllegalArgument)
            raise _ServerFault(error) if is_own and isinstance(error, RemoteFault) else error
        return content


def _segment(name: str) -> str:
    if not name:
        raise IllegalArgument("Parameter 'name' cannot be empty")
    if name in (".", ".."):
        raise IllegalArgument(f"invalid key name {name!r}")
    return quote(name, safe="", errors="replace")


def _key(name: str) -> str:
    return f"key/{_segment(name)}"


def _material_json(material: bytes | None) -> messages.Json:
    return {} if material is None else {"material": messages.encoded(material)}


def _ignore(reply: object) -> None:
    """Accepts any reply."""


def _cause(error: LinkError) -> str:
    """Returns the text of an error without the URL at its start, which may contain a token."""
    return " ".join(word for word in str(error).split(" ") if "/v1/" not in word)


def _failure(url: str, status: int, reason: str) -> RemoteFault | LinkError:
    """Returns the error for a reply that names no Java class."""
    text = f"HTTP status [{status}], message [{reason}]"
    if status in UNAVAILABLE:
        return OutcomeUnknown(text)
    return (AccessControl if status in (401, 403) else IOFault)(f"{text}, URL [{url}]")


async def _once(content: bytes) -> AsyncIterator[bytes]:
    yield content


async def _whole(url: str, chunks: AsyncIterator[bytes], limit_ms: int) -> bytes:
    content = bytearray()
    try:
        async with asyncio.timeout(limit_ms / 1000):
            async for chunk in chunks:
                content += chunk
                if len(content) > messages.MESSAGE_BYTES_MAX:
                    raise IOFault(f"{url}: the reply exceeds {messages.MESSAGE_BYTES_MAX} bytes")
    except TimeoutError:
        raise DeadlineExceeded(f"the reply took more than {limit_ms} ms") from None
    return bytes(content)
