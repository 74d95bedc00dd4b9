"""Core. A directory's policy of `hdfsd snapshots`, the names of its snapshots, and when one is due.

The command, the doctor and the metrics share these rules. All periods are in UTC.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from datetime import UTC, datetime
from typing import NamedTuple

from hdfsd.base.errors import HdfsdError

POLICY_XATTR = "hdfsd.snapshots"
"""The attribute with the policy. It is in the namespace `trusted`, which only superusers can see
and change."""
HOUR_MS = 3_600_000
GRACE_MS = 30 * 60_000
"""How long a snapshot may be due before its policy is overdue."""
COUNT_MAX = 9999
_PERIODS_H = (1, 24, 7 * 24)
_FIRST_MONDAY_H = 4 * 24
_NAME = re.compile(r"scheduled-([1-9]\d{3}-\d\d-\d\dT(?!24)\d\dZ)-([1-9]\d*)", re.ASCII)


class Period(NamedTuple):
    length_h: int
    kept: int
    """The number of such periods whose newest snapshots stay."""

    def of(self, hour: int) -> int:
        """Returns the number of the period that contains an hour. Weeks begin on Monday."""
        return (hour - _FIRST_MONDAY_H) // self.length_h


class Scheduled(NamedTuple):
    """A snapshot that a policy has taken. These sort in the order of their creation, whatever the
    clocks have shown."""

    number: int
    hour: int
    """The hours since 1970, by the clock of the machine that took the snapshot."""

    @property
    def name(self) -> str:
        time = datetime.fromtimestamp(self.hour * 3600, UTC)
        return f"scheduled-{time:%Y-%m-%dT%HZ}-{self.number}"


def scheduled_among(names: Iterable[str]) -> Iterator[Scheduled]:
    """Yields the snapshots that a policy has named, in the given order."""
    for name in names:
        if found := _NAME.fullmatch(name):
            with suppress(ValueError):
                yield Scheduled(
                    int(found[2]), int(datetime.fromisoformat(found[1]).timestamp()) // 3600
                )


class Policy(NamedTuple):
    hourly: int = 0
    daily: int = 0
    weekly: int = 0

    def __str__(self) -> str:
        return ", ".join(f"{count} {name}" for name, count in self._asdict().items() if count)

    def encoded(self) -> bytes:
        return json.dumps(self._asdict()).encode()

    @classmethod
    def decoded(cls, data: bytes) -> Policy:
        """Raises HdfsdError for a damaged policy. It also refuses one with an unknown period,
        whose snapshots this release would delete."""
        with suppress(TypeError, ValueError, RecursionError):
            policy = cls(**json.loads(data))
            if any(policy) and all(type(one) is int and 0 <= one <= COUNT_MAX for one in policy):
                return policy
        raise HdfsdError(
            f"its policy in trusted.{POLICY_XATTR} can't be read: set it again with `hdfsd"
            " snapshots keep` and all three counts"
        )

    @property
    def periods(self) -> list[Period]:
        """The periods that the policy uses, shortest first."""
        return [Period(length_h, kept) for length_h, kept in zip(_PERIODS_H, self) if kept]

    def is_due(self, newest_first: Iterable[Scheduled], now_ms: int) -> bool:
        """Returns whether the present period lacks a snapshot. Only the most recently created
        snapshot that is not dated in the future counts. So one that a fast clock once dated to the
        present period does not replace the real one."""
        period = self.periods[0]
        now = period.of(now_ms // HOUR_MS)
        return next((at for one in newest_first if (at := period.of(one.hour)) <= now), None) != now


def is_overdue(stored: bytes, names: Iterable[str], now_ms: int) -> bool:
    """Returns whether a stored policy can't be read, or has lacked a snapshot for too long.
    `names` are the directory's snapshots."""
    try:
        policy = Policy.decoded(stored)
    except HdfsdError:
        return True
    taken = sorted(scheduled_among(names), reverse=True)
    return policy.is_due(taken, now_ms) and policy.is_due(taken, now_ms - GRACE_MS)
