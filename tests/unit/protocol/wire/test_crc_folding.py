"""CRCs of joined pieces, compared with the CRC over all bytes."""

from __future__ import annotations

import random
import struct
import zlib

import google_crc32c
import pytest

from hdfsd.protocol.wire import crc_folding
from hdfsd.protocol.wire.checksum import ChecksumType, ChunkChecksum

CRC32, CRC32C = 0xEDB88320, 0x82F63B78
KINDS = pytest.mark.parametrize(
    ("polynomial", "crc"), [(CRC32, zlib.crc32), (CRC32C, google_crc32c.value)]
)


def chunks_of(size: int, count: int) -> list[bytes]:
    dice = random.Random(size * count)
    return [dice.randbytes(size) for _ in range(count)]


@KINDS
@pytest.mark.parametrize(("size", "count"), [(512, 1), (512, 7), (512, 128), (4096, 3)])
def test_fold(polynomial: int, crc: object, size: int, count: int) -> None:
    assert callable(crc)
    chunks = chunks_of(size, count)
    crcs = b"".join(struct.pack(">I", crc(chunk)) for chunk in chunks)
    assert crc_folding.fold(polynomial, size, crcs) == crc(b"".join(chunks))


@KINDS
@pytest.mark.parametrize(("size", "count", "rest"), [(512, 300, 0), (512, 5, 17), (16384, 3, 1)])
def test_composite(polynomial: int, crc: object, size: int, count: int, rest: int) -> None:
    assert callable(crc)
    data = b"".join(chunks_of(size, count)) + b"x" * rest
    parts = [data[start : start + size] for start in range(0, len(data), size)]
    crcs = b"".join(struct.pack(">I", crc(part)) for part in parts)
    assert crc_folding.composite(polynomial, size, crcs, len(data)) == crc(data)


@pytest.mark.parametrize("size", [30_000, 64_512, 200_001])
@pytest.mark.parametrize("kind", [ChecksumType.CRC32, ChecksumType.CRC32C])
def test_a_bad_byte_is_found_in_any_amount_of_data(kind: ChecksumType, size: int) -> None:
    """Small pieces are checked chunk by chunk, larger ones by folding."""
    checksum = ChunkChecksum(kind, 512)
    data = bytearray(random.Random(size).randbytes(size))
    crcs = checksum.crcs(bytes(data))
    assert checksum.first_mismatch(memoryview(data), crcs) is None
    for position in (0, size // 2, size - 1):
        data[position] ^= 1
        assert checksum.first_mismatch(memoryview(data), crcs) == position // 512
        data[position] ^= 1
