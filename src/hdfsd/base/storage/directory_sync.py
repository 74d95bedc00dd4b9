"""Adapter. Makes the names and small files of a local directory durable, for all daemons."""

from __future__ import annotations

import os


def open_directory(path: str | os.PathLike[str]) -> int:
    return os.open(path or ".", os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)


def sync_directory(path: str | os.PathLike[str]) -> None:
    """Makes the entries of a directory durable."""
    descriptor = open_directory(path)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def write_durably(path: str, data: bytes) -> None:
    """Replaces a small file atomically: after a crash it has either the
    old content or the new one."""
    temporary = path + ".tmp"
    descriptor = os.open(temporary, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o644)
    try:
        while data:  # A full disk may accept only a part, and reports the error at the next write.
            data = data[os.write(descriptor, data) :]
        os.fsync(descriptor)
    finally:
        os.close(descriptor)
    os.replace(temporary, path)
    sync_directory(os.path.dirname(path))
