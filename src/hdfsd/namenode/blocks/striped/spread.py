"""Core. Judges the places of a group's units: which unit to move, and which copy to delete.

Both choices use one measure, so the copy that a repair has made is the one that stays.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass

from hdfsd.base.config.replicas.placement import PlacementPolicy
from hdfsd.base.twins import restated_in
from hdfsd.namenode.blocks.columns.table import Numbers
from hdfsd.namenode.blocks.datanodes import DataNode, Storage
from hdfsd.namenode.blocks.placement.verdict import shortfall
from hdfsd.namenode.blocks.striped.census import Census, Unit
from hdfsd.protocol.wire.storage_policies import ALL_SSD, COLD, HOT, BlockStoragePolicy


def striped_policy(policy: BlockStoragePolicy) -> BlockStoragePolicy:
    """Returns the storage policy that applies to a group. Units are equals, so a policy that treats
    the first replica differently counts as unset."""
    return policy if policy in (COLD, ALL_SSD) else HOT


def faults_of[N: (int, Numbers)](lacking: tuple[N, N], placed_units: N, used_nodes: N) -> N:
    """Measures how badly a group is spread: the lacking racks and upgrade domains, plus the units
    that would have to move so that no DataNode has two. It takes numbers or arrays."""
    return lacking[0] + lacking[1] + placed_units - used_nodes


def worth_of_copy(
    faults_without: int,
    units_in_rack: int,
    *,
    has_wanted_type: bool = True,
    is_silent: bool = False,
    is_moved: bool = False,
) -> tuple[int, ...]:
    """Rates one of several copies of a unit, given the group's faults without that copy and the
    other units in its rack. The copy with the least worth is deleted."""
    return faults_without, has_wanted_type, not is_silent, not is_moved, -units_in_rack


@dataclass(frozen=True, slots=True)
class Spread:
    """The places of one group. `racks` is the number of racks in the cluster."""

    census: Census
    rules: PlacementPolicy
    racks: int

    def _faults(self, places: Sequence[DataNode]) -> int:
        lacking = shortfall(self.rules, places, len(self.census.units), self.racks)
        return faults_of(lacking, len(places), len(set(places)))

    def _without(self, row: int) -> list[DataNode]:
        return [u.staying[0].node for u in self.census.units if u.staying and u.row != row]

    @property
    @restated_in("namenode.blocks.repair.verdicts.Judge._judge_groups")
    def is_misplaced(self) -> bool:
        """Whether the group has all of its units, and a better place for one is to be found."""
        if any(unit.coming or len(unit.staying) != 1 for unit in self.census.units):
            return False
        return self._faults(self.census.places()) > 0

    def most_crowded(self) -> Unit | None:
        """Returns the live unit that shares its DataNode, rack or upgrade domain with the most
        others."""
        places = self.census.places()

        def crowd(unit: Unit) -> tuple[int, ...]:
            node = unit.live[0].node
            in_rack = sum(place.location == node.location for place in places)
            in_domain = sum(place.domain == node.domain for place in places)
            return -self._faults(self._without(unit.row)), in_rack, in_domain

        return max((unit for unit in self.census.units if unit.live), key=crowd, default=None)

    def is_better(self, unit: Unit, target: DataNode) -> bool:
        """Returns whether the group is spread better with this unit on `target`."""
        return self._faults([*self._without(unit.row), target]) < self._faults(self.census.places())

    @restated_in("namenode.blocks.repair.surplus.Surplus._of_units")
    def choose_surplus(
        self,
        row: int,
        copies: Sequence[Storage],
        delete_hint: DataNode | None,
        policy: BlockStoragePolicy,
        is_silent: Callable[[DataNode], bool],
    ) -> Storage:
        """Chooses one of several copies of the unit in this row. The hint of a move counts only
        among copies that the group can spare equally well."""
        others = self._without(row)

        def worth(copy: Storage) -> tuple[int, ...]:
            node = copy.node
            rating = worth_of_copy(
                min(self._faults([*others, kept.node]) for kept in copies if kept is not copy),
                sum(other.location == node.location for other in others),
                has_wanted_type=copy.storage_type in policy.storage_types,
                is_silent=is_silent(node),
                is_moved=node is delete_hint,
            )
            return *rating, copy.remaining

        return min(copies, key=worth)
