"""Upgrade, finalization and rollback of a journal, with real JournalNodes in this process."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest

from hdfsd.base.errors import IOFault
from hdfsd.base.ids import TxId
from hdfsd.journal.quorum.channels import JournalChannels
from hdfsd.journal.quorum.upgrade import QuorumUpgrade
from tests.support.real.journal_rig import NAMESPACE, SETTINGS, Rig, play, write

LATER = replace(NAMESPACE, storage=replace(NAMESPACE.storage, ctime_ms=1_800_000_000_000))


def upgrade_of(rig: Rig) -> QuorumUpgrade:
    world = rig.world
    return QuorumUpgrade(
        JournalChannels(
            rig.addresses,
            "ns1",
            NAMESPACE,
            network=world.network,
            clock=world.clock,
            dice=world.dice,
            user="tester",
            settings=SETTINGS,
        )
    )


async def written(rig: Rig, last: int) -> None:
    journal = await rig.writer()
    first = journal.committed_txid + 1
    await write(journal, first, last)
    await journal.finalize_segment(TxId(first), TxId(last))
    await journal.close()  # Requests to a slow JournalNode must not arrive after a rollback.


def test_the_way_there_and_back(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        await written(rig, 5)
        upgrade = upgrade_of(rig)
        assert await upgrade.ctime_ms() == NAMESPACE.storage.ctime_ms
        assert not await upgrade.can_roll_back(-67)
        await upgrade.pre_upgrade()
        await upgrade.upgrade(LATER)
        assert await upgrade.ctime_ms() == LATER.storage.ctime_ms
        await written(rig, 9)
        with pytest.raises(IOFault, match="Cannot rollback to storage version -67"):
            await upgrade.can_roll_back(-63)
        assert await upgrade.can_roll_back(-67)
        await upgrade.roll_back()
        assert await upgrade.ctime_ms() == NAMESPACE.storage.ctime_ms
        assert await rig.journal().newest_txid() == 5
        await upgrade.pre_upgrade()
        await upgrade.upgrade(LATER)
        await upgrade.finalize()
        assert not await upgrade.can_roll_back(-67)
        await upgrade.close()

    play(tmp_path, story)


def test_every_journalnode_must_take_part(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        upgrade = upgrade_of(rig)
        await rig.stop(1)
        with pytest.raises(IOFault, match="Could not do pre-upgrade of one or more JournalNodes"):
            await upgrade.pre_upgrade()
        await rig.stop(0, 2)
        await rig.start()  # This undoes what the others did.
        await upgrade.pre_upgrade()
        await rig.stop(1)
        with pytest.raises(IOFault, match="Could not perform upgrade of one or more JournalNodes"):
            await upgrade.upgrade(LATER)
        await rig.start(1)
        with pytest.raises(IOFault, match="Results differed for getJournalCTime"):
            await upgrade.ctime_ms()
        assert await upgrade.can_roll_back(-67)
        await upgrade.roll_back()
        assert await upgrade.ctime_ms() == NAMESPACE.storage.ctime_ms
        await upgrade.close()

    play(tmp_path, story)
