"""What inotify clients read from the journal: pages, durable edits only, deleted segments."""

from __future__ import annotations

import asyncio

import pytest

from hdfsd.base.errors import QuorumLost
from hdfsd.base.ids import TxId
from hdfsd.base.ports.journal import EditsChunk, SegmentInfo
from hdfsd.journal.editlog.ops import ConcatDeleteOp, DeleteOp, SetQuotaOp, StartLogSegmentOp
from hdfsd.journal.rules.journal_content import EditsGone
from hdfsd.namenode.edits.inotify_reader import READS_MAX, EventReader
from hdfsd.protocol.wire.messages import inotify
from tests.support.fakes.memory_journal import JournalContent, MemoryJournal
from tests.support.sizes import SetSizes


class StrictJournal(MemoryJournal):
    """Lists only segments that hold the transaction, as all real journals do."""

    async def manifest(self, since_txid: TxId, in_progress_ok: bool = False) -> list[SegmentInfo]:
        first = min(self.content.frames, default=1)
        if first <= since_txid <= self.content.newest:
            return [SegmentInfo(TxId(first), self.content.newest, True)]
        return []


def filled(*ops: object) -> JournalContent:
    content = JournalContent()
    content.add(*ops)  # type: ignore[arg-type]
    return content


def reader(content: JournalContent, *, events_max: int = 1000, durable: int = 0) -> EventReader:
    return EventReader(
        lambda: StrictJournal(content), events_max, lambda: TxId(durable or content.newest)
    )


def summary(answer: inotify.EventsListProto) -> tuple[int, int, int, list[tuple[int, int]]]:
    batches = [(batch.txid, len(batch.events)) for batch in answer.batch]
    return answer.firstTxid, answer.lastTxid, answer.syncTxid, batches


DELETES = [DeleteOp(f"/{n}", n) for n in range(8)]


def test_edits_without_events_are_counted() -> None:
    content = filled(StartLogSegmentOp(), DELETES[0], SetQuotaOp("/", 1, 1), DELETES[1])
    answer = asyncio.run(reader(content).read(TxId(1)))
    assert summary(answer) == (1, 4, 4, [(2, 1), (4, 1)])


def test_an_answer_has_a_limited_number_of_events() -> None:
    content = filled(DELETES[0], ConcatDeleteOp("/t", ("/a", "/b"), 1), *DELETES[1:])

    async def follow() -> list[tuple[int, int, int, list[tuple[int, int]]]]:
        events = reader(content, events_max=3)
        found = []
        next_txid = 1
        while next_txid <= content.newest:
            answer = await events.read(TxId(next_txid))
            found.append(summary(answer))
            next_txid = answer.lastTxid + 1
        await events.close()
        return found

    assert asyncio.run(follow()) == [
        (1, 2, 9, [(1, 1), (2, 4)]),
        (3, 5, 9, [(3, 1), (4, 1), (5, 1)]),
        (6, 8, 9, [(6, 1), (7, 1), (8, 1)]),
        (9, 9, 9, [(9, 1)]),
    ]


@pytest.mark.parametrize(("quiet_txns", "last_txid"), [(0, READS_MAX), (150, 151)])
def test_an_answer_with_an_event_does_not_read_all_small_segments(
    quiet_txns: int, last_txid: int, set_sizes: SetSizes
) -> None:
    set_sizes(inotify_read_txns=1)
    content = filled(*[StartLogSegmentOp()] * quiet_txns, *DELETES * 50)
    assert asyncio.run(reader(content).read(TxId(1))).lastTxid == last_txid


def test_only_durable_edits_are_read() -> None:
    async def read(since_txid: int) -> tuple[int, int, int, list[tuple[int, int]]]:
        return summary(await reader(filled(*DELETES), durable=3).read(TxId(since_txid)))

    assert asyncio.run(read(2)) == (2, 3, 3, [(2, 1), (3, 1)])
    assert asyncio.run(read(4)) == (-1, -1, 3, [])


@pytest.mark.parametrize("first_left", [2, 5, 8])
def test_deleted_edits_are_skipped(first_left: int) -> None:
    content = filled(*DELETES)
    content.frames = {txid: f for txid, f in content.frames.items() if txid >= first_left}
    answer = asyncio.run(reader(content).read(TxId(1)))
    assert (answer.firstTxid, answer.lastTxid) == (first_left, 8)


def test_a_purge_that_overtakes_the_reader_shows_as_a_gap() -> None:
    content = filled(*DELETES)

    class Purged(StrictJournal):
        async def edits(self, since_txid: TxId, max_txns: int = 5000) -> EditsChunk:
            if since_txid in (3, 4):
                raise EditsGone("the journal", "it was purged", TxId(since_txid + 1))
            return await super().edits(since_txid, 1)

    for since_txid, expected in ((1, (1, 2)), (3, (5, 8))):
        events = EventReader(lambda: Purged(content), 1000, lambda: content.newest)
        assert summary(asyncio.run(events.read(TxId(since_txid))))[:2] == expected


def test_an_unreadable_journal_is_an_error() -> None:
    content = filled(*DELETES)
    content.unreachable = True
    with pytest.raises(QuorumLost):
        asyncio.run(reader(content).read(TxId(1)))


def test_clients_that_follow_share_what_was_read() -> None:
    content = filled(*DELETES)

    async def read_twice() -> None:
        events = reader(content)
        first = await events.read(TxId(1))
        content.unreachable = True
        assert await events.read(TxId(1)) == first
        assert summary(await events.read(TxId(8))) == (8, 8, 8, [(8, 1)])
        await events.close()

    asyncio.run(read_twice())
