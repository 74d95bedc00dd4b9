"""The scan of stored segments, in virtual time (R7)."""

from __future__ import annotations

from hdfsd.config.settings.metadata_scan import MetadataScanSettings
from hdfsd.editlog.files import finalized_name
from hdfsd.journal.stored_segments import SEEK_BYTES
from hdfsd.sim.journals import CURRENT_DIR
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
