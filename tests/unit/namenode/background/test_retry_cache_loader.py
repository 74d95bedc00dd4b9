"""How far back the journal is read for calls that are older than the image."""

from __future__ import annotations

import asyncio
from types import SimpleNamespace
from typing import Any

import pytest

from hdfsd.base.errors import CorruptData, InvariantBroken, QuorumLost
from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION, TxId
from hdfsd.base.ports.journal import EditsChunk, SegmentInfo
from hdfsd.journal.editlog import codec
from hdfsd.journal.editlog.ops import DeleteOp, EditOp, SetPermissionsOp, StartLogSegmentOp, TimesOp
from hdfsd.journal.editlog.receipts import Outcome, Receipt
from hdfsd.namenode.background.retry_cache_loader import RecentCalls, load_recent_calls
from hdfsd.namenode.state.state import NameNodeState
from tests.support.fakes.small_namenode import CLIENT, new_state, settings
from tests.support.sizes import SetSizes
from tests.unit.journal.editlog.test_receipts import op_of

LAST = 100


class Reader:
    """A journal with one deletion per second that returns a few transactions at a time."""

    def __init__(self, purged: int = 0) -> None:
        self.purged = purged
        self.asked: list[tuple[int, int]] = []
        self.error: Exception | None = None
        self.errors_left = 0
        """Number of calls that raise `error`; 0: all of them."""
        self.is_reachable = True

    async def newest_txid(self) -> TxId:
        if not self.is_reachable:
            raise QuorumLost("newest_txid", {})
        return TxId(LAST)

    def op(self, txid: int) -> EditOp:
        if txid % 10 == 1:
            return TimesOp("/f", 7, 7)  # Clients set these times, so they do not show the op's age.
        return DeleteOp(f"/{txid}", 1000 * txid, CLIENT, txid)

    async def edits(self, since_txid: TxId, max_txns: int = 5000) -> EditsChunk:
        self.asked.append((since_txid, max_txns))
        if self.error is not None:
            error = self.error
            self.errors_left -= 1
            if not self.errors_left:
                self.error = None
            raise error
        if since_txid <= self.purged:
            raise CorruptData("the journal", None, "it has only later transactions")
        txids = range(since_txid, min(since_txid + min(max_txns, 7), LAST + 1))
        data = b"".join(codec.encode(self.op(txid), txid) for txid in txids)
        return EditsChunk(since_txid, len(txids), data, NAMENODE_LAYOUT_VERSION)


def look_back(
    set_sizes: SetSizes, reader: Any, since_s: int, last: int = LAST
) -> tuple[NameNodeState, int]:
    set_sizes(recalled_txns=10)
    state = new_state(settings(ha=True))
    state.applied_txid = TxId(last)
    work = load_recent_calls(state, reader, since_wall_ms=since_s * 1000, now_ms=5)
    return state, asyncio.run(work)


def known(state: NameNodeState) -> list[int]:
    return [n for n in range(1, LAST + 1) if state.retry.find(CLIENT, n, 5) is not None]


def calls_from(first: int) -> list[int]:
    return [txid for txid in range(first, LAST + 1) if txid % 10 != 1]


@pytest.mark.parametrize(
    ("since_s", "first"), [(99, 91), (93, 91), (92, 81), (81, 61), (60, 21), (5, 1), (0, 1)]
)
def test_it_reads_back_until_what_it_finds_is_old_enough(
    set_sizes: SetSizes, since_s: int, first: int
) -> None:
    state, count = look_back(set_sizes, Reader(), since_s)
    assert count == LAST + 1 - first
    assert known(state) == calls_from(first)


@pytest.mark.parametrize("purged", [1, 2, 50, 75, 89, 90, 91, 98, 99, 100])
def test_what_is_purged_is_passed_over_and_nothing_else(set_sizes: SetSizes, purged: int) -> None:
    state, count = look_back(set_sizes, Reader(purged=purged), 0)
    assert count == LAST - purged
    assert known(state) == calls_from(purged + 1)


def test_missing_transactions_are_skipped(set_sizes: SetSizes) -> None:
    reader = Reader()
    reader.error = QuorumLost("edits", {})
    state, count = look_back(set_sizes, reader, 0)
    assert (count, known(state)) == (0, [])


def test_a_journal_that_failed_is_read_again(set_sizes: SetSizes) -> None:
    reader = Reader()
    reader.error, reader.errors_left = QuorumLost("edits", {}), 1
    assert look_back(set_sizes, reader, 0)[1] == LAST
    reader.error, reader.errors_left, reader.is_reachable = QuorumLost("edits", {}), 1, False
    with pytest.raises(QuorumLost):
        look_back(set_sizes, reader, 0)


@pytest.mark.parametrize(
    ("error", "takeover_ms", "is_read_again"),
    [
        (QuorumLost("edits", {}), 5, True),
        (QuorumLost("edits", {}), 1_000, False),
        (CorruptData("the journal", None, "purged"), 5, False),
    ],
    ids=["unreadable", "expired", "purged"],
)
def test_a_takeover_reads_only_what_was_unreadable_and_has_not_expired(
    error: Exception, takeover_ms: int, is_read_again: bool
) -> None:
    reader, state = Reader(), new_state(settings(ha=True))
    clock = SimpleNamespace(now_ms=lambda: 0, wall_ms=lambda: 0)
    calls = RecentCalls(state, clock, life_ms=1_000)
    state.applied_txid, reader.error = TxId(LAST), error
    asyncio.run(calls.restore(reader, is_recovered=False))

    state.applied_txid, reader.error, clock.now_ms = TxId(LAST + 5), None, lambda: takeover_ms
    asyncio.run(calls.restore(reader, is_recovered=False))
    assert known(state) == []
    asyncio.run(calls.restore(reader, is_recovered=True))
    assert known(state) == (calls_from(1) if is_read_again else [])


def test_a_broken_promise_is_told(set_sizes: SetSizes) -> None:
    reader = Reader()
    reader.error = InvariantBroken("P3: no")
    with pytest.raises(InvariantBroken):
        look_back(set_sizes, reader, 0)


def test_there_may_be_nothing_before_the_image(set_sizes: SetSizes) -> None:
    reader = Reader()
    assert look_back(set_sizes, reader, 0, last=0)[1] == 0
    assert reader.asked == []


@pytest.mark.parametrize(("age_ms", "segments"), [(None, 32), (700_000, 8), (0, 200)])
def test_few_small_segments_are_read_unless_they_are_recent(
    age_ms: int | None, segments: int
) -> None:
    asked: list[TxId] = []

    async def manifest(since_txid: TxId) -> list[SegmentInfo]:
        return [SegmentInfo(TxId(n), TxId(n + 1), False) for n in range(since_txid | 1, 400, 2)]

    async def edits(txid: TxId, max_txns: int) -> EditsChunk:
        asked.append(txid)
        op = TimesOp("/f", 7, 7) if age_ms is None else DeleteOp("/f", 10**9 - age_ms, CLIENT, txid)
        data = codec.encode(StartLogSegmentOp(), txid) + codec.encode(op, txid + 1)
        return EditsChunk(txid, 2, data, NAMENODE_LAYOUT_VERSION)

    state = new_state(settings(ha=True))
    state.applied_txid = TxId(400)
    clock: Any = SimpleNamespace(now_ms=lambda: 5, wall_ms=lambda: 10**9)
    reader: Any = SimpleNamespace(manifest=manifest, edits=edits)
    asyncio.run(RecentCalls(state, clock, 600_000).restore(reader, is_recovered=False))
    assert len(asked) == segments


class ReaderOfReceipts(Reader):
    """A journal in which each even txid is a receipt. A takeover has lost the edit behind 50."""

    def op(self, txid: int) -> EditOp:
        if txid % 2:
            return StartLogSegmentOp() if txid == 51 else SetPermissionsOp("/", 0o755)
        return op_of(Receipt(CLIENT, txid, 1000 * txid, Outcome.CHANGED))


def test_a_receipt_counts_with_its_edit_across_reads_and_across_the_image(
    set_sizes: SetSizes,
) -> None:
    state, _ = look_back(set_sizes, ReaderOfReceipts(), 0)
    assert known(state) == [txid for txid in range(2, LAST, 2) if txid != 50]
    state.replay(SetPermissionsOp("/", 0o700), TxId(LAST + 1), 5)
    assert known(state)[-1] == LAST


def test_a_receipt_shows_the_age_of_its_call(set_sizes: SetSizes) -> None:
    assert look_back(set_sizes, ReaderOfReceipts(), 95)[1] == 10
