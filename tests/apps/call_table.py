"""Core. Adds up the calls of ClientProtocol from the beans of NameNodes that may be restarted."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Any

from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, PROTOCOLS

SUFFIXES = ("NumOps", "NativeAnswered", "NativeDeclined")
HEADER = ("method", "calls", "native", "declined", "not offered")


class CallTable:
    """The calls by method: all of them, those that the extension has answered or declined, and the
    rest, which only Python has seen."""

    def __init__(self) -> None:
        self._totals: Counter[tuple[str, str]] = Counter()
        self._last: dict[str, Counter[tuple[str, str]]] = {}

    def add(self, namenode: str, bean: Mapping[str, Any]) -> None:
        """Adds what a bean RpcDetailedActivity has counted since its previous reading."""
        counts = Counter(
            {
                (method, suffix): bean.get(f"{method[0].upper()}{method[1:]}{suffix}", 0)
                for method in PROTOCOLS[CLIENT_PROTOCOL].methods
                for suffix in SUFFIXES
            }
        )
        self._totals += counts - self._last.get(namenode, Counter())
        self._last[namenode] = counts

    def note_restart(self, namenode: str) -> None:
        self._last.pop(namenode, None)

    def forget_totals(self) -> None:
        self._totals.clear()

    def render(self) -> str:
        rows = {}
        for method in sorted({method for method, _ in self._totals}):
            calls, native, declined = (self._totals[method, suffix] for suffix in SUFFIXES)
            # The extension counts a call before its reply, and NumOps after it.
            calls = max(calls, native + declined)
            rows[method] = (calls, native, declined, calls - native - declined)
        ordered = sorted(rows.items(), key=lambda row: -row[1][0])
        total = [sum(counts[column] for counts in rows.values()) for column in range(4)]
        lines = [HEADER, *((method, *counts) for method, counts in ordered), ("total", *total)]
        return "\n".join(map(_line, lines))


def _line(cells: Sequence[object]) -> str:
    return f"{cells[0]!s:<28}" + "".join(f"{cell!s:>12}" for cell in cells[1:])
