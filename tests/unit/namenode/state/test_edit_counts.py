"""Counts of edits continue over several active times of a NameNode."""

from __future__ import annotations

from hdfsd.base.ids import TxId
from hdfsd.journal.editlog.ops import MkdirOp, PermissionStatus
from hdfsd.namenode.state.edit_counts import EditCounts
from tests.support.fakes.small_namenode import LivingNameNode, on_virtual_time


def test_counts_start_at_zero() -> None:
    assert EditCounts() == EditCounts(transactions=0, syncs=0, sync_nanos=0)


def test_each_active_time_adds_to_them() -> None:
    async def story(made: LivingNameNode) -> None:
        lifecycle, counts = made.lifecycle, made.state.edit_counts
        await lifecycle.start()
        await lifecycle.become_active()
        op = MkdirOp(
            made.state.namespace.last_inode_id + 1, "/a", 1, 1, PermissionStatus("u", "g", 0)
        )
        made.state.commit([op], 1)
        assert lifecycle.committer is not None
        await lifecycle.committer.durable()
        before = counts.transactions
        assert (before, counts.syncs > 1) == (2, True)
        await lifecycle.become_standby()
        await lifecycle.become_active()
        assert counts.transactions > before
        assert made.state.applied_txid > TxId(before)

    on_virtual_time(story)
