"""Core. Marks lines with the prefixes from which systemd's journal reads their priority."""

from __future__ import annotations

LINE_BYTES_MAX = 48_000
"""The journal splits lines at 48 KiB, and would read a prefix at the start of the remainder."""
CHARACTER_BYTES_MAX = 6
"""The length of an escaped surrogate, which exceeds that of any character in UTF-8."""
PRIORITIES = ((50, 2), (40, 3), (30, 4), (20, 6))
"""Pairs of a level of Python and a priority of syslog."""
DEBUG = 7


def with_priority(text: str, level: int) -> str:
    """Prefixes every piece that the journal takes for a line, so that no part of `text` can choose
    its own priority."""
    priority = next((priority for least, priority in PRIORITIES if level >= least), DEBUG)
    pieces = []
    for line in text.replace("\0", "\\x00").split("\n"):
        step = LINE_BYTES_MAX if line.isascii() else LINE_BYTES_MAX // CHARACTER_BYTES_MAX
        pieces += [line[start : start + step] for start in range(0, len(line) or 1, step)]
    return "\n".join(f"<{priority}>{piece}" for piece in pieces)
