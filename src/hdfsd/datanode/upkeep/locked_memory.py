"""Adapter. Files in memory that the kernel may not page out (mmap, mlock)."""

from __future__ import annotations

import ctypes
import mmap
import os
import resource

PAGE_BYTES = mmap.PAGESIZE
_LIBC = ctypes.CDLL(None, use_errno=True)
_LIBC.mmap.restype = ctypes.c_void_p
_LIBC.mmap.argtypes = [
    ctypes.c_void_p,
    ctypes.c_size_t,
    ctypes.c_int,
    ctypes.c_int,
    ctypes.c_int,
    ctypes.c_long,
]
_LIBC.mlock.argtypes = _LIBC.munmap.argtypes = [ctypes.c_void_p, ctypes.c_size_t]
_MAP_FAILED = ctypes.c_void_p(-1).value


class LockedFile:
    """The first bytes of a file. They stay in memory until `close`, even if the file is deleted."""

    def __init__(self, descriptor: int, length: int) -> None:
        """Reads the bytes, which takes a while. Raises OSError: ENOMEM or EPERM beyond the limit of
        the process."""
        self.length = length
        self._address: int | None = None
        if not length:
            return  # mmap refuses an empty range.
        address = _LIBC.mmap(None, length, mmap.PROT_READ, mmap.MAP_SHARED, descriptor, 0)
        if address == _MAP_FAILED:
            raise _error("mmap")
        if _LIBC.mlock(address, length):
            error = _error("mlock")
            _LIBC.munmap(address, length)
            raise error
        self._address = address

    def close(self) -> None:
        if self._address is not None:
            _LIBC.munmap(self._address, self.length)
            self._address = None


def _error(call: str) -> OSError:
    number = ctypes.get_errno()
    return OSError(number, f"{call}: {os.strerror(number)}")


def memory_limit() -> int | None:
    """Returns how many bytes this process may lock (`ulimit -l`), or None if there is no limit."""
    limit, _ = resource.getrlimit(resource.RLIMIT_MEMLOCK)
    return None if limit == resource.RLIM_INFINITY else limit


def whole_pages(length: int) -> int:
    """Returns the length, rounded up to pages."""
    return -(-length // PAGE_BYTES) * PAGE_BYTES
