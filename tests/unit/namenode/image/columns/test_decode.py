"""Reading the same field of many messages at once."""

from __future__ import annotations

import numpy as np
from hypothesis import given
from hypothesis import strategies as st

from hdfsd.namenode.image.columns.decode import Cursors

TAG = 0x10


def varint(value: int) -> bytes:
    found = bytearray()
    while value > 0x7F:
        found.append(value & 0x7F | 0x80)
        value >>= 7
    return bytes([*found, value])


def cursors(*messages: bytes) -> Cursors:
    ends = np.cumsum([len(message) for message in messages], dtype=np.int64)
    starts = ends - np.array([len(message) for message in messages], np.int64)
    return Cursors(b"before" + b"".join(messages), starts + 6, ends + 6)


@given(st.lists(st.integers(0, 2**49 - 1), min_size=1, max_size=20))
def test_varints_of_every_length(values: list[int]) -> None:
    read = cursors(*(bytes([TAG]) + varint(value) for value in values))
    assert read.varint(TAG).tolist() == values
    assert read.fits.all()
    assert (read.at == read.ends).all()


def test_what_does_not_fit() -> None:
    read = cursors(b"\x10\x05", b"\x18\x05", b"\x10" + varint(2**49), b"\x10")
    read.varint(TAG)
    assert (read.fits & (read.at == read.ends)).tolist() == [True, False, False, False]


def test_texts_and_numbers_of_eight_bytes() -> None:
    read = cursors(*(b"\x0a\x02" + text + b"\x29" + bytes(7) + b"\x01" for text in (b"ab", b"cd")))
    starts, ends = read.text(0x0A)
    assert [(int(s), int(e)) for s, e in zip(starts, ends, strict=True)] == [(8, 10), (21, 23)]
    assert read.fixed64(0x29).tolist() == [1 << 56, 1 << 56]
    assert read.fits.all()


def test_long_constants() -> None:
    constant = b"\xff" * 9 + b"\x01\x18"
    read = cursors(constant, constant[:-1] + b"\x19")
    read.expect(constant)
    assert read.fits.tolist() == [True, False]


def test_some_of_the_messages() -> None:
    read = cursors(b"\x10\x01\x18\x07", b"\x18\x08", b"\x10\x03\x18\x09")
    chosen = np.flatnonzero(read.sees(TAG))
    part = read.some(chosen)
    assert part.varint(TAG).tolist() == [1, 3]
    read.join(chosen, part)
    assert read.varint(0x18).tolist() == [7, 8, 9]


def test_lengths_beyond_the_data_end_nowhere() -> None:
    read = cursors(b"\x0a" + varint(2**48))
    read.text(0x0A)
    read.varint(TAG)
    read.expect(b"abc")
    assert not read.fits.any()
