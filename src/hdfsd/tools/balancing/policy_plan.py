"""Core. The mover's plan: the next move that brings a block closer to its storage policy.

Behaviour: Hadoop's Mover.Processor.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence

from hdfsd.namenode.blocks.striped.spread import striped_policy
from hdfsd.protocol.wire.storage_policies import MOVABLE_TYPES, BlockStoragePolicy, type_difference
from hdfsd.tools.balancing.cluster_view import Group, LocatedBlock, Move, Replica
from hdfsd.tools.balancing.schedule import Schedule


def wanted_types(
    policy: BlockStoragePolicy, replication: int, block: LocatedBlock
) -> Sequence[int]:
    """Returns the storage types of a block's replicas. The units of a striped block stay where they
    are under a policy that does not apply to them."""
    if not block.is_striped:
        return policy.wanted_types(replication)
    if striped_policy(policy) != policy:
        return [replica.group.storage_type for replica in block.replicas]
    return policy.wanted_types(len(block.replicas))


def misplaced(block: LocatedBlock, wanted: Sequence[int]) -> tuple[list[Replica], list[int]]:
    """Returns the replicas that are on unwanted storage, and the types that the block lacks. Both
    are empty if no move could help."""
    existing = [replica.group.storage_type for replica in block.replicas]
    missing, unwanted = type_difference(wanted, existing)
    types = [kind for kind in dict.fromkeys(missing) if kind in MOVABLE_TYPES]
    replicas = [
        replica
        for replica, kind in zip(block.replicas, existing)
        if kind in unwanted and kind in MOVABLE_TYPES
    ]
    if block.is_striped:
        # The NameNode deletes the old copy of a unit that has been moved.
        moved = {one.block_id for one in block.replicas if one.group.storage_type in wanted}
        replicas = [replica for replica in replicas if replica.block_id not in moved]
    return (replicas, types) if replicas and types else ([], [])


class PolicyPlanner:
    def __init__(self, groups: Iterable[Group], schedule: Schedule) -> None:
        self._schedule = schedule
        self._by_type: defaultdict[int, dict[str, Group]] = defaultdict(dict)
        for group in groups:
            self._by_type[group.storage_type][group.uuid] = group

    def next_move(
        self, block: LocatedBlock, wanted: Sequence[int], left: Collection[str] = ()
    ) -> Move | None:
        """Returns a safe move, or None. `left` are the uuids of DataNodes that the block has just
        left; they may not have deleted their replicas yet."""
        for move in self._candidates(block, *misplaced(block, wanted)):
            if move.target.uuid not in left and self._schedule.allows(move):
                return move
        return None

    def _candidates(
        self, block: LocatedBlock, replicas: Sequence[Replica], types: Sequence[int]
    ) -> Iterator[Move]:
        """Yields moves within a DataNode first, then those within a rack, then all others.
        DataNodes whose last move has failed come last."""
        loads = self._schedule.loads
        replicas = [replica for replica in replicas if not self._schedule.is_pinned(replica)]
        for replica in replicas:
            uuid = replica.group.uuid
            for kind in types:
                if uuid in self._by_type[kind] and not loads[uuid].failures:
                    yield Move(block, replica, self._by_type[kind][uuid])

        def cost(pair: tuple[Replica, Group]) -> tuple[int, bool, bool, int, float]:
            source, target = pair[0].group, pair[1]
            load = loads[target.uuid]
            distance = source.rack != target.rack, source.uuid != target.uuid
            return load.failures, *distance, load.incoming, target.percent

        targets = [target for kind in types for target in self._by_type[kind].values()]
        pairs = ((replica, target) for replica in replicas for target in targets)
        for replica, target in sorted(pairs, key=cost):
            yield Move(block, replica, target)
