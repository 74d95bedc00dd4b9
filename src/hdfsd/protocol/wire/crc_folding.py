"""Core. Combines CRCs by table look-ups, with numpy.

It is loaded when first needed: importing numpy takes longer than most commands run.

CRCs are linear: the CRC of two joined pieces follows from their CRCs and the length of the second.
"""

from __future__ import annotations

import struct
from functools import lru_cache

import numpy as np
from numpy.typing import NDArray

BytesLike = bytes | bytearray | memoryview
CRC_BYTES = 4
GROUP_CHUNKS = 128
"""The number of chunks that are combined at once. A packet from a client has 126."""
FOLDED_CHUNK_BYTES_MAX = 8192
"""Chunks larger than this are combined one by one, because there are few of them."""


def fold(polynomial: int, chunk_bytes: int, crcs: BytesLike) -> int:
    """Returns the CRC of consecutive whole chunks (at most one group), combined from their CRCs."""
    flat, positions = _fold_table(polynomial, chunk_bytes)
    stored = as_array(crcs)
    used = positions[len(positions) - len(stored) :]
    return int(np.bitwise_xor.reduce(flat.take(used + stored)))


def composite(polynomial: int, chunk_bytes: int, crcs: bytes, data_bytes: int) -> int:
    """Returns the CRC of `data_bytes` of data from the CRCs of its chunks."""
    total, whole = 0, data_bytes // chunk_bytes
    if chunk_bytes <= FOLDED_CHUNK_BYTES_MAX:
        group_shift = _shift_rows(polynomial, chunk_bytes * GROUP_CHUNKS)
        head = whole % GROUP_CHUNKS
        total = fold(polynomial, chunk_bytes, crcs[: head * CRC_BYTES]) if head else 0
        for first in range(head, whole, GROUP_CHUNKS):
            part = crcs[first * CRC_BYTES : (first + GROUP_CHUNKS) * CRC_BYTES]
            total = _shifted(group_shift, total) ^ fold(polynomial, chunk_bytes, part)
    else:
        rows = _shift_rows(polynomial, chunk_bytes)
        for (value,) in struct.iter_unpack(">I", crcs[: whole * CRC_BYTES]):
            total = _shifted(rows, total) ^ value
    rest = data_bytes - whole * chunk_bytes
    if rest:
        tail = int.from_bytes(crcs[whole * CRC_BYTES :], "big")
        total = _shifted(_shift_rows(polynomial, rest), total) ^ tail
    return total


def appended(polynomial: int, crc: int, part_crc: bytes, part_bytes: int) -> int:
    """Returns the CRC of data to which a part with this CRC is appended."""
    if not part_bytes:
        return crc
    return _shifted(_shift_rows(polynomial, part_bytes), crc) ^ int.from_bytes(part_crc, "big")


def as_array(data: BytesLike) -> NDArray[np.uint8]:
    return np.frombuffer(data, np.uint8)


@lru_cache(maxsize=8)
def _byte_table(polynomial: int) -> NDArray[np.uint32]:
    """Returns the usual CRC table: what each byte value that is shifted out adds to the
    register."""
    table = np.arange(256, dtype=np.uint32)
    value = np.uint32(polynomial)
    for _ in range(8):
        table = (table >> np.uint32(1)) ^ np.where(table & 1, value, np.uint32(0))
    return table


@lru_cache(maxsize=256)
def _shift_rows(polynomial: int, zero_bytes: int) -> tuple[int, ...]:
    """Returns the value that each of the 32 bits of a CRC contributes after `zero_bytes` zeros are
    appended to the data."""
    if zero_bytes == 1:
        bits = np.uint32(1) << np.arange(32, dtype=np.uint32)
        moved = (bits >> np.uint32(8)) ^ _byte_table(polynomial).take(bits & np.uint32(0xFF))
        return tuple(int(x) for x in moved)
    half = _shift_rows(polynomial, zero_bytes // 2)
    rows = tuple(_shifted(half, x) for x in half)
    if zero_bytes % 2:
        one = _shift_rows(polynomial, 1)
        rows = tuple(_shifted(one, x) for x in rows)
    return rows


def _shifted(rows: tuple[int, ...], crc: int) -> int:
    moved = 0
    for row in rows:
        if crc & 1:
            moved ^= row
        crc >>= 1
    return moved


@lru_cache(maxsize=8)
def _fold_table(polynomial: int, chunk_bytes: int) -> tuple[NDArray[np.uint32], NDArray[np.intp]]:
    """Returns the table for `fold`, and for each stored CRC byte the index where its 256 values
    begin.

    Byte j (big-endian) of a CRC that is followed by k chunks adds `flat[256 * (4k + j) + byte]`;
    the positions are ordered so that an incomplete group uses the last of them.
    """
    values = np.arange(256, dtype=np.uint32)
    table = np.stack([values << np.uint32(24 - 8 * j) for j in range(CRC_BYTES)])
    shift = _byte_shifts(_shift_rows(polynomial, chunk_bytes))
    flat = np.empty((GROUP_CHUNKS, CRC_BYTES, 256), np.uint32)
    for k in range(GROUP_CHUNKS):
        flat[k] = table
        table = _shift_all(shift, table)
    order = np.arange(GROUP_CHUNKS - 1, -1, -1, dtype=np.intp)[:, None] * CRC_BYTES
    positions = ((order + np.arange(CRC_BYTES, dtype=np.intp)) * 256).reshape(-1)
    return flat.reshape(-1), positions


def _byte_shifts(rows: tuple[int, ...]) -> NDArray[np.uint32]:
    """Returns the result of the shift for each value of each byte of a CRC, the lowest byte
    first."""
    values = np.arange(256, dtype=np.uint32)
    shifts = np.zeros((CRC_BYTES, 256), np.uint32)
    for bit, row in enumerate(rows):
        is_set = (values >> np.uint32(bit % 8)) & np.uint32(1)
        shifts[bit // 8] ^= is_set * np.uint32(row)
    return shifts


def _shift_all(shifts: NDArray[np.uint32], crcs: NDArray[np.uint32]) -> NDArray[np.uint32]:
    moved = np.zeros_like(crcs)
    for j in range(CRC_BYTES):
        moved ^= shifts[j].take((crcs >> np.uint32(8 * j)) & np.uint32(0xFF))
    return moved
