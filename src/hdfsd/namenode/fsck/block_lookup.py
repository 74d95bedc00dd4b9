"""Core. Describes single blocks, for `fsck -blockId` (NamenodeFsck.blockIdCK)."""

from __future__ import annotations

import re
from collections.abc import Iterator

from hdfsd.namenode.blocks.blockmap import NO_ROW
from hdfsd.namenode.blocks.datanodes import Storage
from hdfsd.namenode.blocks.manager import BlockManager
from hdfsd.namenode.fsck.replicas import Replicas, leaving_state
from hdfsd.namenode.namespace.state.former_paths import last_path
from hdfsd.namenode.namespace.state.tree import Namespace

_BLOCK = re.compile(r"blk_(-?\d+)(_\d+\.meta)?", re.ASCII)
"""The name of a block or of its checksum file (Block.getBlockId)."""


class BlockLookup:
    def __init__(
        self, ns: Namespace, manager: BlockManager, replicas: Replicas, *, maintenance: bool
    ) -> None:
        """Prepares look-ups. With `maintenance`, the text also shows which DataNodes are in
        maintenance."""
        self._ns = ns
        self._blocks = manager.blocks
        self._replicas = replicas
        self._maintenance = maintenance

    def text(self, name: str) -> str:
        """Returns the lines about a block, given its name as the user typed it. The name of a
        unit stands for its whole group."""
        if "blk_" not in name:
            return f"Incorrect blockId format: {name}\n"
        match = _BLOCK.fullmatch(name)
        row = self._blocks.replica_row(int(match[1])) if match is not None else NO_ROW
        row = row if row == NO_ROW else self._blocks.owner(row)
        path = None if row == NO_ROW else last_path(self._ns, self._blocks.inode_id(row))
        if path is None:
            return f"\nBlock {name} does not exist\n"
        places = [
            f"Block replica on datanode/rack: {storage.node.host}{storage.node.location}"
            f" is {self._state_of(part, storage)}\n"
            for part in reversed(self._blocks.parts(row))
            for storage in reversed(self._blocks.holders(part))
        ]
        return "".join([f"\nBlock Id: {name}\n", *self._numbers(row, path), *places])

    def _numbers(self, row: int, path: str) -> Iterator[str]:
        states = self._replicas.states(row)
        yield f"Block belongs to: {path}\n"
        yield f"No. of Expected Replica: {self._blocks.replication(row)}\n"
        yield f"No. of live Replica: {states.live}\n"
        yield f"No. of excess Replica: {states.excess}\n"
        yield f"No. of stale Replica: {states.stale}\n"
        yield f"No. of decommissioned Replica: {states.decommissioned}\n"
        yield f"No. of decommissioning Replica: {states.decommissioning}\n"
        if self._maintenance:
            yield f"No. of entering maintenance Replica: {states.entering_maintenance}\n"
            yield f"No. of in maintenance Replica: {states.in_maintenance}\n"
        yield f"No. of corrupted Replica: {states.corrupt}\n"
        if states.units is not None:
            yield f"No. of redundant Replica: {states.redundant}\n"

    def _state_of(self, row: int, storage: Storage) -> str:
        mark = self._blocks.corrupt_mark(row, storage)
        if mark is not None:
            return f"CORRUPT\t ReasonCode: {mark.reason.value}"
        leaving = leaving_state(storage.node, maintenance=self._maintenance)
        if leaving is not None:
            return leaving
        if self._replicas.is_stale(storage.node):
            return "STALE"
        return "EXCESS" if self._replicas.is_excess(row, storage) else "HEALTHY"
