"""Adapter. Reads local files of any size without copying them, and replaces them atomically."""

from __future__ import annotations

import hashlib
import mmap
import os
import re
import shutil
import tempfile
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import BinaryIO, cast

from hdfsd.base.errors import CorruptData
from hdfsd.journal.editlog.files import md5_name, parse_image

_MD5_BYTES_MAX = 4096


@contextmanager
def mapped(file: BinaryIO) -> Iterator[bytes]:
    """Maps the file instead of reading it: slices of the mapping are bytes. A pipe is copied to
    a temporary file first."""
    if not file.seekable():
        with tempfile.TemporaryFile(prefix="hdfsd-") as copy:
            shutil.copyfileobj(file, copy)
            with mapped(copy) as copied:
                yield copied
        return
    if file.seek(0, os.SEEK_END) == 0:
        yield b""
        return
    data = mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ)
    try:
        yield cast(bytes, data)
    finally:
        data.close()


def check_digest(path: str) -> None:
    """Raises CorruptData if an image has an .md5 file without its digest."""
    side = md5_name(path)
    if not os.path.isfile(side):
        return
    with open(side, "rb") as file:
        text = file.read(_MD5_BYTES_MAX).replace(b"\0", b"")  # UTF-16 has these zero bytes.
    if (stored := re.search(rb"\b[0-9a-f]{32}\b", text.lower())) is None:
        raise CorruptData(side, None, "it contains no MD5 digest; correct or remove it")
    with open(path, "rb") as file:
        digest = hashlib.file_digest(file, lambda: hashlib.md5(usedforsecurity=False))
    if digest.hexdigest() != stored[0].decode():
        raise CorruptData(path, None, "its MD5 digest differs from the .md5 file")


@contextmanager
def replaced(path: str) -> Iterator[BinaryIO]:
    """Opens a temporary file that replaces `path` once it is complete. Pipes and devices are
    written directly."""
    target = os.path.realpath(path)
    if os.path.exists(target) and not os.path.isfile(target):
        with open(target, "wb") as file:
            yield file
        return
    temporary = f"{target}.tmp-{os.getpid()}"
    try:
        with open(temporary, "xb") as file:
            yield file
        if os.path.exists(target):
            shutil.copymode(target, temporary)
        os.replace(temporary, target)
    finally:
        Path(temporary).unlink(missing_ok=True)


def images_in(directories: Iterable[Path]) -> list[Path]:
    """Returns the complete images in those of the directories that exist, the newest first."""
    return [path for _, path in images_with_txids(directories)]


def images_with_txids(directories: Iterable[Path]) -> list[tuple[int, Path]]:
    """Works like `images_in`, and gives the last transaction of each image too."""
    found = []
    for directory in directories:
        with suppress(FileNotFoundError):
            found += [(parse_image(path.name), path) for path in directory.iterdir()]
    images = ((one.txid, path) for one, path in found if one and one.kind == "fsimage")
    return sorted(images, reverse=True)
