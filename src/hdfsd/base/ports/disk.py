"""Data. Files for storage, with explicit guarantees of order and durability.

Small metadata calls are synchronous. Calls that make something durable are coroutines, so that a
slow disk never blocks the event loop. A crash may lose or tear every byte written after the last
`sync` of that file, and may undo a create after the last `sync_dir` of its directory.
`write_atomic` leaves the old content or the new one, never a mixture, and is durable when it
returns.

Errors: FileNotFoundError, FileExistsError and other OSErrors of the operating system, with the path
in them; DiskFull (an OSError with errno ENOSPC) when there is no space left.
"""

from __future__ import annotations

import errno
from collections.abc import Callable, Iterator
from typing import Protocol

BytesLike = bytes | bytearray | memoryview
DAMAGE_ERRORS = frozenset((errno.EIO, errno.EBADMSG, errno.EUCLEAN, errno.ENODATA, errno.EILSEQ))
"""The errors with which devices and file systems report bad sectors and wrong checksums."""
SPARE_BYTES = 32
"""The longest spare copy. It fits into the inode, so it shares no sector with the content."""


class AppendFile(Protocol):
    """A file that is written at given offsets by one owner."""

    path: str

    def size(self) -> int:
        """Returns the size of the file in bytes, including preallocated space."""
        ...

    def write_at(self, offset: int, data: BytesLike) -> None:
        """Writes all of `data` or raises OSError. The data is not durable until the next sync."""
        ...

    def truncate(self, size: int) -> None: ...

    async def sync(self) -> None:
        """Waits until everything written before this call is durable (fdatasync)."""
        ...

    def sync_now(self) -> bool:
        """Syncs in the calling thread, for disks that are so fast that waiting in another thread
        takes longer.

        Returns False when it did nothing; `sync` is needed then.
        """
        ...

    def close(self) -> None: ...


class ReadFile(Protocol):
    """An open file. It can still be read after it was renamed or removed."""

    path: str
    """The path that the file had when it was opened."""

    def size(self) -> int: ...

    def read_at(self, offset: int, limit: int) -> bytes:
        """Reads at most `limit` bytes from `offset`. The result is empty at the end of the file."""
        ...

    def close(self) -> None: ...


class DiskLock(Protocol):
    def release(self) -> None:
        """Unlocks and removes the lock file."""
        ...


class DirectoryWatch(Protocol):
    """The queue of the coroutines that work below one directory."""

    def waiting_ms(self) -> int:
        """Returns how long the running operation has waited for the disk, or 0."""
        ...

    def give_up(self) -> None:
        """Makes the queued calls raise OSError, and further ones until the disk answers again. The
        queued ones may still take effect."""
        ...


class Disk(Protocol):
    def watch(self, directory: str) -> DirectoryWatch:
        """Gives a directory its own queue, so that it delays no other one if it hangs (R8)."""
        ...

    async def in_thread[T](self, path: str, work: Callable[[], T]) -> T:
        """Runs synchronous calls of this disk off the event loop, in the queue of `path`."""
        ...

    async def create_queued(self, path: str) -> AppendFile:
        """Creates a file like `create`, but no call of it blocks the event loop. Its changes reach
        the operating system a moment later, and a later call raises their errors."""
        ...

    def exists(self, path: str) -> bool: ...

    def is_dir(self, path: str) -> bool: ...

    def list(self, path: str) -> list[str]:
        """Returns the names in a directory, sorted."""
        ...

    def scan(self, path: str) -> Iterator[str]:
        """Yields the names in a directory in any order, while it reads them. A file that is created
        or renamed meanwhile may be left out."""
        ...

    def size(self, path: str) -> int: ...

    def mtime_ms(self, path: str) -> int:
        """Returns the time of the last modification, in milliseconds since 1970."""
        ...

    def read(self, path: str, *, offset: int = 0, limit: int) -> bytes:
        """Reads at most `limit` bytes from `offset`, and fewer at the end of the file."""
        ...

    async def read_uncached(self, path: str, *, offset: int, limit: int) -> bytes:
        """Reads like `read`, but from the device, because the page cache would hide damage. The
        call delays neither the event loop nor the calls that make something durable."""
        ...

    def make_dirs(self, path: str, mode: int = 0o755) -> None:
        """Creates the directory and its parents; does nothing when it exists."""
        ...

    def set_mode(self, path: str, mode: int) -> None: ...

    def create(self, path: str) -> AppendFile:
        """Creates an empty file. Raises FileExistsError."""
        ...

    def open(self, path: str) -> AppendFile:
        """Opens an existing file to continue writing."""
        ...

    def open_to_read(self, path: str) -> ReadFile: ...

    def link(self, source: str, target: str) -> None:
        """Creates a hard link, which is durable after `sync_dir`. Raises FileExistsError."""
        ...

    def keep_spare(self, path: str, data: bytes) -> None:
        """Keeps the first SPARE_BYTES of `data` in an extended attribute of the file, if the file
        system allows that, together with the file's time of modification. `write_atomic` does so by
        itself."""
        ...

    def read_spare(self, path: str) -> bytes:
        """Returns what `keep_spare` has kept, or nothing if that is missing or unreadable."""
        ...

    def spare_mtime_ms(self, path: str) -> int | None:
        """Returns the time of modification that the file had at `keep_spare`, if it is known."""
        ...

    async def write_atomic(self, path: str, data: bytes) -> None:
        """Replaces the content by writing and syncing `<path>.tmp`, renaming it, and syncing the
        directory."""
        ...

    async def rename(self, source: str, target: str) -> None:
        """Renames atomically, replacing the target. The change is durable when the call returns."""
        ...

    async def remove(self, path: str) -> None:
        """Removes a file if it exists. The removal is durable when the call returns."""
        ...

    async def remove_tree(self, path: str) -> None: ...

    async def sync_dir(self, path: str) -> None: ...

    def free_bytes(self, path: str) -> int:
        """Returns the usable space at this path. Raises OSError when nothing can be written (a
        read-only file system, no such directory)."""
        ...

    def lock(self, directory: str) -> DiskLock:
        """Locks `<directory>/in_use.lock`, which holds `<pid>@<host>`. The kernel unlocks it when
        the process ends.

        Raises StorageError naming the holder when another process has it.
        """
        ...
