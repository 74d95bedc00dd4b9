"""Data. The table of the speed and memory benchmark: goals and results."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from statistics import median


@dataclass(frozen=True, slots=True)
class Row:
    """One row. Its ratio says how many times better hdfsd is, whether more or less is better."""

    key: str
    title: str
    unit: str
    more_is_better: bool = False
    ratio_min: float | None = None
    """The goal as a ratio: hdfsd must be this many times better."""
    most: float | None = None
    """The goal as a limit: hdfsd's value must not be higher."""
    least: float | None = None
    """The goal as a limit: hdfsd's value must not be lower."""

    def ratio(self, theirs: float, ours: float) -> float:
        """Above 1: hdfsd is better."""
        good, bad = (ours, theirs) if self.more_is_better else (theirs, ours)
        return good / bad if bad else float("inf")

    def is_reached(self, theirs: float, ours: float) -> bool | None:
        """None: the row has no goal."""
        if self.most is not None:
            return ours <= self.most
        if self.least is not None:
            return ours >= self.least
        if self.ratio_min is not None:
            return self.ratio(theirs, ours) >= self.ratio_min
        return None

    @property
    def goal(self) -> str:
        if self.most is not None:
            return f"≤ {self.most:g} {self.unit}"
        if self.least is not None:
            return f"≥ {self.least:g} {self.unit}"
        return "" if self.ratio_min is None else f"{self.ratio_min:g}×"


def _rate(key: str, what: str, ratio: float) -> Row:
    return Row(key, f"{what}, 64 in flight on 2 connections", "/s", True, ratio)


ROWS: Sequence[Row] = (
    _rate("stat", "getFileInfo", 3),
    _rate("locations", "getBlockLocations", 3),
    _rate("mkdirs", "mkdirs", 2),
    _rate("create", "create", 2),
    _rate("delete", "delete", 2),
    Row("stat_one", "getFileInfo, one in flight (p50)", "ms", ratio_min=1.2),
    Row("create_one", "create, one in flight (p50)", "ms", ratio_min=2),
    Row("cores", "getBlockLocations, rate on all cores over rate on one", "×", True, least=1.1),
    Row("cores_list", "the same for getListing of 500 entries", "×", True, least=1.1),
    Row("web_list", "WebHDFS LISTSTATUS of 20 entries, 16 connections", "/s", True, 2),
    Row("kill", "write outage: kill -9 of the active", "s", most=0.1),
    Row("failover", "write outage: haadmin -failover", "s", most=0.05),
    Row("start", "nothing running → first acknowledged write and file", "s", most=0.8),
    Row("memory", "memory of the whole cluster after the warm-up's calls, PSS", "MiB", most=250),
    Row("memory_idle", "the same, just started", "MiB"),
    Row("write", "512 MB file written by hdfs-native, 3 replicas", "MB/s", True, 2.5),
    Row("read", "the same file read", "MB/s", True, 2.5),
    Row("web_write", "512 MB file written by curl through WebHDFS, 3 replicas", "MB/s", True, 1.5),
    Row("web_read", "the same file read", "MB/s", True, 1.5),
    Row("small", "4 KiB files written one after another, 3 replicas", "/s", True, 10),
    Row("put", "4 KiB files copied by `dfs -put` of a directory tree", "/s", True, 5),
    Row("command", "`dfs -ls /`, with the start of the program", "s", most=0.25),
)
MILLION_ROWS: Sequence[Row] = (
    Row("million_memory", "NameNode PSS per million files of one block", "MiB", most=200),
    Row("load", "image load, 1 M files and 1 M blocks", "s", ratio_min=2),
    Row("save", "image save, the same", "s", ratio_min=1),
    Row("stall", "longest wait of another call during the save", "ms", most=50),
    Row("replay", "replay of 2 M edits (1 M files with a block)", "s", ratio_min=2),
)
"""Rows of one NameNode with a million files (bench/million.py); a quick run omits them."""
ALL_ROWS = (*ROWS, *MILLION_ROWS)


@dataclass(slots=True)
class Figures:
    """The results of one cluster, run by run."""

    values: dict[str, list[float]] = field(default_factory=dict)
    cpu_us: dict[str, list[float]] = field(default_factory=dict)
    """CPU time of the NameNode's process per call."""
    client_us: dict[str, list[float]] = field(default_factory=dict)
    """CPU time of the load program per call."""
    cpu_s: dict[str, list[float]] = field(default_factory=dict)
    """CPU time of all daemons while the row was measured."""
    pss_mib: dict[str, list[float]] = field(default_factory=dict)
    """Memory of all daemons afterwards."""
    failures: dict[str, str] = field(default_factory=dict)

    def add(
        self, key: str, value: float, cpu_us: float | None = None, client_us: float | None = None
    ) -> None:
        """Adds a measurement."""
        self.values.setdefault(key, []).append(value)
        if cpu_us is not None:
            self.cpu_us.setdefault(key, []).append(cpu_us)
        if client_us is not None:
            self.client_us.setdefault(key, []).append(client_us)

    def add_cost(self, key: str, cpu_s: float, pss_mib: float) -> None:
        """Adds what the daemons took for a measurement."""
        self.cpu_s.setdefault(key, []).append(cpu_s)
        self.pss_mib.setdefault(key, []).append(pss_mib)

    def fail(self, key: str, reason: str) -> None:
        """Records why a row could not be measured."""
        self.failures[key] = reason

    def median(self, key: str) -> float | None:
        """None when there is no measurement, or when one failed."""
        if key in self.failures or key not in self.values:
            return None
        return median(self.values[key])


def number(value: float) -> str:
    """The value with about three significant digits."""
    if value >= 100:
        return f"{value:,.0f}"
    digits = 1 if value >= 10 else 2 if value >= 0.1 else 3
    return f"{value:.{digits}f}"


def progress(side: str, key: str, figures: Figures) -> str:
    """A line about the latest measurement of a row."""
    unit = next(row.unit for row in ALL_ROWS if row.key == key)
    return f"  {side:<7}{key:<15}{number(figures.values[key][-1]):>10} {unit}"


def table(theirs: Figures, ours: Figures, keys: Collection[str] = ()) -> list[str]:
    """The rows in Markdown; `keys` selects some of them."""
    lines = [
        "| work | Hadoop | hdfsd | better by | goal | reached |"
        " CPU, s | PSS, MiB | NameNode, µs a call | client, µs a call |",
        "|---|---|---|---|---|---|---|---|---|---|",
    ]
    for row in _measured(theirs, ours):
        if keys and row.key not in keys:
            continue
        lines.append(f"| {' | '.join(_cells(row, theirs, ours))} |")
    return lines


def _measured(theirs: Figures, ours: Figures) -> list[Row]:
    """The rows of the run; those of a million files only if they were measured."""
    known = {*theirs.values, *theirs.failures, *ours.values, *ours.failures}
    return [row for row in ALL_ROWS if row in ROWS or row.key in known]


def _cells(row: Row, theirs: Figures, ours: Figures) -> list[str]:
    left, right = theirs.median(row.key), ours.median(row.key)
    shown = [_shown(row, theirs), _shown(row, ours)]
    costs = map(" / ".join, zip(_costs(row, theirs), _costs(row, ours), strict=True))
    shown_costs = ["" if pair == "– / –" else pair for pair in costs]
    if left is None or right is None:
        return [row.title, *shown, "", row.goal, "", *shown_costs]
    reached = {True: "yes", False: "no", None: ""}[row.is_reached(left, right)]
    ratio = f"{row.ratio(left, right):.2f}×"
    return [row.title, *shown, ratio, row.goal, reached, *shown_costs]


def _shown(row: Row, figures: Figures) -> str:
    value = figures.median(row.key)
    if value is None:
        return f"failed: {figures.failures.get(row.key, 'not measured')}"
    runs = figures.values[row.key]
    spread = f" ({number(min(runs))}–{number(max(runs))})" if len(runs) > 1 else ""
    return f"{number(value)} {row.unit}{spread}"


def _costs(row: Row, figures: Figures) -> list[str]:
    costs = figures.cpu_s, figures.pss_mib, figures.cpu_us, figures.client_us
    return [number(median(cost[row.key])) if row.key in cost else "–" for cost in costs]


def missed(theirs: Figures, ours: Figures) -> list[str]:
    """Titles of the rows whose goal was missed."""
    found = []
    for row in _measured(theirs, ours):
        left, right = theirs.median(row.key), ours.median(row.key)
        if left is None or right is None or row.is_reached(left, right) is False:
            found.append(row.title)
    return found


def page(facts: Mapping[str, str], theirs: Figures, ours: Figures) -> str:
    """docs/BENCHMARKS.md."""
    lines = [
        "# hdfsd and Apache Hadoop on the same machine",
        "",
        "`make bench` writes this page. Clusters of Hadoop and hdfsd run in turns on one",
        "machine, with the same client programs (`bench/`). Figures are medians, with the",
        "smallest and the largest run in brackets. `better by` is how many times better hdfsd",
        "is: more calls, less time or less memory. The last four columns are Hadoop / hdfsd: the",
        "CPU time of all daemons during the row, their memory after it, and the CPU time per",
        "call. `docs/BENCHMARKS-method.md` describes the measurements.",
        "",
        *(f"- {name}: {value}" for name, value in facts.items()),
        "",
        *table(theirs, ours),
    ]
    return "\n".join(lines) + "\n"
