"""Core. The one rule for values from outside, such as addresses, tickets, certificates and groups.

The last good value is used while it is valid. It is renewed in the background before that time
ends, and fetched again when a peer refuses it. A value that has expired is never used.
"""

from __future__ import annotations

import math
from collections.abc import Hashable
from dataclasses import dataclass
from typing import NamedTuple

KEYS_MAX = 10_000
"""The number of keys in a table. Beyond it, the key that was fetched longest ago is forgotten."""
RETRY_MS = 1_000
"""The pause between two fetches of a key that has a valid value. It limits the load on a service
that fails, or whose answers a peer keeps refusing."""
SILENT_MS = 5_000
"""The time after which an unanswered fetch counts as an outage of its service."""
FORGET_MS = 300_000
"""How long a failed fetch is reported as an outage. Without this limit, a process that no longer
uses a service would report the outage for ever."""


class Fetched[V](NamedTuple):
    """An answer of a service. Both times count from the start of its fetch."""

    value: V
    fresh_ms: float
    """The time for which the value needs no renewal."""
    valid_ms: float = math.inf


class Health(NamedTuple):
    """The state of a service, as one process sees it."""

    failing_ms: int = 0
    reason: str = ""
    """Why the last fetch has failed or is late, or "" if the service works."""
    valid_ms: float = math.inf
    """The time until the first of the valid values expires."""


@dataclass(slots=True)
class _Entry[V]:
    good: Fetched[V] | None = None
    renew_ms: float = -math.inf
    expires_ms: float = -math.inf
    ended_ms: float = -math.inf
    """The time at which the last fetch has ended."""


class LastGood[K: Hashable, V]:
    """The values of one service. The owner starts a fetch whenever `begin_if_due` says so, and
    reports its end to `succeed` or `fail`."""

    def __init__(self, keys_max: int = KEYS_MAX) -> None:
        self._keys_max = keys_max
        self._entries: dict[K, _Entry[V]] = {}
        self._began_ms: dict[K, int] = {}
        """The start of each running fetch, in the order of time."""
        self._failure: tuple[int, str, int] | None = None
        """The time of the first failure since the last success, and the newest failure's
        reason and time."""

    def valid(self, key: K, now_ms: int) -> Fetched[V] | None:
        """Returns the last good answer, or None if the caller has to wait for a fetch."""
        entry = self._entries.get(key)
        return entry.good if entry is not None and now_ms < entry.expires_ms else None

    def running_ms(self, key: K, now_ms: int) -> int:
        """Returns the age of the running fetch of a key, or 0 if there is none."""
        return now_ms - self._began_ms.get(key, now_ms)

    def begin_if_due(self, key: K, now_ms: int, *, at_once: bool = False) -> bool:
        """Returns whether a fetch must start now. Each key has at most one at a time. With
        `at_once`, a fresh value is due too."""
        entry = None if at_once else self._entries.get(key)
        if key in self._began_ms or (entry and now_ms < min(entry.renew_ms, entry.expires_ms)):
            return False
        self._began_ms[key] = now_ms
        return True

    def succeed(self, key: K, found: Fetched[V], now_ms: int) -> None:
        began_ms, self._failure = self._began_ms.pop(key), None
        self._entries.pop(key, None)
        if len(self._entries) >= self._keys_max:
            del self._entries[next(iter(self._entries))]
        renew_ms, expires_ms = began_ms + found.fresh_ms, began_ms + found.valid_ms
        self._entries[key] = _Entry(found, renew_ms, expires_ms, now_ms)

    def fail(self, key: K, reason: str, now_ms: int) -> None:
        """Ends a fetch that has brought no answer. The last good value stays."""
        began_ms = self._began_ms.pop(key)
        self._failure = (self._failure[0] if self._failure else began_ms), reason, now_ms
        if (entry := self._entries.get(key)) is not None:
            entry.renew_ms, entry.ended_ms = now_ms + RETRY_MS, now_ms

    def refuse(self, key: K) -> None:
        """Makes a renewal due, because a peer has refused the value. The value stays in use until
        there is another one, since the peer may have had another reason."""
        if (entry := self._entries.get(key)) is not None:
            entry.renew_ms = min(entry.renew_ms, entry.ended_ms + RETRY_MS)

    def forget(self, key: K) -> None:
        self._entries.pop(key, None)

    def clear(self) -> None:
        self._entries.clear()

    def health(self, now_ms: int) -> Health:
        ends = (one.expires_ms for one in self._entries.values() if one.expires_ms > now_ms)
        valid_ms = min(ends, default=math.inf) - now_ms
        if self._failure is not None and now_ms - self._failure[2] < FORGET_MS:
            return Health(now_ms - self._failure[0], self._failure[1], valid_ms)
        waited_ms = now_ms - next(iter(self._began_ms.values()), now_ms)
        if waited_ms >= SILENT_MS:
            return Health(waited_ms, f"no answer for {waited_ms // 1000} s", valid_ms)
        return Health(valid_ms=valid_ms)
