"""Upgrade, finalization and rollback, with a crash before every write."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Any

import pytest

from hdfsd.base.errors import RemoteFault
from hdfsd.base.ids import Epoch, StorageInfo, TxId
from hdfsd.io.clock import RealClock
from hdfsd.io.files.disk import RealDisk
from hdfsd.journal.history.eras import first_epoch
from hdfsd.journal.node.acceptor import Acceptor
from hdfsd.journal.node.effects import (
    Append,
    CloseSegment,
    FinalizeSegment,
    Format,
    NoteCommitted,
    OpenSegment,
    PersistAccepted,
    PersistPromise,
    PersistWriterEpoch,
)
from hdfsd.journal.node.requests import step
from hdfsd.journal.node.state import Accepted, JournalState, Segment
from hdfsd.journal.node.store import JournalStore
from hdfsd.protocol.wire.messages import Message, qjournal
from hdfsd.protocol.wire.storage_info import storage_message
from tests.support.edit_frames import frames
from tests.support.fakes.dying_disk import DyingDisk, PowerCut

STORAGE = StorageInfo(-66, 4711, 1000, "CID-a")
UPGRADED = StorageInfo(-67, 4711, 2000, "CID-a")
JID = qjournal.JournalIdProto(identifier="ns")


def new_store(root: Path, disk: RealDisk | None = None) -> JournalStore:
    http: Any = None
    return JournalStore(str(root / "ns"), disk=disk or RealDisk(), http=http, clock=RealClock())


async def furnish(root: Path) -> None:
    """Segment 1..3 finalized, 4..5 in progress with an accepted recovery, promised epoch 6,
    writer epoch 5."""
    store = new_store(root)
    effects = (
        Format(STORAGE),
        OpenSegment(TxId(1), -66),
        Append(TxId(1), TxId(3), frames(1, 3)),
        CloseSegment(TxId(1), trim=True),
        FinalizeSegment(TxId(1), TxId(3)),
        OpenSegment(TxId(4), -66),
        Append(TxId(4), TxId(5), frames(4, 5)),
        CloseSegment(TxId(4), trim=False),
        PersistPromise(Epoch(6)),
        PersistWriterEpoch(Epoch(5)),
        NoteCommitted(TxId(3)),
        PersistAccepted(Accepted(TxId(4), TxId(5), True, Epoch(5))),
    )
    for effect in effects:
        await store.execute(effect)
    store.close()


async def perform(store: JournalStore, journal: Acceptor, method: str) -> None:
    request: Message = qjournal.DoPreUpgradeRequestProto(jid=JID)
    if method == "do_upgrade":
        request = qjournal.DoUpgradeRequestProto(jid=JID, sInfo=storage_message(UPGRADED))
    for effect in step(journal, method, request)[:-1]:
        await store.execute(effect)


async def opened(root: Path, disk: RealDisk | None = None) -> tuple[JournalStore, Acceptor]:
    store = new_store(root, disk)
    return store, Acceptor("ns", store.root, await store.load())


def tree(root: Path) -> list[str]:
    return sorted(path.name for path in (root / "ns").iterdir() if path.name != "in_use.lock")


def check_content(state: JournalState) -> None:
    """Checks that no transaction and no promise is lost (J1, J3)."""
    assert state.promised in (6, first_epoch(Epoch(6)))  # A rollback deposes the writer.
    assert state.writer_epoch == 5
    assert state.committed == 3
    assert state.segments == {
        TxId(1): Segment(TxId(1), TxId(3), True),
        TxId(4): Segment(TxId(4), TxId(5), False),
    }
    assert state.accepted == {TxId(4): Accepted(TxId(4), TxId(5), True, Epoch(5))}


async def cut_everywhere(
    tmp_path: Path,
    prepare: Callable[[Path], Awaitable[None]],
    methods: tuple[str, ...],
) -> list[tuple[StorageInfo | None, tuple[str, ...]]]:
    """Storage and directories after a restart, by the number of changes before the crash."""
    seen = []
    for cut in range(60):
        root = tmp_path / f"{methods[0]}-{cut}"
        await prepare(root)
        disk = DyingDisk(cut)
        store, journal = await opened(root, disk)
        finished = True
        try:
            for method in methods:
                await perform(store, journal, method)
        except PowerCut:
            finished = False
        store.close()
        store, journal = await opened(root)
        check_content(journal.state)
        store.close()
        # A second restart finds the same state.
        again, journal = await opened(root)
        check_content(journal.state)
        again.close()
        seen.append((journal.state.storage, tuple(tree(root))))
        if finished:
            return seen
    raise AssertionError("it never came to an end")


def test_an_upgrade_that_is_cut_anywhere_is_undone_or_done(tmp_path: Path) -> None:
    seen = asyncio.run(cut_everywhere(tmp_path, furnish, ("do_pre_upgrade", "do_upgrade")))
    before, after = (STORAGE, ("current",)), (UPGRADED, ("current", "previous"))
    decided = seen.index(after)
    assert decided >= 8
    assert seen[:decided] == [before] * decided
    assert seen[decided:] == [after] * (len(seen) - decided)


async def upgraded(root: Path) -> None:
    await furnish(root)
    store, journal = await opened(root)
    await perform(store, journal, "do_pre_upgrade")
    await perform(store, journal, "do_upgrade")
    store.close()


def test_a_rollback_that_is_cut_anywhere_is_undone_or_done(tmp_path: Path) -> None:
    seen = asyncio.run(cut_everywhere(tmp_path, upgraded, ("do_rollback",)))
    undone, done = (UPGRADED, ("current", "previous")), (STORAGE, ("current",))
    assert seen == [undone] * 3 + [done] * 2


def test_a_finalization_that_is_cut_anywhere_is_done_later(tmp_path: Path) -> None:
    seen = asyncio.run(cut_everywhere(tmp_path, upgraded, ("do_finalize",)))
    assert seen == [(UPGRADED, ("current", "previous"))] + [(UPGRADED, ("current",))] * 2


def test_writes_after_an_upgrade_do_not_change_the_previous_state(tmp_path: Path) -> None:
    async def story() -> None:
        await upgraded(tmp_path)
        store, journal = await opened(tmp_path)
        for effect in (
            OpenSegment(TxId(4), -67),
            Append(TxId(4), TxId(9), frames(4, 9)),
            CloseSegment(TxId(4), trim=True),
            FinalizeSegment(TxId(4), TxId(9)),
            PersistPromise(Epoch(8)),
        ):
            await store.execute(effect)
        store.close()
        store, journal = await opened(tmp_path)
        assert journal.state.highest_txid == 9
        await perform(store, journal, "do_rollback")
        store.close()
        store, journal = await opened(tmp_path)
        assert journal.state.storage == STORAGE
        assert journal.state.highest_txid == 5
        # A rollback keeps the newest promise: its writer may still be alive.
        assert journal.state.promised == first_epoch(Epoch(8))
        store.close()

    asyncio.run(story())


def test_an_upgrade_by_hadoop_that_was_cut_before_the_epochs_keeps_them(tmp_path: Path) -> None:
    async def story() -> None:
        await upgraded(tmp_path)
        root = tmp_path / "ns"
        (root / "previous").rename(root / "previous.tmp")
        for name in ("last-promised-epoch", "last-writer-epoch", "committed-txid", "paxos/4"):
            (root / "current" / name).unlink()
        store, journal = await opened(tmp_path)
        check_content(journal.state)
        assert tree(tmp_path) == ["current", "previous"]
        store.close()

    asyncio.run(story())


def test_states_that_no_crash_leaves_are_not_changed(tmp_path: Path) -> None:
    async def story() -> None:
        await furnish(tmp_path)
        (tmp_path / "ns/previous").mkdir()
        (tmp_path / "ns/previous.tmp").mkdir()
        store = new_store(tmp_path)
        with pytest.raises(RemoteFault, match="cannot exist together"):
            await store.load()
        assert tree(tmp_path) == ["current", "previous", "previous.tmp"]
        store.close()

    asyncio.run(story())
