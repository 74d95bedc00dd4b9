"""Writing the same fields of many messages at once."""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from hdfsd.namenode.image.columns.decode import Positions
from hdfsd.namenode.image.columns.encode import (
    Part,
    constant,
    fixed64,
    joined,
    long,
    message,
    number,
    only,
    size_of,
    text,
    varint,
)
from tests.unit.namenode.image.columns.test_decode import cursors
from tests.unit.namenode.image.columns.test_decode import varint as one_varint

pytestmark = pytest.mark.usefixtures("both_twins")
VALUES = st.integers(0, 2**49 - 1)


def compose(
    before: list[Part], texts: Sequence[bytes], after: list[Part]
) -> tuple[bytes, Positions]:
    """Builds length-delimited messages, each from fields, a text and more fields."""
    parts = [*before, text(texts), *after]
    return joined([*number(size_of(parts)), *parts])


def numbers(*values: int) -> np.ndarray:
    return np.array(values, np.uint64)


@given(st.lists(st.tuples(VALUES, st.binary(max_size=300), VALUES), min_size=1, max_size=9))
def test_messages_of_any_length(rows: list[tuple[int, bytes, int]]) -> None:
    before, names, after = zip(*rows, strict=True)
    data, sizes = compose([varint(0x10, numbers(*before))], names, [varint(0x18, numbers(*after))])
    expected = []
    for first, name, last in rows:
        content = b"\x10" + one_varint(first) + name + b"\x18" + one_varint(last)
        expected.append(one_varint(len(content)) + content)
    assert data == b"".join(expected)
    assert sizes.tolist() == list(map(len, expected))


@given(st.lists(st.integers(0, 2**64 - 1), min_size=1, max_size=9))
def test_numbers_of_64_bits_are_written_and_read(values: list[int]) -> None:
    expected = [b"\x10" + one_varint(value) for value in values]
    assert joined(long(0x10, numbers(*values))).data == b"".join(expected)
    read = cursors(*expected)
    assert read.long(0x10).tolist() == values
    assert read.finished().all()


def test_nested_messages_that_some_do_not_have() -> None:
    nested = message(0x32, [varint(0x08, numbers(300, 1)), *constant(2, b"\x50\x07")])
    data, _ = compose([], [b"", b""], only(np.array([True, False]), nested))
    assert data == b"\x07\x32\x05\x08\xac\x02\x50\x07" + b"\x00"


def test_long_constants_and_numbers_of_eight_bytes() -> None:
    data, _ = compose([*constant(1, b"0123456789"), *fixed64(0x29, numbers(1 << 56))], [b"x"], [])
    assert data == b"\x14" + b"0123456789" + b"\x29" + bytes(7) + b"\x01" + b"x"
