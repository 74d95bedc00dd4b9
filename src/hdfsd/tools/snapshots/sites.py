"""Core. Decides from the site files where the schedule looks for policies."""

from __future__ import annotations

from hdfsd.base import uris
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.nameservices import NAMENODE_RPC_PORT, logical_authority
from hdfsd.base.config.settings.client import ClientSettings
from hdfsd.base.ids import Address
from hdfsd.client.fs.mount_table import MountTable

INTERNAL = "dfs.internal.nameservices"


def site_roots(conf: Configuration, settings: ClientSettings) -> list[str]:
    """Returns the URIs of the default file system and of the site's own nameservices, each once.
    `-fs` chooses one file system. Raises ConfigError."""
    default = uris.default_filesystem(settings.default_fs)
    if conf.source("fs.defaultFS") == "-D":
        return ["/"]
    internal = conf.get_list(INTERNAL)
    named = [default.authority] if default.scheme == "hdfs" else []
    if default.scheme == "viewfs" and not internal:
        table = MountTable.of_authority(conf, default.authority)
        named = [uris.parse(one).authority for one in mounted_within(table, "/")]
    roots: dict[str, str] = {}
    for authority in (*named, *(internal or settings.nameservices)):
        roots.setdefault(nameservice_of(conf, settings, authority), f"hdfs://{authority}/")
    return list(roots.values()) or ["/"]


def nameservice_of(conf: Configuration, settings: ClientSettings, authority: str) -> str:
    """Returns the nameservice that an authority names, also by the address of its only NameNode.
    Any other authority is returned unchanged."""
    authority = logical_authority(conf, authority)
    if authority in settings.nameservices:
        return authority
    try:
        address = Address.parse(authority, NAMENODE_RPC_PORT)
    except ValueError:
        return authority
    services = settings.nameservices.items()
    return next(
        (name for name, nodes in services if [n.rpc for n in nodes] == [address]), authority
    )


def mounted_within(table: MountTable, path: str) -> list[str]:
    """Returns the URIs of the directories of HDFS that a path of a mount table contains. The first
    is the path's own target, if it has one."""
    own = table.link_of(path) or table.fallback
    paths = [(own, path)] if own else []
    paths += [(link, link.path) for link in table.links_below(path) if link != own]
    return [
        f"hdfs://{mount.filesystem[1]}{mount.target_path(inner)}"
        for mount, inner in paths
        if mount.filesystem[0] == "hdfs"
    ]
