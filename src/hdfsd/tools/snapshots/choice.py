"""Core. The order of a directory's snapshots, and those that the argument of `--at` admits."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from datetime import date, datetime, time, tzinfo
from typing import NamedTuple

from hdfsd.base.errors import HdfsdError
from hdfsd.base.units import MS_BY_UNIT

_AGE = re.compile(r"([0-9]{1,9})([smhdw])")
_MS_BY_UNIT = MS_BY_UNIT | {"w": 7 * MS_BY_UNIT["d"]}


class Snapshot(NamedTuple):
    id: int
    """The NameNode's number of the snapshot. A later snapshot has a higher one."""
    name: str
    taken_ms: int
    is_time_lost: bool = False
    """Whether `taken_ms` is only the latest possible time, because a rename has replaced it."""


def newest_first(listed: Iterable[Snapshot]) -> list[Snapshot]:
    """Sorts snapshots by their ids. The NameNode reports the time of a rename instead of the
    original one, so a snapshot that seems later than its successor gets the successor's time."""
    found: list[Snapshot] = []
    for one in sorted(listed, reverse=True):
        if found and one.taken_ms > found[-1].taken_ms:
            found.append(one._replace(taken_ms=found[-1].taken_ms, is_time_lost=True))
        else:
            found.append(one)
    return found


def admitted(
    snapshots: Sequence[Snapshot], at: str | None, now_ms: int, zone: tzinfo | None = None
) -> Iterator[Snapshot]:
    """Yields the snapshot with the name `at`, or else those that are not later than this time.
    `snapshots` is a result of `newest_first`. `zone` applies to a time without an offset, and None
    is the local zone. Raises HdfsdError if a lost time leaves the choice open."""
    if at is None or any(one.name == at for one in snapshots):
        yield from (one for one in snapshots if at in (None, one.name))
        return
    limit_ms = _limit_ms(at, now_ms, zone)
    later = [one for one in snapshots if one.taken_ms > limit_ms]
    if later and later[-1].is_time_lost:
        raise HdfsdError(
            f"the snapshot {later[-1].name} has lost its time in a rename, and may be the one of"
            f" {at}; give --at a name from `hdfsd snapshots versions`"
        )
    yield from snapshots[len(later) :]


def _limit_ms(text: str, now_ms: int, zone: tzinfo | None) -> int:
    if age := _AGE.fullmatch(text):
        return now_ms - int(age[1]) * int(_MS_BY_UNIT[age[2]])
    with suppress(ValueError, OverflowError):
        try:
            moment = datetime.combine(date.fromisoformat(text), time(23, 59, 59, 999_000))
        except ValueError:
            moment = datetime.fromisoformat(text)
        return round(moment.replace(tzinfo=moment.tzinfo or zone).timestamp() * 1e6) // 1000
    raise HdfsdError(
        f"no snapshot has the name {text}, and it is neither a time such as 2026-03-01T14:00 nor"
        " an age such as 2h"
    )
