"""Adapter. The cached verdicts with which earlier releases scanned their blocks."""

from __future__ import annotations

from functools import cache, lru_cache, partial

from hdfsd.blocks.datanodes import Storage
from hdfsd.blocks.placement.verdict import Place, shortfall
from hdfsd.config.replicas.placement import PlacementPolicy

VERDICTS_MAX = 100_000
EMPTY, LEAVING = -1, -2
"""The special kinds for an empty slot and for a DataNode that is not in service. All other kinds
are indexes of places."""


class SoundBlocks:
    """The cached verdicts of one scan. They ignore later changes of DataNodes, which cause their
    own checks of blocks."""

    def __init__(self, policy: PlacementPolicy, racks: int) -> None:
        """Takes the number of racks in the cluster."""
        self._policy = policy
        # The caches must not refer to this object, because `gc.freeze` would leak that cycle.
        places: list[Place] = []
        self._index_of = cache(partial(_add_place, places))
        self.is_sound = lru_cache(VERDICTS_MAX)(partial(_is_sound, policy, racks, places))

    def kind_of(self, storage: Storage | None) -> int:
        """Returns the same number for all storages that the policy treats alike."""
        if storage is None:
            return EMPTY
        node = storage.node
        domain = node.domain if self._policy.upgrade_domains else ""
        return self._index_of(Place(node.location, domain)) if node.in_service else LEAVING


def _add_place(places: list[Place], place: Place) -> int:
    places.append(place)
    return len(places) - 1


def _is_sound(
    policy: PlacementPolicy, racks: int, known: list[Place], replication: int, *kinds: int
) -> bool:
    places = [known[kind] for kind in kinds if kind >= 0]
    return (
        LEAVING not in kinds
        and 0 < len(places) == replication
        and not any(shortfall(policy, places, replication, racks))
    )
