"""A JournalNode that starts on damaged files (R3 to R5)."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import QuorumLost
from hdfsd.editlog.files import inprogress_name
from hdfsd.journal import layout
from hdfsd.sim.journals import CURRENT_DIR
from tests.support.edit_frames import frames
from tests.support.fakes.simulated_quorum import Quorum, simulated

OPEN_FILE = f"{CURRENT_DIR}/{inprogress_name(1)}"


@pytest.mark.parametrize("name", [layout.INVENTORY, layout.COMMITTED_TXID])
@pytest.mark.parametrize("damage", ["shortened", "unreadable"])
@simulated
async def test_a_damaged_hint_does_not_cost_the_vote(
    quorum: Quorum, name: str, damage: str
) -> None:
    await quorum.writer(3, 5)
    quorum.kill("13")
    if damage == "shortened":
        quorum.platter("1").shorten(f"{CURRENT_DIR}/{name}", 3)
    else:
        quorum.platter("1").file(f"{CURRENT_DIR}/{name}").bad_sectors.add(0)
    await quorum.start("1")
    assert await quorum.journal().recover() == 5


@pytest.mark.parametrize(
    ("damage", "verified"), [("sector", 481), ("header", None), ("shortened", 2), ("lost", None)]
)
@simulated
async def test_a_damaged_copy_has_no_vote_until_it_is_replaced(
    quorum: Quorum, damage: str, verified: int | None
) -> None:
    await quorum.writer(600)
    quorum.kill("13")
    platter = quorum.platter("1")
    {
        "sector": lambda: platter.file(OPEN_FILE).bad_sectors.add(17),
        "header": lambda: platter.corrupt(OPEN_FILE, 3),
        "shortened": lambda: platter.shorten(OPEN_FILE, 8 + len(frames(1, 2))),
        "lost": lambda: platter.lose(OPEN_FILE),
    }[damage]()
    for _ in range(2):
        await quorum.start("1")
        assert [one.last_txid for one in quorum.hosted("1").acceptor.state.damaged] == [verified]
        for _ in range(2):
            with pytest.raises(QuorumLost, match="is damaged"):
                await quorum.journal().recover()
    await quorum.start("3")
    await quorum.writer()
    assert quorum.finalized("1") == frames(1, 600)


@pytest.mark.parametrize(("content", "size"), [(b"5\n", 5), (b"x\n", 0), (b"99999\n", 0)])
@simulated
async def test_an_impossible_size_counts_as_unknown(
    quorum: Quorum, content: bytes, size: int
) -> None:
    disk = next(iter(quorum.machines["1"].processes)).disk
    await disk.write_atomic(f"{CURRENT_DIR}/{layout.SIZE}", content)
    assert (await quorum.hosted("1").store.load()).size == size
