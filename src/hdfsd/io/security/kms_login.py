"""Adapter. The client of a KMS with the identity of this process."""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from urllib.parse import urlsplit

from hdfsd.base.config.protection.key_provider import KeyProviderSettings
from hdfsd.base.ids import Address
from hdfsd.base.ports.http import HttpClient
from hdfsd.io.security.login import RealLogin
from hdfsd.protocol.kms.client import KmsClient, key_provider
from hdfsd.protocol.security.tokens.encoding import KMS_KIND, to_url_string


def own_key_provider(
    settings: KeyProviderSettings, http: HttpClient, login: RealLogin, uri: str | None = None
) -> KmsClient:
    """Works like `key_provider`, but uses the `kms-dt` token that the process holds, if any, and
    acts for the user in $HADOOP_PROXY_USER."""
    client = key_provider(settings, http, login.real_user or login.user, uri)
    if login.real_user is not None:
        return client.acting_for(login.user)
    # Hadoop names the URI as a token's service, and its older versions name one server.
    services = [client.uri]
    for parts in map(urlsplit, client.servers.urls):
        port = parts.port or (443 if parts.scheme == "https" else 80)
        services += login.token_services(Address(parts.hostname or "", port))
    return replace(client, held_token=partial(_held_token, login, services))


def _held_token(login: RealLogin, services: list[str]) -> str | None:
    token = login.find_token(KMS_KIND, *services)
    return None if token is None else to_url_string(token)
