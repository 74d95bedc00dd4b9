"""Core. The mount table of a `viewfs://` URI: which file system holds each path.

Source: Hadoop's fs.viewfs.InodeTree, and its keys `fs.viewfs.mounttable.NAME.*`.
"""

from __future__ import annotations

import posixpath
from collections.abc import Mapping
from dataclasses import dataclass
from typing import NamedTuple

from hdfsd.base import uris
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import ConfigError, NotBuilt

PREFIX = "fs.viewfs.mounttable."
STRATEGY_KEY = "fs.viewfs.rename.strategy"
SAME_MOUNT, SAME_TARGET = "SAME_MOUNTPOINT", "SAME_TARGET_URI_ACROSS_MOUNTPOINT"
STRATEGIES = (SAME_MOUNT, SAME_TARGET, "SAME_FILESYSTEM_ACROSS_MOUNTPOINT")
NOT_BUILT = ("linkMerge", "linkNfly", "linkRegex")
OVERLOADING_CLASSES = ("ViewFileSystemOverloadScheme", "ViewDistributedFileSystem")


class Mount(NamedTuple):
    path: str
    """The mount point; `/` for the fallback."""
    target: str
    """The URI as it is configured."""

    def target_path(self, path: str) -> str:
        """Returns where a path below the mount point is in the target's file system."""
        return uris.normalized(f"{uris.file_path(self.target)}/{path.removeprefix(self.path)}")

    def own_trash(self, user: str) -> str:
        return posixpath.join(self.path, ".Trash", user)

    def trash_root(self, target_trash: str, target_home: str, user: str) -> str:
        """Returns a trash within this mount: the target's trash if the mount shows it, or else the
        mount's own. A link to a whole file system does not use the trash in the home directory
        there (ViewFileSystem.getTrashRoot)."""
        top = self.target_path(self.path)
        is_foreign_home = top == "/" and self.path != "/" and is_within(target_trash, target_home)
        if is_foreign_home or not is_within(target_trash, top):
            return self.own_trash(user)
        return uris.normalized(f"{self.path}/{target_trash.removeprefix(top)}")

    @property
    def filesystem(self) -> tuple[str, str]:
        """Returns the scheme and the authority of the target."""
        location = uris.parse(self.target)
        return location.scheme.lower(), location.authority


@dataclass(frozen=True, slots=True)
class MountTable:
    links: Mapping[str, Mount]
    """The links, by mount point."""
    fallback: Mount | None
    home_prefix: str
    rename_strategy: str
    shows_links: bool
    """Whether listings show a mount point as a link, not as its target."""

    @classmethod
    def of_authority(cls, conf: Configuration, authority: str) -> MountTable:
        """Reads the mount table of a URI's authority. Raises ConfigError or NotBuilt."""
        name = authority or str(conf.value("fs.viewfs.mounttable.default.name.key"))
        if conf.get_bool("fs.viewfs.ignore.port.in.mount.table.name"):
            name = name.partition(":")[0]
        prefix = f"{PREFIX}{name}."
        keys = [key for key, _ in conf.set_keys() if key.startswith(prefix)]
        if not keys:
            raise ConfigError(
                f"ViewFs: Cannot initialize: Empty Mount table in config for viewfs://{name}/"
            )
        links: dict[str, Mount] = {}
        fallback = None
        for key in keys:
            entry = key.removeprefix(prefix)
            if entry == "linkFallback":
                fallback = Mount("/", _target(conf, key))
            elif entry != "homedir":
                point = _mount_point(key, entry)
                if point in links:
                    raise ConfigError(f"{key}: the mount table has another link for {point}")
                links[point] = Mount(point, _target(conf, key))
        if "/" in links and (len(links) > 1 or fallback is not None):
            raise ConfigError(f"Mount table {name} has linkMergeSlash, which allows no other link")
        strategy = str(conf.value(STRATEGY_KEY))
        if strategy not in STRATEGIES:
            raise conf.bad_value(STRATEGY_KEY, f"one of {', '.join(STRATEGIES)}")
        home_prefix = uris.normalized(conf.get(f"{prefix}homedir") or "/user")
        shows_links = conf.get_bool("fs.viewfs.mount.links.as.symlinks")
        return cls(links, fallback, home_prefix, strategy, shows_links)

    @property
    def mounts(self) -> list[Mount]:
        """Returns the links and the fallback."""
        return [*self.links.values(), *filter(None, [self.fallback])]

    def link_of(self, path: str) -> Mount | None:
        """Returns the innermost link at or above a path."""
        above = (link for point, link in self.links.items() if is_within(path, point))
        return max(above, key=lambda link: len(link.path), default=None)

    def mount_of(self, path: str) -> Mount | None:
        """Returns the link or the fallback that holds a path; None for the table's directories."""
        return None if self.is_internal(path) else self.link_of(path) or self.fallback

    def is_internal(self, path: str) -> bool:
        """Returns whether a path is a directory that exists only to lead to mount points."""
        return self.link_of(path) is None and (path == "/" or bool(self.links_below(path)))

    def links_below(self, path: str) -> list[Mount]:
        return [link for point, link in sorted(self.links.items()) if is_within(point, path)]

    def entries_of(self, directory: str) -> set[str]:
        """Returns the paths of the mount points and directories in a directory of the table."""
        rests = (link.path.removeprefix(directory) for link in self.links_below(directory))
        return {posixpath.join(directory, rest.lstrip("/").partition("/")[0]) for rest in rests}

    def allows_rename(self, source: Mount, target: Mount) -> bool:
        if self.rename_strategy == SAME_MOUNT:
            return source == target
        if self.rename_strategy == SAME_TARGET:
            return source.target == target.target
        return source.filesystem == target.filesystem


def has_table(conf: Configuration, name: str) -> bool:
    return any(key.startswith(f"{PREFIX}{name}.") for key, _ in conf.set_keys())


def is_within(path: str, directory: str) -> bool:
    return path == directory or path.startswith(f"{directory.rstrip('/')}/")


def _mount_point(key: str, entry: str) -> str:
    kind, _, path = entry.partition(".")
    if entry == "linkMergeSlash":
        return "/"
    if kind in NOT_BUILT:
        raise NotBuilt(
            f"{key}: {kind} is not implemented: use link, linkFallback or linkMergeSlash"
        )
    if kind != "link":
        raise ConfigError(
            f"ViewFs: Cannot initialize: Invalid entry in Mount table in config: {entry}"
        )
    if not path.startswith("/"):
        raise ConfigError(f"ViewFs: Non absolute mount name in config:{path}")
    if uris.normalized(path) == "/":
        raise ConfigError(f"Unexpected mount table link entry '{key}'. Use linkMergeSlash instead!")
    return uris.normalized(path)


def _target(conf: Configuration, key: str) -> str:
    target = conf.get_path(key) or ""
    scheme = uris.parse(target).scheme.lower()
    if not scheme and not target.startswith("/"):
        raise conf.bad_value(key, "a URI such as hdfs://nameservice/data")
    default = uris.default_filesystem(str(conf.value("fs.defaultFS")))
    if (scheme or default.scheme) == "viewfs":
        raise NotBuilt(f"{key}={target}: links into a mount table are not implemented")
    return target


def refuse_overloaded_schemes(conf: Configuration) -> None:
    """Raises NotBuilt if Hadoop would apply a mount table to URIs such as `hdfs://`. Without the
    table, the same path would be another file."""
    keys = [key for key, _ in conf.set_keys()]
    if not any(key.startswith(PREFIX) for key in keys):
        return
    for key in keys:
        if key.startswith("fs.") and key.endswith(".impl"):
            name = (conf.get(key) or "").rpartition(".")[2]
            if name in OVERLOADING_CLASSES:
                raise NotBuilt(f"{key}: {name} is not implemented: use viewfs:// for mount tables")
