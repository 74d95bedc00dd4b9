"""Core. Decides whether a move keeps a block as safe as it is."""

from __future__ import annotations

from collections import Counter

from hdfsd.base.config.replicas.placement import PlacementPolicy
from hdfsd.namenode.blocks.placement.verdict import may_move, place_of
from hdfsd.tools.balancing.cluster_view import Move


def is_safe(move: Move, policy: PlacementPolicy) -> bool:
    """Returns whether the block would stay on as many DataNodes, racks and upgrade domains. The
    loss of one rack must also cost a block group no more units than it could before."""
    if move.is_local:
        return True
    holders = [replica.group for replica in move.block.replicas]
    if any(holder.uuid == move.target.uuid for holder in holders):
        return False
    if move.block.is_striped and move.source.rack != move.target.rack:
        units = Counter(holder.rack for holder in holders)
        if units[move.target.rack] == max(units.values()):
            return False
    places = [place_of(holder.node) for holder in holders]
    return may_move(policy, places, place_of(move.source.node), place_of(move.target.node))
