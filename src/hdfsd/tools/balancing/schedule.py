"""Core. Decides when each move starts and which DataNode sends its data.

A DataNode refuses moves beyond its own limit, which a tool can't ask for. So the number of moves
that a DataNode gets at a time grows with each success, and shrinks to what it has after a failure.
"""

from __future__ import annotations

from collections import Counter, OrderedDict, defaultdict
from dataclasses import dataclass
from enum import Enum, auto

from hdfsd.base.config.replicas.placement import PlacementPolicy
from hdfsd.namenode.blocks.placement.verdict import may_move, place_of
from hdfsd.tools.balancing.cluster_view import Group, LocatedBlock, Move, Replica
from hdfsd.tools.balancing.settings import MoveSettings

FIRST_LIMIT = 4
PAUSE_MS = 1_000
"""The pause of a DataNode after the failure of its only move."""


class Outcome(Enum):
    MOVED = auto()
    PINNED = auto()
    FAILED = auto()


@dataclass(frozen=True, slots=True)
class Started:
    move: Move
    sender: Group
    """The holder from which the target copies. Hadoop calls it the proxy source."""

    @property
    def uuids(self) -> set[str]:
        return {self.sender.uuid, self.move.target.uuid}


@dataclass(slots=True)
class Load:
    """The moves of one DataNode."""

    limit: int
    running: int = 0
    incoming: int = 0
    """The number of moves to this DataNode that wait or run."""
    failures: int = 0
    """The number of failures since the last success."""
    paused_until_ms: int = 0

    def is_free(self, now_ms: int) -> bool:
        return self.running < self.limit and now_ms >= self.paused_until_ms


class Schedule:
    def __init__(self, settings: MoveSettings) -> None:
        self._settings = settings
        first = min(FIRST_LIMIT, settings.node_moves_max)
        self.loads: defaultdict[str, Load] = defaultdict(lambda: Load(first))
        self._waiting: list[Move] = []
        self._unfinished: set[int] = set()
        """The ids of the blocks whose move waits or runs. A block has one move at a time."""
        self._moved_ms: OrderedDict[int, int] = OrderedDict()
        self._pinned: set[tuple[int, str]] = set()

    @property
    def unfinished(self) -> int:
        return len(self._unfinished)

    @property
    def is_full(self) -> bool:
        return self.unfinished >= self._settings.moves_max

    def has_room(self, target: Group) -> bool:
        """Returns whether a move to this target would not have to wait for the target."""
        load = self.loads[target.uuid]
        return not self.is_full and load.incoming < load.limit

    def is_moving(self, block: LocatedBlock) -> bool:
        return block.block_id in self._unfinished

    def was_moved(self, block: LocatedBlock) -> bool:
        """Returns whether the block was moved so recently that it should stay."""
        return block.block_id in self._moved_ms

    @property
    def recently_moved(self) -> int:
        return len(self._moved_ms)

    def is_pinned(self, replica: Replica) -> bool:
        return (replica.block_id, replica.group.uuid) in self._pinned

    def allows(self, move: Move) -> bool:
        """Returns whether a move is safe, and its target has space for it."""
        has_space = move.replica.size_bytes <= move.target.remaining
        settings = self._settings
        policy = settings.ec_placement if move.block.is_striped else settings.placement
        return has_space and is_safe(move, policy)

    def add(self, move: Move) -> None:
        """Queues a move, and counts its bytes as moved until it fails."""
        assert not self.is_moving(move.block), move
        self._waiting.append(move)
        self._unfinished.add(move.block.block_id)
        self.loads[move.target.uuid].incoming += 1
        _shift(move, move.replica.size_bytes)

    def start(self, now_ms: int) -> list[Started]:
        """Returns the waiting moves that may start now, in the order in which they were added."""
        since_ms = now_ms - self._settings.moved_window_ms
        while self._moved_ms and next(iter(self._moved_ms.values())) < since_ms:
            self._moved_ms.popitem(last=False)
        started, waiting = [], []
        for move in self._waiting:
            is_free = self.loads[move.target.uuid].is_free(now_ms)
            if not is_free or (sender := self._sender(move, now_ms)) is None:
                waiting.append(move)
                continue
            started.append(Started(move, sender))
            for uuid in started[-1].uuids:
                self.loads[uuid].running += 1
        self._waiting = waiting
        return started

    def _sender(self, move: Move, now_ms: int) -> Group | None:
        """Chooses a free holder. Only the sender checks whether its replica is pinned, so a cluster
        that pins replicas always sends from the source."""
        holders = [replica.group for replica in move.block.replicas]
        if move.is_local or move.block.is_striped or self._settings.pins_replicas:
            holders = [move.source]

        def cost(holder: Group) -> tuple[int, bool, int, bool]:
            load, is_far = self.loads[holder.uuid], holder.rack != move.target.rack
            return load.failures, is_far, load.running, holder is not move.source

        free = (holder for holder in holders if self.loads[holder.uuid].is_free(now_ms))
        return min(free, key=cost, default=None)

    def finish(self, started: Started, outcome: Outcome, now_ms: int) -> None:
        move = started.move
        self._unfinished.remove(move.block.block_id)
        self.loads[move.target.uuid].incoming -= 1
        for uuid in started.uuids:
            self._adapt(self.loads[uuid], outcome, now_ms)
        if outcome is Outcome.MOVED:
            self._moved_ms[move.block.block_id] = now_ms
            self._moved_ms.move_to_end(move.block.block_id)
            return
        _shift(move, -move.replica.size_bytes)
        if outcome is Outcome.PINNED:
            self._pinned.add((move.replica.block_id, move.source.uuid))

    def _adapt(self, load: Load, outcome: Outcome, now_ms: int) -> None:
        load.running -= 1
        if outcome is Outcome.MOVED:
            load.failures = 0
            load.limit = min(load.limit + 1, self._settings.node_moves_max)
        elif outcome is Outcome.FAILED:
            load.failures += 1
            load.limit = max(1, load.running)
            if not load.running:
                load.paused_until_ms = now_ms + PAUSE_MS


def _shift(move: Move, size_bytes: int) -> None:
    move.source.add(-size_bytes)
    move.target.add(size_bytes)


# --- the safety of a block ---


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
