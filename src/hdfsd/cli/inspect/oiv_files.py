"""Adapter. The files of `hdfsd oiv`: the image that it reads, and its temporary files.

An image is mapped into memory, not read, so that its size does not matter.
"""

from __future__ import annotations

import shutil
import tempfile
from array import array
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

import numpy as np

from hdfsd.base.errors import CorruptData, StorageError
from hdfsd.namenode.image import sections
from hdfsd.namenode.image.sections import MAGIC, ImageReader
from hdfsd.namenode.image.viewer.inode_numbers import MakeColumn, MemoryColumn, Numbers
from hdfsd.tools.console.local_files import mapped

OLDEST_LAYOUT_VERSION = -52
"""The layout of Hadoop 2.4, whose images were the first in this format. The NameNode needs a later
one."""
OTHER_FILES = (
    (b"\x1f\x8b", "a gzip file: decompress it first"),
    (b"<?xml", "an XML file: -p ReverseXML makes an image of it"),
    (b"\xff\xff\xff", "an edit log, which `hdfsd oev` reads, or an image of Hadoop 2.3 or before"),
)


@contextmanager
def opened_image(path: str) -> Iterator[ImageReader]:
    """Opens an image, decompressing it if necessary. Raises CorruptData or NotBuilt if it can't be
    read."""
    with open(path, "rb") as file, mapped(file) as data:
        if data[: len(MAGIC)] != MAGIC:
            raise CorruptData(path, 0, f"Unrecognized FSImage: {_what_is(data)}")
        reader = ImageReader(data, path, oldest_layout=OLDEST_LAYOUT_VERSION)
        if not reader.codec:
            yield reader
            return
        with tempfile.TemporaryFile(prefix="hdfsd-oiv-") as copy:
            copy.writelines(plain(reader))
            copy.flush()
            with mapped(copy) as data:
                where = f"{path} (decompressed)"
                yield ImageReader(data, where, oldest_layout=OLDEST_LAYOUT_VERSION)


def _what_is(data: bytes) -> str:
    head = data[: len(MAGIC)]
    if not head:
        return "the file is empty"
    # An XML file may have a byte order mark, and the zero bytes of UTF-16 or UTF-32.
    letters = data[:32].replace(b"\0", b"").lstrip(b"\xef\xbb\xbf\xfe\xff")
    for beginning, meaning in OTHER_FILES:
        if head.startswith(beginning) or letters.startswith(beginning):
            return f"this is {meaning}"
    return f"it begins with {head!r}, not with {MAGIC!r}"


class _FileColumn:
    """A column of numbers in a file (image.viewer.inode_numbers)."""

    def __init__(self, path: Path) -> None:
        self._file = path.open("w+b")

    def extend(self, numbers: array[int]) -> None:
        numbers.tofile(self._file)

    def finish(self) -> Numbers:
        with self._file:
            if self._file.tell() == 0:
                return np.empty(0, dtype=np.uint64)
            self._file.flush()
            return np.memmap(self._file, dtype=np.uint64, mode="r+")


@contextmanager
def columns_in(directory: str | None) -> Iterator[MakeColumn]:
    """Yields a function that makes columns. They are files in a new `directory`, which is deleted
    at the end, or in memory if no directory is given."""
    if not directory:
        yield MemoryColumn
        return
    path = Path(directory)
    if path.exists():
        raise StorageError(f"-t {directory}: it exists already; name a directory that does not")
    path.mkdir(parents=True)
    numbers: Callable[[], int] = iter(range(1 << 16)).__next__
    try:
        yield lambda: _FileColumn(path / f"column-{numbers()}")
    finally:
        shutil.rmtree(path)


# --- decompression ---


def plain(reader: ImageReader) -> Iterator[bytes]:
    """Yields the whole image without compression. Raises CorruptData."""
    parts = ((name, reader.decompressed(name)) for name in reader.sections)
    return sections.write(parts, reader.layout_version, sizes=reader.sizes)
