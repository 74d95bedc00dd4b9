"""Adapter. Linux's anonymous files in memory.

A Python that was built for an old C library, such as conda-forge's, has neither `os.memfd_create`
nor the constants of seals, whichever kernel it runs on. So this module has the kernel's numbers.
"""

from __future__ import annotations

import ctypes
import errno
import fcntl
import os

_LIBC = ctypes.CDLL(None, use_errno=True)
_SYSTEM_CALLS = {"x86_64": 319, "aarch64": 279}
"""The number of memfd_create, for which glibc has no function before 2.27."""
_MFD_CLOEXEC, _MFD_ALLOW_SEALING = 1, 2
_F_ADD_SEALS = 1033
_F_SEAL_SEAL, _F_SEAL_SHRINK, _F_SEAL_GROW = 1, 2, 4


def create_memory_file(name: str) -> int:
    """Returns the descriptor of an empty file. Only /proc shows the name. Raises OSError."""
    arguments = name.encode(), _MFD_CLOEXEC | _MFD_ALLOW_SEALING
    if hasattr(_LIBC, "memfd_create"):
        descriptor = _LIBC.memfd_create(*arguments)
    elif call := _SYSTEM_CALLS.get(os.uname().machine):
        descriptor = _LIBC.syscall(ctypes.c_long(call), *arguments)
    else:
        raise OSError(errno.ENOSYS, "the C library has no memfd_create")
    if descriptor < 0:
        number = ctypes.get_errno()
        raise OSError(number, os.strerror(number))
    return int(descriptor)


def seal_size(descriptor: int, size_bytes: int) -> None:
    """Gives a memory file a size that no process can change afterwards. Raises OSError."""
    os.ftruncate(descriptor, size_bytes)
    fcntl.fcntl(descriptor, _F_ADD_SEALS, _F_SEAL_SHRINK | _F_SEAL_GROW | _F_SEAL_SEAL)
