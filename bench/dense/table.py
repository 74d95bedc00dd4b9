"""Core. The tables of `make bench-dense`: all rows with their verdicts, and those of the page.

The title of a row ends with its unit. A title that begins with `=` asks for equal figures.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from bench.report.figures import markdown, number

RATIO_MAX = 1.2
NOISE = {
    "CPU s": 0.3,
    "wall s": 1,
    "read ms": 50,
    "reads ms": 10,
    "wall ms": 5,
    "ms/s": 5,
    "MiB": 10,
    "KiB": 10,
}
"""The difference that is tolerated beyond the ratio, by the end of a row's title."""
COUNT_NOISE = 100
COLUMNS = "Hadoop", "hdfsd", "hdfsd ÷ Hadoop"
HEADINGS = {"replicas": "{:,} replicas", "streams": "{:,} writers", "delay": "a long round trip"}
ON_PAGE = {
    "replicas": (
        "memory, MiB",
        "peak memory, MiB",
        "cold start after a crash, wall s",
        "cold start after a shutdown, wall s",
        "cold start after a shutdown, reads from disk",
        "three full reports, CPU s",
        "deleting a fifth, CPU s",
    ),
    "streams": (
        "memory of a writer, KiB",
        "memory of a stalled reader, KiB",
        "all writers flush at once, twice, CPU s",
        "a repair after 250 deletions on the slow disk, wall s",
    ),
    "delay": (
        "30 ms: writing 32 MiB to three nodes, wall ms",
        "30 ms: reading 32 MiB, wall ms",
        "30 ms: a seek and the first byte, wall ms",
        "30 ms: rebuilding a unit of 8 MiB, wall ms",
    ),
}


@dataclass(frozen=True, slots=True)
class Comparison:
    """The figures of Hadoop and of hdfsd for one part at one size."""

    part: str
    size: int
    theirs: Mapping[str, float]
    ours: Mapping[str, float]

    @property
    def heading(self) -> str:
        return HEADINGS[self.part].format(self.size)

    def cells(self, title: str) -> list[str]:
        theirs, ours = self.theirs[title], self.ours[title]
        shown = (f"{one:,}" if isinstance(one, int) else number(one) for one in (theirs, ours))
        return [title.lstrip("="), *shown, f"{ours / theirs:.2f}" if theirs > 0 else ""]

    def is_behind(self, title: str) -> bool:
        theirs, ours = self.theirs[title], self.ours[title]
        if title.startswith("="):
            return ours != theirs
        noise = next((noise for end, noise in NOISE.items() if title.endswith(end)), COUNT_NOISE)
        return ours > RATIO_MAX * theirs + noise


def all_rows(results: Sequence[Comparison]) -> str:
    tables = []
    for one in results:
        rows = [
            [*one.cells(row), "**behind**" if one.is_behind(row) else "met"] for row in one.ours
        ]
        tables.append(markdown([one.heading, *COLUMNS, "target"], rows))
    behind = [one.is_behind(row) for one in results for row in one.ours]
    return "\n\n".join([*tables, f"hdfsd is behind in {sum(behind)} of {len(behind)} rows."])


def page_table(results: Sequence[Comparison]) -> str:
    """Formats the rows that a user decides by, for the last size of each part."""
    rows = []
    for part, one in {one.part: one for one in results}.items():
        rows += [[f"**{one.heading}**", "", "", ""], *map(one.cells, ON_PAGE[part])]
    return markdown(["", *COLUMNS], rows)
