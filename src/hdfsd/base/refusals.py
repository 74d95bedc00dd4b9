"""Core. The one rule for a key or password that a server has refused as wrong.

Servers lock an account after a few wrong logins, and many daemons may share one account. So a
changed credential is tried at once, but the same one only after pauses that grow, and not at all
until the ticket from its last good login is about to expire.
"""

from __future__ import annotations

from collections.abc import Hashable
from typing import NamedTuple

PAUSES_MS = (60_000, 240_000, 960_000, 3_600_000)
"""The pause after each refusal. The last one repeats, and is longer than the time after which
directories usually forget wrong logins."""
LAST_CHANCE_SHARE, LAST_CHANCE_MS_MAX = 1 / 10, 300_000
"""The end of a ticket's remaining time in which the ticket is about to expire."""
CREDENTIALS_MAX = 256


class _Refusal(NamedTuple):
    reason: str
    number: int
    repeat_ms: float


class Refusals:
    """The refused credentials, each of which is a value that stands for an account and a secret."""

    def __init__(self) -> None:
        self._refused: dict[Hashable, _Refusal] = {}

    def objection(self, credential: Hashable, now_ms: int) -> str:
        """Returns why a credential must not be sent now, or "" if it may be."""
        last = self._refused.get(credential)
        if last is None or now_ms >= last.repeat_ms:
            return ""
        return f"{last.reason}; this login is repeated only rarely until its secret changes"

    def refuse(self, credential: Hashable, reason: str, now_ms: int, valid_ms: float = 0) -> None:
        """Records a refusal. `valid_ms` is the time for which an earlier login still serves."""
        number = last.number + 1 if (last := self._refused.pop(credential, None)) else 0
        if len(self._refused) >= CREDENTIALS_MAX:
            del self._refused[next(iter(self._refused))]
        idle_ms = valid_ms - min(valid_ms * LAST_CHANCE_SHARE, LAST_CHANCE_MS_MAX)
        pause_ms = PAUSES_MS[min(number, len(PAUSES_MS) - 1)]
        self._refused[credential] = _Refusal(reason, number, now_ms + max(pause_ms, idle_ms))

    def accept(self, credential: Hashable) -> None:
        self._refused.pop(credential, None)
