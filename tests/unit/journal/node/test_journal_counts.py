"""These tests check the counters and the memory of a journal that has a writer and a reader."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from unittest.mock import Mock

import pytest

from hdfsd.base.errors import EditsCacheMiss, IOFault, QuorumLost
from hdfsd.base.ids import TxId
from hdfsd.journal.node.effects import Append
from hdfsd.journal.node.maintenance import VerifySegment
from hdfsd.journal.node.node import JournalNode
from hdfsd.protocol.wire.messages import qjournal
from simulator.journals import INFO
from tests.support.edit_frames import frames
from tests.support.fakes.simulated_quorum import Quorum, nodes, pause, roll, simulated, write


@simulated
async def test_the_metrics_follow_the_writes_and_reads(quorum: Quorum) -> None:
    writer, journal = await quorum.writer(301), quorum.hosted("1")
    quorum.platter("1").hang(2)
    for last in (303, 306, 310, 311):
        await write(writer, last)
    await pause(3)
    metrics = journal.metrics
    assert (metrics.txns_written, metrics.bytes_written) == (311, len(frames(1, 311)))
    assert (metrics.batches_written, metrics.batches_written_while_lagging) == (4, 1)
    assert metrics.syncs_micros == pytest.approx(2_000_000, rel=0.01)
    await quorum.start("1")
    await quorum.writer(315)
    journal = quorum.hosted("1")
    with pytest.raises(EditsCacheMiss, match="containing 4 transactions"):
        journal.journaled_edits(TxId(301), 5)
    assert journal.metrics.cache_misses_txns == 11
    with pytest.raises(EditsCacheMiss):
        journal.journaled_edits(TxId(5), 5)
    assert journal.metrics.cache_misses_txns == 11 + 307


@simulated
async def test_the_lag_is_the_gaps_plus_the_missed_end(quorum: Quorum) -> None:
    writer, journal = await quorum.writer(301), quorum.hosted("1")
    quorum.disturb("1", "start_log_segment")
    await roll(writer, 1)
    await write(writer, 306)
    quorum.faults.clear()
    await roll(writer, 302)
    await write(writer, 309)
    await pause()
    quorum.disturb("1", "journal")
    await write(writer, 312)
    await pause(2)
    assert (journal.has_gap, journal.lag_txns) == (True, 5 + 3)


@pytest.mark.parametrize(("cache_bytes", "kept"), [(None, 10), (4 << 20, 15), (16 << 20, 15)])
@simulated
async def test_only_a_default_cache_drops_what_was_read(
    quorum: Quorum, cache_bytes: int | None, kept: int
) -> None:
    await quorum.start("1", edit_cache_bytes=cache_bytes)
    cache = quorum.hosted("1")._cache
    for txid in range(1, 16):
        cache.store(Append(txid, txid, bytes(100_000)), -67)
    cache.note_position(b"standby", TxId(16))
    assert cache.size_bytes == kept * 100_000


@simulated
async def test_a_replaced_writer_can_make_a_journal_copy_nothing(quorum: Quorum) -> None:
    quorum.kill("3")
    await quorum.writer(5)
    await quorum.start("3")
    quorum.disturb("3", "accept_recovery")
    source, _, target = (await quorum.writer()).channels.nodes.by_journal.values()
    for epoch, copied in [(1, b""), (2, frames(1, 5))]:
        request = qjournal.AcceptRecoveryRequestProto(
            reqInfo={"journalId": {"identifier": "ns1"}, "epoch": epoch, "ipcSerialNumber": 0},
            stateToAccept={"startTxId": 1, "endTxId": 5, "isInProgress": False},
            fromURL=source.segment_url(TxId(1), INFO.storage, in_progress_ok=False),
        )
        with suppress(IOFault):
            await target.read("fetchSegment", request, 1000)
        assert quorum.finalized("3") == copied


@simulated
async def test_the_fast_path_times_the_lag_and_the_silence(quorum: Quorum) -> None:
    platter, journal = quorum.platter("1"), quorum.hosted("1")
    platter.faults = replace(platter.faults, quick_chance=1)
    await (await quorum.writer(3)).close()
    await pause(7.3)
    for txid, committed, lag_ms, late in [
        (4, 3, 0, 0),
        (5, 7, 9000, 1),
        (6, 7, 18_000, 2),
        (7, 7, 0, 3),
    ]:
        assert journal.append_now(
            (1, 100 + txid, committed, 1), Append(txid, txid, frames(txid, txid))
        )
        await pause(9)
        assert (journal.lag_ms, journal.writer_silent_ms) == (lag_ms, 9000)
        assert journal.metrics.batches_written_while_lagging == late


@pytest.mark.parametrize("missed", [False, True])
@simulated
async def test_only_the_start_of_a_segment_after_a_gap_wakes_the_syncer(
    quorum: Quorum, missed: bool
) -> None:
    wake = quorum.hosted("1").on_gap = Mock()
    quorum.disturb("1" * missed, "finalize_log_segment")
    writer = await quorum.writer(1, 3)
    await writer.purge(TxId(1))
    await writer.confirm()
    await pause()
    assert (wake.call_count, quorum.hosted("1").has_gap) == (missed, missed)


@simulated
async def test_each_copied_segment_is_deducted_from_the_lag(quorum: Quorum) -> None:
    quorum.kill("3")
    source, *_ = (await quorum.writer(2, 5, 9, 14, 20, 21)).channels.nodes.by_journal.values()
    await quorum.start("3")
    journal, wanted = quorum.hosted("3"), quorum.hosted("1").acceptor.in_order()[:-1]
    journal.sync_status.wanted = tuple(wanted)
    journal.count_missing()
    for one in wanted:
        url = source.segment_url(one.first_txid, INFO.storage, in_progress_ok=False)
        await journal.copy_segment(url, one.first_txid, one.last_txid)
        assert journal.lag_txns == 20 - one.last_txid
    status = journal.sync_status
    assert (status.segments_repaired, status.is_first_round) == (0, False)


@pytest.mark.parametrize(
    ("cache_mib", "kept_mib"), [(None, [0, 8, 8]), (6, [4, 6, 6]), (9, [9, 9, 9])]
)
@simulated
async def test_the_caches_share_a_limit_unless_they_were_enlarged(
    quorum: Quorum, cache_mib: int | None, kept_mib: list[int]
) -> None:
    ports, data = quorum.client, bytes(1 << 18)
    size = {"cache_bytes": cache_mib << 20} if cache_mib else {}
    node = JournalNode(
        lambda _: "/j", disk=ports.disk, http=ports.http_client, clock=ports.clock, **size
    )
    caches = [node.journal(name)._cache for name in "abc"]
    for cache in caches:
        for txid in range(1, 41):
            cache.store(Append(txid, txid, data), -67)
    assert [cache.size_bytes for cache in caches] == [mib << 20 for mib in kept_mib]


@simulated
async def test_a_journalnode_knows_its_own_address(quorum: Quorum) -> None:
    ports = quorum.client
    bare = JournalNode(lambda _: "/j", disk=ports.disk, http=ports.http_client, clock=ports.clock)
    (bare.rpc_address,) = nodes("2")
    near = [replace(one, port=one.port + more) for one in nodes("123") for more in (-1, 0, 1)]
    for node in (bare, quorum._nodes["2"]):
        assert tuple(filter(node.is_own_address, near)) == nodes("2")


@simulated
async def test_a_segment_is_read_again_only_when_its_recovery_is_repeated(quorum: Quorum) -> None:
    await (await quorum.writer(300, 302, 304)).close()
    journal = quorum.hosted("1")
    verify = journal.store.find_end = Mock(wraps=journal.store.find_end)
    for open_or_missing in (303, 999):
        await journal.perform("verify_segment", VerifySegment(TxId(open_or_missing)))
    for epoch, (first, reads) in enumerate([(301, 0), (303, 0), (301, 0), (301, 1)], 2):
        await journal.perform(
            "prepare_recovery",
            qjournal.PrepareRecoveryRequestProto(reqInfo={"epoch": epoch}, segmentTxId=first),
        )
        assert verify.call_count == reads


@simulated
async def test_a_fenced_writer_does_not_count_as_connected(quorum: Quorum) -> None:
    old = await quorum.writer()
    await (await quorum.writer()).close()
    with pytest.raises(QuorumLost):
        await old.confirm()
    await pause()
    assert quorum.hosted("1").writer_connection is None
