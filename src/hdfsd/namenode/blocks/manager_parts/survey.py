"""Core. Compares the cluster with its state at the last tick, and reports changes as events."""

from __future__ import annotations

from hdfsd.namenode.blocks import events
from hdfsd.namenode.blocks.blockmap import BlockMap
from hdfsd.namenode.blocks.datanodes import DataNode, DataNodeRegistry
from hdfsd.namenode.blocks.repair.redundancy import Redundancy
from hdfsd.namenode.blocks.safemode import SafeMode


class Survey:
    """The conditions that no single message causes: staleness, safe mode and totals of blocks."""

    def __init__(
        self,
        *,
        blocks: BlockMap,
        datanodes: DataNodeRegistry,
        redundancy: Redundancy,
        safe_mode: SafeMode,
    ) -> None:
        self._blocks = blocks
        self._datanodes = datanodes
        self._redundancy = redundancy
        self._safe_mode = safe_mode
        self._events = datanodes.events
        self._stale: set[DataNode] = set()
        self._damaged = 0, 0
        self._lacked_copies = self._was_in_safe_mode = False

    def check(self, now_ms: int) -> None:
        self._check_nodes(now_ms)
        self._check_safe_mode(now_ms)
        # A standby does not count missing replicas.
        if self._redundancy.populating:
            self._check_damage()
            self._check_copies()

    def _check_nodes(self, now_ms: int) -> None:
        before, self._stale = self._stale, set()
        live = self._datanodes.live()
        for node in live:
            if self._datanodes.is_stale(node, now_ms):
                self._stale.add(node)
                if node not in before:
                    silence_s = (now_ms - node.last_update_ms) // 1000
                    self._events.add(events.NODE_STALE, node, silence_s)
            elif node in before:
                self._events.add(events.NODE_HEARD, node)
        self._datanodes.stale_ratio = len(self._stale) / len(live) if live else 0

    def _check_safe_mode(self, now_ms: int) -> None:
        is_on = self._safe_mode.active
        if is_on and not self._was_in_safe_mode:
            self._events.add(events.SAFE_MODE_ON, " ".join(self._safe_mode.message(now_ms).split()))
        elif self._was_in_safe_mode and not is_on:
            self._events.add(events.SAFE_MODE_OFF, self._datanodes.live_count())
        self._was_in_safe_mode = is_on

    def _check_damage(self) -> None:
        damaged = self._redundancy.needed.missing_count, self._blocks.corrupt_count
        if damaged != self._damaged:
            kind = events.BLOCKS_DAMAGED if any(damaged) else events.BLOCKS_UNDAMAGED
            self._events.add(kind, *damaged)
        self._damaged = damaged

    def _check_copies(self) -> None:
        count = self._redundancy.needed.count
        if count and not self._lacked_copies:
            self._events.add(events.COPIES_NEEDED, count)
            self._lacked_copies = True
        elif self._lacked_copies and not count and not self._redundancy.pending.has_orders:
            self._events.add(events.COPIES_DONE)
            self._lacked_copies = False
