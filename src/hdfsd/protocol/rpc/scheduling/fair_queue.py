"""Core. Decides whose calls a server dispatches next, and which calls must back off.

The levels take turns by their weights, the users of a level take turns, and so do the lines of a
user. A line is a connection: the queue only counts its calls, which therefore keep their order.
More connections or more pipelined calls do not increase a user's share.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Hashable
from dataclasses import dataclass, field
from typing import NamedTuple

from hdfsd.protocol.rpc.scheduling.priorities import Priorities, Served
from hdfsd.protocol.rpc.scheduling.settings import QueueSettings

TURN_CALLS = 16
"""The number of calls in a user's turn. A level gets as many turns in a row as its weight says."""


class Turn[L: Hashable](NamedTuple):
    line: L
    calls_max: int


@dataclass(slots=True)
class _User[L: Hashable]:
    level: int
    lines: OrderedDict[L, int] = field(default_factory=OrderedDict)
    """The lines that are ready, each with its number of waiting calls."""
    waiting: int = 0
    calls_left: int = TURN_CALLS


class FairQueue[L: Hashable]:
    def __init__(self, settings: QueueSettings, now_ms: int) -> None:
        self.settings = settings
        self.revision = 1
        """The number of queues that the server has had, including this one."""
        self.priorities = None if settings.decay is None else Priorities(settings.decay, now_ms)
        self.sizes = [0] * len(settings.weights)
        """The number of waiting calls at each level."""
        self.overflows = [0] * len(settings.weights)
        """The number of calls that found their level full."""
        self._users: dict[str, _User[L]] = {}
        self._levels: list[OrderedDict[str, _User[L]]] = [OrderedDict() for _ in self.sizes]
        self._current = 0
        self._calls_left = settings.weights[0] * TURN_CALLS

    def __bool__(self) -> bool:
        return bool(self._users)

    @property
    def is_idle(self) -> bool:
        """Whether no call waits, and no level backs off because of response times."""
        priorities = self.priorities if self.settings.backs_off else None
        return not self._users and not (
            priorities and priorities.is_too_slow(len(priorities.levels) - 1)
        )

    def advance(self, now_ms: int) -> None:
        if self.priorities is not None:
            self.priorities.advance(now_ms)

    def admit(self, user: str, calls: int) -> int:
        """Returns how many of a user's new calls may wait. The others must back off."""
        settings, priorities, known = self.settings, self.priorities, self._users.get(user)
        if settings.backs_off and priorities and priorities.is_too_slow(priorities.level_of(user)):
            return 0
        level = self._level_of(user) if known is None else known.level
        free = settings.capacities[level] - self.sizes[level]
        if calls <= free:
            return calls
        self.overflows[level] += calls - max(0, free)
        if not settings.backs_off:
            return calls
        # Every user may have one waiting call, so that others can't fill the queue against it.
        room = max(free, 0 if known is not None and known.waiting else 1)
        for later in range(level + 1, len(self.sizes)):
            free += settings.capacities[later] - self.sizes[later]
            room = max(room, free)
        return min(calls, room)

    def enter(self, user: str, line: L, waiting: int) -> None:
        """Makes a line ready for turns, or updates the number of its waiting calls."""
        entry = self._users.get(user)
        if entry is None:
            entry = self._users[user] = _User(self._level_of(user))
            self._levels[entry.level][user] = entry
        self._count(entry, waiting - entry.lines.get(line, 0))
        entry.lines[line] = waiting

    def leave(self, user: str, line: L) -> None:
        """Removes a line that is empty or can't be served now. Does nothing for an unknown one."""
        entry = self._users.get(user)
        if entry is not None:
            self._count(entry, -entry.lines.pop(line, 0))
            if not entry.lines:
                del self._users[user], self._levels[entry.level][user]

    def next_turn(self) -> Turn[L]:
        """Returns the line to serve now. The queue must not be empty."""
        assert self._users
        while self._calls_left <= 0 or not self._levels[self._current]:
            self._current = (self._current + 1) % len(self._levels)
            self._calls_left = self.settings.weights[self._current] * TURN_CALLS
        entry = next(iter(self._levels[self._current].values()))
        line = next(iter(entry.lines))
        entry.lines.move_to_end(line)
        return Turn(line, min(entry.calls_left, self._calls_left))

    def end_turn(self, user: str, used: int, served: Served) -> None:
        """Records a turn that has used `used` of its calls, including those that backed off."""
        if self.priorities is not None:
            self.priorities.charge(user, served)
        self._calls_left -= used
        entry = self._users.get(user)
        if entry is None:
            return
        entry.calls_left -= used
        level = self._level_of(user)
        if entry.calls_left <= 0 or level != entry.level:
            del self._levels[entry.level][user]
            self.sizes[entry.level] -= entry.waiting
            entry.level, entry.calls_left = level, TURN_CALLS
            self.sizes[level] += entry.waiting
            self._levels[level][user] = entry

    def _count(self, entry: _User[L], calls: int) -> None:
        entry.waiting += calls
        self.sizes[entry.level] += calls

    def _level_of(self, user: str) -> int:
        if self.priorities is None or len(self.sizes) == 1:
            return 0
        return self.priorities.level_of(user)
