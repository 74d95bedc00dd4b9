"""The tail of a journal in memory, against a plain list of transactions."""

from __future__ import annotations

import struct

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from hdfsd.base.errors import EditsCacheMiss
from hdfsd.base.ids import TxId
from hdfsd.journal.editlog.codec import LAYOUT_WITH_LENGTH
from hdfsd.journal.node.cache import READERS_MAX, EditsCache, SharedLimit
from hdfsd.journal.node.effects import Append
from tests.support.edit_frames import frame

HEADER = bytes.fromhex("ffffffbd00000000")


def run(first: int, last: int) -> Append:
    data = b"".join(frame(txid) for txid in range(first, last + 1))
    return Append(TxId(first), TxId(last), data)


@settings(derandomize=True, deadline=None, max_examples=200)
@given(st.lists(st.integers(1, 5), min_size=1, max_size=12), st.integers(1, 40), st.integers(1, 12))
def test_against_a_list(counts: list[int], since: int, max_txns: int) -> None:
    cache = EditsCache(17 * 20)
    last = 0
    batches: list[range] = []
    for count in counts:
        cache.store(run(last + 1, last + count), -67)
        batches.append(range(last + 1, last + count + 1))
        last += count
    kept = list(batches)
    while sum(len(batch) for batch in kept) > 20:
        kept.pop(0)
    have = [txid for batch in kept for txid in batch]
    assert cache.size_bytes == 17 * len(have)
    if since not in have:
        with pytest.raises(EditsCacheMiss):
            cache.retrieve(TxId(since), max_txns)
        return
    wanted = [txid for txid in have if txid >= since][:max_txns]
    expected = HEADER + b"".join(map(frame, wanted))
    assert cache.retrieve(TxId(since), max_txns) == (len(wanted), expected)


def test_what_all_tailers_have_read_is_dropped_early() -> None:
    cache = EditsCache(17 * 20, kept_bytes=17 * 3)
    for txid in range(1, 16):
        cache.store(run(txid, txid), -67)
    assert cache.first_txid == 1, "no tailer is known"
    cache.note_position(b"slow", TxId(4))
    cache.note_position(b"fast", TxId(16))
    assert cache.first_txid == 4
    for txid in range(16, 25):
        cache.store(run(txid, txid), -67)
    cache.note_position(b"fast", TxId(20))
    assert cache.first_txid == 20, "the slow one is behind the cache"
    cache.note_position(b"fast", TxId(25))
    assert cache.first_txid == 22


def test_misses_say_what_is_there() -> None:
    cache = EditsCache(1000)
    with pytest.raises(EditsCacheMiss, match="Cache is empty"):
        cache.retrieve(TxId(1), 1)
    cache.store(run(5, 7), -67)
    with pytest.raises(EditsCacheMiss, match="Oldest txn ID available in the cache is 5"):
        cache.retrieve(TxId(4), 1)
    with pytest.raises(EditsCacheMiss, match="Newest txn ID available in the cache is 7"):
        cache.retrieve(TxId(8), 1)
    cache.clear()
    with pytest.raises(EditsCacheMiss, match="Cache is empty"):
        cache.retrieve(TxId(5), 1)


@pytest.mark.parametrize(("first", "layout_version"), [(9, -67), (7, -67), (8, -66)])
def test_a_gap_or_another_layout_clears_the_cache(first: int, layout_version: int) -> None:
    cache = EditsCache(1000)
    cache.store(run(5, 7), -67)
    cache.store(run(first, first), layout_version)
    with pytest.raises(EditsCacheMiss):
        cache.retrieve(TxId(5), 9)
    count, data = cache.retrieve(TxId(first), 9)
    assert (count, data[:4]) == (1, struct.pack(">i", layout_version))


def test_a_batch_above_the_capacity_is_not_kept() -> None:
    cache = EditsCache(40)
    cache.store(run(1, 3), -67)
    assert cache.size_bytes == 0


def test_what_a_segment_started_anew_replaces_is_dropped() -> None:
    cache = EditsCache(1000)
    for first, last in ((5, 6), (7, 7), (8, 9)):
        cache.store(run(first, last), -67)
    cache.drop_from(TxId(7))
    assert (cache.retrieve(TxId(5), 9)[0], cache.size_bytes) == (2, len(run(5, 6).data))
    cache.drop_from(TxId(7))
    assert cache.retrieve(TxId(6), 9)[0] == 1


def test_small_batches_are_kept_as_few() -> None:
    cache = EditsCache(1 << 20)
    for txid in range(1, 1001):
        cache.store(run(txid, txid), -67)
    assert len(cache._runs) < 10
    assert cache.size_bytes == 17_000
    assert cache.retrieve(TxId(500), 3) == (3, HEADER + run(500, 502).data)
    # A new segment starts in the middle of a joined run.
    cache.drop_from(TxId(700))
    assert cache.size_bytes == 17 * 699
    assert cache.retrieve(TxId(690), 100) == (10, HEADER + run(690, 699).data)
    cache.store(run(700, 701), -67)
    assert cache.retrieve(TxId(699), 9) == (3, HEADER + run(699, 701).data)


def test_the_last_writer_keeps_most_of_the_shared_limit() -> None:
    shared_limit = SharedLimit(17 * 30)
    first, second, third = (EditsCache(17 * 20, shared_limit) for _ in range(3))

    def fill(cache: EditsCache, last: int) -> None:
        for txid in range(1, last + 1):
            cache.store(run(txid, txid), -67)
            assert first.size_bytes + second.size_bytes + third.size_bytes <= 17 * 30

    fill(first, 15)
    fill(second, 20)
    assert (first.first_txid, second.first_txid) == (6, 1)
    fill(third, 5)
    assert (first.first_txid, second.first_txid, third.first_txid) == (11, 1, 1)
    first.clear()
    fill(third, 12)
    assert (first.size_bytes, second.first_txid, third.first_txid) == (0, 3, 1)


@pytest.mark.parametrize(
    ("capacity", "count"), [(17 * 256, 1), (51 * 256 + 255, 3), (52 * 256, 4), (1 << 30, 241)]
)
def test_a_small_share_of_the_cache_is_dropped_at_a_time(capacity: int, count: int) -> None:
    cache = EditsCache(capacity)
    for txid in range(300, 302 + 2 * count):
        cache.store(run(txid, txid), -67)
    assert [cache.drop_oldest() for _ in range(2)] == [17 * count] * 2
    assert cache.first_txid == 300 + 2 * count


@pytest.mark.parametrize("others", [READERS_MAX - 1, READERS_MAX])
def test_the_tailer_that_was_silent_longest_is_forgotten(others: int) -> None:
    cache = EditsCache(1000, kept_bytes=0)
    for txid in (1, 2):
        cache.store(run(txid, txid), -67)
    cache.note_position(b"silent", TxId(1))
    for number in range(others):
        cache.note_position(b"%d" % number, TxId(2))
    assert cache.first_txid == (2 if others == READERS_MAX else 1)


@pytest.mark.parametrize(("limit", "first"), [(50, 2), (51, 1), (52, 1)])
def test_the_shared_limit_binds_a_single_cache_too(limit: int, first: int) -> None:
    cache = EditsCache(1000, SharedLimit(limit))
    for txid in (1, 2, 3):
        cache.store(run(txid, txid), -67)
    assert cache.first_txid == first


@pytest.mark.parametrize("start", range(4, 14))
def test_a_segment_may_start_again_anywhere_in_the_cache(start: int) -> None:
    cache = EditsCache(1000)
    for first, last in ((3, 6), (7, 7), (8, 12)):
        cache.store(run(first, last), -67)
    cache.drop_from(TxId(start))
    assert cache.retrieve(TxId(3), 99) == (start - 3, HEADER + run(3, start - 1).data)
    with pytest.raises(EditsCacheMiss, match=f"containing {start - 3} transactions"):
        cache.retrieve(TxId(2), 1)
    cache.drop_from(TxId(3))
    assert (cache.first_txid, cache.size_bytes) == (0, 0)


@pytest.mark.parametrize(("more", "count"), [(-1, 2), (0, 2), (1, 1)])
def test_batches_are_joined_only_if_their_layout_has_lengths(more: int, count: int) -> None:
    cache = EditsCache(1 << 20)
    for txid in (1, 2):
        cache.store(run(txid, txid), LAYOUT_WITH_LENGTH + more)
    assert cache.drop_oldest() == 17 * count


def test_a_batch_stays_while_a_tailer_needs_a_part_of_it() -> None:
    cache = EditsCache(1000, kept_bytes=0)
    cache.store(run(3, 6), -67)
    for since in range(1, 8):
        cache.note_position(b"standby", TxId(since))
        assert cache.first_txid == (3 if since <= 6 else 0)
