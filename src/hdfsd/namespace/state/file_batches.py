"""Core. Measures many files at once, with the same results as `usage_of_files`.

A file is *uniform* if it is closed, and all of its states have the same layout and blocks. Its
usage then follows from any one state. Changes of names, times and attributes keep a file uniform.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

from hdfsd.namespace.state.inode import FileLayout
from hdfsd.namespace.state.inode_columns import Integers, block_counts, blocks_of, sums
from hdfsd.namespace.state.tree import Namespace

Mask = NDArray[np.bool_]

BLOCKS_MAX = 64
"""The most blocks in all states of one file. Longer files would make a batch too large."""


def integers(values: Sequence[int]) -> Integers:
    return np.fromiter(values, np.int64, len(values))


def among(keys: Integers, *tables: Mapping[Any, Any]) -> Mask:
    """Returns which keys are in any of the tables."""
    found = np.zeros(len(keys), np.bool_)
    for table in filter(None, tables):
        if not table.keys().isdisjoint(listed := keys.tolist()):
            found |= np.fromiter(map(table.__contains__, listed), np.bool_, len(keys))
    return found


def are_uniform(ns: Namespace, rows: Integers, states: Integers) -> Mask:
    """Returns which files are uniform and short enough for a batch. `states` has one state of each,
    which is the row itself unless that is deleted."""
    snapshots = ns.snapshots
    versions = snapshots.versions.get_all(rows.tolist(), ())
    for at in np.flatnonzero(among(rows, snapshots.renamed_from)).tolist():
        places = snapshots.earlier_rows(int(rows[at]))
        versions[at] = tuple(one for place in places for one in snapshots.versions.get(place, ()))
    copy_counts = integers([*map(len, versions)])
    counts = block_counts(ns, states)
    found = (np.maximum(counts, 1) * (copy_counts + 1) <= BLOCKS_MAX) & ~among(rows, ns.open_files)
    changed = np.flatnonzero(found & (copy_counts > 0))
    if len(changed):
        owners = np.repeat(changed, copy_counts[changed])
        copies = integers([copy for at in changed.tolist() for _, copy in versions[at]])
        found[owners[~_are_equal(ns, states[owners], copies)]] = False
    return found


def _are_equal(ns: Namespace, states: Integers, copies: Integers) -> Mask:
    """Returns which pairs have the same layout, and the same blocks in their final form."""
    found: Mask = block_counts(ns, states) == block_counts(ns, copies)
    found &= np.asarray(ns.layout_of)[states] == np.asarray(ns.layout_of)[copies]
    alike = np.flatnonzero(found)
    counts, table = blocks_of(ns, states[alike])
    differs = (table != blocks_of(ns, copies[alike])[1]).any(axis=1)
    differs |= among(table[:, 0], ns.snapshots.grown_blocks, ns.snapshots.unfinished_blocks)
    found[np.repeat(alike, counts)[differs]] = False
    return found


def totals(
    ns: Namespace, states: Integers, keys: Integers
) -> Iterator[tuple[int, FileLayout, int, int, int]]:
    """Groups the states of uniform files by their 32-bit keys and their layouts. Yields each key
    and layout with the number of files, their length, and their space."""
    groups = keys << 32 | np.asarray(ns.layout_of)[states]
    order = np.argsort(groups, kind="stable")
    groups = groups[order]
    starts = np.flatnonzero(np.diff(groups, prepend=groups[:1] - 1))
    files = np.diff(starts, append=len(groups))
    counts, table = blocks_of(ns, states[order])
    counts = sums(counts, files)
    layouts = [ns.layouts[index] for index in (groups[starts] & 0xFFFFFFFF).tolist()]
    lengths, policies = table[:, 2], [layout.ec_policy_id for layout in layouts]
    spaces = lengths * np.repeat(integers([one.replication or 1 for one in layouts]), counts)
    for policy_id in set(policies) - {0}:
        striping = ns.retained.ec_policy(policy_id).layout
        chosen = np.repeat(integers(policies) == policy_id, counts)
        stripes, rest = np.divmod(lengths[chosen], striping.stripe_bytes)
        unit_bytes = stripes * striping.cell_bytes + np.minimum(rest, striping.cell_bytes)
        spaces[chosen] = lengths[chosen] + striping.parity_units * unit_bytes
    return zip(
        (groups[starts] >> 32).tolist(),
        layouts,
        files.tolist(),
        sums(lengths, counts).tolist(),
        sums(spaces, counts).tolist(),
        strict=True,
    )
