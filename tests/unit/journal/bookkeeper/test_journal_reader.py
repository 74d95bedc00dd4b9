"""Reading a journal in BookKeeper, and what its writer does besides writing."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine
from dataclasses import replace
from typing import Any
from unittest.mock import Mock

import pytest

from hdfsd.base.errors import CorruptData, IOFault, QuorumLost
from hdfsd.base.ids import NamespaceInfo, TxId
from hdfsd.journal.bookkeeper import journal_writer
from hdfsd.journal.bookkeeper.journal import BookKeeperJournal
from simulator.ports.world import Process, SimWorld
from tests.support.edit_frames import deletions, frame
from tests.support.fakes.memory_bookkeeper import INFO, PATH, World


class Rig:
    """A process with several handles on one journal."""

    def __init__(self, process: Process, bookies: int) -> None:
        self.shared = World(bookies)
        self.process = process

    def journal(self, info: NamespaceInfo = INFO, **settings: str) -> BookKeeperJournal:
        process = self.process
        made = self.shared.journal("nn1", process.clock, process.dice, 3, 3, 2, **settings)
        made._namespace = made._read_namespace = info
        return made

    async def writer(self, **settings: str) -> BookKeeperJournal:
        journal = self.journal(**settings)
        await journal.format(INFO)
        assert await journal.recover() == 0
        await journal.start_segment(TxId(1))
        return journal

    def kill(self, bookie: str) -> None:
        self.shared.bookies[bookie].alive = False


Story = Callable[[Rig], Coroutine[Any, Any, None]]


def play(story: Story, bookies: int = 4) -> None:
    world = SimWorld("reader")

    async def main() -> None:
        process = world.add_machine("nn1").start("test", lambda p: story(Rig(p, bookies)))
        await process.ended
        if isinstance(process.outcome, BaseException):
            raise process.outcome

    world.run(main())


async def write_each(journal: BookKeeperJournal, first: int, last: int) -> None:
    for txid in range(first, last + 1):
        await journal.write(TxId(txid), 1, deletions(txid, txid))


def test_any_transaction_is_found() -> None:
    async def story(rig: Rig) -> None:
        journal = await rig.writer()
        await write_each(journal, 1, 20)
        for _ in range(50):
            await journal.confirm()  # Entries without transactions.
        await journal.write(TxId(21), 20, deletions(21, 40))
        await journal.confirm()
        for txid in range(1, 41):
            chunk = await rig.journal().edits(TxId(txid))
            assert (chunk.first_txid, chunk.last_txid) == (txid, 40)
            assert chunk.data == deletions(txid, 40)
            assert chunk.is_end
        assert (await rig.journal().edits(TxId(3), 2)).first_txid == 3

    play(story)


def test_an_open_segment_is_followed_through_everything_that_happens() -> None:
    async def story(rig: Rig) -> None:
        journal, reader = await rig.writer(), rig.journal()
        assert (await reader.edits(TxId(1))).count == 0
        await write_each(journal, 1, 3)
        await asyncio.sleep(0.1)
        assert (await reader.edits(TxId(1))).last_txid == 3, "without another write"
        for bookie in [row.journal for row in journal.health()][:2]:
            rig.kill(bookie)
            await write_each(journal, journal.committed_txid + 1, journal.committed_txid + 2)
        await asyncio.sleep(0.1)
        assert (await reader.edits(TxId(4))).data == deletions(4, 7)
        assert (await reader.edits(TxId(8))).count == 0
        await journal.finalize_segment(TxId(1), TxId(7))
        assert (await reader.edits(TxId(8))).count == 0
        await journal.start_segment(TxId(8))
        await write_each(journal, 8, 9)
        await asyncio.sleep(0.1)
        assert (await reader.edits(TxId(8))).data == deletions(8, 9)
        assert await reader.newest_txid() == 9
        both = [
            (s.first_txid, s.last_txid, s.in_progress) for s in await reader.manifest(TxId(2), True)
        ]
        assert both == [(1, 7, False), (8, 9, True)]
        assert len(await reader.manifest(TxId(2))) == 1

    play(story, bookies=5)


def test_a_reader_whose_bookies_are_all_replaced() -> None:
    async def story(rig: Rig) -> None:
        journal, reader = await rig.writer(), rig.journal()
        await write_each(journal, 1, 1)
        await asyncio.sleep(0.1)
        assert (await reader.edits(TxId(1))).count == 1
        for txid, bookie in enumerate([row.journal for row in journal.health()], 2):
            rig.kill(bookie)
            await write_each(journal, txid, txid)
            await asyncio.sleep(0.1)
            assert (await reader.edits(TxId(txid))).data == deletions(txid, txid)

    play(story, bookies=6)


def test_bookies_that_are_away_are_not_taken_for_damage() -> None:
    async def story(rig: Rig) -> None:
        journal, reader = await rig.writer(), rig.journal()
        await write_each(journal, 1, 3)
        await journal.finalize_segment(TxId(1), TxId(3))
        for bookie in rig.shared.bookies.values():
            bookie.alive = False
        for _ in range(2):
            with pytest.raises(QuorumLost, match="the connection was lost"):
                await reader.edits(TxId(1))
        for bookie in rig.shared.bookies.values():
            bookie.alive = True
        assert (await reader.edits(TxId(1))).last_txid == 3

    play(story)


def test_deleted_transactions() -> None:
    async def story(rig: Rig) -> None:
        journal = await rig.writer()
        await write_each(journal, 1, 3)
        await journal.finalize_segment(TxId(1), TxId(3))
        await journal.start_segment(TxId(4))
        await write_each(journal, 4, 5)
        await journal.purge(TxId(4))
        with pytest.raises(CorruptData, match="2 is in no segment"):
            await rig.journal().edits(TxId(2))
        assert [s.first_txid for s in await rig.journal().manifest(TxId(4), True)] == [4]
        assert sum(path.startswith("/ledgers/00/") for path in rig.shared.znodes) == 2

    play(story)


def test_a_large_batch_is_sent_in_pieces() -> None:
    async def story(rig: Rig) -> None:
        journal = await rig.writer(**{"output-buffer-size": "100"})
        data = deletions(1, 40)
        await journal.write(TxId(1), 40, data)
        await journal.confirm()
        assert (await rig.journal().edits(TxId(1))).data == data
        packets = (
            rig.shared.bookies["bookie0:3181"].entries or rig.shared.bookies["bookie1:3181"].entries
        )
        assert 10 < len(packets) < 41
        assert max(map(len, packets.values())) <= 152

    play(story)


def test_a_transaction_that_bookies_refuse(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(journal_writer, "TXN_BYTES_MAX", 1000)

    async def story(rig: Rig) -> None:
        journal = await rig.writer()
        with pytest.raises(QuorumLost, match="txid 1 has 1017 bytes, and the limit is 1000"):
            await journal.write(TxId(1), 1, frame(1, bytes(1000)))
        with pytest.raises(QuorumLost, match="after a failure"):
            await journal.write(TxId(2), 1, frame(2))

    play(story)


def test_a_smaller_ensemble_until_another_bookie_is_there() -> None:
    async def story(rig: Rig) -> None:
        rig.kill("bookie2:3181")
        journal = await rig.writer()
        assert len(journal.health()) == 2
        returned = asyncio.ensure_future(journal.journal_returned())
        await write_each(journal, 1, 2)
        await asyncio.sleep(60)
        assert not returned.done()
        rig.shared.bookies["bookie2:3181"].alive = True
        await returned
        await journal.finalize_segment(TxId(1), TxId(2))
        await journal.start_segment(TxId(3))
        assert len(journal.health()) == 3

    play(story, bookies=3)


def test_without_a_spare_bookie_the_quorum_is_enough() -> None:
    async def story(rig: Rig) -> None:
        journal = await rig.writer()
        rig.kill("bookie2:3181")
        await write_each(journal, 1, 5)
        failed = {row.journal: row.reason for row in journal.health() if not row.in_sync}
        assert failed == {"bookie2:3181": "the connection was lost"}
        rig.shared.bookies["bookie2:3181"].alive = True
        await asyncio.sleep(1)
        await write_each(journal, 6, 7)
        await asyncio.sleep(0.1)
        assert all(row.in_sync and row.acked_txid == 7 for row in journal.health())

    play(story, bookies=3)


def test_a_silent_bookie_delays_no_takeover() -> None:
    """It was lost together with the machine of the former active NameNode."""

    async def story(rig: Rig) -> None:
        former = await rig.writer()
        await former.write(TxId(1), 9, deletions(1, 9))
        for bookie in rig.shared.bookies.values():
            bookie.silent = True
            begun_s = asyncio.get_running_loop().time()
            journal = rig.journal()
            last = await journal.recover()
            await journal.start_segment(TxId(last + 1))
            await journal.write(TxId(last + 1), 1, deletions(last + 1, last + 1))
            assert asyncio.get_running_loop().time() - begun_s < 0.5
            await journal.finalize_segment(TxId(last + 1), TxId(last + 1))
            bookie.silent = False

    play(story, bookies=3)


def test_without_a_quorum_it_ends() -> None:
    async def story(rig: Rig) -> None:
        journal = await rig.writer()
        rig.kill("bookie1:3181")
        rig.kill("bookie2:3181")
        with pytest.raises(QuorumLost, match="Not enough non-faulty bookies available: 2 must"):
            await journal.write(TxId(1), 1, deletions(1, 1))
        with pytest.raises(QuorumLost):
            await journal.confirm()
        with pytest.raises(IOFault, match="Not enough non-faulty bookies available"):
            await rig.journal().format(INFO, force=True)

    play(story, bookies=3)


def test_the_wrong_journal() -> None:
    other = replace(INFO, storage=replace(INFO.storage, namespace_id=5))

    async def story(rig: Rig) -> None:
        with pytest.raises(QuorumLost, match=f"{PATH} is not formatted"):
            await rig.journal().recover()
        assert not await rig.journal().has_data()
        await rig.writer()
        assert await rig.journal().has_data()
        for call in (rig.journal(other).recover(), rig.journal(other).edits(TxId(1))):
            with pytest.raises(QuorumLost, match="belongs to namespace -67:77:1234:CID-x"):
                await call
        with pytest.raises(IOFault, match="not empty"):
            await rig.journal().format(INFO)
        del rig.shared.znodes["/ledgers/LAYOUT"]
        with pytest.raises(IOFault, match="there is no BookKeeper at /ledgers"):
            await rig.journal().format(INFO, force=True)

    play(story)


def test_a_format_ends_the_writer() -> None:
    async def story(rig: Rig) -> None:
        journal = await rig.writer()
        await write_each(journal, 1, 2)
        await rig.journal().format(INFO, force=True)
        with pytest.raises(QuorumLost, match="nn1 has become the writer after nn1"):
            await journal.finalize_segment(TxId(1), TxId(2))
        assert await rig.journal().newest_txid() == 0

    play(story)


def test_after_a_move_nobody_becomes_the_writer_until_it_is_formatted() -> None:
    async def story(rig: Rig) -> None:
        await write_each(await rig.writer(), 1, 5)
        mover = rig.journal()
        assert not await mover.is_moved()
        await mover.recover()
        await mover.mark_moved("file:///nas")
        late = rig.journal()
        with pytest.raises(QuorumLost, match="its edits were moved to file:///nas:"):
            await late.recover()
        assert await late.is_moved()
        assert (await rig.journal().edits(TxId(1))).data == deletions(1, 5)
        late = rig.journal()
        await late.format(INFO, force=True)
        assert await late.recover() == 0

    play(story)


def test_old_segments_are_neither_listed_nor_read_in_vain() -> None:
    def watched(rig: Rig) -> tuple[BookKeeperJournal, Mock]:
        journal = rig.journal()
        znodes = journal._store._znodes = Mock(wraps=journal._store._znodes)
        return journal, znodes

    async def story(rig: Rig) -> None:
        journal = await rig.writer()
        for txid in map(TxId, range(1, 41)):
            await write_each(journal, txid, txid)
            await journal.finalize_segment(txid, txid)
            await journal.start_segment(TxId(txid + 1))
        reader, znodes = watched(rig)
        for txid in map(TxId, range(1, 41)):
            assert (await reader.edits(txid)).data == deletions(txid, txid)
        for _ in range(10):
            assert not (await reader.edits(TxId(41))).count
        assert znodes.children.call_count == 2
        successor, znodes = watched(rig)
        assert await successor.recover() == 40
        await successor.purge(TxId(3))
        assert znodes.get.call_count < 20
        with pytest.raises(CorruptData, match="begins with txid 3"):
            await reader.edits(TxId(2))

    play(story)
