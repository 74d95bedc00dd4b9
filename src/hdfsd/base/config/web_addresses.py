"""Data. Addresses of web servers, with and without TLS, as `dfs.http.policy` asks for."""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum, StrEnum

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import bind_address
from hdfsd.base.ids import Address

POLICY_KEY = "dfs.http.policy"


class HttpPolicy(StrEnum):
    HTTP_ONLY = "HTTP_ONLY"
    HTTPS_ONLY = "HTTPS_ONLY"
    HTTP_AND_HTTPS = "HTTP_AND_HTTPS"


class WebServer(Enum):
    """The kinds of Hadoop's web servers. Each has its own keys for the file with its TLS settings
    and for demanding certificates of its clients."""

    DATANODE = "hadoop.ssl.server.conf", "hadoop.ssl.require.client.cert"
    GATEWAY = "hadoop.ssl.server.conf", "ssl.server.need.client.auth"
    OTHER = "dfs.https.server.keystore.resource", "dfs.client.https.need-auth"

    def __init__(self, file_key: str, auth_key: str) -> None:
        self.file_key = file_key
        self.auth_key = auth_key


@dataclass(frozen=True, slots=True)
class TlsAddress(Address):
    """An address of a web server that speaks TLS."""


def url_of(address: Address) -> str:
    """Returns the URL of a web server, without a path."""
    return f"{'https' if isinstance(address, TlsAddress) else 'http'}://{address}"


def web_address(host: str, port: int, *, tls: bool) -> Address:
    return TlsAddress(host, port) if tls else Address(host, port)


def http_policy(conf: Configuration) -> HttpPolicy:
    """Reads dfs.http.policy, in any letter case. Raises ConfigError."""
    text = str(conf.value(POLICY_KEY)).upper()
    if text not in HttpPolicy.__members__:
        raise conf.bad_value(POLICY_KEY, f"one of {', '.join(HttpPolicy)}")
    return HttpPolicy(text)


def web_addresses(
    conf: Configuration, plain_key: str, tls_key: str
) -> tuple[Address, Address | None]:
    """Returns where a daemon serves its pages: the address that other daemons use, and a second one
    with TLS if it serves both. As in Hadoop, other daemons use TLS only with HTTPS_ONLY
    (getHttpClientScheme)."""
    plain: Address = conf.value(plain_key)
    policy = http_policy(conf)
    if policy is HttpPolicy.HTTP_ONLY:
        return plain, None
    encrypted: Address = conf.value(tls_key)
    tls = web_address(encrypted.host, encrypted.port, tls=True)
    return (tls, None) if policy is HttpPolicy.HTTPS_ONLY else (plain, tls)


def bound_to(address: Address, conf: Configuration, plain_key: str, tls_key: str) -> Address:
    """Applies `bind_address` with the key for this kind of address."""
    return bind_address(conf, tls_key if isinstance(address, TlsAddress) else plain_key, address)
