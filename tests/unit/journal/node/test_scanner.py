"""The scan of stored segments, in virtual time (R7)."""

from __future__ import annotations

from unittest.mock import patch

import pytest

from hdfsd.base.config.settings.metadata_scan import MetadataScanSettings
from hdfsd.journal.editlog.files import finalized_name
from hdfsd.journal.node.stored_segments import SEEK_BYTES
from simulator.journals import CURRENT_DIR
from tests.support.fakes.simulated_quorum import Quorum, pause, simulated


@simulated
async def test_closed_segments_are_verified_at_the_configured_pace(quorum: Quorum) -> None:
    await quorum.start(
        "1", scan=MetadataScanSettings(period_ms=30_000, bytes_per_s=SEEK_BYTES // 2)
    )
    await quorum.writer(3, 5, 9)
    quorum.platter("1").corrupt(f"{CURRENT_DIR}/{finalized_name(1, 3)}", 20)
    journal = quorum.hosted("1")
    for pause_s, verified, damaged in [
        (11, 0, []),
        (2, 1, []),
        (2, 2, [1]),
        (30, 2, [1]),
        (4, 4, [1]),
    ]:
        await pause(pause_s)
        assert journal.sync_status.segments_verified == verified
        assert [one.first_txid for one in journal.acceptor.state.damaged] == damaged


@simulated
async def test_a_short_period_also_shortens_the_first_delay(quorum: Quorum) -> None:
    await quorum.writer(3)
    await quorum.start("1", scan=MetadataScanSettings(period_ms=2500, bytes_per_s=0))
    for pause_s, verified in [(2.4, 0), (0.1, 1), (2.4, 1), (0.1, 2)]:
        await pause(pause_s)
        assert quorum.hosted("1").sync_status.segments_verified == verified


@simulated
async def test_the_scans_keep_their_times_after_one_has_failed(quorum: Quorum) -> None:
    async def fail(*_: object) -> None:
        times_s.append(quorum.world.loop.time() - begun_s)
        raise OSError("too many open files")

    times_s: list[float] = []
    begun_s = quorum.world.loop.time()
    with patch("hdfsd.journal.node.scanner.scan", fail):
        await quorum.start("1", scan=MetadataScanSettings(period_ms=90_500, bytes_per_s=0))
        await pause(101)
    assert times_s == pytest.approx([10.004, 100.504], abs=0.004)
