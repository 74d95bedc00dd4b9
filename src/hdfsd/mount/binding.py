"""Adapter. Runs `operations` on libfuse 3, through mfusepy.

mfusepy drops the flags of a rename, the descriptor of a truncation and the special values of times,
so these callbacks are replaced.
"""

from __future__ import annotations

import ctypes
import errno
import logging
import os
import time
from collections.abc import Callable
from typing import Any

# mfusepy would prefer libfuse 2, and loads the library when it is imported.
os.environ.setdefault("FUSE_LIBRARY_NAME", "fuse3")

import mfusepy

from hdfsd.base.errors import HdfsdError
from hdfsd.fs.os_errors import os_error
from hdfsd.mount.operations import Operations
from hdfsd.mount.options import MountOptions
from hdfsd.mount.tree import Tree
from hdfsd.mount.users import Users

log = logging.getLogger(__name__)

THREADS_MAX = 64
"""The number of requests that may wait for the cluster at a time."""
RENAME_NOREPLACE = 1
UTIME_NOW, UTIME_OMIT = (1 << 30) - 1, (1 << 30) - 2
CAP_AUTO_INVAL_DATA, CAP_READDIRPLUS = 1 << 12, 1 << 13
_ORDINARY = frozenset(
    (errno.ENOENT, errno.ENODATA, errno.EEXIST, errno.ENOTEMPTY, errno.EXDEV, errno.EPERM)
)
"""The errors that programs provoke all the time. All others are logged with their reasons."""


def serve(
    users: Users, directory: str, options: MountOptions, on_ready: Callable[[], None]
) -> bool:
    """Mounts, and serves until an unmount or a signal. Returns False if open files lost data."""
    tree = Tree(users, lambda: int(mfusepy.fuse_get_context()[0]), options.cache_s)
    operations = Operations(users, tree, options)
    is_mounted = False

    def mounted() -> None:
        nonlocal is_mounted
        is_mounted = True
        on_ready()

    try:
        _Fuse(
            mounted,
            operations,
            directory,
            fsname=users.uri.replace("\\", "\\\\").replace(",", "\\,"),
            subtype="hdfsd",
            attr_timeout=0,
            max_idle_threads=THREADS_MAX,
            # Before libfuse 3.12, the number of threads has no limit and no option.
            max_threads=mfusepy.fuse_version_minor >= 12 and THREADS_MAX,
            # The kernel would tell every user which names another one has found.
            entry_timeout=0 if options.is_shared else options.cache_s,
            **dict.fromkeys(options.flags, True),
        )
    except RuntimeError:
        # libfuse has printed the reason. It also reports the end by a signal in this way.
        if not is_mounted:
            raise HdfsdError(f"{directory} could not be mounted") from None
    return operations.finish_all()


class _Fuse(mfusepy.FUSE):  # type: ignore[misc]
    operations: Operations

    def __init__(self, on_ready: Callable[[], None], *arguments: Any, **options: Any) -> None:
        self._on_ready = on_ready
        super().__init__(*arguments, raw_fi=True, foreground=True, **options)

    def _wrapper(self, callback: Callable[..., int | None], *arguments: Any) -> int:
        """Calls any operation, and returns its result or its negative error number."""
        try:
            return callback(*arguments) or 0
        except (HdfsdError, OSError) as raised:
            path, name = _text(arguments[0] or b""), callback.__name__.removesuffix("_fuse_3")
            error = raised if isinstance(raised, OSError) else os_error(raised, path)
            is_probe = name == "access" or (error.errno == errno.EOPNOTSUPP and "xattr" in name)
            if error.errno not in _ORDINARY and not is_probe:
                log.warning("%s %r: %r", name, path, error.strerror)
            return -(error.errno or errno.EIO)
        except Exception:
            log.exception("%s has failed", callback.__name__)
            return -errno.EIO

    def init_fuse_3(self, connection: Any, config: Any) -> None:
        # The kernel caches no attributes here. So AUTO_INVAL_DATA would cost a request before each
        # read, and READDIRPLUS would fetch attributes in vain.
        connection.contents.want &= ~(CAP_AUTO_INVAL_DATA | CAP_READDIRPLUS)
        self._on_ready()

    def read(self, path: bytes, buffer: Any, size: int, offset: int, info: Any) -> int:
        address, count = ctypes.addressof(buffer.contents), 0
        view = memoryview((ctypes.c_char * size).from_address(address)).cast("B")
        for piece in self.operations.read(_text(path), size, offset, info.contents):
            view[count : count + len(piece)] = piece
            count += len(piece)
        return count

    def rename_fuse_3(self, old: bytes, new: bytes, flags: int) -> None:
        if flags & ~RENAME_NOREPLACE:
            raise OSError(errno.EINVAL, "HDFS can't exchange two names")
        self.operations.rename(_text(old), _text(new), overwrite=not flags)

    def unlink(self, path: bytes) -> None:
        uid, _, pid = mfusepy.fuse_get_context()
        self.operations.unlink(_text(path), is_after_close=uid == pid == 0)

    def truncate_fuse_3(self, path: bytes, length: int, info: Any) -> None:
        self.operations.truncate(_text(path), length, info.contents if info else None)

    def utimens_fuse_3(self, path: bytes, times: Any, info: Any) -> None:
        accessed_ms, modified_ms = map(_time_ms, (times.contents.actime, times.contents.modtime))
        self.operations.utimens(_text(path), accessed_ms, modified_ms)


def _text(path: bytes) -> str:
    return path.decode(errors="surrogateescape")


def _time_ms(spec: Any) -> int:
    if spec.tv_nsec == UTIME_OMIT:
        return -1
    if spec.tv_nsec == UTIME_NOW:
        return time.time_ns() // 1_000_000
    # A time that HDFS can't store is clamped, as Linux does for its own file systems.
    return int(min(max(spec.tv_sec * 1000 + spec.tv_nsec // 1_000_000, 0), (1 << 63) - 1))
