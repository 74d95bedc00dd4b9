"""Core. Reports to clients where the replicas of a block are, nearest first."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import lru_cache, partial

from hdfsd.base.config.replicas.blocks import BlockSettings
from hdfsd.base.ids import Block, BlockId
from hdfsd.base.ports.randomness import Dice
from hdfsd.base.twins import restated_in
from hdfsd.namenode.blocks import located
from hdfsd.namenode.blocks.blockmap import BlockMap, CorruptMark
from hdfsd.namenode.blocks.datanodes import DataNode, DataNodeRegistry, Storage
from hdfsd.namenode.blocks.manager_parts.small_files import SmallFiles
from hdfsd.namenode.blocks.striped.locating import expected_units, readable_units
from hdfsd.namenode.blocks.striped.messages import Placed, add_unknown_units, located_group
from hdfsd.namenode.blocks.topology.racks import levels_apart
from hdfsd.protocol.wire.messages import hdfs

_LEVELS_MAX = 5
"""Racks that are more levels apart than this count as equally far."""
_SLOW_DISTANCE = 2 * _LEVELS_MAX + 4
"""The distance added for a slow node. It is larger than any distance in the network."""
_AVOIDED_DISTANCE = 2 * _SLOW_DISTANCE
"""The distance added for a node that readers should try last."""
_SPEED_RANKS = {
    kind: rank
    for rank, kind in enumerate(
        (hdfs.RAM_DISK, hdfs.NVDIMM, hdfs.SSD, hdfs.DISK, hdfs.ARCHIVE, hdfs.PROVIDED)
    )
}
"""The storage types, fastest first. The extension keeps a distance and a rank in one byte."""


@restated_in("ranking::sound_storage")
def _is_offered(storage: Storage) -> bool:
    """Returns whether readers are sent to the storage."""
    return not (storage.failed or storage.node.in_maintenance)


@lru_cache(maxsize=1 << 14)
def _rack_distance(rack: str, readers_rack: str) -> int:
    return 2 + 2 * min(levels_apart(rack, readers_rack), _LEVELS_MAX)


class BlockLocations:
    """The located blocks of replies. The extension calls four of these methods by name
    (`locations.rs` and `ranking.rs`)."""

    def __init__(
        self,
        *,
        settings: BlockSettings,
        dice: Dice,
        pool: str,
        blocks: BlockMap,
        datanodes: DataNodeRegistry,
        is_discarded: Callable[[int], bool] = lambda stamp: False,
    ) -> None:
        self._is_discarded = is_discarded
        self._settings = settings
        self._dice = dice
        self._pool = pool
        self._blocks = blocks
        self._datanodes = datanodes
        self._located = located.LocatedBlocks(pool, settings.sizes)

    @restated_in("locations::locate")
    def located_block(
        self,
        block_id: BlockId,
        offset: int,
        *,
        reader: str | None = None,
        into: hdfs.LocatedBlockProto | None = None,
    ) -> hdfs.LocatedBlockProto:
        """Locates a block for `reader` (an IP address or host). Local replicas come first, then the
        others at random. Replicas on nodes that are suspected or whose connection has ended come
        last, and so do stale ones if so configured. `into` is the message to fill, for example one
        inside a reply. Raises KeyError."""
        row = self._blocks.require_row(block_id)
        answer = hdfs.LocatedBlockProto() if into is None else into
        block = self._blocks.block(row)
        if row in self._blocks.layouts:
            units, corrupt = self._offered_units(row, reader)
            answer.CopyFrom(located_group(block, self._pool, offset, units, corrupt=corrupt))
        else:
            storages, corrupt = self._offered_replicas(row, reader)
            self._located.fill(answer, block, offset, storages, corrupt=corrupt)
        return answer

    def offered(self, row: int, reader: str) -> tuple[list[Placed], bool]:
        """Returns the locations of a block or group in order, and whether they are corrupt. The
        extension calls this for unusual ones."""
        if row in self._blocks.layouts:
            return self._offered_units(row, reader)
        storages, corrupt = self._offered_replicas(row, reader)
        return [(0, storage) for storage in storages], corrupt

    @restated_in("locations::add_replicas")
    def _offered_replicas(self, row: int, reader: str | None) -> tuple[list[Storage], bool]:
        construction = self._blocks.open.get(row)
        corrupt = False
        if construction is not None:
            storages = [replica.storage for replica in construction.replicas]
        else:
            storages = self._blocks.holders(row)
            marks = self._blocks.corrupt.get(row)
            if marks:
                corrupt = len(marks) == len(storages)
                storages = [s for s in storages if corrupt or s.index not in marks]
                if corrupt:
                    storages = [s for s in storages if not self._may_differ(row, marks[s.index])]
        storages = list(filter(_is_offered, storages))
        self._sort_for_reader(storages, reader)
        return storages, corrupt

    def _may_differ(self, row: int, mark: CorruptMark) -> bool:
        """Returns whether a discarded history may have rewritten a corrupt replica. Its DataNode
        would serve it, and its checksums would be right."""
        return mark.gen_stamp > self._blocks.gen_stamp(row) and self._is_discarded(mark.gen_stamp)

    @restated_in("locations::add_units")
    def _offered_units(self, row: int, reader: str | None) -> tuple[list[Placed], bool]:
        """Locates the units of a group. Readers use the first location of each index."""
        good, damaged = readable_units(self._blocks, row)
        good.sort(key=lambda unit: self._rank(unit[1], reader))
        units = [(index, storage) for index, storage in good + damaged if _is_offered(storage)]
        if not damaged:
            units = self._without_suspects(row, units)
        return units, bool(damaged)

    @restated_in("locations::add_units")
    def _without_suspects(self, row: int, units: list[Placed]) -> list[Placed]:
        """Leaves out the units on suspects if a reader can decode them and has a unit to spare.
        A reader tries every data unit that is listed, wherever in the list it stands."""
        heard = [unit for unit in units if not unit[1].node.suspect]
        if len(heard) == len(units) or not self._settings.avoid_suspects_for_read:
            return units
        needed = self._blocks.layouts[row].used_data_units(self._blocks.length(row))
        usable = {index for index, storage in heard if storage.node.connected}
        return heard if len(usable) > needed and self._blocks.is_complete(row) else units

    @restated_in("located::sort_holders")
    def _sort_for_reader(self, storages: list[Storage], reader: str | None) -> None:
        """Sorts like NetworkTopology.sortByDistance: the reader's node, its rack, then the rest,
        and at random among equals, unless their storage types or loads are to decide."""
        self._dice.shuffle(storages)
        if self._settings.read_considers_load:
            storages.sort(key=lambda storage: storage.node.xceivers)
        storages.sort(key=lambda storage: self._rank(storage, reader))

    @restated_in("ranking::sound_storage")
    def _rank(self, storage: Storage, reader: str | None) -> int:
        rank = self.distance(storage.node, reader) * len(_SPEED_RANKS)
        if self._settings.read_considers_storage_type:
            rank += _SPEED_RANKS[storage.storage_type]
        return rank

    @restated_in("ranking::sound_storage")
    def distance(self, node: DataNode, reader: str | None) -> int:
        is_avoided = (
            (not node.in_service and node.admin_state == hdfs.DatanodeInfoProto.DECOMMISSIONED)
            or not node.connected
            or (node.suspect and self._settings.avoid_suspects_for_read)
            or (
                self._settings.avoid_stale_for_read
                and self._datanodes.is_stale(node, self._datanodes.now_ms)
            )
        )
        least = _AVOIDED_DISTANCE if is_avoided else 0
        if not least and self._settings.avoid_slow_for_read and node in self._datanodes.slow_nodes:
            least = _SLOW_DISTANCE
        if not reader or self._settings.read_order_is_random:
            return least + 4
        if reader in (node.ip, node.host):
            return least
        return least + _rack_distance(node.location, self._datanodes.racks.of_host(reader))

    def small_files(self, reader: str) -> SmallFiles:
        """Returns a locator for the files of one listing. It is valid until the next pause."""
        prepare = partial(self.prepared_location, reader=reader)
        return SmallFiles(self._blocks, self._pool, self._dice, prepare)

    def for_locating(self) -> tuple[str, int, tuple[object, ...]]:
        """Returns what the extension needs: the pool, a seed for the order of replicas, and the
        block map."""
        return self._pool, int(self._dice.fraction() * 2**53), self._blocks.tables()

    def plain_ranking(self, reader: str) -> tuple[object, ...] | None:
        """Returns what the extension needs to rank sound storages: all storages, the reader's rack,
        the distance of two racks, and the latest heartbeat that makes readers avoid a node. Returns
        None if more than the network decides their order."""
        settings, nodes = self._settings, self._datanodes
        if (
            not reader
            or settings.read_order_is_random
            or settings.read_considers_load
            or settings.read_considers_storage_type
            or settings.avoid_slow_for_read
        ):
            return None
        stale_ms = (
            nodes.now_ms - settings.stale_interval_ms if settings.avoid_stale_for_read else None
        )
        return nodes.storages, nodes.racks.of_host(reader), _rack_distance, stale_ms

    @restated_in("ranking::storage")
    def prepared_location(self, index: int, reader: str) -> tuple[int, bytes, int, str] | None:
        """Returns the rank, node, type and id of a storage for the extension. Returns None if the
        storage is not offered, or if loads decide the order, which the extension can't do."""
        storage = self._datanodes.storages[index]
        if not _is_offered(storage) or self._settings.read_considers_load:
            return None
        node = located.serialised_node_info(storage.node)
        return self._rank(storage, reader), node, storage.storage_type, storage.storage_id

    def new_located_block(
        self, block: Block, targets: Sequence[Storage], offset: int
    ) -> hdfs.LocatedBlockProto:
        """Builds a located block with exactly these storages in this order, for replies to addBlock
        and similar calls. Each storage of a group gets the index of the unit expected there."""
        if block.block_id < 0 and (row := self._blocks.row(block.block_id)) in self._blocks.layouts:
            units = [unit for unit in expected_units(self._blocks, row) if unit[1] in targets]
            if units:
                return located_group(block, self._pool, offset, units)
        answer = hdfs.LocatedBlockProto()
        self._located.fill(answer, block, offset, targets, corrupt=False)
        return answer

    def renewed_block(self, block: Block, offset: int) -> hdfs.LocatedBlockProto:
        """Locates a block that is being written, for its writer's new generation stamp."""
        row = self._blocks.require_row(block.block_id)
        layout = self._blocks.layout(row)
        if layout is None:
            return self.new_located_block(block, self._blocks.expected(row), offset)
        answer = located_group(block, self._pool, offset, expected_units(self._blocks, row))
        add_unknown_units(answer, layout)
        return answer
