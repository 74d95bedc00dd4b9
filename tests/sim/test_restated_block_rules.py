"""Batches of blocks agree with the code for single rows, on every condition that it has."""

from __future__ import annotations

from random import Random
from unittest.mock import patch

import pytest

from hdfsd.base import native
from tests.support.block_ways import History
from tests.support.restated_rules import unreached
from tests.unit.namenode.blocks.columns.test_reported import compare_decoders

pytestmark = pytest.mark.sim

EXEMPT = (
    # A random id never belongs to a group, and a unit's group always has a layout.
    "if row != NO_ROW and not self._layout_of[row]:",
    "if (position := self._positions[row]) and (layout := self.layout(row - position)):",
    # The callers that a batch replaces always pass the replication, and both ends of a move.
    "replication = len(replicas) - 1 if replication is None else replication",
    "if delete_hint is not None and added is not None and delete_hint is not added:",
    # These callers have checked `populating` already.
    "if self._ledger.populating and node.alive and not self.is_invalidated(node, block):",
    # Batches decline moved, corrupt and open blocks, and these cases would need many more seeds.
    "if storage.node is delete_hint and storage.storage_type in surplus_types:",
    "or blocks.is_outdated(row, storage)",
    "or (mark.reason is CorruptReason.STATE and blocks.is_unit(row))",
    "if written.gen_stamp > block.gen_stamp:",
    "if storage.node in spare_nodes or _is_safe_move(",
    "holders = [one for one in holders if one.node is not written.storage.node]",
    # A batch does not pause.
    "if row == NO_ROW:  # The block was removed during a pause.",
)


def compare(seed: int) -> None:
    with patch.object(native, "AVAILABLE", native.AVAILABLE and seed % 2 == 0):
        both = (History(seed, in_batches=way).states() for way in (True, False))
        for found, expected in zip(*both, strict=True):
            assert found == expected, (
                f"seed {seed}: batches and single rows differ. If you have changed a function"
                " with @restated_in, change the twin that the mark names too"
            )
        dice = Random(seed)
        for _ in range(20):
            compare_decoders(dice, dice.choice([1, 3, 100]))


def test_the_comparison_takes_both_ways_of_every_restated_condition() -> None:
    findings = unreached("blocks", compare, 80, EXEMPT)
    assert not findings, "\n".join(findings)
