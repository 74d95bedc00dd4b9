"""Core. Adds most blocks of a large image to the block map at once. It imports numpy."""

from __future__ import annotations

from collections.abc import Generator

import numpy as np

from hdfsd.base.ids import FIRST_BLOCK_ID
from hdfsd.namenode.blocks import block_columns
from hdfsd.namenode.blocks.block_columns import BlockColumns
from hdfsd.namenode.blocks.blockmap import NO_ROW, SEQUENTIAL_END
from hdfsd.namenode.blocks.manager import BlockManager
from hdfsd.namenode.namespace.state.inode_columns import Integers, blocks_of, indexed_rows, sums
from hdfsd.namenode.namespace.state.settled_files import SettledFiles
from hdfsd.namenode.namespace.state.tables.inode import FILE
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.erasure.layout import UNITS_MAX


class LoadedBlocks:
    """Adds the blocks of settled files, unless they have the random ids of old Hadoop releases."""

    def __init__(self, ns: Namespace, manager: BlockManager) -> None:
        self._ns, self._manager, self._files = ns, manager, SettledFiles(ns)
        self._is_left = np.asarray(ns.kinds) == FILE

    def add_current(self) -> Generator[int, None, list[int]]:
        """Adds the blocks of the files in the current tree, and yields the number of inodes visited
        so far. Returns the rows of the files whose blocks the caller must add one by one."""
        done, left = 0, []
        for rows in indexed_rows(self._ns):
            if done:
                yield done
            self._add(rows[self._files.is_settled[rows]])
            left += rows[self._is_left[rows]].tolist()
            done += len(rows)
        return left

    def add_deleted(self) -> list[int]:
        """Adds the blocks of files that exist only in snapshots; call it after all current files
        are added. Returns the rows of the files whose snapshot versions the caller must add."""
        files = self._files
        deleted = np.flatnonzero(files.is_deleted & files.is_settled)
        for start in range(0, len(deleted), size := self._ns.sizes.batch_rows):
            rows = deleted[start : start + size]
            ids = blocks_of(self._ns, files.states[rows].astype(np.int64))[1][:, 0].tolist()
            # In an image from Hadoop, a deleted file may share blocks with another file.
            if len(set(ids)) == len(ids) and set(map(self._manager.blocks.row, ids)) <= {NO_ROW}:
                self._add(rows)
        left: list[int] = files.versioned[self._is_left[files.versioned]].tolist()
        return left

    def _add(self, rows: Integers) -> None:
        ns, files = self._ns, self._files
        states = files.states[rows].astype(np.int64)
        (counts, blocks), policies = blocks_of(ns, states), files.ec_policies(states)
        ids, stamps, lengths = blocks.T
        is_usual = np.where(
            np.repeat(policies, counts),
            (ids < 0) & (ids % UNITS_MAX == 0),
            (ids >= FIRST_BLOCK_ID) & (ids < SEQUENTIAL_END),
        )
        fits = sums(is_usual & (stamps >= ns.gen_stamp_v1_limit), counts) == counts
        self._is_left[rows[fits]] = False
        for policy in sorted(set(policies[fits & (counts > 0)].tolist())):
            chosen = np.repeat(fits & (policies == policy), counts)
            owners = np.repeat(rows, counts)[chosen]
            columns = BlockColumns(
                ids=ids[chosen],
                stamps=stamps[chosen],
                lengths=lengths[chosen],
                inodes=np.asarray(ns.ids)[owners],
                replications=files.replications[owners].astype(np.int16),
            )
            if policy:
                layout = ns.retained.ec_policy(policy).layout
                block_columns.add_groups(self._manager, columns, layout)
            else:
                block_columns.add(self._manager, columns)
