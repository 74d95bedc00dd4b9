"""These tests check the counters and the memory of a journal that has a writer and a reader."""

from __future__ import annotations

from contextlib import suppress

import pytest

from hdfsd.base.errors import EditsCacheMiss, IOFault
from hdfsd.base.ids import TxId
from hdfsd.journal.effects import Append
from hdfsd.sim.journals import INFO
from hdfsd.wire.messages import qjournal
from tests.support.edit_frames import frames
from tests.support.fakes.simulated_quorum import Quorum, pause, roll, simulated, write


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
    source, _, target = (await quorum.writer()).channels.by_journal.values()
    for epoch, copied in [(1, b""), (2, frames(1, 5))]:
        request = qjournal.AcceptRecoveryRequestProto(
            reqInfo={"journalId": {"identifier": "ns1"}, "epoch": epoch, "ipcSerialNumber": 0},
            stateToAccept={"startTxId": 1, "endTxId": 5, "isInProgress": False},
            fromURL=source.segment_url(TxId(1), INFO.storage, in_progress_ok=False),
        )
        with suppress(IOFault):
            await target.read("fetchSegment", request, 1000)
        assert quorum.finalized("3") == copied
