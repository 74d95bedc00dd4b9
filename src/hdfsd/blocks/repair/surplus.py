"""Core. Chooses the surplus replicas of many blocks at once, and checks that they may be deleted.

The results equal those of the rules for one row, in placement.excess, striped.spread and
repair.removals. Those rules still decide if a row's storages differ in type, or if one of them is
stale, silent or out of service.
"""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np

from hdfsd.base.errors import ensure
from hdfsd.blocks.columns.table import BlockTable, Mask, Numbers
from hdfsd.blocks.datanodes import DataNode, DataNodeRegistry, Storage
from hdfsd.blocks.packed_deletions import Records
from hdfsd.blocks.repair.verdicts import Judge, different
from hdfsd.config.replicas.blocks import BlockSettings
from hdfsd.erasure.layout import Layout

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
            rack_count, is_alone = different(racks), _are_single(racks)
            keys = [is_alone & (rack_count <= wanted)]
            if self._settings.placement.upgrade_domains:
                keys.append(_are_single(judge.domains(nodes)))
            chosen = self._least(holders, *keys, is_alone), np.arange(len(rows))
            slots = holders[chosen]
            holders[chosen] = racks[chosen] = 0
            keeps_racks = different(racks) >= np.minimum(rack_count, wanted)
            ensure("B3", bool(keeps_racks.all()), "a block would lose a rack")
            yield rows, slots
            has_more = (holders != 0).sum(0) > wanted
            rows, holders = rows[has_more], holders[:, has_more]

    def _of_units(self, rows: Numbers, holders: Numbers, layout: Layout) -> tuple[Numbers, Numbers]:
        """Chooses one of the two copies of each unit. No other unit of its group has several."""
        table, judge, rules = self._table, self._judge, self._settings.ec_placement
        ensure("B4", bool(holders[1].all()), "a unit has no second copy")
        units, holders = table.units(table.owners(rows), layout), holders[:2]
        is_stored = table.are_stored(units)
        others = judge.staying(units.ravel()).max(0).reshape(units.shape)
        others *= is_stored & (units != rows)
        nodes, faults = table.node_numbers(holders), []
        for kept in nodes[::-1]:
            places = np.vstack([others, kept])
            racks, domains = judge.shortfall(rules, places, is_stored.sum(0))
            faults.append(racks + domains - different(places))
        neighbours = (judge.racks(nodes)[:, None] == judge.racks(others)).sum(1)
        levels = self._least(holders, np.array(faults), -neighbours)
        return rows, holders[levels, np.arange(len(rows))]

    def _least(self, holders: Numbers, *keys: Numbers | Mask) -> Numbers:
        """Finds the holder in each column that has the lowest keys, then the least free space."""
        space = self._table.of_storages(holders, lambda one: min(one.remaining, -_NEVER), 0)
        levels: Numbers = np.lexsort((space, *reversed(keys), holders == 0), axis=0)[0]
        return levels

    def check(self, node: DataNode, rows: Numbers, deletions: Records) -> tuple[Mask, Mask]:
        """Returns two masks of the node's good replicas: those that may be deleted now, and those
        that may be deleted once the other holders have sent another heartbeat (P5, B3)."""
        table, judge, rules = self._table, self._judge, self._settings.placement
        holders = table.holders(rows)
        nodes = table.node_numbers(holders)
        is_own = nodes == table.number_of(node)
        is_good = is_own.any(0) & ~table.are_unclear(rows, holders)
        is_good &= table.stamps(rows) == deletions["stamp"]
        others = judge.without_excess(rows, holders) * ~is_own
        heard_ms = table.of_storages(others, self._heard_ms, _NEVER)
        wanted = table.replications(rows)
        heard, running = heard_ms > deletions["since_ms"], heard_ms > _NEVER
        cases = np.hstack(
            [nodes * one for one in (heard, running, heard | is_own, running | is_own)]
        )
        after, before = judge.shortfall(rules, cases, np.tile(wanted, 4))[0].reshape(2, 2, -1)
        now, later = is_good & (after == before)
        return now & (heard.sum(0) >= wanted), later & (running.sum(0) >= wanted)

    def _heard_ms(self, storage: Storage) -> int:
        node = storage.node
        if storage.failed or not node.in_service or self._datanodes.is_silent(node):
            return _NEVER
        return node.last_update_ms


def _are_single(matrix: Numbers) -> Mask:
    """Returns which values occur only once in their columns."""
    found: Mask = (matrix[:, None] == matrix).sum(1) == 1
    return found
