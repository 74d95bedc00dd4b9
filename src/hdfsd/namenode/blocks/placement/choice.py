"""Core. Chooses storages for new replicas: by rack, storage type, load and space, else at random.

Behaviour: Hadoop's BlockPlacementPolicyDefault and its subclasses. By default the writer's own node
comes first, then two nodes of one other rack, then any nodes. A node never gets two replicas.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Sequence
from itertools import islice

from hdfsd.base.config.replicas.blocks import BlockSettings
from hdfsd.base.config.replicas.placement import PlacementPolicy, SpacePreference
from hdfsd.base.ports.randomness import Dice
from hdfsd.namenode.blocks.datanodes import DataNode, DataNodeRegistry, Storage
from hdfsd.namenode.blocks.node_index import ROOMY_BYTES
from hdfsd.protocol.wire.storage_policies import HOT, RAM_DISK, BlockStoragePolicy

CONDITION_TRIES = 16
"""The number of nodes per group of racks on which a caller's own condition is tried."""
HALF_FULL_PERCENT = 50


class Placement:
    """The choice of storages for new replicas. The caller counts the scheduled work on the
    nodes."""

    def __init__(self, settings: BlockSettings, datanodes: DataNodeRegistry, dice: Dice) -> None:
        self._settings = settings
        self._datanodes = datanodes
        self._dice = dice

    def choose(
        self,
        count: int,
        block_size: int,
        now_ms: int,
        *,
        writer: DataNode | None = None,
        writer_rack: str | None = None,
        chosen: Sequence[Storage] = (),
        excluded: Collection[str] = (),
        favored: Sequence[DataNode] = (),
        at_least: int = 0,
        policy: BlockStoragePolicy = HOT,
        is_copy: bool = False,
        is_group: bool = False,
        condition: Callable[[DataNode], bool] | None = None,
        is_last_resort: bool = False,
    ) -> list[Storage]:
        """Chooses at most `count` further storages, in pipeline order from the writer.

        `writer_rack` is the rack of a writer that is no DataNode. The storages in `chosen` already
        have the block, and `excluded` holds node uuids. Nodes whose connection has ended are left
        out, unless fewer than `at_least` storages are found without them; so are suspected nodes,
        which never join `chosen` ones. With a `condition` that the nodes must meet, the search
        gives up early. The units of a group have rules of their own, and go to busy nodes if the
        others are too few. With `is_last_resort`, busy, slow and suspected nodes fit too.
        """
        settings = self._settings
        rules = settings.ec_placement if is_group else settings.placement
        choice = _Choice(settings, rules, self._datanodes, self._dice, block_size, now_ms=now_ms)
        choice.may_take_busy = is_group or is_last_resort
        choice.avoids_suspects = choice.avoids_slow = not is_last_resort
        choice.start(count, chosen, excluded, policy, new_block=not (chosen or is_copy))
        choice.writer, choice.condition = writer, condition
        choice.near = writer.location if writer is not None else writer_rack
        for node in favored:
            choice.take(node)
        choice.fill()
        if len(choice.found) < at_least:
            choice.needs_connection = False
            choice.avoids_suspects = bool(chosen)
            choice.fall_back_from(())
            choice.fill()
        return _pipeline(choice.found, writer)

    def writer_node(self, host: str | None) -> DataNode | None:
        """Returns a live DataNode on the writer's machine, chosen at random if there are
        several."""
        nodes = self._datanodes.at_host(host) if host else []
        if len(nodes) > 1:
            return self._dice.pick(nodes)
        return nodes[0] if nodes else None


class _Choice:
    """The state of one choice: the storages found so far and the nodes that are excluded."""

    writer: DataNode | None = None
    near: str | None = None
    """The writer's rack."""
    condition: Callable[[DataNode], bool] | None = None
    needs_connection = True
    avoids_suspects = avoids_slow = True
    may_take_busy = False

    def __init__(
        self,
        settings: BlockSettings,
        rules: PlacementPolicy,
        datanodes: DataNodeRegistry,
        dice: Dice,
        block_size: int,
        *,
        now_ms: int,
    ) -> None:
        self._settings = settings
        self._rules = rules
        self._avoids_busy = settings.consider_load
        self._datanodes = datanodes
        self._index = index = datanodes.index
        self._fraction = dice.fraction
        self._block_size = block_size
        self._room = block_size * rules.blocks_free_min
        self._pools = index.roomy_pools if self._room >= ROOMY_BYTES else index.pools
        self._now_ms = now_ms
        self._avoids_stale = (
            settings.avoid_stale_for_write and datanodes.stale_ratio <= rules.stale_ratio_max
        )

    def start(
        self,
        count: int,
        chosen: Sequence[Storage],
        excluded: Collection[str],
        policy: BlockStoragePolicy,
        *,
        new_block: bool,
    ) -> None:
        self._policy, self._new_block = policy, new_block
        self._total = len(chosen) + count
        self._all = list(chosen)
        self._out = set(excluded)
        self._racks: list[str] = []
        for storage in chosen:
            self._out.add(storage.node.uuid)
            self._racks.append(storage.node.location)
        self._rack_max = self._max_per_rack()
        self.found: list[Storage] = []
        self.fall_back_from(())

    def _max_per_rack(self) -> int:
        """Returns the most replicas for one rack
        (BlockPlacementPolicyDefault.getMaxNodesPerRack)."""
        total, racks = self._total, self._index.rack_count
        if racks <= 1 or total <= 1 or self._rules.spreads_racks:
            return total
        limit = (total - 1) // racks + 2
        return limit - 1 if limit == total else limit

    # --- storage types -------------------------------------------------------------------------

    def fall_back_from(self, unavailable: Collection[int]) -> None:
        """Sets the storage types that are still wanted, with fallbacks for the unavailable ones."""
        self._unavailable = unavailable
        if self._all or unavailable:
            existing = [storage.storage_type for storage in self._all]
            self._types = self._policy.missing_types(
                self._total, existing, unavailable, new_block=self._new_block
            )
        else:
            self._types = list(self._policy.wanted_types(self._total))

    def fill(self) -> None:
        """Chooses one replica after the other, until there are enough or no node fits. Stale nodes
        are tried before the fallback types."""
        take_next = self._take_spread if self._rules.spreads_racks else self._take_in_two_racks
        while len(self._all) < self._total:
            if take_next():
                continue
            if self._avoids_busy and self.may_take_busy:
                self._avoids_busy = False
            elif self._avoids_stale:
                self._avoids_stale = False
            elif not set(self._types).issubset(self._unavailable):
                self.fall_back_from({*self._unavailable, *self._types})
            elif self._new_block or not self._fall_back_to_existing():
                return

    def _fall_back_to_existing(self) -> bool:
        """Asks for the types that the block's replicas are on, when its policy has no type left.
        Hadoop makes no copy then, so a COLD block that is still on DISK in a cluster without
        ARCHIVE loses one replica after the other. Returns False if these types were tried too."""
        types = {storage.storage_type for storage in self._all} - {RAM_DISK, *self._unavailable}
        self._unavailable = {*self._unavailable, *types}
        self._types = sorted([*types] * (self._total - len(self._all)))
        return bool(types)

    # --- racks ---------------------------------------------------------------------------------

    def _take_in_two_racks(self) -> bool:
        racks = self._racks
        if not racks:
            taken = self._take_near_writer()
        elif len(racks) > 2:
            taken = False
        elif racks[0] == racks[-1]:
            taken = self._take_from(None, racks[:1])
        else:
            beside = racks[1] if self._new_block else self.near or racks[0]
            taken = racks.count(beside) < self._rack_max and self._take_from(beside)
        return taken or self._take_from(None, self._racks_with(self._rack_max))

    def _take_spread(self) -> bool:
        """Takes a node in one of the racks that have the fewest replicas."""
        if not self._racks and self._take_near_writer():
            return True
        level = 1
        while fuller := self._racks_with(level):
            if self._take_from(None, fuller):
                return True
            level += 1
        return self._take_from(None)

    def _racks_with(self, replicas: int) -> list[str]:
        racks = self._racks
        return sorted({rack for rack in racks if racks.count(rack) >= replicas})

    def _take_near_writer(self) -> bool:
        writer, space = self.writer, self._rules.space
        if writer is not None and self._rules.prefers_local_node:
            if space and space.balances_local_node and writer.used_percent >= HALF_FULL_PERCENT:
                return self._take_writer_or_neighbour(writer, space)
            if self.take(writer):
                return True
        return self.near is not None and self._take_from(self.near)

    def _take_writer_or_neighbour(self, writer: DataNode, space: SpacePreference) -> bool:
        own = self._storage_of_any_type(writer)
        if own is None:
            return self._take_from(writer.location)
        neighbours = self._pools[own.storage_type].candidates(self._fraction, writer.location)
        others = (node for node in neighbours if node is not writer)
        self._add(self._prefer(own, self._first_good(others, own.storage_type), space))
        return True

    def _take_from(self, inside: str | None, outside: Sequence[str] = ()) -> bool:
        """Takes a random node in one rack, or outside some racks. Returns False if none fits."""
        tried = 0
        for storage_type in self._types:
            if storage_type == tried:
                continue
            tried = storage_type
            nodes = self._pools[storage_type].candidates(self._fraction, inside, outside)
            if self.condition is not None:
                nodes = filter(self.condition, islice(nodes, CONDITION_TRIES))
            storage = self._first_good(nodes, storage_type)
            if storage is not None:
                if (space := self._rules.space) is not None:
                    storage = self._prefer(storage, self._first_good(nodes, storage_type), space)
                self._add(storage)
                return True
        return False

    def _prefer(self, first: Storage, second: Storage | None, space: SpacePreference) -> Storage:
        """Returns the storage on the emptier node with the configured probability
        (AvailableSpaceBlockPlacementPolicy)."""
        if second is None:
            return first
        one, other = first.node.used_percent, second.node.used_percent
        if abs(one - other) < space.tolerance and max(one, other) < space.tolerance_limit:
            return first
        return first if (one < other) == (self._fraction() < space.fraction) else second

    # --- single nodes --------------------------------------------------------------------------

    def take(self, node: DataNode) -> bool:
        """Takes this node, if it fits and more replicas are wanted."""
        if len(self._all) >= self._total or self._racks.count(node.location) >= self._rack_max:
            return False
        storage = self._storage_of_any_type(node)
        if storage is not None:
            self._add(storage)
        return storage is not None

    def _add(self, storage: Storage) -> None:
        self._out.add(storage.node.uuid)
        self._racks.append(storage.node.location)
        self._types.remove(storage.storage_type)
        self._all.append(storage)
        self.found.append(storage)

    def _storage_of_any_type(self, node: DataNode) -> Storage | None:
        if self._is_good(node):
            for storage_type in self._types:
                if (storage := self._storage_on(node, storage_type)) is not None:
                    return storage
        return None

    def _first_good(self, nodes: Iterator[DataNode], storage_type: int) -> Storage | None:
        for node in nodes:
            if self._is_good(node) and (storage := self._storage_on(node, storage_type)):
                return storage
        return None

    def _is_good(self, node: DataNode) -> bool:
        rules = self._rules
        if (
            node.uuid in self._out
            or not (node.alive and node.in_service)
            or node.must_register
            or node.stopping
            or (
                node.suspect
                and self.avoids_suspects
                and self._datanodes.is_avoided_by_writers(node)
            )
            or (self.needs_connection and not node.connected)
            or (self._avoids_stale and self._datanodes.is_stale(node, self._now_ms))
            or (node.xceivers and self._avoids_busy and self._is_busy(node))
            or (
                rules.excludes_slow_nodes
                and self.avoids_slow
                and node in self._datanodes.slow_nodes
            )
        ):
            return False
        if rules.upgrade_domains and len(self._all) < rules.upgrade_domains:
            return node.domain not in [storage.node.domain for storage in self._all]
        return True

    def _is_busy(self, node: DataNode) -> bool:
        """Returns whether the node has too many connections, compared with the average."""
        index, factor = self._index, self._settings.load_factor
        if self._rules.load_by_storage_type:
            average = index.average_load_of_peers(node)
        else:
            average = index.load / (index.node_count or 1)
        if 0 < factor * average < node.xceivers:
            return True
        if not (self._rules.load_by_volume and index.volumes):
            return False
        return 0 < factor * len(node.writable()) * index.load / index.volumes < node.xceivers

    def _storage_on(self, node: DataNode, storage_type: int) -> Storage | None:
        """Returns a random storage of the node that has room for the block."""
        fitting = storages_with_room(node, storage_type, self._block_size, self._room)
        return fitting[int(self._fraction() * len(fitting))] if fitting else None


def storages_with_room(
    node: DataNode, storage_type: int, block_size: int, room_bytes: int
) -> list[Storage]:
    """Returns the node's storages of a type that have `room_bytes` free, beside the blocks that are
    already scheduled on that type."""
    fitting = []
    spare = -room_bytes - block_size * node.scheduled_on(storage_type)
    for storage in node.storages.values():
        if (
            storage.storage_type == storage_type
            and storage.remaining >= room_bytes
            and not (storage.failed or storage.read_only)
        ):
            fitting.append(storage)
            spare += storage.remaining
    return fitting if spare >= 0 else []


def _pipeline(found: list[Storage], writer: DataNode | None) -> list[Storage]:
    """Orders the storages from the writer on, always the nearest one next (getPipeline). It empties
    `found`."""
    ordered = []
    at = writer
    while found:
        nearest = found[0]
        if at is not None:
            for storage in reversed(found):
                if storage.node.location == at.location:
                    nearest = storage
                    if storage.node is at:
                        break
        found.remove(nearest)
        ordered.append(nearest)
        at = nearest.node
    return ordered
