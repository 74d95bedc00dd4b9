"""Which namespaces may continue with which journals (P24), at odd and at even txids."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from types import SimpleNamespace
from typing import Any

import pytest

from hdfsd.base.errors import CorruptData, QuorumLost
from hdfsd.base.ids import TxId
from hdfsd.base.ports.journal import EditsChunk, SegmentInfo
from hdfsd.journal.editlog import codec, ops
from hdfsd.namenode.history.histories import (
    Fork,
    History,
    OtherHistory,
    op_to_branch,
    ops_to_repeat,
)
from hdfsd.namenode.history.same_history import (
    IDLE_MS,
    TRUST_MS,
    HistoryWatch,
    newest_history,
    require_history_of,
    require_origin,
    require_same_history,
)
from hdfsd.namenode.history.ways_back import WayBack

pytestmark = pytest.mark.parametrize("base", [300, 301])
EDIT, ORIGINAL = ops.DeleteOp("/a", 1), History()


class Journal:
    """A reader whose first segment follows txid `base`, and whose last segment is open. Each
    segment has its start and then the given edits."""

    def __init__(self, base: int, *segments: list[ops.EditOp]) -> None:
        self.base = base
        self.is_readable = True
        self.rewrite(*segments)

    def rewrite(self, *segments: list[ops.EditOp]) -> None:
        self.ops: dict[int, ops.EditOp] = {}
        self.segments: list[SegmentInfo] = []
        for number, edits in enumerate(segments, 1):
            first = TxId(self.base + len(self.ops) + 1)
            self.ops.update(enumerate([ops.StartLogSegmentOp(), *edits], first))
            self.segments.append(SegmentInfo(first, TxId(max(self.ops)), number == len(segments)))

    async def manifest(self, since: int, in_progress_ok: bool = False) -> list[SegmentInfo]:
        listed = self.segments if in_progress_ok else self.segments[:-1]
        return [one for one in listed if self.base < since <= one.last_txid]

    async def newest_txid(self) -> int:
        return max(self.ops, default=0)

    async def edits(self, since: TxId, max_txns: int) -> EditsChunk:
        if not self.is_readable:
            raise QuorumLost("edits", {})
        if since <= self.base:
            raise CorruptData("the journal", 0, "purged")
        txids = [txid for txid in self.ops if txid >= since][:max_txns]
        return EditsChunk(
            since, len(txids), b"".join(codec.encode(self.ops[t], t) for t in txids), -67
        )


def verdicts(
    journal: Journal, own: History, first: int = 1, check: Any = require_history_of, **options: Any
) -> str:
    """Judges a namespace at each txid from `base + first` to one beyond the journal's end. `+`
    means that it fits, `-` that it has diverged, `?` that it is too early, and `!` an error."""

    async def verdict(txid: int) -> str:
        try:
            return "+" if await check(journal, own, txid, **options) else "?"
        except OtherHistory:
            return "-"
        except QuorumLost:
            return "!"

    async def judge_all() -> str:
        return "".join(
            [await verdict(journal.base + n) for n in range(first, len(journal.ops) + 2)]
        )

    return asyncio.run(judge_all())


def test_a_journal_without_rewinds_fits_only_the_original_history(base: int) -> None:
    journal = Journal(base, [EDIT] * 2, [EDIT], [])
    assert verdicts(journal, ORIGINAL, 0) == "+++++++?"
    assert verdicts(journal, History(branch=Fork(base + 2, "a")), 2) == "------"
    assert verdicts(journal, History(branch=Fork(base, "purged"))) == "++++++?"
    assert verdicts(Journal(base), ORIGINAL) == "+"
    assert asyncio.run(newest_history(journal)) is None


def test_a_branch_divides_the_namespaces(base: int) -> None:
    new, rival = (History(branch=Fork(base + 4, token)) for token in "ab")
    journal = Journal(base, [EDIT], [op_to_branch(ORIGINAL, new.branch), EDIT], ops_to_repeat(new))
    assert verdicts(journal, ORIGINAL) == "++------"
    assert verdicts(journal, ORIGINAL, 3, require_same_history, is_start=True)[:2] == "+-"
    assert verdicts(journal, new, 4) == "++++?"
    assert verdicts(journal, rival, 4) == "-----"
    assert asyncio.run(newest_history(journal)) == new


def test_a_branch_may_follow_the_mark_of_its_segment(base: int) -> None:
    old = History(branch=Fork(5, "old"))
    new, rival = (History(branch=Fork(base + 3, token)) for token in "ab")
    journal = Journal(base, [*ops_to_repeat(old), op_to_branch(old, new.branch), EDIT])
    assert verdicts(journal, new, 3) == "++?"
    assert verdicts(journal, rival, 3) == "---"
    assert verdicts(journal, History(branch=Fork(5, "other"))) == "-----"
    assert verdicts(journal, History(Fork(1, "origin"), old.branch)) == "-----"


def test_a_restore_excludes_the_namespaces_that_have_passed_it(base: int) -> None:
    restore = WayBack(base + 2, taken_ms=1)
    journal = Journal(base, [EDIT], [restore.op, EDIT])
    for own in (
        ORIGINAL,
        History(branch=Fork(5, "old")),
        History(pending=WayBack(base + 2, taken_ms=2).encode()),
    ):
        assert verdicts(journal, own) == "++----"
    assert verdicts(journal, History(pending=restore.encode()), 4) == "++?"
    assert verdicts(journal, History(branch=Fork(base + 6, "later")), 6) == "?"
    assert verdicts(Journal(base, [EDIT], [restore.op, EDIT, EDIT]), ORIGINAL) == "++++++?"


def test_an_unreadable_segment_is_skipped_only_if_applied_and_no_restore(base: int) -> None:
    journal = Journal(base, [EDIT], [EDIT] * 2, [EDIT] * 3, [EDIT])
    journal.is_readable = False
    assert verdicts(journal, ORIGINAL) == "!+!!!!!!+!!!"


def test_a_rewound_image_needs_a_journal_that_ends_there_or_names_it(base: int) -> None:
    own, rival = (History(Fork(base + 2, token)) for token in "ab")
    assert verdicts(Journal(base, [EDIT]), own, 2) == "+?"
    assert verdicts(Journal(base, [EDIT] * 2), own, 2) == "---"
    assert verdicts(Journal(base, [EDIT], ops_to_repeat(own)), own, 2) == "+++?"
    assert verdicts(Journal(base, [EDIT], ops_to_repeat(rival)), own, 2) == "----"
    of_hadoop = Journal(base, [EDIT], [EDIT])
    assert verdicts(of_hadoop, own, 2, require_origin) == "--++"
    assert (
        verdicts(of_hadoop, own, 2, require_origin, has_written=lambda txid: txid == base + 3)
        == "++++"
    )
    assert verdicts(Journal(base, [EDIT], []), own, 2, require_origin) == "???"
    assert verdicts(Journal(base, [EDIT], ops_to_repeat(own)), own, 2, require_origin) == "++++"
    left_open = Journal(base, [], [EDIT])
    assert verdicts(left_open, own, 2) == "-+?"
    assert verdicts(left_open, own, 2, require_same_history, is_start=True) == "++?"


class Standby:
    """A NameNode of the original history that tails a journal."""

    def __init__(self, journal: Journal) -> None:
        self.journal = journal
        self.applied_txid = journal.base
        self.namespace = SimpleNamespace(xattrs={})
        self.time_ms = 1_000_003
        self.watch = HistoryWatch(
            lambda: journal, self, None, SimpleNamespace(now_ms=lambda: self.time_ms)
        )

    def tail(self, count: int, after_ms: int = 0) -> None:
        self.time_ms += after_ms
        chunk = asyncio.run(self.journal.edits(self.applied_txid + 1, count))
        asyncio.run(self.watch.check(chunk, self.time_ms))
        self.applied_txid += chunk.count


@pytest.mark.parametrize(("count", "valid_ms"), [(1, TRUST_MS), (0, IDLE_MS)])
@pytest.mark.parametrize("late_ms", [0, 7])
def test_a_standby_compares_again_after_a_pause(
    base: int, count: int, valid_ms: int, late_ms: int
) -> None:
    standby = Standby(Journal(base, [EDIT] * 5))
    standby.tail(2)
    standby.journal.rewrite([op_to_branch(ORIGINAL, Fork(base + 2, "a")), *[EDIT] * 4])
    standby.tail(count, valid_ms - 1)
    for pause_ms in ((valid_ms if count else 1) + late_ms, 0):
        with pytest.raises(OtherHistory):
            standby.tail(count, pause_ms)


@pytest.mark.parametrize("has_read_start", [True, False])
def test_a_standby_follows_a_branch_only_from_the_start_of_its_segment(
    base: int, has_read_start: bool
) -> None:
    standby = Standby(Journal(base, [EDIT], []) if has_read_start else Journal(base, [EDIT] * 2))
    standby.tail(3)
    standby.journal.rewrite([EDIT], [op_to_branch(ORIGINAL, Fork(base + 4, "a"))])
    with suppress(OtherHistory):
        standby.tail(1, TRUST_MS)
    assert standby.applied_txid == base + 3 + has_read_start
