"""Bugs of deferred deletions, one function each. Only seeds with tiny sizes can reach most."""

from __future__ import annotations

from typing import Any

from pytest import MonkeyPatch  # noqa: PT013

from hdfsd.namenode.blocks.manager_parts.edits import BlockEdits
from hdfsd.namenode.blocks.queues.packed_deletions import PackedDeletions
from hdfsd.namenode.namespace.state import batch_freeing, removal
from hdfsd.namenode.namespace.state.snapshot_history import Freed
from tests.sim.planted_blocks import wrap

# ---- the block layer


def forget_the_blocks_beyond_one_step(patch: MonkeyPatch) -> None:
    def remove(original: Any, edits: BlockEdits, kept: int = 0) -> None:
        original(edits, kept)
        del edits.unowned[kept:]

    wrap(patch, BlockEdits, "remove_unowned", remove)


def queue_only_one_deletion_of_a_batch(patch: MonkeyPatch) -> None:
    wrap(patch, PackedDeletions, "add_all", lambda add, queue, records: add(queue, records[:1]))


def leave_waiting_blocks_unannounced(patch: MonkeyPatch) -> None:
    def remove(edits: BlockEdits, block_ids: Any) -> None:
        edits.disown(block_ids)
        edits.remove_unowned()

    patch.setattr(BlockEdits, "remove_blocks", remove)


# ---- the namespace


def report_no_blocks_of_a_freed_batch(patch: MonkeyPatch) -> None:
    wrap(patch, batch_freeing.Deletion, "run", lambda run, batch, _: run(batch, Freed()))


def leave_the_rest_of_a_deleted_snapshot(patch: MonkeyPatch) -> None:
    def release(original: Any, ns: Any, freed: Freed, cost_max: int) -> int:
        snapshot_id = next(iter(ns.snapshots.deleted_snapshots))
        cost: int = original(ns, freed, cost_max)
        if snapshot_id in ns.snapshots.deleted_snapshots:
            ns.snapshots.rows_by_snapshot[snapshot_id].clear()
        return cost

    wrap(patch, removal, "_release_some", release)
