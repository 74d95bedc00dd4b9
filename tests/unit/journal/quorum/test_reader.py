"""The reader of a quorum journal, with real JournalNodes in this process."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from pathlib import Path
from typing import Any
from unittest.mock import AsyncMock

import pytest

from hdfsd.base.errors import CorruptData
from hdfsd.base.ids import TxId
from hdfsd.base.ports.journal import SegmentInfo
from hdfsd.journal.quorum.fetch import SegmentStream
from hdfsd.journal.quorum.manifests import read_manifests
from tests.support.edit_frames import frame, frames
from tests.support.real.journal_rig import SETTINGS, Rig, play, read_all, settled, write
from tests.support.sizes import SetSizes


def test_one_finalized_copy_is_enough_beside_one_that_lags(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        journal = await rig.writer()
        await write(journal, 1, 3)
        await settled(journal)
        await rig.stop(2)
        await write(journal, 4, 4)
        await journal.finalize_segment(TxId(1), TxId(4))
        await rig.stop(1)
        await rig.start(2)
        assert await read_all(rig.journal()) == frames(1, 4)
        assert await read_all(rig.journal(), 4) == frame(4)

    play(tmp_path, story)


def test_write_finalize_read(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        journal = await rig.writer()
        assert (journal.epoch, journal.committed_txid) == (1, 0)
        await asyncio.gather(*(journal.write(TxId(t), 1, frame(t)) for t in range(1, 51)))
        assert journal.committed_txid == 50
        reader = rig.journal()
        assert await read_all(reader, max_txns=7) == frames(1, 50)
        assert await reader.manifest(TxId(1), True) == [SegmentInfo(TxId(1), TxId(50), True)]
        await journal.finalize_segment(TxId(1), TxId(50))
        await journal.start_segment(TxId(51))
        await write(journal, 51, 60)
        assert await read_all(reader, 45) == frames(45, 60)
        assert await reader.newest_txid() == 60
        assert await reader.manifest(TxId(1)) == [SegmentInfo(TxId(1), TxId(50), False)]
        assert [row.lag_txns for row in journal.health() if row.in_sync].count(0) >= 2

    play(tmp_path, story)


def test_reading_without_tailing_goes_over_http(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        journal = await rig.writer()
        await write(journal, 1, 50)
        await journal.finalize_segment(TxId(1), TxId(50))
        await journal.start_segment(TxId(51))
        await write(journal, 51, 60)
        reader = rig.journal()
        assert await read_all(reader, max_txns=8) == frames(1, 60)
        assert await read_all(reader, 55) == frames(55, 60)

    play(tmp_path, story, tailing=False)


def test_a_long_unfinished_segment_is_not_fetched_again_for_each_piece(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    fetched: list[str] = []
    open_stream = SegmentStream.open

    async def counted(stream: SegmentStream, http: Any, **limits: int) -> None:
        fetched.append(stream.url)
        await open_stream(stream, http, **limits)

    async def story(rig: Rig) -> None:
        journal = await rig.writer()
        await write(journal, 1, 64)
        await settled(journal)
        reader = rig.journal()
        assert await read_all(reader, max_txns=2) == frames(1, 64)
        assert len(fetched) == 3
        for txid in (40, 42, 7):
            assert (await reader.edits(TxId(txid), 2)).data == frames(txid, txid + 1)

    monkeypatch.setattr(SegmentStream, "open", counted)
    play(tmp_path, story, tailing=False)


def test_a_reader_does_not_wait_for_silent_journals(tmp_path: Path) -> None:
    """The active's machine is down, together with one journal. Another journal got the newest
    transaction from the recovery and does not have it in memory."""

    silence = asyncio.Event()  # It keeps the waiting task alive until the loop cancels it.

    async def never(*_: object) -> object:
        return await silence.wait()

    async def story(rig: Rig) -> None:
        journal = await rig.writer()
        await write(journal, 1, 4)
        await settled(journal)
        lagging = rig.nodes[2].node.journal("ns1")
        submit, lagging.submit = lagging.submit, lambda *_: None  # type: ignore[method-assign]
        await write(journal, 5, 5)
        lagging.submit = submit  # type: ignore[method-assign]
        new = rig.journal(replace(SETTINGS, select_streams_ms=3_600_000))
        rig.nodes[1].node.journal("ns1").submit = lambda *_: None  # type: ignore[method-assign]
        list(new._journals)[1].read = never  # type: ignore[method-assign]
        assert await new.recover() == 5
        async with asyncio.timeout(60):
            assert (await new.edits(TxId(5))).data == frame(5)

    play(tmp_path, story)


def test_purged_transactions_are_reported_as_missing(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        journal = await rig.writer()
        await write(journal, 1, 5)
        await journal.finalize_segment(TxId(1), TxId(5))
        await journal.start_segment(TxId(6))
        await journal.purge(TxId(6))
        # These writes come after the purge in every journal's queue.
        await write(journal, 6, 7)
        await settled(journal)
        reader = rig.journal()
        for index in range(3):
            rig.nodes[index].node.journal("ns1")._cache.clear()  # type: ignore[union-attr]
        with pytest.raises(CorruptData, match="but not 1"):
            await reader.edits(TxId(1))

    play(tmp_path, story)


def test_a_reader_changes_its_source_when_a_copy_fails(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        journal = await rig.writer()
        await write(journal, 1, 9)
        await journal.finalize_segment(TxId(1), TxId(9))
        await journal.start_segment(TxId(10))
        await write(journal, 10, 10)
        await settled(journal)
        finished = "edits_0000000000000000001-0000000000000000009"
        for index in range(2):
            path = rig.current(index) / finished
            path.write_bytes(path.read_bytes()[:60])
        assert await read_all(rig.journal(), max_txns=4) == frames(1, 10)

    play(tmp_path, story, tailing=False)


@pytest.mark.parametrize("lost", range(3))
def test_old_segments_need_one_manifest_and_survive_a_lost_journal(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, set_sizes: SetSizes, lost: int
) -> None:
    manifests = AsyncMock(wraps=read_manifests)
    monkeypatch.setattr("hdfsd.journal.quorum.reader.read_manifests", manifests)
    set_sizes(recent_segments=1)

    async def story(rig: Rig) -> None:
        journal = await rig.writer()
        for txid in range(1, 13):
            await write(journal, txid, txid)
            await journal.finalize_segment(TxId(txid), TxId(txid))
            await journal.start_segment(TxId(txid + 1))
        await write(journal, 13, 13)
        await settled(journal)
        reader = rig.journal()
        for txid in range(1, 6):
            assert (await reader.edits(TxId(txid))).data == frame(txid)
        assert manifests.call_count == 1
        await rig.stop(lost)
        assert await read_all(reader, 6) == frames(6, 13)
        assert await read_all(reader, 2) == frames(2, 13)

    play(tmp_path, story, tailing=False)


def test_large_transactions_come_in_shorter_replies(tmp_path: Path, set_sizes: SetSizes) -> None:
    set_sizes(tailed_reply_bytes=3 * len(frame(1)))

    async def story(rig: Rig) -> None:
        journal, reader = await rig.writer(), rig.journal()
        await write(journal, 1, 9)
        await settled(journal)
        await reader.edits(TxId(1), 1)
        chunk = await reader.edits(TxId(2))
        assert (chunk.data, chunk.is_end) == (frames(2, 4), False)
        assert await read_all(reader, 5) == frames(5, 9)

    play(tmp_path, story)
