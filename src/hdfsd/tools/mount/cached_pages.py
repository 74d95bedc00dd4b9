"""Core. Notices when the kernel stores a page whose bytes another client has changed.

The kernel stores a whole page of a mapping even if the program has changed one byte. HDFS does not
tell an append from a truncation with new writes, so only the bytes show that the page is outdated.
"""

from __future__ import annotations

import errno
from collections.abc import Callable
from zlib import crc32

from hdfsd.tools.mount.rules import MAPPED_BYTES_MAX, PAGE_BYTES


class CachedPages:
    """The length and the checksum of each page that the kernel may hold, by the page's offset."""

    def __init__(self, rewrite_bytes_max: int) -> None:
        self._end = max(rewrite_bytes_max, MAPPED_BYTES_MAX)
        self._pages: dict[int, tuple[int, int]] = {}

    def note(self, offset: int, data: bytes) -> None:
        """Records bytes that the kernel has read or written. A page whose first byte is not among
        them is forgotten."""
        self._pages.pop(offset - offset % PAGE_BYTES, None)
        for at in range(-offset % PAGE_BYTES, min(len(data), self._end - offset), PAGE_BYTES):
            page = data[at : at + PAGE_BYTES]
            self._pages[offset + at] = len(page), crc32(page)

    def truncate(self, length: int) -> None:
        for offset, (size, _) in self._pages.copy().items():
            if offset + size > length:
                self._pages.pop(offset, None)

    def require_current(self, offset: int, size: int, read: Callable[[int, int], bytes]) -> None:
        """Raises OSError if a write may be that of outdated pages. `read` takes an offset and a
        size, and returns the file's present bytes."""
        for at in range(offset, offset + size, PAGE_BYTES):
            if (known := self._pages.get(at)) and at + known[0] <= offset + size:
                if crc32(read(at, known[0])) != known[1]:
                    raise OSError(errno.ESTALE, "another client has rewritten these bytes")
