"""Adapter. Makes the names in a local directory durable, for all kinds of storage."""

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
