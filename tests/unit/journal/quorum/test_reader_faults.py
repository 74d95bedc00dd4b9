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
from hdfsd.journal.editlog.files import finalized_name
from hdfsd.journal.quorum.manifests import read_all_manifests
from hdfsd.journal.quorum.whole_segments import fetch_copies, finalized_segments
from hdfsd.journal.rules.journal_content import EditsGone
from simulator.journals import CURRENT_DIR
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


@simulated
async def test_a_reader_asks_for_as_many_edits_as_fit_into_a_reply(quorum: Quorum) -> None:
    await quorum.writer(40)
    for reply_bytes, count in [(5, 1), (len(frames(1, 7)) + 3, 7)]:
        reader = quorum.journal(sizes=replace(SETTINGS.sizes, tailed_reply_bytes=reply_bytes))
        assert (await reader.edits(TxId(1))).count == min(reply_bytes, 40)
        assert (await reader.edits(TxId(6))).count == count


@simulated
async def test_an_open_segment_is_fetched_once_in_full_chunks(quorum: Quorum) -> None:
    await quorum.writer(900)
    await quorum.start("123")
    reader, http = quorum.journal(), quorum.client.http_client
    with patch.object(http, "request", wraps=http.request) as request:
        for since, fetches in [(1, 3), (301, 3), (302, 6), (1, 9), (601, 12)]:
            assert (await reader.edits(TxId(since), 300)).data == frames(since, since + 299)
            assert request.call_count == fetches


@pytest.mark.parametrize(("share", "expected_ms"), [(0.15, [2000]), (0.2, [2000, 4000, 7000])])
@simulated
async def test_only_a_slow_failure_is_repeated_and_only_up_to_the_time_out(
    quorum: Quorum, share: float, expected_ms: list[int]
) -> None:
    async def fail(method: str, url: str, *, connect_ms: int, read_ms: int) -> None:
        limits_ms.append((connect_ms, read_ms))
        await pause(share * read_ms / 1000)
        raise LinkError("no answer")

    limits_ms: list[tuple[int, int]] = []
    await quorum.writer(5, 6)
    quorum.disturb("123", "get_journaled_edits")
    await pause(7.3)
    quorum.client.http_client.request = fail
    with pytest.raises(QuorumLost):
        await quorum.journal(http_connect_ms=3000, http_read_ms=7000).edits(TxId(1))
    assert limits_ms[::3] == [(min(millis, 3000), millis) for millis in expected_ms]


@simulated
async def test_only_the_recent_segments_need_a_new_manifest(quorum: Quorum) -> None:
    await quorum.writer(*range(300, 306))
    quorum.disturb("123", "get_journaled_edits")
    reader = quorum.journal(sizes=replace(SETTINGS.sizes, recent_segments=3))
    assert await read_all(reader, 300) == frames(300, 305)
    asked = {one.sinceTxId for _, method, one in quorum.calls if method == "get_edit_log_manifest"}
    assert asked == {300, 303, 304, 305, 306}


@simulated
async def test_a_journal_of_one_transaction_is_not_empty(quorum: Quorum) -> None:
    writer = await quorum.writer(1)
    manifests, _ = await read_all_manifests(writer.channels)
    assert (await writer.newest_txid(), list(map(len, manifests.values()))) == (1, [1, 1, 1])
