"""Exact numbers of bytes from chunks of any size."""

from __future__ import annotations

import pytest

from hdfsd.client.fs.formats.byte_source import BLOCK_BYTES_MAX, BadFormat, ByteSource


def test_bytes_are_taken_across_chunks() -> None:
    source = ByteSource([b"ab", b"", b"cdef", b"g"])
    assert (source.take(1), source.take(3), source.tell()) == (b"a", b"bcd", 4)
    assert not source.at_end()
    assert (source.read(9), source.read(9), source.tell()) == (b"efg", b"", 7)
    assert source.at_end()


def test_what_is_missing_or_too_large_is_an_error() -> None:
    with pytest.raises(BadFormat, match="ends 2 bytes too early"):
        ByteSource([b"ab"]).take(4)
    assert ByteSource([b"\0\0\1\0"]).size() == 256
    with pytest.raises(BadFormat, match=f"more than {BLOCK_BYTES_MAX}"):
        ByteSource([b"\xff" * 4]).size()
