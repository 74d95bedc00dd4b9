"""Adapter. TLS to ZooKeeper, as Hadoop's keys or the Java properties of ZooKeeper's client ask."""

from __future__ import annotations

import os
import ssl

from hdfsd.base.config.protection.java_protections import zookeeper_tls
from hdfsd.base.config.protection.tls import KeyFile
from hdfsd.base.errors import ConfigError
from hdfsd.base.java.java_options import origin, properties_of, variables_of
from hdfsd.io.java_properties import with_option_files
from hdfsd.io.small_files import read_small


def context_for(
    daemon: str, truststore: KeyFile | None = None, keystore: KeyFile | None = None
) -> ssl.SSLContext | None:
    """Returns the context with which a daemon such as `zkfc` connects, or None without TLS. The
    stores are those of Hadoop's keys. Raises ConfigError."""
    properties = properties_of(with_option_files(os.environ), variables_of(daemon))
    if (settings := zookeeper_tls(properties, _password_in, truststore, keystore)) is None:
        return None
    from hdfsd.io.security.tls_stores import renewed_context  # Daemons without TLS start sooner.

    return renewed_context(settings)


def _password_in(path: str) -> str:
    try:
        return read_small(path).decode().removesuffix("\n")
    except (OSError, UnicodeError) as error:
        place = f"-Dzookeeper.ssl.*.passwordPath{origin(path)}"
        raise ConfigError(f"can't read {path} ({place}): {error}") from None
