"""Data. Java's signed numbers in the unsigned fields of Hadoop's messages."""

from __future__ import annotations

INT64_MAX = (1 << 63) - 1
UINT64_MAX = (1 << 64) - 1


def int32(value: int) -> int:
    """Returns the Java int that was sent as a uint32."""
    return value - (1 << 32) if value >> 31 else value


def int64(value: int) -> int:
    """Returns the Java long that was sent as a uint64."""
    return value - (1 << 64) if value >> 63 else value


def saturated(total: int) -> int:
    """Limits a sum of bytes to the largest Java long, so that it fits into a reply."""
    return min(total, INT64_MAX)


def uint32(value: int) -> int:
    return value & 0xFFFFFFFF


def uint64(value: int) -> int:
    return value & UINT64_MAX
