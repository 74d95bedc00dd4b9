"""Adapter. Plants the bug that $PLANTED_BUG names in a process that has this directory in its
PYTHONPATH. Each bug is in a fast path, so the plain rules avoid it."""

from __future__ import annotations

import ctypes
import os
from typing import Any

from hdfsd.base import native
from hdfsd.namenode.namespace.state import batch_freeing, usage
from hdfsd.namenode.namespace.state.tables.inode import NO_ROW


def free_the_missing_parent() -> None:
    """Restores the bug of 0.6.0, in which NO_ROW names the last row of the table."""
    free_deleted = batch_freeing._free_deleted

    def planted(ns: Any, *arguments: Any) -> list[int]:
        had_orphans = NO_ROW in ns.snapshots.deleted_children
        emptied = free_deleted(ns, *arguments)
        is_emptied = had_orphans and NO_ROW not in ns.snapshots.deleted_children
        return [NO_ROW, *emptied] if is_emptied else emptied

    batch_freeing._free_deleted = planted  # type: ignore[assignment]


def fail_in_fast_loads() -> None:
    """Makes the load of any image fail, unless both batches and the extension are off."""
    count_all = usage.count_all

    def planted(ns: Any) -> None:
        if native.AVAILABLE or ns.sizes != ns.sizes.without_batches():
            raise IndexError("planted")
        count_all(ns)

    usage.count_all = planted


def panic_in_replay() -> None:
    """Calls the real extension with columns of different lengths, on which it panics."""
    replay = native.extension.replay

    def planted(edits: Any, ns: Any, *arguments: Any) -> Any:
        del ns.kinds[:]
        return replay(edits, ns, *arguments)

    native.extension.replay = planted  # type: ignore[assignment]


def fault_in_replay() -> None:
    native.extension.replay = lambda *_: ctypes.string_at(0)  # type: ignore[assignment,return-value]


globals()[os.environ["PLANTED_BUG"]]()
