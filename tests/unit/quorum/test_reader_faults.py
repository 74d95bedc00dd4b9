"""Readers of JournalNodes that lag, differ or fall silent, in virtual time (P6)."""

from __future__ import annotations

import itertools
from dataclasses import replace
from functools import partial
from typing import Any
from unittest.mock import patch

import pytest

from hdfsd.base.errors import IOFault, LinkError, QuorumLost
from hdfsd.base.ids import NodeId, TxId
from hdfsd.editlog.files import finalized_name
from hdfsd.ports.journal_content import EditsGone
from hdfsd.quorum.whole_segments import fetch_copies, finalized_segments
from hdfsd.sim.journals import CURRENT_DIR
from tests.support.edit_frames import deletions, frames
from tests.support.fakes.simulated_quorum import (
    SETTINGS,
    SILENT,
    Quorum,
    nodes,
    pause,
    read_all,
    roll,
    simulated,
    write,
)

from_both_sources = pytest.mark.parametrize("tailing", [True, False], ids=["memory", "files"])


@from_both_sources
@simulated
async def test_every_range_is_read_exactly(quorum: Quorum, tailing: bool) -> None:
    await quorum.start("123", in_progress_tailing=tailing)
    await quorum.writer(298, 299, 304, 311)
    reader = quorum.journal()
    for since, max_txns in itertools.product(range(297, 313), (2, 3)):
        assert await read_all(reader, since, max_txns) == frames(since, 311)
    assert bool(quorum.receivers("get_edit_log_manifest")) != tailing


@from_both_sources
@simulated
async def test_only_edits_that_a_majority_has_alike_are_read(quorum: Quorum, tailing: bool) -> None:
    await quorum.start("123", in_progress_tailing=tailing)
    old = await quorum.writer(5)
    await roll(old, 1)
    quorum.disturb("23", "journal")
    with pytest.raises(QuorumLost):
        await old.write(TxId(6), 3, deletions(6, 8))
    await pause()
    assert await read_all(quorum.journal()) == frames(1, 5)
    quorum.faults.clear()
    for step in ("new_epoch", "start_log_segment"):
        quorum.disturb("1", step)
    await quorum.writer(8)
    assert await read_all(quorum.journal(), 6) == frames(6, 8)
    quorum.kill("3")
    assert await read_all(quorum.journal(), 6) == b""


@from_both_sources
@pytest.mark.parametrize(("delay_s", "last"), [(0.05, 7), (0.3, 7), (SILENT, 5)])
@simulated
async def test_a_slow_journal_may_confirm_more(
    quorum: Quorum, tailing: bool, delay_s: float, last: int
) -> None:
    await quorum.start("123", in_progress_tailing=tailing)
    writer = await quorum.writer(5)
    quorum.disturb("3", "journal")
    await write(writer, 7)
    quorum.disturb("1", "get_edit_log_manifest", delay_s)
    quorum.disturb("1", "get_journaled_edits", delay_s * tailing)
    for since in (1, 6):
        assert (await quorum.journal().edits(TxId(since))).data == frames(since, last)
    if tailing and last == 7:
        assert not quorum.receivers("get_edit_log_manifest")


@pytest.mark.parametrize("since", [1, 6])
@pytest.mark.parametrize("frozen_s", [0, 25])
@simulated
async def test_a_read_outlasts_journals_that_freeze_after_their_manifest(
    quorum: Quorum, since: int, frozen_s: int
) -> None:
    await quorum.writer(5, 9)
    await quorum.start("123")
    request, limits_ms = quorum.client.http_client.request, []

    async def slow(method: str, url: str, **limits: int) -> Any:
        limits_ms.append(limits["read_ms"])
        if limits["read_ms"] < frozen_s * 1000:
            await pause(limits["read_ms"] / 1000)
            raise LinkError("no answer")
        return await request(method, url, **limits)

    quorum.client.http_client.request = slow
    assert await read_all(quorum.journal(), since) == frames(since, 9)
    assert sorted(set(limits_ms)) == ([2000, 4000, 8000, 16000, 32000] if frozen_s else [2000])


@simulated
async def test_purged_edits_are_not_mistaken_for_the_end(quorum: Quorum) -> None:
    await (await quorum.writer(3, 5, 7, 9)).purge(TxId(4))
    await pause()
    await quorum.start("123")
    with pytest.raises(EditsGone):
        await quorum.journal().edits(TxId(3))
    assert await read_all(quorum.journal(), 4) == frames(4, 9)


@simulated
async def test_a_repair_gets_every_copy_that_is_left(quorum: Quorum) -> None:
    await quorum.writer(3, 5, 7, 9)
    quorum.kill("3")
    channels, path = quorum.journal().channels, f"{CURRENT_DIR}/{finalized_name(4, 5)}"
    holders = [NodeId(str(node)) for node in nodes("12")]
    assert await finalized_segments(channels, TxId(5)) == {(4, 5): holders, (6, 7): holders}
    fetch = partial(fetch_copies, channels, quorum.client.http_client, TxId(4), holders)
    quorum.platter("2").corrupt(path, 20)
    for left in ("12", "2"):
        assert [data for _, data in await fetch()] == [
            quorum.platter(one).durable(path) for one in left
        ]
        quorum.platter(left[0]).lose(path)
    with pytest.raises(IOFault, match="HTTP 404"):
        await fetch()


@simulated
async def test_each_finalized_segment_is_fetched_once_from_one_journal(quorum: Quorum) -> None:
    await quorum.writer(300, 304, 308, 312, 313)
    await quorum.start("123")
    quorum.platter("1").lose(f"{CURRENT_DIR}/{finalized_name(1, 300)}")
    reader, http = (
        quorum.journal(sizes=replace(SETTINGS.sizes, recent_segments=1)),
        quorum.client.http_client,
    )
    with patch.object(http, "request", wraps=http.request) as request:
        for since in range(297, 309, 2):
            assert (await reader.edits(TxId(since), 2)).data == frames(since, since + 1)
    assert [call.args[1][7:10] for call in request.mock_calls] == ["jn1", "jn2", "jn2", "jn2"]
    for since in (301, 299, 309, 305):
        assert (await reader.edits(TxId(since), 2)).data == frames(since, since + 1)


@simulated
async def test_an_open_segment_is_read_beside_a_copy_that_ends_early(quorum: Quorum) -> None:
    writer = await quorum.writer(5)
    quorum.disturb("1", "journal")
    await write(writer, 12)
    await quorum.start("123")
    for since in (1, 6):
        assert await read_all(quorum.journal(), since, 3) == frames(since, 12)


@simulated
async def test_a_chunk_says_whether_more_may_follow(quorum: Quorum) -> None:
    await quorum.writer(5)
    reader = quorum.journal()
    assert [(await reader.edits(TxId(1), count)).is_end for count in (4, 5, 6)] == [
        False,
        False,
        True,
    ]
