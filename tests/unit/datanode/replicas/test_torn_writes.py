"""Torn chunks keep their synced bytes, and a flipped bit never passes for a torn write."""

from __future__ import annotations

import random

import pytest

from hdfsd.base.ids import BlockId, GenStamp
from hdfsd.datanode.replicas.replica import Replica
from hdfsd.datanode.replicas.torn_writes import VerifiedPrefix, damage_of, is_unwritten, judge_chunk
from hdfsd.protocol.wire.checksum import ChecksumType, ChunkChecksum
from hdfsd.protocol.wire.replica_state import ReplicaState

CRC = ChunkChecksum()
CHUNK = bytes(byte | 3 for byte in random.Random(1).randbytes(512))
SPLIT = 126 * 512
"""The first chunk whose checksum lies in two sectors."""
S = ReplicaState


@pytest.mark.parametrize(
    ("chunk", "stored", "kept"),
    [
        (CHUNK, CRC.crcs(CHUNK[:160]), 160),
        (CHUNK[:160] + bytes(352), CRC.crcs(CHUNK[:160]), 160),
        (CHUNK, bytes(4), 0),
        (bytes(512), CRC.crcs(CHUNK), 0),
        (CHUNK[:160], CRC.crcs(CHUNK), 0),
        (CHUNK[:160] + bytes(1), CRC.crcs(CHUNK[:160] + b" "), 0),
    ],
    ids=["old sum", "new size", "no sum", "hole", "old size", "one unwritten bit"],
)
def test_torn_chunks(chunk: bytes, stored: bytes, kept: int) -> None:
    assert judge_chunk(CRC, 1024, chunk, stored) == VerifiedPrefix(1024 + kept)


@pytest.mark.parametrize(("first", "rest"), [(160, 400), (400, 160), (160, 512)])
def test_a_checksum_in_two_sectors_may_be_half_overwritten(first: int, rest: int) -> None:
    stored = CRC.crcs(CHUNK[:first])[:1] + CRC.crcs(CHUNK[:rest])[1:]
    assert judge_chunk(CRC, SPLIT, CHUNK, stored) == VerifiedPrefix(SPLIT + rest, "", (SPLIT,))
    assert judge_chunk(CRC, 0, CHUNK, stored).damage


@pytest.mark.parametrize("kind", [ChecksumType.CRC32, ChecksumType.CRC32C])
def test_every_flipped_bit_of_an_incomplete_chunk_is_damage(kind: ChecksumType) -> None:
    checksum, chunk = ChunkChecksum(kind), CHUNK[:20] + bytes(5)
    for bit in range(8 * (len(chunk) + 4)):
        both = bytearray(chunk + checksum.crcs(chunk))
        both[bit // 8] ^= 1 << bit % 8
        assert judge_chunk(checksum, 0, bytes(both[:-4]), bytes(both[-4:])).damage


def test_a_zeroed_header_before_checksums_was_written() -> None:
    assert all(map(is_unwritten, (b"", b"\0\1", bytes(512))))
    assert not is_unwritten(bytes(7) + CRC.crcs(CHUNK))


@pytest.mark.parametrize(
    ("state", "prefix", "known", "sync_on_close", "is_damaged"),
    [
        (S.RBW, VerifiedPrefix(512, "bad"), 0, False, False),
        (S.RBW, VerifiedPrefix(0), 0, False, True),
        (S.RWR, VerifiedPrefix(512), 0, False, True),
        (S.FINALIZED, VerifiedPrefix(512), 100, False, False),
        (S.FINALIZED, VerifiedPrefix(512), 100, True, True),
        (S.FINALIZED, VerifiedPrefix(512), 1024, False, True),
        (S.FINALIZED, VerifiedPrefix(512, "bad"), 100, False, True),
    ],
)
def test_which_replicas_may_offer_less_than_they_had(
    state: S, prefix: VerifiedPrefix, known: int, sync_on_close: bool, is_damaged: bool
) -> None:
    replica = Replica(BlockId(1), GenStamp(1), state, 1024, 512, "")
    assert bool(damage_of(replica, prefix, known, sync_on_close=sync_on_close)) is is_damaged
