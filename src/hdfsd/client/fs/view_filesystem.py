"""Adapter. `viewfs://`: passes each request on to the file system that is mounted at its path."""

from __future__ import annotations

import grp
import posixpath
import pwd
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace

from hdfsd.base.errors import AccessControl, FileNotFound, HdfsdError, IOFault
from hdfsd.client.file_checksum import FileChecksum
from hdfsd.client.file_reader import WHOLE, Span
from hdfsd.client.fs.filesystem_types import (
    Capacity,
    ContentSummary,
    FileStatus,
    NotFound,
    QuotaUsage,
    StoringFileSystem,
    status_or_none,
)
from hdfsd.client.fs.mount_table import Mount, MountTable

READING_OPERATIONS = frozenset({"getXAttr", "getXAttrs", "getQuotaUsage", "open"})


class ViewFileSystem:
    """The file system of a mount table. The directories that lead to mount points are read-only.
    Messages name operations as Hadoop's ViewFileSystem does."""

    def __init__(
        self,
        authority: str,
        table: MountTable,
        filesystem_of: Callable[[str], StoringFileSystem],
        user: str,
    ) -> None:
        self.uri = f"viewfs://{authority}/" if authority else "viewfs:/"
        self.home = posixpath.join(table.home_prefix, user)
        self._table = table
        self._filesystem_of = filesystem_of
        self._user = user
        self._created_ms = time.time_ns() // 1_000_000

    def is_mounted(self, path: str) -> bool:
        return self._table.mount_of(path) is not None

    def mounted(self, path: str, operation: str) -> tuple[StoringFileSystem, str]:
        """Returns the file system that holds a path, and the path there."""
        return self._at(self.mount(path, operation), path)

    def mounted_filesystems(self) -> list[StoringFileSystem]:
        return list(dict.fromkeys(self._filesystem_of(one.target) for one in self._table.mounts))

    def entrances_below(self, path: str) -> list[str]:
        """Returns the paths below a directory at which a walk enters a link or the fallback."""
        found = {link.path for link in self._table.links_below(path)} - {path}
        internal = [path] if self._table.is_internal(path) else []
        for directory in internal:
            children = {child.path for child in self.children(directory)}
            internal.extend(filter(self._table.is_internal, children))
            found.update(filter(self.is_mounted, children))
        return sorted(found)

    def trash_in_mount(self, path: str) -> str:
        """Returns the user's trash for a path, as a path of the same mount."""
        mount = self.mount(path, "delete")
        filesystem, there = self._at(mount, path)
        return mount.trash_root(filesystem.trash_root(there), filesystem.home, self._user)

    def trashes_in_mounts(self) -> list[str]:
        """Returns the user's trash at the top of each mount."""
        return [mount.own_trash(self._user) for mount in self._table.mounts]

    def refuse_mount_point(self, path: str, operation: str) -> None:
        """Raises AccessControl for a path that belongs to the table itself."""
        if path in self._table.links or self._table.is_internal(path):
            raise _read_only(operation, self.uri.removesuffix("/") + path)

    def capacities(self, path: str) -> list[tuple[Mount, Capacity]]:
        """Returns the mount that holds a path, or the mounts below it, each with its capacity."""
        table = self._table
        mount = table.mount_of(path)
        mounts = [mount] if mount else table.links_below(path) or filter(None, [table.fallback])
        return [(one, self._filesystem_of(one.target).capacity()) for one in mounts]

    def mount(self, path: str, operation: str) -> Mount:
        """Returns the mount that holds a path, or raises the error of `operation`."""
        mount = self._table.mount_of(path)
        if mount is not None:
            return mount
        if operation in READING_OPERATIONS:
            if not self._table.is_internal(path):
                raise FileNotFound(f"File/Directory does not exist: {path}")
            if operation == "open":
                raise FileNotFound(f"Path is not a file: {path}")
            raise HdfsdError(f"{operation} on path `{path}' is not within a mount point")
        raise _read_only(operation, self.uri.removesuffix("/") + path)

    def _at(self, mount: Mount, path: str) -> tuple[StoringFileSystem, str]:
        return self._filesystem_of(mount.target), mount.target_path(path)

    def status(self, path: str) -> FileStatus:
        if self._table.is_internal(path):
            return self._own_status(path, is_link=False)
        if not self.is_mounted(path):
            raise NotFound(path)
        filesystem, there = self.mounted(path, "getFileStatus")
        return replace(filesystem.status(there), path=path)

    def _own_status(self, path: str, *, is_link: bool) -> FileStatus:
        return FileStatus(
            path=path,
            is_directory=not is_link,
            length=0,
            mode=0o555,
            owner=self._user,
            group=_primary_group(self._user),
            modified_ms=self._created_ms,
            accessed_ms=self._created_ms,
            replication=0,
            block_size=0,
            has_acl=False,
            erasure_coding="",
            is_link=is_link,
        )

    def children(self, path: str) -> list[FileStatus]:
        table = self._table
        if not table.is_internal(path):
            return self._listed(self.mount(path, "open"), path)
        found = {}
        if table.fallback is not None:
            status = status_or_none(*self._at(table.fallback, path))
            if status is not None and status.is_directory:
                found = {child.path: child for child in self._listed(table.fallback, path)}
        for entry in table.entries_of(path):
            if entry in table.links:
                found.pop(entry, None)
                if (status := self.mount_point_status(entry)) is not None:
                    found[entry] = status
            elif entry not in found or not found[entry].is_directory:
                found[entry] = self._own_status(entry, is_link=False)
        return [found[entry] for entry in sorted(found)]

    def mount_point_status(self, path: str) -> FileStatus | None:
        """Returns the entry of a mount point in a listing, or None to leave it out."""
        if self._table.shows_links:
            return self._own_status(path, is_link=True)
        try:
            return self.status(path)
        except NotFound:
            raise FileNotFound(f"File does not exist: {self._table.links[path].target}") from None

    def _listed(self, mount: Mount, path: str) -> list[FileStatus]:
        filesystem, there = self._at(mount, path)
        return [
            replace(child, path=path if child.path == there else posixpath.join(path, child.name))
            for child in filesystem.children(there)
        ]

    def read(self, path: str, span: Span = WHOLE) -> Iterator[bytes]:
        filesystem, there = self.mounted(path, "open")
        return filesystem.read(there, span)

    def length(self, path: str) -> int:
        filesystem, there = self.mounted(path, "open")
        return filesystem.length(there)

    def checksum(self, path: str) -> FileChecksum | None:
        filesystem, there = self.mounted(path, "open")
        return filesystem.checksum(there)

    def block_hosts(self, path: str) -> list[int]:
        filesystem, there = self.mounted(path, "open")
        return filesystem.block_hosts(there)

    def write(self, path: str, chunks: Iterator[bytes], overwrite: bool) -> None:
        filesystem, there = self.mounted(path, "create")
        filesystem.write(there, chunks, overwrite)

    def append(self, path: str, chunks: Iterator[bytes], new_block: bool) -> None:
        filesystem, there = self.mounted(path, "append")
        filesystem.append(there, chunks, new_block)

    def make_directory(self, path: str, mode: int, with_parents: bool) -> None:
        if with_parents and self._table.is_internal(path):
            return
        filesystem, there = self.mounted(path, "mkdirs")
        filesystem.make_directory(there, mode, with_parents)

    def rename(self, source: str, target: str) -> bool:
        filesystem, old, new = self.renamed(source, target)
        return filesystem.rename(old, new)

    def move(
        self, source: str, target: str, *, overwrite: bool = False, to_trash: bool = False
    ) -> None:
        filesystem, old, new = self.renamed(source, target)
        filesystem.move(old, new, overwrite=overwrite, to_trash=to_trash)

    def renamed(self, source: str, target: str) -> tuple[StoringFileSystem, str, str]:
        """Returns the file system of a rename that the table allows, and both paths there."""
        self.refuse_mount_point(source, "rename")
        old, new = self.mount(source, "rename"), self.mount(target, "rename")
        if not self._table.allows_rename(old, new):
            raise IOFault("Renames across Mount points not supported")
        return *self._at(old, source), new.target_path(target)

    def delete(self, path: str, recursive: bool) -> bool:
        self.refuse_mount_point(path, "delete")
        filesystem, there = self.mounted(path, "delete")
        return filesystem.delete(there, recursive)

    def truncate(self, path: str, length: int) -> bool:
        filesystem, there = self.mounted(path, "truncate")
        return filesystem.truncate(there, length)

    def concat(self, target: str, sources: Sequence[str]) -> None:
        raise HdfsdError(
            "`Dest filesystem 'viewfs' doesn't support concat.': Input/output error:"
            " Not implemented by the ViewFileSystem FileSystem implementation"
        )

    def set_mode(self, path: str, mode: int) -> None:
        filesystem, there = self.mounted(path, "setPermission")
        filesystem.set_mode(there, mode)

    def set_owner(self, path: str, owner: str | None, group: str | None) -> None:
        filesystem, there = self.mounted(path, "setOwner")
        filesystem.set_owner(there, owner, group)

    def set_times(self, path: str, modified_ms: int, accessed_ms: int) -> None:
        filesystem, there = self.mounted(path, "setTimes")
        filesystem.set_times(there, modified_ms, accessed_ms)

    def set_replication(self, path: str, replication: int) -> bool:
        filesystem, there = self.mounted(path, "setReplication")
        return filesystem.set_replication(there, replication)

    def may(self, path: str, *, write: bool) -> bool:
        if self._table.is_internal(path):
            return not write
        filesystem, there = self.mounted(path, "open")
        return filesystem.may(there, write=write)

    def content_summary(self, path: str) -> ContentSummary:
        length = files = directories = 0
        waiting = [path]
        while waiting:
            one = waiting.pop()
            if self._table.is_internal(one):
                directories += 1
                waiting += [child.path for child in self.children(one)]
                continue
            filesystem, there = self.mounted(one, "open")
            summary = filesystem.content_summary(there)
            if one == path:
                return summary
            length += summary.length
            files += summary.file_count
            directories += summary.directory_count
        return ContentSummary(length, files, directories, -1, 0, -1)

    def quota_usage(self, path: str) -> QuotaUsage:
        filesystem, there = self.mounted(path, "getQuotaUsage")
        return filesystem.quota_usage(there)


def _read_only(operation: str, path: str) -> AccessControl:
    return AccessControl(
        f"InternalDir of ViewFileSystem is readonly, operation {operation} not permitted on path"
        f" {path}."
    )


def _primary_group(user: str) -> str:
    try:
        return grp.getgrgid(pwd.getpwnam(user).pw_gid).gr_name
    except KeyError:
        return user
