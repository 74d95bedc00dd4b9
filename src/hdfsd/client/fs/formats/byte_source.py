"""Core. Takes exact numbers of bytes from chunks of any size, for the readers of file formats."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from hdfsd.base.errors import HdfsdError

SIZE_BYTES = 4
BLOCK_BYTES_MAX = 1 << 30
HELD_BYTES_MAX = 1 << 27
"""The largest part of a file that is read into memory as a whole."""
PIECE_BYTES = 1 << 16
"""The approximate size of the pieces in which all other data is converted."""


class BadFormat(HdfsdError):
    """A file does not have the format that its name or its first bytes promise."""


def check_held(count: int) -> None:
    """Raises BadFormat unless this many bytes may be in memory at once."""
    if count < 0:
        raise BadFormat(f"invalid length {count} (expected at least 0)")
    if count > HELD_BYTES_MAX:
        raise BadFormat(
            f"a part of {count} bytes must be read as a whole; the limit is {HELD_BYTES_MAX}"
        )


class ByteSource:
    def __init__(self, chunks: Iterable[bytes]) -> None:
        self._chunks = iter(chunks)
        self._chunk = b""
        self._used = 0
        self._taken = 0

    def at_end(self) -> bool:
        """Returns whether no byte is left."""
        while self._used == len(self._chunk):
            chunk = next(self._chunks, None)
            if chunk is None:
                return True
            self._chunk, self._used = chunk, 0
        return False

    def read(self, count: int) -> bytes:
        """Returns the next `count` bytes, or fewer at the end of the data."""
        parts = []
        while count > 0 and not self.at_end():
            part = self._chunk[self._used : self._used + count]
            self._used += len(part)
            self._taken += len(part)
            count -= len(part)
            parts.append(part)
        return parts[0] if len(parts) == 1 else b"".join(parts)

    def tell(self) -> int:
        """Returns how many bytes have been taken."""
        return self._taken

    def byte(self) -> int:
        """Returns the next byte. Raises BadFormat at the end of the data."""
        if self._used == len(self._chunk) and self.at_end():
            raise _too_early(1)
        self._used += 1
        self._taken += 1
        return self._chunk[self._used - 1]

    def take(self, count: int) -> bytes:
        """Returns the next `count` bytes. Raises BadFormat if there are fewer, or too many to
        hold."""
        check_held(count)
        data = self.read(count)
        if len(data) < count:
            raise _too_early(count - len(data))
        return data

    def pieces(self, count: int) -> Iterator[bytes]:
        """Yields the next `count` bytes. Raises BadFormat if there are fewer."""
        if count < 0:
            raise BadFormat(f"invalid length {count} (expected at least 0)")
        while count:
            piece = self.read(min(count, PIECE_BYTES))
            if not piece:
                raise _too_early(count)
            count -= len(piece)
            yield piece

    def skip_rest(self) -> None:
        """Reads to the end, so that the producer of the chunks checks all of its input."""
        while self.read(PIECE_BYTES):
            pass

    def size(self) -> int:
        """Reads the four-byte size that precedes some data."""
        size = int.from_bytes(self.take(SIZE_BYTES), "big")
        if size > BLOCK_BYTES_MAX:
            raise BadFormat(f"a size of {size} bytes is more than {BLOCK_BYTES_MAX}")
        return size


def _too_early(missing: int) -> BadFormat:
    return BadFormat(f"the data ends {missing} bytes too early")
