"""Signed numbers in unsigned fields."""

from __future__ import annotations

from hypothesis import given
from hypothesis import strategies as st

from hdfsd.protocol.wire.integers import int32, int64, uint32, uint64


def test_limits() -> None:
    assert [int32(n) for n in (0, 2**31 - 1, 2**31, 2**32 - 1)] == [0, 2**31 - 1, -(2**31), -1]
    assert [int64(n) for n in (0, 2**63 - 1, 2**63, 2**64 - 1)] == [0, 2**63 - 1, -(2**63), -1]


@given(st.integers(-(2**31), 2**31 - 1), st.integers(-(2**63), 2**63 - 1))
def test_round_trip(java_int: int, java_long: int) -> None:
    assert 0 <= uint32(java_int) < 2**32
    assert 0 <= uint64(java_long) < 2**64
    assert (int32(uint32(java_int)), int64(uint64(java_long))) == (java_int, java_long)
