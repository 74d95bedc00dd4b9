"""Core. Lists blocks of a DataNode for a balancer (BlockManager.getBlocksWithLocations).

The reply and the work for it are bounded. A balancer asks again, and gets other blocks.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterator, Sequence
from itertools import chain, islice, zip_longest
from operator import attrgetter
from typing import Any

import numpy as np

from hdfsd.base.errors import HadoopIllegalArgument, IllegalArgument
from hdfsd.base.ids import InodeId
from hdfsd.base.ports.randomness import Dice
from hdfsd.namenode.blocks.blockmap import NO_ROW, BlockMap
from hdfsd.namenode.blocks.datanodes import DataNodeRegistry, Storage
from hdfsd.namenode.blocks.repair.redundancy import Redundancy
from hdfsd.protocol.wire.integers import int64, uint64
from hdfsd.protocol.wire.messages import namenode

LISTED_MAX = 5_000
EXAMINED_MAX = 500_000
_LOCATION = attrgetter("node.uuid", "storage_id", "storage_type")
_Entry = dict[str, Any]
"""The fields of a BlockWithLocationsProto. A message of its own would have to be copied."""


class MovableBlocks:
    def __init__(
        self, blocks: BlockMap, datanodes: DataNodeRegistry, redundancy: Redundancy, dice: Dice
    ) -> None:
        self._blocks = blocks
        self._datanodes = datanodes
        self._redundancy = redundancy
        self._dice = dice

    def listing(
        self, request: namenode.GetBlocksRequestProto, is_hot: Callable[[InodeId], bool]
    ) -> Generator[None, None, namenode.GetBlocksResponseProto]:
        """Lists complete blocks from a random one on, in steps, until their sizes add up to the
        request's. The blocks of hot files only fill what the others leave."""
        wanted_bytes, least_bytes = int64(request.size), int64(request.minBlockSize)
        if wanted_bytes <= 0:
            raise IllegalArgument(f"Unexpected not positive size: {wanted_bytes}")
        if least_bytes < 0:
            raise IllegalArgument(f"Unexpected not positive size: {least_bytes}")
        answer = namenode.GetBlocksResponseProto()
        answer.blocks.SetInParent()
        listed, blocks = answer.blocks.blocks, self._blocks
        hot: list[tuple[_Entry, int]] = []
        for number, found in enumerate(self._rows(self._storages(request), least_bytes), 1):
            if wanted_bytes <= 0 or len(listed) >= LISTED_MAX:
                break
            if found is None or number % self._blocks.sizes.movable_blocks_step == 0:
                yield
            if found is None:
                continue
            storage, row = found
            is_held = _is_current(storage) and blocks.holds(row, storage)
            if not is_held or blocks.length(blocks.owner(row)) < least_bytes:
                continue
            is_late = is_hot(blocks.inode_id(row))
            if (is_late and len(hot) >= LISTED_MAX) or not (entry := self._entry(row, storage)):
                continue
            if is_late:
                hot.append((entry, blocks.length(row)))
            else:
                listed.add(**entry)
                wanted_bytes -= blocks.length(row)
        for number, (entry, length) in enumerate(hot[: LISTED_MAX - len(listed)], 1):
            if wanted_bytes <= 0:
                break
            listed.add(**entry)
            wanted_bytes -= length
            if number % self._blocks.sizes.movable_blocks_step == 0:
                yield
        return answer

    def _storages(self, request: namenode.GetBlocksRequestProto) -> list[Storage]:
        """Returns the storages to list. A stale one may have lost replicas, so its DataNode is
        asked for a full report instead (P5)."""
        identity = request.datanode
        node = self._datanodes.get(identity.datanodeUuid)
        if node is None:
            raise HadoopIllegalArgument(
                f"Datanode {identity.ipAddr}:{identity.xferPort} not found."
            )
        storages = [
            storage
            for storage in node.storages.values()
            if not request.HasField("storageType") or storage.storage_type == request.storageType
        ]
        for storage in storages:
            storage.want_report_if_stale()
        return list(filter(_is_current, storages))

    def _rows(
        self, storages: Sequence[Storage], least_bytes: int
    ) -> Iterator[tuple[Storage, int] | None]:
        """Takes the rows of large blocks from the storages in turn, so that moves keep all disks
        busy. None asks for a pause."""
        walks = [s.rows.around(self._dice.below(s.rows.count or 1)) for s in storages]
        turns = islice(chain.from_iterable(zip_longest(*walks, fillvalue=NO_ROW)), EXAMINED_MAX)
        table, size = self._redundancy.table, self._blocks.sizes.first_movable_batch
        while len(rows := np.fromiter(islice(turns, size * len(walks)), np.int64)):
            used = (rows != NO_ROW).nonzero()[0]
            large = used[table.lengths(table.owners(rows[used])) >= least_bytes]
            for at, row in zip(large.tolist(), rows[large].tolist()):
                yield storages[at % len(storages)], row
            if len(rows) >= self._blocks.sizes.movable_blocks_step:
                yield None
            size = min(4 * size, self._blocks.sizes.movable_batch)

    def _entry(self, row: int, storage: Storage) -> _Entry | None:
        """Describes a block with the replicas that stay, if that of the storage is among them."""
        blocks = self._blocks
        if not blocks.is_complete(row):
            return None
        if blocks.is_unit(row):
            return self._group_entry(row, storage)
        holders = self._holders(row)
        return self._described(row, holders) if storage in holders else None

    def _holders(self, row: int) -> list[Storage]:
        """Returns the storages whose replicas are neither corrupt nor surplus."""
        blocks = self._blocks
        holders = blocks.good_holders(row) if row in blocks.corrupt else blocks.holders(row)
        if not self._redundancy.excess.count:
            return holders
        excess = self._redundancy.excess_storages(blocks.block_id(row))
        return [holder for holder in holders if holder.index not in excess]

    def _group_entry(self, row: int, storage: Storage) -> _Entry | None:
        """Describes a group with its live units. Hadoop's balancer drops leaving and repeated
        DataNodes from the list, and then takes the wrong indices, so there are none."""
        blocks, group = self._blocks, self._blocks.owner(row)
        is_live = storage.node.in_service and storage in self._holders(row)
        if not (is_live and blocks.is_stored(row)):
            return None
        by_node = {
            holder.node: (index, holder)
            for index, unit in enumerate(blocks.unit_rows(group))
            if blocks.is_stored(unit)
            for holder in self._holders(unit)
            if holder.node.in_service
        }
        by_node[storage.node] = row - group - 1, storage
        indices, holders = zip(*by_node.values())
        entry, layout = self._described(group, holders), blocks.layouts[group]
        entry["indices"] = bytes(indices)
        entry["dataBlockNum"], entry["cellSize"] = layout.data_units, layout.cell_bytes
        return entry

    def _described(self, row: int, holders: Sequence[Storage]) -> _Entry:
        blocks = self._blocks
        block_id, stamp = uint64(blocks.block_id(row)), blocks.gen_stamp(row)
        nodes, storages, types = zip(*map(_LOCATION, holders))
        block = {"blockId": block_id, "genStamp": stamp, "numBytes": blocks.length(row)}
        return {
            "block": block,
            "datanodeUuids": nodes,
            "storageUuids": storages,
            "storageTypes": types,
        }


def _is_current(storage: Storage) -> bool:
    return not (storage.contents_stale or storage.failed)
