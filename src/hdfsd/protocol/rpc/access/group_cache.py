"""Driver. The groups of a daemon's users, kept by the rule of `base.last_good`.

A user database may take seconds, or never answer. Only users without a valid answer wait for it.

Source: Hadoop's Groups (refreshAfterWrite, expireAfterWrite, negative cache). In Hadoop, callers
wait for the database without a limit, and have no groups if it fails; here they get the reason.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable

from hdfsd.base.last_good import Fetched, LastGood
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.groups import (
    EXPIRY_LIFETIMES,
    LOOKUP_TIMEOUT_S,
    USERS_MAX,
    Groups,
    LookupTooLong,
)

log = logging.getLogger("hdfsd.rpc.access.group_cache")


class GroupCache[V]:
    """A cache of users' groups. A caller first calls `look_up` and awaits the result unless it is
    None. The caller can then read `answers` without waiting."""

    def __init__(
        self,
        source: Groups,
        clock: Clock,
        convert: Callable[[str, tuple[str, ...]], V],
        *,
        known_ms: int,
        unknown_ms: int,
    ) -> None:
        """`convert` makes an answer of a user and the user's groups. The answer is fresh for
        `known_ms`, or for `unknown_ms` if it has no groups."""
        self._source = source
        self._clock = clock
        self._convert = convert
        self._known_ms = known_ms
        self._unknown_ms = unknown_ms
        self._table: LastGood[str, V | OSError] = LastGood(USERS_MAX)
        self.answers: dict[str, V | OSError] = {}
        """The answer for each user, or the reason why there is none. An answer that has expired
        stays until the next lookup ends, for the calls that were admitted while it was valid."""
        self._lookups: dict[str, asyncio.Task[None]] = {}
        self._expiries = 0

    def look_up(self, user: str) -> Awaitable[None] | None:
        """Starts a lookup if one is due. Returns the wait for it, or None if the user has a valid
        answer."""
        now_ms = self._clock.now_ms()
        if self._table.begin_if_due(user, now_ms):
            self._lookups[user] = asyncio.ensure_future(self._load(user))
        elif user not in self._lookups:
            return None
        return None if self._table.valid(user, now_ms) else self._wait(user, self._lookups[user])

    def expire_all(self) -> None:
        """Makes the next call of each user wait for a lookup that begins after this moment."""
        self._table.clear()
        self._expiries += 1

    async def close(self) -> None:
        """Cancels the lookups in progress."""
        lookups = list(self._lookups.values())
        for lookup in lookups:
            lookup.cancel()
        await asyncio.gather(*lookups, return_exceptions=True)

    async def _wait(self, user: str, lookup: asyncio.Task[None]) -> None:
        # The lookup continues after the time-out, because the next call may need it.
        await asyncio.wait({lookup}, timeout=LOOKUP_TIMEOUT_S)
        if not lookup.done() or lookup.cancelled():
            late = TimeoutError(f"the user database has not answered within {LOOKUP_TIMEOUT_S:g} s")
            self._publish(user, late)

    async def _load(self, user: str) -> None:
        try:
            groups = await self._ask(user)
        except Exception as error:  # noqa: BLE001 - the user's calls get every reason
            log.warning("the groups of %s can't be looked up: %s", user, error)
            kind = LookupTooLong if isinstance(error, LookupTooLong) else OSError
            self._fail(user, kind(str(error)))
        else:
            life_ms = self._known_ms if groups else self._unknown_ms
            answer = self._convert(user, groups)
            found: Fetched[V | OSError] = Fetched(answer, life_ms, EXPIRY_LIFETIMES * life_ms)
            self._table.succeed(user, found, self._clock.now_ms())
            self._publish(user, answer)
        del self._lookups[user]

    async def _ask(self, user: str) -> tuple[str, ...]:
        while True:
            expiries = self._expiries
            groups = await self._source.of(user)
            if expiries == self._expiries:
                return groups

    def _fail(self, user: str, error: OSError) -> None:
        now_ms = self._clock.now_ms()
        is_valid = self._table.valid(user, now_ms) is not None
        if isinstance(error, LookupTooLong) and not is_valid:
            # Without this pause, each call would cost the database its whole time limit.
            self._table.succeed(user, Fetched(error, self._unknown_ms, self._unknown_ms), now_ms)
        else:
            self._table.fail(user, str(error), now_ms)
        if not is_valid:
            self._publish(user, error)

    def _publish(self, user: str, answer: V | OSError) -> None:
        self.answers.pop(user, None)
        if len(self.answers) >= USERS_MAX:
            oldest = next(iter(self.answers))
            del self.answers[oldest]
            self._table.forget(oldest)
        self.answers[user] = answer
