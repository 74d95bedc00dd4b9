"""Adapter. The services from which a command gets delegation tokens: HDFS, WebHDFS and the KMS."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import closing, suppress
from dataclasses import replace
from typing import Any

from hdfsd.base import uris
from hdfsd.base.config.http.webhdfs_client import WebHdfsClientSettings
from hdfsd.base.config.protection.key_provider import KeyProviderSettings
from hdfsd.base.errors import Unsupported
from hdfsd.base.ports.key_provider import KeyProvider
from hdfsd.base.tokens import Token
from hdfsd.client.fs.filesystems import FileSystems, HdfsFileSystem
from hdfsd.io.security.held_tokens import token_services
from hdfsd.io.security.login import client_login
from hdfsd.protocol.security.tokens import encoding
from hdfsd.protocol.wire.messages import security

_SCHEMES = {
    encoding.HDFS_KIND: "hdfs",
    encoding.WEBHDFS_KIND: "webhdfs",
    encoding.SWEBHDFS_KIND: "swebhdfs",
}


class _Issuer:
    def __init__(self, filesystems: FileSystems, scheme: str, authority: str) -> None:
        self._filesystems, self._scheme, self._authority = filesystems, scheme, authority

    def service(self) -> str:
        """Returns the service by which clients find a token of this issuer."""
        conf = self._filesystems.conf
        if self._authority in conf.get_list("dfs.nameservices"):
            return f"ha-{self._scheme}:{self._authority}"
        if self._scheme == "hdfs":
            address = self._hdfs().namenodes[0]
        else:
            address = WebHdfsClientSettings.of_uri(conf, self._scheme, self._authority).servers[0]
        sources = self._filesystems.settings.security.tokens
        return token_services(address)[0 if sources is None or sources.uses_ip else -1]

    def _hdfs(self) -> HdfsFileSystem:
        filesystem = self._filesystems.of(f"hdfs://{self._authority}/")
        assert isinstance(filesystem, HdfsFileSystem)
        return filesystem


class RpcIssuer(_Issuer):
    """The NameNodes behind an `hdfs` URI. Methods raise HdfsdError."""

    def fetch(self, renewer: str | None) -> Token | None:
        request = security.GetDelegationTokenRequestProto(renewer=renewer or "")
        reply = self._hdfs().call_active("getDelegationToken", request)
        return encoding.from_proto(reply.token) if reply.HasField("token") else None

    def key_provider_uri(self) -> str | None:
        return self._hdfs().key_provider_uri()

    def renew(self, token: Token) -> None:
        request = security.RenewDelegationTokenRequestProto(token=encoding.to_proto(token))
        self._hdfs().call_active("renewDelegationToken", request)

    def cancel(self, token: Token) -> None:
        request = security.CancelDelegationTokenRequestProto(token=encoding.to_proto(token))
        self._hdfs().call_active("cancelDelegationToken", request)


class WebIssuer(_Issuer):
    """The NameNodes or the gateway behind a `webhdfs` or `swebhdfs` URI."""

    def fetch(self, renewer: str | None) -> Token | None:
        return self._ask("GET", "GETDELEGATIONTOKEN", _token_in, renewer=renewer)

    def key_provider_uri(self) -> str | None:
        settings = self._filesystems.settings
        if settings.ignores_namenode_kms:
            return settings.key_provider.uri
        named = ""
        with suppress(Unsupported):  # A NameNode without this operation announces no KMS.
            named = self._ask("GET", "GETSERVERDEFAULTS", _key_provider_in)
        return named or settings.key_provider.uri

    def renew(self, token: Token) -> None:
        self._ask("PUT", "RENEWDELEGATIONTOKEN", bool, token=encoding.to_url_string(token))

    def cancel(self, token: Token) -> None:
        self._ask("PUT", "CANCELDELEGATIONTOKEN", bool, token=encoding.to_url_string(token))

    def _ask[T](
        self, method: str, operation: str, convert: Callable[[Any], T], **given: object
    ) -> T:
        # HTTP and TLS would slow down the start of the commands that use RPC.
        from hdfsd.client.fs.webhdfs.client import WebHdfsClient

        conf, user = self._filesystems.conf, client_login(self._filesystems.conf).user
        with closing(WebHdfsClient(conf, self._scheme, self._authority, user)) as client:
            return client.ask(method, operation, "/", convert, given)


class KmsIssuer:
    """The KMS whose URI is a token's service. Older clients name only its address there, and then
    the configured KMS is asked."""

    def __init__(self, filesystems: FileSystems) -> None:
        self._conf = filesystems.conf

    def fetch(self, uri: str, renewer: str | None) -> Token:
        text = asyncio.run(self._call(uri, lambda kms: kms.get_token(renewer)))
        return replace(encoding.from_url_string(text), service=uri)

    def renew(self, token: Token) -> None:
        text = encoding.to_url_string(token)
        asyncio.run(self._call(token.service, lambda kms: kms.renew_token(text)))

    def cancel(self, token: Token) -> None:
        text = encoding.to_url_string(token)
        asyncio.run(self._call(token.service, lambda kms: kms.cancel_token(text)))

    async def _call[T](self, service: str, call: Callable[[KeyProvider], Awaitable[T]]) -> T:
        from hdfsd.io.http.server_and_client import http_client_of
        from hdfsd.io.security.kms_login import own_key_provider

        settings = KeyProviderSettings.from_configuration(self._conf)
        uri = service if "://" in service else None
        http = http_client_of(self._conf)
        try:
            return await call(own_key_provider(settings, http, client_login(self._conf), uri))
        finally:
            await http.close()


def _key_provider_in(reply: Any) -> str:
    return str(dict(reply["FsServerDefaults"]).get("keyProviderUri") or "")


def _token_in(reply: Any) -> Token | None:
    return encoding.from_url_string(str(reply["Token"]["urlString"])) if reply["Token"] else None


def issuer_at(filesystems: FileSystems, uri: str) -> RpcIssuer | WebIssuer | None:
    """Returns None for a file system that has no tokens."""
    location = uris.parse(uri)
    if location.scheme not in _SCHEMES.values():
        return None
    kind = RpcIssuer if location.scheme == "hdfs" else WebIssuer
    return kind(filesystems, location.scheme, location.authority)


def issuer_of(filesystems: FileSystems, token: Token) -> RpcIssuer | WebIssuer | KmsIssuer | None:
    """Returns the service that a token names, or None for an unknown kind."""
    if token.kind == encoding.KMS_KIND:
        return KmsIssuer(filesystems)
    scheme = _SCHEMES.get(token.kind, "")
    return issuer_at(filesystems, f"{scheme}://{token.service.removeprefix(f'ha-{scheme}:')}")
