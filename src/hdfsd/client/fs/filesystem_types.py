"""Adapter. The interface of the shell's file systems, and the values that they return."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Protocol

from hdfsd.base.errors import HdfsdError
from hdfsd.client.file_checksum import FileChecksum
from hdfsd.client.file_reader import WHOLE, Span


class NotFound(HdfsdError):
    """The path does not exist."""


@dataclass(frozen=True, slots=True)
class FileStatus:
    path: str
    """The absolute path within its file system."""
    is_directory: bool
    length: int
    mode: int
    """The permission bits: the sticky bit, and rwx for owner, group and others."""
    owner: str
    group: str
    modified_ms: int
    accessed_ms: int
    replication: int
    block_size: int
    has_acl: bool
    erasure_coding: str
    """The name of the erasure coding policy, or "" for a replicated file."""
    is_link: bool = False
    """Whether this is a mount point in a listing of viewfs, which is neither a file nor a
    directory."""
    file_id: int = field(default=0, compare=False)
    """The id of the inode, which a rename keeps. Only `hdfs://` and WebHDFS supply it."""
    is_encrypted: bool = field(default=False, compare=False)
    """Whether the path is in an encryption zone. Only `hdfs://` supplies it."""
    is_open: bool = field(default=False, compare=False)
    """Whether a client is writing the file. Only `hdfs://` supplies it, and only with `located`."""
    storage_policy: int = field(default=0, compare=False)
    """The id of the own or inherited storage policy, or 0. Only `hdfs://` supplies it."""
    symlink: bytes = field(default=b"", compare=False)
    """The target of a symbolic link, which old images may hold. Only `hdfs://` supplies it."""

    @property
    def name(self) -> str:
        return self.path.rpartition("/")[2]


@dataclass(frozen=True, slots=True)
class ContentSummary:
    length: int
    file_count: int
    directory_count: int
    quota: int
    space_consumed: int
    space_quota: int
    snapshot_length: int = 0
    snapshot_space_consumed: int = 0
    snapshot_file_count: int = 0
    snapshot_directory_count: int = 0
    erasure_coding: str = ""
    missing_field: str = ""
    """If an old server has sent no figures of snapshots, their name in wire.hadoop_versions."""

    @property
    def usage(self) -> QuotaUsage:
        """Returns the figures that concern quotas."""
        count = self.file_count + self.directory_count
        return QuotaUsage(count, self.quota, self.space_consumed, self.space_quota)


@dataclass(frozen=True, slots=True)
class QuotaUsage:
    count: int
    """The number of files and directories."""
    quota: int
    """The limit on files and directories, or -1 if there is none."""
    space_consumed: int
    space_quota: int
    by_type: Mapping[str, tuple[int, int]] = field(default_factory=dict)
    """The quota and the consumed bytes of each storage type."""


@dataclass(frozen=True, slots=True)
class Capacity:
    total: int
    used: int
    remaining: int


class FileSystem(Protocol):
    """A file system of the shell. Paths are absolute and without `//`. Methods raise HdfsdError,
    and `status` raises NotFound."""

    uri: str
    """The URI of the root, such as `hdfs://nameservice` or `file:///`."""
    home: str

    def status(self, path: str) -> FileStatus: ...
    def children(self, path: str) -> list[FileStatus]: ...
    def read(self, path: str, span: Span = WHOLE) -> Iterator[bytes]: ...
    def length(self, path: str) -> int: ...
    def checksum(self, path: str) -> FileChecksum | None: ...
    def block_hosts(self, path: str) -> list[int]: ...
    def write(self, path: str, chunks: Iterator[bytes], overwrite: bool) -> None: ...
    def append(self, path: str, chunks: Iterator[bytes], new_block: bool) -> None: ...
    def make_directory(self, path: str, mode: int, with_parents: bool) -> None: ...
    def rename(self, source: str, target: str) -> bool: ...
    def move(
        self, source: str, target: str, *, overwrite: bool = False, to_trash: bool = False
    ) -> None:
        """Renames to exactly this name. Raises an error if it exists, unless `overwrite` is set."""
        ...

    def delete(self, path: str, recursive: bool) -> bool: ...
    def truncate(self, path: str, length: int) -> bool:
        """Shortens a file. Returns False if DataNodes have yet to shorten the last block."""
        ...

    def concat(self, target: str, sources: Sequence[str]) -> None: ...
    def may(self, path: str, *, write: bool) -> bool:
        """Returns whether the user may read the path or, with `write`, write to it."""
        ...

    def set_mode(self, path: str, mode: int) -> None: ...
    def set_owner(self, path: str, owner: str | None, group: str | None) -> None: ...
    def set_times(self, path: str, modified_ms: int, accessed_ms: int) -> None:
        """Sets the times of a path. The value -1 leaves a time unchanged."""
        ...

    def set_replication(self, path: str, replication: int) -> bool: ...
    def content_summary(self, path: str) -> ContentSummary: ...
    def quota_usage(self, path: str) -> QuotaUsage: ...


class StoringFileSystem(FileSystem, Protocol):
    """A file system that stores files itself, unlike a mount table."""

    def close(self) -> None: ...
    def capacity(self) -> Capacity: ...
    def trash_root(self, path: str) -> str:
        """Returns the user's trash directory for a path."""
        ...

    def trash_interval_min(self) -> float: ...


def status_or_none(filesystem: FileSystem, path: str) -> FileStatus | None:
    """Returns the status of a path, or None if it does not exist."""
    try:
        return filesystem.status(path)
    except NotFound:
        return None


def must_be_utf8(path: str) -> None:
    """Raises HdfsdError for a path that is not UTF-8. Local names may be any bytes, but HDFS names
    may not."""
    try:
        path.encode()
    except UnicodeEncodeError:
        raise HdfsdError(f"`{ascii(path)[1:-1]}': HDFS has no names that are not UTF-8") from None
