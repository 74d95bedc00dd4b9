"""The comparison of histories when running JournalNodes can't serve a segment that they list."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

import pytest

from hdfsd.base.errors import QuorumLost
from hdfsd.base.ids import TxId
from hdfsd.journal.editlog import codec, ops
from hdfsd.namenode.history.histories import Fork, History, OtherHistory, op_to_branch
from hdfsd.namenode.history.same_history import require_same_history
from hdfsd.namenode.history.ways_back import WayBack
from tests.support.real.journal_rig import Rig, play, settled

BRANCH = Fork(2, "ab")


async def write_segments(rig: Rig, head: ops.EditOp) -> list[Path]:
    """Writes the segment 1 to 3, which is as long as that of a restore, and begins the next one.
    Returns the copies of the first segment."""
    journal = await rig.writer()
    for txid, op in enumerate([ops.StartLogSegmentOp(), head, ops.EndLogSegmentOp()], 1):
        await journal.write(TxId(txid), 1, codec.encode(op, TxId(txid)))
    await journal.finalize_segment(TxId(1), TxId(3))
    await journal.start_segment(TxId(4))
    await journal.write(TxId(4), 1, codec.encode(ops.StartLogSegmentOp(), TxId(4)))
    await settled(journal)
    return sorted(rig.root.glob("jn?/ns1/current/edits_0*"))


def empty(path: Path) -> None:
    path.write_bytes(b"")


@pytest.mark.parametrize("lose", [Path.unlink, empty])
def test_a_lost_segment_matters_only_to_a_namespace_that_lacks_its_edits(
    tmp_path: Path, lose: Callable[[Path], None]
) -> None:
    async def story(rig: Rig) -> None:
        for copy in await write_segments(rig, op_to_branch(History(), BRANCH)):
            lose(copy)
        reader, own = rig.journal(), History(branch=BRANCH)
        assert await require_same_history(reader, own, TxId(3))
        # The open segment has no mark, so these comparisons look for the edit of the branch.
        assert await require_same_history(reader, own, TxId(4))
        assert not await require_same_history(reader, own, TxId(5))
        with pytest.raises(QuorumLost, match="no JournalNode can serve"):
            await require_same_history(reader, own, TxId(2))

    play(tmp_path, story, tailing=False)


def test_a_restore_is_not_overlooked_while_one_copy_may_remain(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        deleted, kept, _ = await write_segments(rig, WayBack(0, taken_ms=1).op)
        await rig.stop(2)
        deleted.unlink()
        with pytest.raises(OtherHistory, match="was restored"):
            await require_same_history(rig.journal(), History(), TxId(3))
        kept.unlink()
        kept.symlink_to(kept)  # The loop causes an error that does not prove a loss.
        with pytest.raises(QuorumLost, match="HTTP 500"):
            await require_same_history(rig.journal(), History(), TxId(3))

    play(tmp_path, story, tailing=False)
