"""Core. Chooses the replica to delete when a block has too many, and says when it can be spared.

Behaviour: Hadoop's BlockPlacementPolicyDefault.chooseReplicasToDelete, except that racks take
precedence over upgrade domains and storage types (B3).
"""

from __future__ import annotations

from collections.abc import Sequence

from hdfsd.base.config.replicas.placement import PlacementPolicy
from hdfsd.base.twins import restated_in
from hdfsd.namenode.blocks.datanodes import DataNode, DataNodeRegistry, Storage
from hdfsd.namenode.blocks.placement.verdict import least_needed, may_move, shortfall, worths
from hdfsd.protocol.wire.storage_policies import HOT, BlockStoragePolicy

_DEFAULT_RULES = PlacementPolicy()


@restated_in("namenode.blocks.repair.surplus.Surplus._of_blocks")
def choose_excess_replica(
    replicas: Sequence[Storage],
    datanodes: DataNodeRegistry,
    delete_hint: DataNode | None,
    *,
    added: DataNode | None = None,
    replication: int | None = None,
    rules: PlacementPolicy = _DEFAULT_RULES,
    policy: BlockStoragePolicy = HOT,
) -> Storage:
    """Chooses among the replicas that the racks and upgrade domains can spare, preferably of a
    storage type in surplus: the one on the DataNode that has been silent longest, else the one with
    the least space left, if possible in a rack that has several.

    `delete_hint` is the source of a move, and `added` its target. `replication` is by default one
    less than the number of replicas.
    """
    replication = len(replicas) - 1 if replication is None else replication
    nodes = [storage.node for storage in replicas]
    ratings = worths(rules, nodes, replication)
    spare_nodes = least_needed(nodes, ratings)
    spare = [storage for storage in replicas if storage.node in spare_nodes]
    surplus_types = policy.surplus_types(replication, (s.storage_type for s in replicas))
    spare = [storage for storage in spare if storage.storage_type in surplus_types] or spare
    silent = [storage for storage in spare if datanodes.is_silent(storage.node)]
    if silent:
        return min(silent, key=lambda storage: storage.node.last_update_ms)
    for storage in replicas:
        if storage.node is delete_hint and storage.storage_type in surplus_types:
            racks = datanodes.index.rack_count
            if storage.node in spare_nodes or _is_safe_move(
                rules, nodes, storage.node, added, replication=replication, racks=racks
            ):
                return storage
    return min(spare, key=lambda storage: (ratings[replicas.index(storage)], storage.remaining))


def is_confirmed(storage: Storage, datanodes: DataNodeRegistry, *, leaving: bool) -> bool:
    """Returns whether a good replica on this storage can justify the deletion of another (P5).
    With `leaving`, a DataNode that is leaving the cluster counts too."""
    return (
        not storage.failed  # Its replicas stay in the map until a round removes them.
        and (leaving or storage.node.in_service)
        and not datanodes.is_silent(storage.node)
    )


def can_spare(replication: int, others: int, racks_short_after: int, racks_short_now: int) -> bool:
    """Returns whether a block with so many other confirmed replicas can spare a good one (P5, B3).
    The last two arguments count the racks that the block lacks without and with that replica."""
    return others >= replication and racks_short_after == racks_short_now


def _is_safe_move(
    rules: PlacementPolicy,
    nodes: list[DataNode],
    source: DataNode,
    target: DataNode | None,
    *,
    replication: int,
    racks: int,
) -> bool:
    """Returns whether the block without its replica on `source` is spread as widely as before the
    move, and is no further from the policy than with that replica."""
    if target is None or target is source or target not in nodes:
        return False
    before = [node for node in nodes if node is not target]
    after = [node for node in nodes if node is not source]
    lack_after, lack_now = (shortfall(rules, each, replication, racks) for each in (after, nodes))
    return lack_after == lack_now and may_move(rules, before, source, target)
