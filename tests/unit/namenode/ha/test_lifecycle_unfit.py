"""A standby that meets the edits of a newer Hadoop keeps running, but never becomes active."""

from __future__ import annotations

import asyncio

import pytest

from hdfsd.base.errors import ServiceFailed, StorageError
from hdfsd.journal.editlog.ops import MkdirOp
from hdfsd.namenode.state.allowed_calls import HAState
from tests.support.fakes.memory_journal import JournalContent
from tests.support.fakes.small_namenode import LivingNameNode, on_virtual_time
from tests.support.sample_ops import OWNER, add_op

PLAIN = add_op(inode_id=20_001, block_size=1 << 20)
NEWER = "of a newer Hadoop"
SOON = {"dfs.namenode.checkpoint.txns": "1", "dfs.namenode.checkpoint.check.period": "2s"}
HOUR_S = 3600


def directory(number: int) -> MkdirOp:
    return MkdirOp(20_100 + number, f"/d{number}", 1, 1, OWNER)


def content_of(made: LivingNameNode) -> JournalContent:
    """Returns a journal whose layout is newer from the third transaction on."""
    assert made.content is not None
    made.content.newer_from = 3
    return made.content


async def refused(made: LivingNameNode) -> str:
    """Waits until the NameNode is unfit and returns the reason."""
    for _ in range(1000):
        if made.state.unfit is not None:
            return made.state.unfit
        await asyncio.sleep(0.1)
    raise AssertionError("it took everything in")


def images(made: LivingNameNode) -> list[str]:
    return [n for n in made.ports.disk.list("/name/current") if n.startswith("fsimage")]


@pytest.mark.parametrize("observer", [False, True])
def test_it_stays_up_as_a_standby_that_says_why(observer: bool) -> None:
    async def story(made: LivingNameNode) -> None:
        life, content = made.lifecycle, content_of(made)
        await life.start()
        if observer:
            await life.become_observer()
        living = asyncio.ensure_future(life.run())
        content.add(PLAIN, directory(1), directory(2), directory(3))
        reason = await refused(made)
        assert NEWER in reason
        assert "Keep the other NameNode active" in reason
        assert life.not_ready == reason
        before = images(made)
        await asyncio.sleep(HOUR_S)
        assert not living.done()
        assert (made.state.applied_txid, images(made)) == (2, before)
        assert made.state.ha_state is HAState.STANDBY
        for change in (life.become_active, life.become_observer):
            with pytest.raises(ServiceFailed, match=NEWER):
                await change()
        with pytest.raises(StorageError, match=f"No image is written.*{NEWER}"):
            await life.images.save_namespace()
        assert await life.catch_up() == 2
        assert (made.state.ha_state, content.epoch, living.done()) == (HAState.STANDBY, 0, False)
        living.cancel()

    on_virtual_time(story, **SOON if not observer else {})


def test_an_unsupported_edit_ends_the_transition_to_active() -> None:
    async def story(made: LivingNameNode) -> None:
        life, content = made.lifecycle, content_of(made)
        await life.start()
        await asyncio.sleep(5)
        living = asyncio.ensure_future(life.run())
        content.add(PLAIN, directory(1), directory(3))
        with pytest.raises(ServiceFailed, match=NEWER):
            await life.become_active()
        assert (made.state.ha_state, life.writer, content.segments) == (HAState.STANDBY, None, [])
        await asyncio.sleep(HOUR_S)
        assert not living.done()
        with pytest.raises(ServiceFailed, match=NEWER):
            await life.become_active()
        assert content.epoch == 1
        living.cancel()

    on_virtual_time(story, **{"dfs.ha.tail-edits.period": "2h"})


def test_reports_of_blocks_that_never_come_are_not_kept() -> None:
    async def story(made: LivingNameNode) -> None:
        await made.lifecycle.start()
        content_of(made).add(directory(1), directory(2), directory(3))
        await refused(made)
        assert made.state.blocks.reconciler.queued_messages._is_closed

    on_virtual_time(story)
