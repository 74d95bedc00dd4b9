"""Builds trees that are deeper than a path may be, and counts the work of walking them."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterable
from typing import Any

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.ids import Block, BlockId, GenStamp
from hdfsd.journal.editlog import ops
from hdfsd.namenode.namespace.apply import apply
from hdfsd.namenode.namespace.state.tables.inode import Permission
from hdfsd.namenode.namespace.state.tables.storage_policy import HOT_ID
from hdfsd.namenode.namespace.state.tree import Namespace
from tests.support.snapshot_tree import OWNER, Tree


class DeepTree(Tree):
    """`/top` with `depth` nested directories `a`, each of which has a file `f` with one block.

    It is built as a user can: the whole chain is renamed into one new directory after another."""

    def __init__(self, depth: int, limits: Limits | None = None, *, policies: bool = False) -> None:
        """`policies`: every directory has a storage policy; otherwise only `/top` has one."""
        self.ns = Namespace(limits or Limits(), Permission(*OWNER), 0)
        self.now_ms = 0
        self.depth = depth
        self.mkdir("/top")
        apply(self.ns, ops.SetStoragePolicyOp("/top", HOT_ID))
        for level in range(depth):
            self.mkdir("/new")
            self.create("/new/f", Block(BlockId(level + 1), 10, GenStamp(1)))
            if policies:
                apply(self.ns, ops.SetStoragePolicyOp("/new", HOT_ID))
            if level:
                self.move("/top/a", "/new/a")
            self.move("/new", "/top/a")

    def path(self, level: int) -> str:
        return "/top" + "/a" * level


def lines_by_step(start: Callable[[], Iterable[object]]) -> list[int]:
    """Runs work in steps; returns how many lines of Python each step has executed."""
    counts = [0]

    def trace(frame: object, event: str, argument: object) -> Any:
        counts[-1] += 1
        return trace

    before = sys.gettrace()
    sys.settrace(trace)
    try:
        for _ in start():
            counts.append(0)
    finally:
        sys.settrace(before)
    return counts


def lines_of(work: Callable[..., object], *arguments: object) -> int:
    """Calls a function, and returns how many lines of Python it has executed."""
    return sum(lines_by_step(lambda: [work(*arguments)]))
