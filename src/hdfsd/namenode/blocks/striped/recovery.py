"""Core. Decides whether a group whose writer has died can be recovered, and from which units.

Only whole stripes survive a recovery, and each needs as many units as the policy has data units.
"""

from __future__ import annotations

from collections.abc import Sequence

from hdfsd.base.ids import GenStamp
from hdfsd.namenode.blocks.blockmap import BlockMap
from hdfsd.namenode.blocks.datanodes import DataNode, DataNodeRegistry
from hdfsd.namenode.blocks.located import BlockRecovery
from hdfsd.namenode.blocks.recovery import recoverable
from hdfsd.namenode.blocks.striped.locating import expected_units
from hdfsd.namenode.blocks.striped.messages import Placed, policy_proto


def _different(units: Sequence[Placed]) -> int:
    return len({index for index, _ in units})


def _known_units(blocks: BlockMap, row: int) -> list[Placed]:
    units = enumerate(blocks.unit_rows(row))
    return [(index, storage) for index, unit in units for storage in recoverable(blocks, unit)]


def _is_current(node: DataNode, datanodes: DataNodeRegistry) -> bool:
    """Returns whether the NameNode knows which units the node has."""
    is_heard = any(storage.heartbeat_since_failover for storage in node.storages.values())
    return is_heard and node.has_reported and not datanodes.is_silent(node)


def has_enough_units(blocks: BlockMap, row: int) -> bool:
    return _different(_known_units(blocks, row)) >= blocks.layouts[row].data_units


def has_no_stripe(blocks: BlockMap, row: int, datanodes: DataNodeRegistry) -> bool:
    """Returns whether too few units exist for a single stripe, even if each DataNode that has not
    reported has one. A unit that is only expected counts until a recovery has timed out: by then
    its DataNode would have reported it, and Hadoop's DataNodes never end such a recovery."""
    unsure = {n for n in datanodes.live() if not _is_current(n, datanodes)}
    known = _known_units(blocks, row)
    attempt = blocks.open[row].attempt
    if attempt is not None and datanodes.now_ms > attempt.until_ms:
        unstarted = {
            (index, replica.storage)
            for index, unit in enumerate(blocks.unit_rows(row))
            for replica in blocks.open[unit].replicas
            if not replica.reported
            and _is_current(replica.storage.node, datanodes)
            and not (blocks.holders(unit) or blocks.open[unit].outdated)
        }
        known = [unit for unit in known if unit not in unstarted]
    unsure -= {storage.node for _, storage in known}
    return _different(known) + len(unsure) < blocks.layouts[row].data_units


def group_recovery(
    blocks: BlockMap, row: int, recovery_id: GenStamp, datanodes: DataNodeRegistry
) -> BlockRecovery | None:
    """Returns the task for the primary DataNode, or None if too few units can be reached. Stale
    DataNodes are left out if enough units remain."""
    layout = blocks.layouts[row]
    alive = [(i, s) for i, s in expected_units(blocks, row) if not s.is_lost]
    fresh = [(i, s) for i, s in alive if not datanodes.is_stale(s.node, datanodes.now_ms)]
    units = fresh if _different(fresh) >= layout.data_units else alive
    if _different(units) < layout.data_units:
        return None
    group = blocks.block(row)
    storages, indices = [s for _, s in units], bytes(index for index, _ in units)
    return BlockRecovery(
        group, recovery_id, storages, None, group.block_id, indices, policy_proto(layout)
    )
