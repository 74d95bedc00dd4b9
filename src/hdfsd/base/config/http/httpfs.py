"""Data. The settings of `hdfsd httpfs`, typed, and checked before it starts."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum

from hdfsd.base import uris
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import keyed_values, setting
from hdfsd.base.config.web_addresses import web_address
from hdfsd.base.errors import ConfigError
from hdfsd.base.ids import Address

ANY = "*"


class AccessMode(StrEnum):
    READ_WRITE = "read-write"
    WRITE_ONLY = "write-only"
    READ_ONLY = "read-only"


@dataclass(frozen=True, slots=True, kw_only=True)
class HttpFsSettings:
    http: Address
    access_mode: AccessMode
    admin_group: str = setting("httpfs.admin.group")
    transfers_max: int = setting("hadoop.http.max.threads")
    idle_check_ms: int = setting("httpfs.hadoop.filesystem.cache.purge.frequency")
    idle_ms: int = setting("httpfs.hadoop.filesystem.cache.purge.timeout")
    """After this time, the connections of a user to the NameNodes are closed."""
    cookie_ms: int = setting("hadoop.http.authentication.token.validity", least=1)
    cookie_domain: str | None = setting("hadoop.http.authentication.cookie.domain")
    token_key_update_ms: int = setting("httpfs.delegation.token.manager.update.interval")
    token_lifetime_ms: int = setting("httpfs.delegation.token.manager.max.lifetime")
    token_renewal_ms: int = setting("httpfs.delegation.token.manager.renewal.interval")
    shutdown_ms: int = setting("hdfsd.httpfs.shutdown.timeout")
    """Requests that run for longer are cut off when the gateway is stopped."""

    @classmethod
    def from_configuration(cls, conf: Configuration) -> HttpFsSettings:
        """Reads the gateway's configuration, which includes httpfs-site.xml."""
        return cls(
            http=_address(conf),
            access_mode=_access_mode(conf),
            **keyed_values(cls, conf),
        )


def _address(conf: Configuration) -> Address:
    key = "httpfs.http.port"
    port = conf.value(key)
    if not 0 <= port <= 65535:
        raise conf.bad_value(key, "a port number")
    tls = conf.value("httpfs.ssl.enabled")
    return web_address(str(conf.value("httpfs.http.hostname")), port, tls=tls)


def _access_mode(conf: Configuration) -> AccessMode:
    """Reads the access mode and refuses unknown values. Hadoop takes them for read-write, so that a
    misspelt value allows too much."""
    key = "httpfs.access.mode"
    try:
        return AccessMode(str(conf.value(key)).lower())
    except ValueError:
        raise conf.bad_value(key, "read-write, write-only or read-only") from None


def check_namenode(conf: Configuration, default_fs: str) -> None:
    """Raises ConfigError if httpfs.hadoop.name.node.whitelist lacks the nameservice or NameNode in
    `default_fs`."""
    key = "httpfs.hadoop.name.node.whitelist"
    allowed = {name.lower() for name in conf.value(key)}
    authority = uris.parse(default_fs).authority
    if allowed and ANY not in allowed and authority.lower() not in allowed:
        raise ConfigError(
            f"fs.defaultFS={default_fs}: {key} ({conf.place(key)}) does not list {authority!r}"
        )
