"""Core. The children of directories by inode id, for comparing namespaces."""

from __future__ import annotations

from hdfsd.base.ids import InodeId
from hdfsd.namenode.namespace.state.tree import Namespace


def child_ids(ns: Namespace) -> dict[InodeId, list[InodeId]]:
    """Directory → its children, in name order; without empty directories."""
    return {
        InodeId(ns.ids[row]): [InodeId(ns.ids[child]) for child in ns.children.rows[row]]
        for row in ns.rows_by_id()
        if row in ns.children.rows
    }
