"""Adapter. Functions with which earlier releases measured files."""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np

from hdfsd.image.columns.inode_batches import InodeBatches
from hdfsd.namespace.state.inode import FileLayout
from hdfsd.namespace.state.inode_columns import Integers
from hdfsd.namespace.state.settled_files import groups
from hdfsd.namespace.state.tree import Namespace
from hdfsd.wire.messages import fsimage as pb


def counted_lengths(batches: InodeBatches, file: pb.INodeSection.INodeFile) -> list[int]:
    """Returns the lengths of a file's blocks. A block that is being written counts as full."""
    (lengths, open_bytes), policy = batches.counted_blocks(file), file.erasureCodingPolicyID
    if len(lengths) < len(file.blocks):
        lengths.append(open_bytes * (batches.layouts[policy].data_units if policy else 1))
    return lengths


def totals(
    ns: Namespace, states: Integers, keys: Integers, replications: Integers | None = None
) -> Iterator[tuple[int, FileLayout, int, int, int]]:
    """Yields each key and layout of settled files, with their number, length and space."""
    found: dict[tuple[int, FileLayout], tuple[int, int, int]] = {}
    older = np.zeros_like(keys) if replications is None else replications
    for first, layout, count, length, _, space in groups(ns, states, keys, older):
        before = found.get(group := (keys.item(first), layout), (0, 0, 0))
        found[group] = before[0] + count, before[1] + length, before[2] + space
    return (group + sums for group, sums in found.items())
