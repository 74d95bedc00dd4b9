"""Core. Interprets the URLs and options that name a cluster and a path in it."""

from __future__ import annotations

from hdfsd.base import uris
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import ConfigError
from hdfsd.client.fs.mount_table import MountTable, has_table

SCHEME = "hdfsd"


def is_plain(text: str) -> bool:
    """Returns True for the usual absolute paths, which need no parsing and no checks."""
    is_absolute = text[:1] == "/" and text[-1] != "/"
    return is_absolute and "//" not in text and "/." not in text and text.isascii()


def split(text: str) -> tuple[str, str, str]:
    """Returns the user, the authority and the normalized path of a URL or a plain path. `#`, `?`
    and `%` are ordinary characters. A relative path is returned unchanged."""
    location = uris.parse(text)
    if location.scheme.lower() in (SCHEME, "hdfs"):
        user, _, authority = location.authority.rpartition("@")
        return user, authority, uris.normalized(location.path)
    if location.scheme:
        raise ValueError(f"Wrong FS: {text}, expected: {SCHEME}://")
    return "", "", uris.normalized(text) if text[:1] in ("", "/") else text


def options_of(url: str) -> dict[str, str | int]:
    """Returns the arguments of the file system that a URL contains."""
    user, host, _ = split(url)
    options: dict[str, str | int] = {"user": user, "host": host}
    name, _, port = host.rpartition(":")
    if name and port.isascii() and port.isdigit():
        options |= {"host": name, "port": int(port)}
    return {key: value for key, value in options.items() if value != ""}


def table_of(
    conf: Configuration, host: str | None, port: int | str | None, default_fs: str
) -> tuple[str, MountTable] | None:
    """Returns the mount table that the options choose and the authority of its URLs, or None if
    they choose one cluster. A nameservice takes precedence over a table of the same name. Raises
    ConfigError or NotBuilt."""
    if port is not None:
        return None
    nameservices = conf.get_list("dfs.nameservices")
    if host:
        is_table = host not in nameservices and has_table(conf, host)
        return (host, MountTable.of_authority(conf, host)) if is_table else None
    scheme, name, _ = uris.default_filesystem(default_fs)
    if scheme.lower() != "viewfs":
        return None
    is_ambiguous = name in nameservices or ":" in name
    return "" if is_ambiguous else name, MountTable.of_authority(conf, name)


def authority_of(host: str | None, port: int | str | None, default_fs: str) -> str:
    """Returns the nameservice or the address to connect to. Raises ConfigError."""
    if host:
        return host if port is None else f"{host}:{port}"
    if port is not None:
        raise ConfigError(f"port={port} needs a host")
    default = uris.default_filesystem(default_fs)
    if default.scheme.lower() != "hdfs" or not default.authority:
        raise ConfigError(
            f"fs.defaultFS is {default_fs}, which names no HDFS cluster: set HADOOP_CONF_DIR or"
            f" conf_dir to a directory with site files, or use {SCHEME}://HOST:PORT/PATH"
        )
    return default.authority
