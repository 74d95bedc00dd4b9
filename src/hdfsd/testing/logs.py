"""Adapter. Finds the last warnings in the logs of a cluster's daemons."""

from __future__ import annotations

import os
import re
from collections.abc import Mapping
from pathlib import Path

WARNINGS_MAX = 5
"""The number of warnings that are shown for each daemon."""
TAIL_BYTES = 1 << 18
EVENT_CHARACTERS_MAX = 2000
_EVENT = re.compile(r"^\S.*(?:\n[ \t].*)*", re.MULTILINE)
"""One event: a line, and the indented lines that continue it."""
_ROUTINE = re.compile(
    r'[\d\-]+ [\d:,]+ (INFO|DEBUG) |\{.{0,80}?"level": ?"(INFO|DEBUG)"'
    r"|.{0,100} krb5kdc\[\d+\]\((info|debug)\)|krb5kdc: starting"
)


def log_sizes(directory: Path) -> dict[str, int]:
    """Returns the present size of each log, for `last_warnings`."""
    return {path.stem: path.stat().st_size for path in _logs(directory)}


def last_warnings(directory: Path, since: Mapping[str, int] | None = None) -> str:
    """Returns the last events of each log that are not routine, such as warnings, errors and the
    message with which a daemon has ended. The text is empty if there are none."""
    parts = []
    for path in _logs(directory):
        events = _EVENT.findall(_tail(path, (since or {}).get(path.stem, 0)))
        if warnings := [event for event in events if not _ROUTINE.match(event)]:
            parts.append(f"The last warnings of {path.stem}:")
            parts += [f"  {event[:EVENT_CHARACTERS_MAX]}" for event in warnings[-WARNINGS_MAX:]]
    return "\n".join(parts)


def storage_errors(path: Path, start: int) -> list[str]:
    """Returns the StorageErrors with which a daemon has ended, from an offset of its log on."""
    lines = _tail(path, start).splitlines() if path.exists() else []
    return [line for line in lines if line.startswith("StorageError: ")]


def _logs(directory: Path) -> list[Path]:
    """Returns the logs of the launcher and the daemons, without those of formatting and audits."""
    return sorted(path for path in directory.glob("logs/*.log") if "-" not in path.stem)


def _tail(path: Path, start: int) -> str:
    with open(path, "rb") as file:
        first = max(start, file.seek(0, os.SEEK_END) - TAIL_BYTES)
        file.seek(first)
        if first > start:
            file.readline()
        return file.read(TAIL_BYTES).decode(errors="replace")
