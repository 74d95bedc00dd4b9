"""Upgrades, rollbacks and repairs of a NameNode whose edits are in BookKeeper."""

from __future__ import annotations

from dataclasses import replace

import pytest

from hdfsd.base.errors import IOFault
from hdfsd.base.ids import TxId
from hdfsd.journal.bookkeeper.upgrade import BookKeeperUpgrade
from hdfsd.journal.bookkeeper.whole_segments import whole_segments
from hdfsd.journal.editlog import segment
from tests.support.edit_frames import deletions
from tests.support.fakes.memory_bookkeeper import INFO
from tests.unit.journal.bookkeeper.test_journal_reader import Rig, play, write_each

LAYOUT = INFO.storage.layout_version
UPGRADED = replace(INFO, storage=replace(INFO.storage, ctime_ms=INFO.storage.ctime_ms + 1))


async def write_segment(rig: Rig, first: int, last: int) -> None:
    journal = rig.journal()
    assert await journal.recover() == first - 1
    await journal.start_segment(TxId(first))
    await write_each(journal, first, last)
    await journal.finalize_segment(TxId(first), TxId(last))


async def furnished(rig: Rig, *ends: int) -> BookKeeperUpgrade:
    """With segments that end at these transactions."""
    await rig.journal().format(INFO)
    first = 1
    for last in ends:
        await write_segment(rig, first, last)
        first = last + 1
    return BookKeeperUpgrade(rig.journal())


async def segments(rig: Rig) -> list[tuple[int, int]]:
    found = await rig.journal().manifest(TxId(1))
    return [(info.first_txid, info.last_txid) for info in found]


def test_a_rollback_discards_what_came_after_the_upgrade() -> None:
    async def story(rig: Rig) -> None:
        upgrade = await furnished(rig, 3, 5)
        assert not await upgrade.can_roll_back(LAYOUT)
        await upgrade.pre_upgrade()
        await upgrade.upgrade(UPGRADED)
        assert await upgrade.ctime_ms() == UPGRADED.storage.ctime_ms
        await write_segment(rig, 6, 9)
        with pytest.raises(IOFault, match="finalize that upgrade or roll it back"):
            await upgrade.pre_upgrade()
        with pytest.raises(IOFault, match="Cannot rollback to storage version"):
            await upgrade.can_roll_back(LAYOUT + 1)
        assert await upgrade.can_roll_back(LAYOUT)
        await upgrade.roll_back()
        assert await upgrade.ctime_ms() == INFO.storage.ctime_ms
        assert await segments(rig) == [(1, 3), (4, 5)]
        assert not await upgrade.can_roll_back(LAYOUT)
        await write_segment(rig, 6, 6)
        await upgrade.roll_back()
        assert await segments(rig) == [(1, 3), (4, 5), (6, 6)], "it was rolled back before"

    play(story)


def test_old_edits_stay_until_the_upgrade_is_finalized() -> None:
    async def story(rig: Rig) -> None:
        upgrade = await furnished(rig, 3, 5)
        await upgrade.pre_upgrade()
        await upgrade.upgrade(UPGRADED)
        await write_segment(rig, 6, 9)
        journal = rig.journal()
        await journal.recover()
        await journal.purge(TxId(10))
        assert await segments(rig) == [(1, 3), (4, 5)]
        await upgrade.finalize()
        await journal.purge(TxId(10))
        assert await segments(rig) == []
        assert not await upgrade.can_roll_back(LAYOUT)

    play(story)


@pytest.mark.parametrize("is_undone", [True, False])
def test_an_upgrade_that_only_began_has_no_effect(is_undone: bool) -> None:
    async def story(rig: Rig) -> None:
        upgrade = await furnished(rig, 3)
        await upgrade.pre_upgrade()
        if is_undone:
            assert await upgrade.undo_pre_upgrade() == ""
        await write_segment(rig, 4, 5)
        assert not await upgrade.can_roll_back(LAYOUT)
        await upgrade.roll_back()
        assert await segments(rig) == [(1, 3), (4, 5)]
        await upgrade.pre_upgrade()

    play(story)


def test_a_rolling_upgrade_discards_whole_segments() -> None:
    async def story(rig: Rig) -> None:
        await furnished(rig, 3, 5, 9)
        journal = rig.journal()
        await journal.recover()
        with pytest.raises(IOFault, match="straddles txid 5"):
            await journal.discard_segments(TxId(5))
        await journal.discard_segments(TxId(4))
        assert await segments(rig) == [(1, 3)]

    play(story)


def test_a_repair_gets_everything_that_is_left() -> None:
    async def story(rig: Rig) -> None:
        await furnished(rig, 3, 6, 8)
        bookies = list(rig.shared.bookies.values())
        first, second, _ = sorted({ledger for b in bookies for ledger, _ in b.entries})
        for bookie in bookies:
            bookie.entries.pop((second, 1), None)
        del rig.shared.znodes[next(p for p in rig.shared.znodes if p.endswith(f"L{first:04}"))]

        async def read() -> list[tuple[int, bytes]]:
            found = whole_segments(rig.journal().client, TxId(1))
            return [(last, content) async for last, _, content in found]

        head = segment.header()
        assert await read() == [
            (3, b""),
            (6, head + deletions(4, 4) + deletions(6, 6)),
            (8, head + deletions(7, 8)),
        ]
        bookies[0].alive = False
        with pytest.raises(IOFault, match="Start all bookies before a repair"):
            await read()

    play(story, bookies=3)
