"""Core. Counts the replicas of many blocks, units and groups at once, and finds their queues.

This module only counts. The rules in repair.needed_copies, placement.verdict and blocks.striped
decide, once for each combination of counts. A row is left undecided if it is incomplete, or has
corrupt, awaited or too many replicas, because `Redundancy.evaluate` then has more to do.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import partial
from itertools import zip_longest
from typing import NamedTuple

import numpy as np

from hdfsd.base.config.replicas.blocks import BlockSettings
from hdfsd.base.config.replicas.placement import PlacementPolicy
from hdfsd.namenode.blocks.columns.table import (
    BlockTable,
    Keys,
    Mask,
    Numbers,
    among,
    by_rule,
    packed,
    take,
)
from hdfsd.namenode.blocks.datanodes import MAINTENANCE, DataNodeRegistry
from hdfsd.namenode.blocks.pacing.waiting_rows import WaitingRows
from hdfsd.namenode.blocks.placement.verdict import shortfall_of
from hdfsd.namenode.blocks.repair import needed_copies as queues
from hdfsd.namenode.blocks.repair.excess_replicas import ExcessReplicas
from hdfsd.namenode.blocks.striped.census import Urgency, spared_units, urgency_of
from hdfsd.namenode.blocks.striped.spread import faults_of
from hdfsd.protocol.erasure.layout import Layout

NO_QUEUE = -1
_LIVE, _MAINTAINED, _LEAVING = 1, 2, 3


class Verdicts:
    """The findings about a batch, as arrays in the order of `rows`. If a row is not decided, only
    its `has_surplus` is valid."""

    def __init__(self, rows: Numbers, owners: Numbers) -> None:
        self.rows = rows
        self.owners = owners
        self.is_decided = np.zeros(len(rows), np.bool_)
        self.is_striped = np.zeros(len(rows), np.bool_)
        self.queue = np.full(len(rows), NO_QUEUE)
        """The queue of the block, or the urgency of the group."""
        self.live = np.zeros(len(rows), np.int64)
        """The number of live replicas of the block or unit, and 0 for a group."""
        self.wanted = np.zeros(len(rows), np.int16)
        """The number of live replicas that the block should have, and 0 for a unit or group."""
        self.is_readable = np.zeros(len(rows), np.bool_)
        """Whether the DataNodes in service are enough to read the block or the whole group."""
        self.is_endangered = np.zeros(len(rows), np.bool_)
        """Whether the block or group lacks replicas, and one more loss would destroy it."""
        self.has_surplus = np.zeros(len(rows), np.bool_)
        """Whether the row is undecided only because it has too many live replicas. A unit is
        marked only if it has two copies and no other unit of its group has several."""

    def moves(
        self, waiting: Sequence[WaitingRows], *, is_striped: bool
    ) -> Iterator[tuple[Numbers, int, int]]:
        """Yields the decided blocks or groups that must change their queue, with the old and the
        new one. `waiting` has the rows in each queue, which for groups are those of their units."""
        chosen = self.is_decided & (self.is_striped == is_striped)
        if not chosen.any():
            return
        owners, firsts = np.unique(self.owners[chosen], return_index=True)
        before, after = np.full(len(owners), NO_QUEUE), self.queue[chosen][firsts]
        keys = owners + is_striped
        for number, queue in enumerate(waiting):
            if queue.rows.count:
                before[keys.searchsorted(np.asarray(queue.rows.among(packed(keys))))] = number
        differs = before != after
        while differs.any():
            old, new = int(before[differs.argmax()]), int(after[differs.argmax()])
            alike = (before == old) & (after == new)
            yield owners[alike], old, new
            differs &= ~alike


class _Counts(NamedTuple):
    live: Numbers
    maintained: Numbers
    leaving: Numbers
    """The replicas on DataNodes that are decommissioned, or will be."""
    staying: Numbers
    """The matrix of the numbers of the DataNodes with live or maintained replicas."""
    is_unclear: Mask


class Judge:
    def __init__(
        self,
        settings: BlockSettings,
        table: BlockTable,
        datanodes: DataNodeRegistry,
        awaited: Keys,
        excess: ExcessReplicas,
    ) -> None:
        """`awaited` contains the ids of the blocks and units that are about to get a replica."""
        self._settings = settings
        self._table = table
        self._datanodes = datanodes
        self._awaited = awaited
        self._excess = excess

    def verdicts(self, rows: Numbers) -> Verdicts:
        """Judges rows that are in use. A small batch is left undecided, because its rows are
        evaluated faster one by one."""
        found = Verdicts(rows, self._table.owners(rows))
        if len(rows) >= self._settings.sizes.block_columns_from:
            for layout, at in self._table.by_layout(found.owners):
                if layout is None:
                    self._judge_blocks(found, at)
                else:
                    self._judge_groups(found, at, layout)
            is_complete = self._table.are_complete(rows)
            found.is_decided &= is_complete
            found.has_surplus &= is_complete
        return found

    def _judge_blocks(self, found: Verdicts, at: Numbers) -> None:
        rows = found.rows[at]
        live, maintained, leaving, staying, is_unclear = self._count(rows)
        replication = self._table.replications(rows)
        used = self._used_places(self._settings.placement, staying)
        needs = by_rule(self._need_of, live, maintained, leaving, replication, *used)
        # Most batches have no groups, and a slice is much faster than a list of positions.
        part = slice(None) if len(at) == len(found.rows) else at
        found.queue[part], found.is_endangered[part], found.wanted[part] = needs
        found.live[part], found.is_readable[part] = live, live > 0
        found.is_decided[part] = ~is_unclear & (live <= replication)
        found.has_surplus[part] = ~is_unclear & (live > replication)

    def _need_of(
        self, live: int, maintained: int, decommissioned: int, replication: int, *used: int
    ) -> tuple[int, bool, int]:
        """Returns a block's queue, whether it is endangered, and how many replicas it wants."""
        settings, racks = self._settings, self._datanodes.index.rack_count
        wanted = queues.wanted_replicas(replication, maintained, settings.maintenance_min)
        lacking = shortfall_of(settings.placement, racks, replication, *used)
        queue, is_endangered = queues.need_of(
            live, 0, maintained + decommissioned, wanted, lambda: any(lacking)
        )
        return NO_QUEUE if queue is None else queue, is_endangered, wanted

    def _judge_groups(self, found: Verdicts, at: Numbers, layout: Layout) -> None:
        table, groups = self._table, found.owners[at]
        units = table.units(groups, layout)
        counts = self._count(units.ravel())
        copies, maintained, leaving = (each.reshape(units.shape) for each in counts[:3])
        is_stored = table.are_stored(units)
        is_absent = is_stored & (copies == 0)
        stored, absent = count_true(is_stored), count_true(is_absent)
        spare = stored - absent - table.used_data_units(groups, layout)

        places = counts.staying.max(0).reshape(units.shape) * is_stored
        is_misplaced = (self.faults(places, stored) > 0) & (~is_absent | (maintained == 1)).all(0)
        queue = np.where(is_misplaced, Urgency.MISPLACED, NO_QUEUE)
        if absent.any():
            resting = count_true(is_absent & (maintained > 0) & (leaving == 0))
            reserve = spare + count_true(is_absent & (maintained + leaving > 0))
            urgency = by_rule(partial(_urgency, layout), absent, resting, spare, reserve)
            found.is_endangered[at] = reserve == 0
            queue = np.where(urgency == NO_QUEUE, queue, urgency)

        found.queue[at], found.is_readable[at], found.is_striped[at] = queue, spare >= 0, True
        of_units = np.flatnonzero(positions := found.rows[at] - groups)
        found.live[at[of_units]] = copies[positions[of_units] - 1, of_units]
        is_clear = ~counts.is_unclear.reshape(units.shape).any(0)
        doubled = count_true(copies + maintained > 1)
        found.is_decided[at] = is_clear & (doubled == 0)
        found.has_surplus[at] = is_clear & (doubled == 1) & (found.live[at] == 2)

    def staying(self, rows: Numbers) -> Numbers:
        """Returns the matrix of the DataNodes with live or maintained replicas."""
        return self._count(rows).staying

    def without_excess(self, rows: Numbers, holders: Numbers) -> Numbers:
        """Returns the holders, with 0 for those whose replicas were chosen as surplus."""
        if chosen := self._excess.by_block:
            ids = self._table.ids(rows)
            is_few = len(chosen) < len(rows)
            at = np.flatnonzero(among(ids, chosen)) if is_few else np.arange(len(rows))
            holders = holders.copy()
            for indexes in zip_longest(*chosen.get_all(ids[at].tolist(), ()), fillvalue=-1):
                holders[:, at] *= holders[:, at] != np.array(indexes) + 1
        return holders

    def _count(self, rows: Numbers) -> _Counts:
        table = self._table
        holders = table.holders(rows)
        nodes = table.node_numbers(self.without_excess(rows, holders))
        kind_of = [
            _LIVE if n.in_service else _MAINTAINED if n.admin_state in MAINTENANCE else _LEAVING
            for n in table.nodes
        ]
        kinds = take(bytearray([0, *kind_of]), nodes)
        is_unclear = table.are_unclear(rows, holders)
        if self._awaited:
            is_unclear |= among(table.ids(rows), self._awaited)
        live, maintained, leaving = (
            count_true(kinds == kind) for kind in (_LIVE, _MAINTAINED, _LEAVING)
        )
        return _Counts(live, maintained, leaving, nodes * (kinds != _LEAVING), is_unclear)

    def faults(self, places: Numbers, stored: Numbers) -> Numbers:
        """Measures how badly groups are spread. `places` is the matrix of their units' DataNodes,
        and `stored` counts their units that are not empty."""
        lacking = self.shortfall(self._settings.ec_placement, places, stored)
        return faults_of(lacking, count_true(places != 0), different(places))

    def shortfall(
        self, policy: PlacementPolicy, nodes: Numbers, replication: Numbers
    ) -> tuple[Numbers, Numbers]:
        """Returns how many racks and upgrade domains each column of DataNodes lacks."""
        rule = partial(shortfall_of, policy, self._datanodes.index.rack_count)
        racks, domains = by_rule(rule, replication, *self._used_places(policy, nodes))
        return racks, domains

    def _used_places(self, policy: PlacementPolicy, nodes: Numbers) -> tuple[Numbers, Numbers]:
        """Counts the racks and upgrade domains in each column of DataNodes, for `shortfall_of`."""
        uncounted: Numbers = np.zeros(nodes.shape[1], np.int64)
        return (
            different(self.racks(nodes)) if self._datanodes.index.rack_count > 1 else uncounted,
            different(self.domains(nodes)) if policy.upgrade_domains else uncounted,
        )

    def racks(self, nodes: Numbers) -> Numbers:
        return _numbered([node.location for node in self._table.nodes]).take(nodes)

    def domains(self, nodes: Numbers) -> Numbers:
        return _numbered([node.domain for node in self._table.nodes]).take(nodes)


def _urgency(
    layout: Layout, absent: int, resting: int, spare_live: int, spare_readable: int
) -> int:
    """Returns the queue of a group in which `absent` units have no live copy."""
    if absent == spared_units(resting, spare_live):
        return NO_QUEUE
    return urgency_of(spare_live, spare_readable, layout.parity_units)


def _numbered(names: list[str]) -> Numbers:
    """Returns 0, followed by a positive number for each name. Equal names get equal numbers."""
    numbers = dict(zip(names, range(1, len(names) + 1)))
    return np.array([0, *map(numbers.__getitem__, names)], np.int32)


def different(matrix: Numbers) -> Numbers:
    """Counts the different values in each column, except 0."""
    is_first = matrix != 0
    for distance in range(1, len(matrix)):
        is_first[distance:] &= matrix[distance:] != matrix[:-distance]
    return count_true(is_first)


def count_true(matrix: Mask) -> Numbers:
    """Counts the true values in each column. Summing in 16 bits is much faster than in 64."""
    counts: Numbers = matrix.sum(0, np.int16)
    return counts
