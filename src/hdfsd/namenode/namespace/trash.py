"""Core. Checkpoints of a trash directory: their names and their expiry (fs.TrashPolicyDefault).

Files that users delete are moved to `Current`. A checkpoint is `Current`, renamed to the time of
the checkpoint in this machine's time zone; it is deleted when it is old enough.
"""

from __future__ import annotations

import re
from collections.abc import Collection
from datetime import datetime

from hdfsd.base.errors import IOFault

DIRECTORY = ".Trash"
"""The name of the trash in each user's home directory."""
SHARED_MODE = 0o1777
"""The mode of a directory that contains the trash of all users."""
CURRENT = "Current"
ATTEMPTS_MAX = 1000
_FORMATS = (
    (re.compile(r"\d{12}(?!\d)"), "%y%m%d%H%M%S"),
    (re.compile(r"\d{10}(?!\d)"), "%y%m%d%H%M"),
)
"""The patterns and time formats of checkpoint names. The second format is that of Hadoop 1."""


def next_round_ms(now_ms: int, interval_ms: int) -> int:
    """Returns the time of the next run: a multiple of the interval, so that it is the same on each
    NameNode."""
    return (now_ms // interval_ms + 1) * interval_ms


def checkpoint_ms(name: str) -> int | None:
    """Returns the time at which a checkpoint was made, or None when the name is not that of a
    checkpoint. A suffix after the digits distinguishes checkpoints of the same second. A name from
    the hour that repeats when summer time ends stands for the later time, so none expires early."""
    for digits, text in _FORMATS:
        found = digits.match(name)
        if found is not None:
            try:
                moment = datetime.strptime(found[0], text)
                return int(max(moment.timestamp(), moment.replace(fold=1).timestamp())) * 1000
            except ValueError, OverflowError:
                return None
    return None


def old_checkpoints(names: Collection[str], now_ms: int, kept_ms: int) -> list[str]:
    """Returns the checkpoints that are older than `kept_ms`, sorted by name."""
    made = {name: checkpoint_ms(name) for name in names}
    return sorted(name for name, at in made.items() if at is not None and at < now_ms - kept_ms)


def other_names(names: Collection[str]) -> list[str]:
    """Returns the names that are neither checkpoints nor `Current`."""
    return sorted(name for name in names if name != CURRENT and checkpoint_ms(name) is None)


def new_checkpoint(names: Collection[str], now_ms: int) -> str | None:
    """Returns the name of the next checkpoint, or None when there is no `Current`. Raises IOFault
    when 1,000 names of the same second are taken."""
    if CURRENT not in names:
        return None
    moment = datetime.fromtimestamp(now_ms // 1000).strftime(_FORMATS[0][1])
    for attempt in range(ATTEMPTS_MAX + 1):
        name = f"{moment}-{attempt}" if attempt else moment
        if name not in names:
            return name
    raise IOFault(f"Failed to checkpoint trash: {moment}-{ATTEMPTS_MAX}")
