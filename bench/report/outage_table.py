"""Core. Writes the table of outages."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from tests.interop.outages.applications import JAVA, NATIVE, OURS, OURS_OLD, WEBHDFS
from tests.interop.outages.causes import Observation
from tests.interop.outages.pauses import BROKEN, LONG_S, Row

HEAD = (
    "| cause | daemons | takeover | client | `mkdirs` | new client | reading | new files | `hflush`"
    " | failed calls |\n" + "|---" * 10 + "|"
)
CLIENT_NAMES = {
    JAVA: "Java",
    OURS: "hdfsd",
    OURS_OLD: "hdfsd, old files",
    NATIVE: "hdfs-native",
    WEBHDFS: "Java, WebHDFS",
}


def lines_of(cause: str, daemons: str, seen: Observation) -> Iterator[str]:
    """Yields a line for each client. Only the first has the cells that all share."""
    shared = [cause, daemons, _takeover(seen.takeovers_s)]
    for client, rows in seen.rows.items():
        pauses = [_cell(rows, name) for name in ("mkdirs", "new-client", "read", "write", "hflush")]
        cells = [*shared, CLIENT_NAMES[client], *pauses, str(seen.failed_calls(client))]
        yield f"| {' | '.join(cells)} |"
        shared = [""] * len(shared)


def _takeover(times_s: list[float]) -> str:
    if not times_s:
        return "none"
    return _seconds(times_s[0]) + (f" ({len(times_s)}×)" if len(times_s) > 1 else "")


def _cell(rows: Mapping[str, Row], name: str) -> str:
    row, first = rows.get(name), rows.get(f"{name}-first")
    text = _pause(row) if row else "–"
    if row and name == "new-client" and row.later_s:
        text += f", then {_seconds(row.later_s)}"
    if first is not None and (first.longest_s >= LONG_S or first.failures):
        text += f"; first {_pause(first)}"
    return text


def _pause(row: Row) -> str:
    if row.failures[BROKEN]:
        return "**fails**"
    text = ("" if row.is_over else "> ") + _seconds(row.longest_s)
    return text + (f" ({row.long_pauses}×)" if row.long_pauses > 1 else "")


def _seconds(value: float) -> str:
    return f"{value:.2f}" if value < 1 else f"{value:.1f}"
