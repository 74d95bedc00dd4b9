"""The ends of the log that the lists of segments show."""

from __future__ import annotations

from hdfsd.journal.quorum.manifests import highest_txid
from tests.support.fakes.simulated_quorum import Quorum, simulated, write


@simulated
async def test_a_single_copy_shows_how_far_a_recovery_may_reach(quorum: Quorum) -> None:
    writer = await quorum.writer(5)
    quorum.kill("3")
    await write(writer, 7)
    quorum.kill("1")
    await quorum.start("3")
    journal = quorum.journal()
    assert (await journal.newest_txid(), await highest_txid(journal.channels)) == (5, 7)
