"""Core. Chooses the primary DataNode and the participants of a block recovery.

Behaviour: Hadoop's BlockUnderConstructionFeature.initializeBlockRecovery and
DatanodeManager.getBlockRecoveryCommand.
"""

from __future__ import annotations

from collections.abc import Sequence

from hdfsd.base.ids import BlockId
from hdfsd.namenode.blocks.blockmap import (
    BlockMap,
    RecoveryAttempt,
    UnderConstruction,
    WrittenReplica,
)
from hdfsd.namenode.blocks.datanodes import DataNode, DataNodeRegistry, Storage


def choose_primary(construction: UnderConstruction) -> DataNode | None:
    """Chooses the live node with the newest heartbeat among the nodes that have not been primary
    yet. Once all have been primary, all are candidates again. Suspected nodes are the last
    resort."""
    alive = [replica for replica in construction.replicas if replica.storage.node.registered]
    alive = [replica for replica in alive if not replica.storage.node.suspect] or alive
    if all(replica.chosen_primary for replica in alive):
        for replica in construction.replicas:
            replica.chosen_primary = False
    untried = [replica for replica in alive if not replica.chosen_primary]
    if not untried:
        return None
    primary = max(untried, key=lambda replica: replica.storage.node.last_update_ms)
    primary.chosen_primary = True
    return primary.storage.node


def assign_recovery(
    construction: UnderConstruction,
    block_id: BlockId,
    until_ms: int,
    units: Sequence[UnderConstruction] = (),
) -> bool:
    """Chooses the primary DataNode, which gets the command with the reply to its next heartbeat.
    Returns False if there is none. `until_ms` is the time at which another attempt may start. A
    block group has its replicas in its `units`."""
    replicas = [replica for part in (construction, *units) for replica in part.replicas]
    primary = choose_primary(UnderConstruction(replicas))
    if primary is None:
        return False
    primary.recoveries[block_id] = None
    construction.attempt = RecoveryAttempt(primary, primary.registrations, until_ms)
    return True


def participants(
    replicas: Sequence[WrittenReplica], datanodes: DataNodeRegistry, now_ms: int
) -> list[WrittenReplica]:
    """Returns the replicas that take part in a recovery. Replicas on stale nodes are left out if at
    least two others remain, and those on dead nodes if any other remains."""
    fresh = [r for r in replicas if not datanodes.is_stale(r.storage.node, now_ms)]
    alive = [r for r in replicas if r.storage.node.alive]
    return fresh if len(fresh) > 1 else alive or list(replicas)


def source_row(blocks: BlockMap, row: int) -> int:
    """Returns the row of the block whose replicas a recovery of this block works on."""
    source = blocks.open[row].copy_of
    return row if source is None else blocks.require_row(source)


def recoverable(blocks: BlockMap, row: int) -> list[Storage]:
    """Returns the storages that a recovery of this block has to ask, one for each DataNode.
    Replicas that seem outdated are the last resort: Hadoop's DataNode does not report a new
    stamp."""
    construction = blocks.open[row]
    written = [replica.storage for replica in construction.replicas or construction.outdated]
    finalized = blocks.good_holders(source_row(blocks, row))
    return list({storage.node: storage for storage in (*written, *finalized)}.values())
