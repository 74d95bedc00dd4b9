"""Core. One iteration of the balancer: chooses the blocks for the transfers of a plan."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field

from hdfsd.tools.balancing.cluster_view import Group, GroupId, LocatedBlock, Move
from hdfsd.tools.balancing.schedule import Outcome, Schedule
from hdfsd.tools.balancing.settings import BalancerSettings
from hdfsd.tools.balancing.usage_plan import Transfer, evens_out

ATTEMPTS_MAX = 3
"""The number of listings without a useful block, or of failures in a row, that end a transfer."""


@dataclass(eq=False, slots=True)
class Pair:
    """The state of one transfer."""

    source: Group
    target: Group
    left_bytes: int
    active_ms: int
    """The time at which the pair last had a move."""
    candidates: deque[LocatedBlock] = field(default_factory=deque)
    unfinished: int = 0
    listings: int = 0
    failures: int = 0
    has_moved: bool = False
    is_given_up: bool = False

    @property
    def is_open(self) -> bool:
        is_dry = not self.candidates and self.listings >= ATTEMPTS_MAX
        return self.left_bytes > 0 and not (self.is_given_up or is_dry)


class Iteration:
    """The caller repeats `schedule_moves`, lists blocks for `next_listing` and passes on the ended
    moves, until `is_over`."""

    def __init__(
        self,
        transfers: Sequence[Transfer],
        schedule: Schedule,
        settings: BalancerSettings,
        now_ms: int,
    ) -> None:
        self._schedule = schedule
        self._settings = settings
        self._began_ms = now_ms
        self._pairs = {
            (one.source, one.target): Pair(one.source, one.target, one.size_bytes, now_ms)
            for one in transfers
        }

    def _open_pairs(self) -> list[Pair]:
        return [one for one in self._pairs.values() if one.is_open]

    @property
    def is_over(self) -> bool:
        return not self._schedule.unfinished and not self._open_pairs()

    def schedule_moves(self, now_ms: int) -> None:
        """Adds moves to the schedule while it has room. The pairs take turns, in the order of the
        plan."""
        is_late = 0 <= self._settings.iteration_ms_max < now_ms - self._began_ms
        pairs = self._open_pairs()
        for pair in pairs:
            if pair.unfinished or not pair.listings or not self._schedule.has_room(pair.target):
                pair.active_ms = now_ms
            is_idle = now_ms - pair.active_ms > self._settings.no_move_ms_max
            pair.is_given_up = is_late or is_idle or pair.failures >= ATTEMPTS_MAX
        while pairs:
            pairs = [pair for pair in pairs if not pair.is_given_up and self._schedule_one(pair)]

    def _schedule_one(self, pair: Pair) -> bool:
        schedule = self._schedule
        while pair.candidates and pair.left_bytes > 0 and schedule.has_room(pair.target):
            block = pair.candidates.popleft()
            replica = block.replica_in(pair.source)
            if replica is None or schedule.is_pinned(replica):
                continue
            move = Move(block, replica, pair.target)
            is_taken = schedule.is_moving(block) or schedule.was_moved(block)
            if not is_taken and evens_out(move) and schedule.allows(move):
                schedule.add(move)
                pair.left_bytes -= replica.size_bytes
                pair.unfinished += 1
                pair.listings = 0
                return True
        return False

    def next_listing(self) -> Pair | None:
        """Returns the first pair that could start a move but has no block for it."""
        for pair in self._open_pairs():
            if not pair.candidates and self._schedule.has_room(pair.target):
                return pair
        return None

    def listed(self, pair: Pair, blocks: Iterable[LocatedBlock]) -> None:
        pair.candidates.extend(blocks)
        pair.listings += 1

    def ended(self, move: Move, outcome: Outcome) -> None:
        pair = self._pairs[move.source, move.target]
        pair.unfinished -= 1
        if outcome is Outcome.MOVED:
            pair.has_moved, pair.failures = True, 0
            return
        pair.left_bytes += move.replica.size_bytes
        # A failure beside other moves may only mean that a DataNode is at its limit.
        if outcome is Outcome.FAILED and not pair.unfinished:
            pair.failures += 1

    def fruitless_pairs(self) -> set[tuple[GroupId, GroupId]]:
        return {(one.source.id, one.target.id) for one in self._pairs.values() if not one.has_moved}
