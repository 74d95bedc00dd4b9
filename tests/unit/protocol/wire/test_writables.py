from __future__ import annotations

from collections.abc import Callable
from typing import Any

import pytest

from hdfsd.protocol.wire import writables

LONG = "é" * 100
VALUES = [
    (writables.read_vlong, writables.write_vlong, 1 << 40, "8a010000000000"),
    (writables.read_vlong, writables.write_vlong, -113, "8770"),
    (writables.read_bytes, writables.write_bytes, b"ab", "026162"),
    (writables.read_text, writables.write_text, LONG, "8fc8" + "c3a9" * 100),
    (writables.read_delimited, writables.write_delimited, b"a" * 200, "c801" + "61" * 200),
]


@pytest.mark.parametrize(("read", "write", "value", "encoded"), VALUES)
def test_values_have_hadoops_bytes_and_no_part_of_them_is_a_value(
    read: Callable[[bytes, int], Any], write: Callable[[Any], bytes], value: Any, encoded: str
) -> None:
    data = bytes.fromhex(encoded)
    assert write(value) == data
    assert read(b"x" + data + b"y", 1) == (value, 1 + len(data))
    for length in range(len(data)):
        with pytest.raises(ValueError, match=r"missing|cut short|are announced"):
            read(data[:length], 0)


@pytest.mark.parametrize(("size", "cause"), [(-1, "invalid length"), (1 << 31, "32-bit")])
def test_impossible_lengths_are_refused(size: int, cause: str) -> None:
    with pytest.raises(ValueError, match=cause):
        writables.read_bytes(writables.write_vlong(size), 0)
