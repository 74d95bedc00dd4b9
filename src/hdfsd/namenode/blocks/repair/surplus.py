"""Core. Chooses the surplus replicas of many blocks at once, and checks that they may be deleted.

This module only counts. The rules in blocks.placement and striped.spread rate each replica and
allow each deletion, once for each combination of counts. A row is left to repair.removals if its
storages differ in type, or if one of them is stale, silent or out of service.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

import numpy as np

from hdfsd.base.config.replicas.blocks import BlockSettings
from hdfsd.base.errors import ensure
from hdfsd.namenode.blocks.columns.table import BlockTable, Mask, Numbers, by_rule
from hdfsd.namenode.blocks.datanodes import DataNode, DataNodeRegistry, Storage
from hdfsd.namenode.blocks.placement.excess import can_spare, is_confirmed
from hdfsd.namenode.blocks.placement.verdict import shortfall_of, worth_of
from hdfsd.namenode.blocks.queues.packed_deletions import Records
from hdfsd.namenode.blocks.repair.verdicts import Judge, count_true, different
from hdfsd.namenode.blocks.striped.spread import worth_of_copy
from hdfsd.protocol.erasure.layout import Layout

_NEVER = -(1 << 62)


class Surplus:
    def __init__(
        self, settings: BlockSettings, table: BlockTable, datanodes: DataNodeRegistry, judge: Judge
    ) -> None:
        self._settings = settings
        self._table = table
        self._datanodes = datanodes
        self._judge = judge

    def choose(self, rows: Numbers) -> Iterator[tuple[Numbers, Numbers]]:
        """Yields rows with the slot of one surplus replica each. It takes distinct rows that
        `Verdicts.has_surplus` marks, and that have neither a move nor a chosen replica."""
        table = self._table
        holders = table.holders(rows)
        kinds = table.of_storages(holders, self._kind, 0)
        # The storage policy has no say among replicas of one storage type.
        is_plain = (kinds[0] > 0) & ((kinds == kinds[0]) | (holders == 0)).all(0)
        rows, holders = rows[is_plain], holders[:, is_plain]
        for layout, at in table.by_layout(table.owners(rows)):
            if layout is None:
                yield from self._of_blocks(rows[at], holders[:, at])
            else:
                yield self._of_units(rows[at], holders[:, at], layout)

    def _kind(self, storage: Storage) -> int:
        """Returns the storage's type, or -1 if its state matters to the choice (P5)."""
        node = storage.node
        if storage.contents_stale or not node.in_service or self._datanodes.is_silent(node):
            return -1
        return storage.storage_type

    def _of_blocks(self, rows: Numbers, holders: Numbers) -> Iterator[tuple[Numbers, Numbers]]:
        table, judge = self._table, self._judge
        while len(rows):
            wanted, nodes = table.replications(rows), table.node_numbers(holders)
            racks = judge.racks(nodes)
            rack_count, in_rack = different(racks), _occurrences(racks)
            in_domain = np.zeros_like(in_rack)
            if self._settings.placement.upgrade_domains:
                in_domain = _occurrences(judge.domains(nodes))
            worth = by_rule(worth_of, *np.broadcast_arrays(wanted, rack_count, in_rack, in_domain))
            chosen = self._least(holders, worth), np.arange(len(rows))
            slots = holders[chosen]
            holders[chosen] = racks[chosen] = 0
            keeps_racks = different(racks) >= np.minimum(rack_count, wanted)
            ensure("B3", bool(keeps_racks.all()), "a block would lose a rack")
            yield rows, slots
            has_more = (holders != 0).sum(0) > wanted
            rows, holders = rows[has_more], holders[:, has_more]

    def _of_units(self, rows: Numbers, holders: Numbers, layout: Layout) -> tuple[Numbers, Numbers]:
        """Chooses one of the two copies of each unit. No other unit of its group has several."""
        table, judge = self._table, self._judge
        ensure("B4", bool(holders[1].all()), "a unit has no second copy")
        units, holders = table.units(table.owners(rows), layout), holders[:2]
        is_stored = table.are_stored(units)
        others = judge.staying(units.ravel()).max(0).reshape(units.shape)
        others *= is_stored & (units != rows)
        nodes, stored = table.node_numbers(holders), count_true(is_stored)
        faults = [judge.faults(np.vstack([others, kept]), stored) for kept in nodes[::-1]]
        in_rack = count_true(judge.racks(others)[:, None] == judge.racks(nodes))
        levels = self._least(holders, by_rule(worth_of_copy, np.array(faults), in_rack))
        return rows, holders[levels, np.arange(len(rows))]

    def _least(self, holders: Numbers, worth: Numbers) -> Numbers:
        """Finds the holder in each column that has the least worth, then the least free space.
        `worth` has one matrix for each member of the rule's tuple."""
        space = self._table.of_storages(holders, lambda one: min(one.remaining, -_NEVER), 0)
        is_least = holders != 0
        for key in (*worth, space):
            if key.any():
                is_least &= key == np.where(is_least, key, key.max()).min(0)
        levels: Numbers = is_least.argmax(0)
        return levels

    def check(self, node: DataNode, rows: Numbers, deletions: Records) -> tuple[Mask, Mask]:
        """Returns two masks of the node's good replicas: those that may be deleted now, and those
        that may be deleted once the other holders have sent another heartbeat (P5, B3)."""
        table, judge = self._table, self._judge
        holders = table.holders(rows)
        nodes = table.node_numbers(holders)
        is_own = nodes == table.number_of(node)
        is_good = is_own.any(0) & ~table.are_unclear(rows, holders)
        is_good &= table.stamps(rows) == deletions["stamp"]
        others = judge.without_excess(rows, holders) * ~is_own
        heard_ms = table.of_storages(others, self._heard_ms, _NEVER)
        # Each row is judged twice: by the holders heard since the decision, and by all that run.
        counted = np.hstack([heard_ms > deletions["since_ms"], heard_ms > _NEVER])
        used_racks: Sequence[Numbers] = [np.zeros(2 * len(rows), np.int64)] * 2
        if self._datanodes.index.rack_count > 1:
            racks, own = np.hstack([judge.racks(nodes)] * 2), np.hstack([is_own] * 2)
            used_racks = different(racks * counted), different(racks * (counted | own))
        wanted = np.hstack([table.replications(rows)] * 2)
        is_spare = by_rule(self._can_spare, wanted, count_true(counted), *used_racks) != 0
        now, later = is_good & is_spare.reshape(2, -1)
        return now, later

    def _can_spare(self, replication: int, others: int, *used_racks: int) -> bool:
        """Asks `can_spare`, given the block's numbers of racks without and with the replica."""
        policy, racks = self._settings.placement, self._datanodes.index.rack_count
        after, now = (shortfall_of(policy, racks, replication, used, 0)[0] for used in used_racks)
        return can_spare(replication, others, after, now)

    def _heard_ms(self, storage: Storage) -> int:
        """Returns the time of the last heartbeat, if the storage's replicas count as confirmed."""
        counts = is_confirmed(storage, self._datanodes, leaving=False)
        return storage.node.last_update_ms if counts else _NEVER


def _occurrences(matrix: Numbers) -> Numbers:
    """Returns how often each value occurs in its column."""
    return count_true(matrix[:, None] == matrix)
