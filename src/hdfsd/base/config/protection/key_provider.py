"""Data. Where the KMS is, and how long its clients wait for it."""

from __future__ import annotations

import re
from dataclasses import dataclass

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import keyed_values, setting
from hdfsd.base.errors import ConfigError, NotBuilt

PROVIDER_KEY = "hadoop.security.key.provider.path"
_HOST = r"(?:[\w.-]+|\[[0-9a-f:.]+\])"
_KMS_URI = re.compile(
    rf"kms://(https?)@({_HOST}(?:;{_HOST})*)(?::(\d{{1,5}}))?(/[\w./~%-]*)?",
    re.IGNORECASE | re.ASCII,
)


@dataclass(frozen=True, slots=True, kw_only=True)
class KeyProviderSettings:
    uri: str | None = None
    """The provider of this configuration. Clients of HDFS prefer the one that the NameNode
    names."""
    timeout_ms: int = setting("hadoop.security.kms.client.timeout")
    retries_max: int | None = None
    """The most repetitions of a failed request, or None for the number of servers."""
    pause_ms: int = setting("hadoop.security.kms.client.failover.sleep.base.millis")
    pause_max_ms: int = setting("hadoop.security.kms.client.failover.sleep.max.millis")

    @classmethod
    def from_configuration(cls, conf: Configuration) -> KeyProviderSettings:
        """Reads the settings. `servers_of` checks the URI, because most commands never use it."""
        key = "hadoop.security.kms.client.failover.max.retries"
        return cls(
            uri=",".join(conf.value(PROVIDER_KEY)) or None,
            retries_max=None if conf.get(key) is None else conf.value(key),
            **keyed_values(cls, conf),
        )


def servers_of(uri: str) -> tuple[str, ...]:
    """Returns the base URL of each server in a `kms://` URI. Raises NotBuilt for another kind of
    provider, and ConfigError for a malformed URI."""
    example = "such as kms://https@kms1;kms2:9600/kms"
    scheme, colon, _ = uri.partition("://")
    if colon and scheme.lower() != "kms":
        raise NotBuilt(
            f"the key provider {uri} is not supported: run a KMS (`hdfsd kms` opens jceks files),"
            f" and set {PROVIDER_KEY} to its URI, {example}"
        )
    found = _KMS_URI.fullmatch(uri)
    if found is None or int(found[3] or 0) > 65535:
        raise ConfigError(f"invalid key provider {uri!r}: write one URI of a KMS, {example}")
    port, path = f":{found[3]}" if found[3] else "", (found[4] or "").rstrip("/")
    return tuple(f"{found[1].lower()}://{host}{port}{path}/v1/" for host in found[2].split(";"))
