"""The namespace stays consistent when edits ignore that snapshots contain a file."""

from __future__ import annotations

from dataclasses import replace

import pytest

from hdfsd.base.ids import Block, GenStamp
from hdfsd.journal.editlog import ops
from hdfsd.namenode.namespace.apply import apply
from hdfsd.namenode.namespace.state.effects import SnapshotsChanged
from tests.support.random_snapshots import OWNER, Node, Walk
from tests.support.usage_from_scratch import check_usage


class CarelessWalk(Walk):
    def in_snapshots(self) -> list[Node]:
        return [node for tree in self.snapshots.values() for _, node in tree.walk()]

    def step_concat(self) -> None:
        source = self.draw(files=True, directories=False)
        if not source or not (target := self.free_name(source.rpartition("/")[0])):
            return
        self.ids += 1
        self._write(target, self.ids, 2, [])
        self.apply(ops.ConcatDeleteOp(target, (source,), self.now_ms))
        gone = self._take(source)
        self._enter(target, Node(self.ids, 0o644, self.now_ms, 2, gone.blocks))
        for node in self.in_snapshots():
            if node.children:
                pairs = node.children.items()
                node.children = {name: one for name, one in pairs if one.inode_id != gone.inode_id}

    def step_cut(self) -> None:
        path = self.draw(files=True, directories=False)
        if not path or not (file := self.find(path)).blocks or file.blocks[0].num_bytes < 2:
            return
        old = file.blocks[0]
        cut = Block(old.block_id, old.num_bytes // 2, GenStamp(old.gen_stamp + 1))
        self.apply(ops.TruncateOp(path, "c", "m", cut.num_bytes, self.later(), cut))
        file.blocks, file.mtime_ms = [cut], self.now_ms
        self._close(path, file.blocks)
        for node in self.in_snapshots():
            if node.blocks and (first := node.blocks[0]).block_id == cut.block_id:
                node.blocks[0] = replace(first, num_bytes=min(first.num_bytes, cut.num_bytes))


@pytest.mark.parametrize("seed", range(25))
def test_snapshots_lose_only_the_bytes_that_the_edit_takes(seed: int) -> None:
    walk = CarelessWalk(seed)
    with walk.operations_in_failures():
        for _ in range(40):
            for _ in range(5):
                walk.step()
            walk.dice.choice((walk.step_concat, walk.step_cut))()
            walk.check()


def test_a_recovery_that_finds_fewer_bytes_shortens_the_snapshot() -> None:
    walk = Walk(0)
    block = walk.new_block(70)
    walk._write("/a/f", 20000, 1, [block])
    walk.apply(ops.AppendOp("/a/f", "c", "m", False))
    walk.apply(ops.CreateSnapshotOp("/a", "s", 9))
    close = ops.CloseOp(0, "/a/f", 1, 9, 9, 100, (replace(block, num_bytes=35),), OWNER)
    assert SnapshotsChanged(close.NAME, "/a/f") in apply(walk.ns, close)
    assert walk.ns.blocks.length(walk.ns.snapshots.version_at(walk.ns.lookup("/a/f"), 0)) == 35
    check_usage(walk.ns)
