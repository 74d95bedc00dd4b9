"""Every interrupted write counts as torn, and no flipped bit or zeroed sector does."""

from __future__ import annotations

from itertools import product

import pytest

from hdfsd.base.ids import TxId
from hdfsd.journal.editlog import codec, ops
from hdfsd.journal.editlog.segment import header
from hdfsd.journal.editlog.segment_end import SECTOR_BYTES, EndFinder, SegmentEnd, is_torn

SIZE = 6 * SECTOR_BYTES


def frames(*lengths: int) -> bytes:
    made = (codec.encode(ops.DeleteOp("/" + "a" * n, 7), txid) for txid, n in enumerate(lengths, 1))
    return header() + b"".join(made)


def padded(data: bytes) -> bytes:
    return data.ljust(SIZE, b"\xff")


def end_of(data: bytes, known_txid: int | None = None) -> SegmentEnd:
    finder = EndFinder("edits", TxId(1))
    for start in range(0, len(data), 700):
        finder.feed(data[start : start + 700])
    return finder.finish(known_txid)


def flipped(data: bytes, bit: int) -> bytes:
    changed = bytearray(data)
    changed[bit // 8] ^= 1 << bit % 8
    return bytes(changed)


def test_any_subset_of_a_batchs_sectors_is_torn() -> None:
    for synced in range(380, 490):  # Each byte of a head and of a checksum meets a sector's end.
        versions = padded(frames(synced)), padded(frames(synced, 10, 900, 10, 10))
        for arrived in product(versions, repeat=4):
            sectors = (one[n * SECTOR_BYTES :][:SECTOR_BYTES] for n, one in enumerate(arrived))
            data = padded(b"".join(sectors))
            end = end_of(data)
            assert not end.damage
            assert not end.lacks_padding
            assert end.last_txid >= 1
            assert padded(data[: end.offset] + end.torn) == data


def test_a_file_that_is_cut_anywhere_before_its_padding_lacks_it() -> None:
    whole = frames(5, 600, 5)  # Each op ends with the call id -2, which looks like padding.
    assert all(end_of(whole[:size]).lacks_padding for size in range(len(whole) + 1))
    assert not end_of(whole + b"\xff").lacks_padding


def test_a_page_that_was_stored_within_a_write_is_torn() -> None:
    whole = frames(5, 600)
    for size in range(len(frames(5)) + 1, len(whole) - 1):
        end = end_of(padded(whole[:size]))
        assert (end.last_txid, end.damage) == (1, ""), size


def test_a_checksum_that_ends_like_padding_hides_no_flipped_bit() -> None:
    for whole in (frames(5, length) for length in range(1000)):
        if whole[-1].bit_count() >= 7:
            for bit in (*range(8 * len(frames(5)), 8 * len(frames(5, 0))), *range(-32, 0)):
                assert end_of(padded(flipped(whole, bit))).damage, bit


@pytest.mark.parametrize("is_padded", [True, False])
def test_every_flipped_bit_of_an_op_is_damage(is_padded: bool) -> None:
    whole = frames(5, 450, 5, 5)
    for bit in range(8 * len(header()), 8 * len(whole)):
        assert end_of(flipped(padded(whole) if is_padded else whole, bit)).damage, bit


@pytest.mark.parametrize("byte", [8, 11, 12, 30, 600, 1300, -40, -38, -1])
def test_a_value_that_looks_like_padding_hides_no_flipped_bit(byte: int) -> None:
    op = ops.DeleteOp("/a", 7, client_id=b"\xff" * 1600)
    whole = header() + codec.encode(op, 1) + codec.encode(ops.DeleteOp("/b", 7), 2)
    assert end_of(padded(whole)).last_txid == 2
    assert end_of(flipped(padded(whole), 8 * (byte % len(whole)))).damage


@pytest.mark.parametrize("sector", range(3))
def test_a_sector_of_zeros_is_damage(sector: int) -> None:
    data = bytearray(padded(frames(300, 300, 300, 300)))
    data[sector * SECTOR_BYTES : (sector + 1) * SECTOR_BYTES] = bytes(SECTOR_BYTES)
    assert end_of(bytes(data)).damage


def test_zeros_are_a_gap_in_a_file_without_synced_padding() -> None:
    tail = frames(900)[8:SECTOR_BYTES].ljust(SIZE, b"\0")
    assert is_torn(tail, 8, 1, fills=b"\xff\0")
    assert not is_torn(tail, 8, 1)


@pytest.mark.parametrize("data", [b"", header()[:4], header(), padded(b""), padded(header())])
def test_a_segment_whose_start_was_interrupted_is_empty(data: bytes) -> None:
    assert (end_of(data).last_txid, end_of(data).damage) == (None, "")


def test_a_file_must_reach_the_transaction_that_it_is_known_to_have_held() -> None:
    assert end_of(frames(5, 5), 3).damage == "edits ends before txid 3"
    assert end_of(frames(5, 5, 5)[:-3], 3).damage
    assert not end_of(frames(5, 5, 5)[:-3], 2).damage
