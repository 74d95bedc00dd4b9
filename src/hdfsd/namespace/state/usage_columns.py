"""Core. Counts the usage of most files of a large image at once. It imports numpy."""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np

from hdfsd.namespace.state.file_blocks import MANY_BLOCKS, NO_BLOCK
from hdfsd.namespace.state.inode import FILE, FREE
from hdfsd.namespace.state.tree import Namespace


def count_ordinary(ns: Namespace) -> tuple[Iterator[tuple[int, int, int, int]], list[int]]:
    """Counts the closed, replicated files with at most one block that have no snapshots and no
    storage policy of their own.

    Returns (row, number of such files, their bytes in one replica, their bytes in all replicas) for
    each directory that has any, and a list of all other rows in use.
    """
    kinds = np.frombuffer(ns.kinds, np.uint8)
    ids = np.frombuffer(ns.blocks.ids, np.int64)
    layouts = np.frombuffer(ns.layout_of, np.uint32)
    has_policy = np.array(
        [bool(each.storage_policy_id or each.ec_policy_id) for each in ns.layouts], np.bool_
    )
    ordinary = (kinds == FILE) & (ids != MANY_BLOCKS)
    ordinary[ordinary] = ~has_policy[layouts[ordinary]]
    ordinary[[*ns.open_files, *ns.snapshots.renamed_from]] = False
    for row, versions in ns.snapshots.versions.items():
        ordinary[[row, *(copy for _, copy in versions)]] = False

    rows = np.flatnonzero(ordinary)
    rows = rows[np.argsort(np.frombuffer(ns.parents, np.int32)[rows], kind="stable")]
    parents = np.frombuffer(ns.parents, np.int32)[rows]
    lengths = np.frombuffer(ns.blocks.lengths, np.int64)[rows] * (ids[rows] != NO_BLOCK)
    replications = np.array([layout.replication or 1 for layout in ns.layouts], np.int64)
    spaces = lengths * replications[layouts[rows]]
    starts = np.flatnonzero(np.diff(parents, prepend=-2))
    counts = np.diff(starts, append=len(rows))
    sums = zip(
        parents[starts].tolist(),
        counts.tolist(),
        np.add.reduceat(lengths, starts).tolist(),
        np.add.reduceat(spaces, starts).tolist(),
        strict=True,
    )
    return sums, np.flatnonzero(~ordinary & (kinds != FREE)).tolist()
