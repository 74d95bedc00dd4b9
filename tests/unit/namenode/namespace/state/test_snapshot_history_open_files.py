"""Random walks in which snapshots are created while a file is being appended to."""

from __future__ import annotations

from dataclasses import replace

import pytest

from hdfsd.base.ids import Block
from hdfsd.journal.editlog import ops
from tests.support.random_snapshots import Walk


class InterruptedWalk(Walk):
    def _close(self, path: str, blocks: list[Block]) -> None:
        if isinstance(self.ops[-1], ops.AppendOp):
            before = set(self.snapshots)
            self.step_snapshot()
            self.apply(ops.UpdateBlocksOp(path, tuple(blocks)))
            if not self.ns.limits.capture_open_files:
                for root, name in self.snapshots.keys() - before:
                    shown = dict(self.snapshots[root, name].walk(root))
                    if path in shown:
                        shown[path].blocks = list(blocks)
        super()._close(path, blocks)

    def step(self) -> None:
        super().step()
        if self.dice.random() < 0.2:
            self.step_append()


@pytest.mark.parametrize("captures", [True, False])
@pytest.mark.parametrize("seed", range(4))
def test_snapshots_keep_or_share_the_blocks_of_open_files(seed: int, captures: bool) -> None:
    walk = InterruptedWalk(seed)
    walk.ns.limits = replace(walk.ns.limits, capture_open_files=captures, replays_like_hadoop=True)
    with walk.operations_in_failures():
        for _ in range(100):
            walk.step()
            walk.check()
