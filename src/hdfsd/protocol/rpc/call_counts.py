"""Core. How many calls an RPC server has answered, how long they took, and who made them.

Each connection counts into the table of its user, so that a call costs a few additions. Sums are
computed on demand.
"""

from __future__ import annotations

from collections import Counter, defaultdict, deque
from collections.abc import Generator, Mapping

USERS_MAX = 1_000
OTHERS = "others"
"""The name for the users that have lost their tables to more recent ones, or have got none."""
KEPT_MS = 25 * 60_000
"""The longest window of Hadoop's TopUserOpCounts."""
STEP_COUNTS = 5_000
"""The number of counts that one step adds up, which takes a few milliseconds."""


class MethodCounts:
    """The calls of one method by one user."""

    __slots__ = ("calls", "failures", "nanos", "noted_calls")

    def __init__(self) -> None:
        self.calls = 0
        self.failures = 0
        self.nanos = 0
        """The total time from the dispatch of each call to its reply."""
        self.noted_calls = 0
        """The number of calls at the last tick."""


class UserCounts(dict[str, MethodCounts]):
    """The counts of one user, by the name of the method."""

    connections = 0
    """The number of open connections that count into this table."""

    def __missing__(self, method: str) -> MethodCounts:
        made = self[method] = MethodCounts()
        return made

    def include(self, others: Mapping[str, MethodCounts]) -> None:
        for name, counts in others.items():
            total = self[name]
            total.calls += counts.calls
            total.failures += counts.failures
            total.nanos += counts.nanos
            total.noted_calls += counts.noted_calls


class NativeCounts:
    """The calls that were offered to the extension, by the name of the method."""

    def __init__(self) -> None:
        self.answered: defaultdict[str, int] = defaultdict(int)
        self.declined: defaultdict[str, int] = defaultdict(int)

    def methods(self) -> list[tuple[str, int, int]]:
        """Returns each offered method with its numbers of answered and declined calls."""
        names = sorted({*self.answered, *self.declined})
        return [(name, self.answered.get(name, 0), self.declined.get(name, 0)) for name in names]


class CallCounts:
    """The call statistics of one server."""

    def __init__(self) -> None:
        self.received_bytes = 0
        self.sent_bytes = 0
        self.queued_nanos = 0
        """The total time that calls waited for other calls."""
        self.refused = 0
        """The number of connections that were refused as not authorised."""
        self.admitted = 0
        self.dropped = 0
        """The number of connections that exceeded ipc.server.max.connections."""
        self.backed_off = 0
        self.slow_calls = 0
        self.native = NativeCounts()
        self._users: dict[str, UserCounts] = {}
        self._steps: deque[tuple[int, Mapping[tuple[str, str], int]]] = deque()
        """The time of each tick, with the calls since the previous tick."""

    def of_user(self, user: str) -> UserCounts:
        """Returns a user's table. A caller that keeps it must raise its `connections`."""
        found = self._users.pop(user, None)
        if found is None:
            if len(self._users) - (OTHERS in self._users) >= USERS_MAX and not self._make_room():
                return self._users.setdefault(OTHERS, UserCounts())
            found = UserCounts()
        self._users[user] = found  # The most recent user comes last.
        return found

    def _make_room(self) -> bool:
        """Adds the least recent user without a connection to OTHERS, if there is such a user."""
        idle = (name for name, one in self._users.items() if not one.connections and name != OTHERS)
        if (name := next(idle, None)) is not None:
            self._users.setdefault(OTHERS, UserCounts()).include(self._users.pop(name))
        return name is not None

    def add(self, user: str, method: str, nanos: int, *, failed: bool) -> None:
        """Counts a call that did not arrive on a connection."""
        counts = self.of_user(user)[method]
        counts.calls += 1
        counts.failures += failed
        counts.nanos += nanos

    def methods(self) -> dict[str, MethodCounts]:
        """Returns the sums of all users."""
        found = UserCounts()
        for user in self._users.values():
            found.include(user)
        return found

    # --- who makes most of the calls ---

    def tick(self, now_ms: int) -> None:
        """Records the calls since the last tick. Call this every few seconds."""
        new = {}
        for user, methods in self._users.items():
            for method, counts in methods.items():
                if counts.calls > counts.noted_calls:
                    new[user, method] = counts.calls - counts.noted_calls
                    counts.noted_calls = counts.calls
        self._steps.append((now_ms, new))
        while self._steps and self._steps[0][0] <= now_ms - KEPT_MS:
            self._steps.popleft()

    def recent(
        self, now_ms: int, window_ms: int
    ) -> Generator[None, None, Counter[tuple[str, str]]]:
        """Counts the calls in the last `window_ms` by user and method, as of the last tick. It
        works in steps, because many users may have called in each of the last minutes."""
        total: Counter[tuple[str, str]] = Counter()
        added = 0
        for calls in [calls for at_ms, calls in self._steps if at_ms > now_ms - window_ms]:
            total.update(calls)
            added += len(calls)
            if added >= STEP_COUNTS:
                added = 0
                yield
        return total
