"""An operator's decision to accept the loss of a damaged segment's end."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import QuorumLost
from hdfsd.journal.editlog.files import inprogress_name
from hdfsd.journal.node.salvage import salvage
from simulator.journals import CURRENT_DIR
from tests.support.edit_frames import frame, frames
from tests.support.fakes.simulated_quorum import Quorum, pause, simulated


@pytest.mark.parametrize(("first", "kept"), [(5, 4), (6, 5), (6, 8), (6, 9)])
@simulated
async def test_the_verified_edits_stay_and_the_loss_is_named(
    quorum: Quorum, first: int, kept: int
) -> None:
    old = await quorum.writer(first - 1, 12)
    await old.confirm()
    await pause()
    assert await salvage(quorum.hosted("3").store, dry_run=False) == []
    assert (await quorum.hosted("3").store.load()).promised == 1
    quorum.kill("3")
    path = f"{CURRENT_DIR}/{inprogress_name(first)}"
    for digit in "12":
        platter = quorum.platter(digit)
        platter.corrupt(path, platter.durable(path).index(frame(kept + 1)) + 14)
        damaged, store = platter.durable(path), quorum.hosted(digit).store
        losses = await salvage(store, dry_run=True)
        assert losses[0].startswith(f"Segment {first} loses all that follows txid {kept}:")
        assert losses[1].startswith(f"At least txids {kept + 1} to 12 were")
        assert await salvage(store, dry_run=False) == losses
        assert platter.durable(f"{path}.corrupt") == damaged
    await quorum.start("12")
    with pytest.raises(QuorumLost):
        await old.confirm()
    assert await quorum.journal().recover() == kept
    assert quorum.finalized("1") == frames(1, kept)
