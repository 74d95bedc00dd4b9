"""Core. The main table, its targets, its chart and the README's headline, from one run."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from statistics import median
from textwrap import fill

from bench.report.chart import chart
from bench.report.figures import (
    Figures,
    Row,
    comparison,
    detail_cell,
    markdown,
    mean_line,
    value_cell,
)
from bench.report.ratio import Ratio, mean_of
from bench.report.rows import (
    BARE,
    CONNECTION_ROWS,
    GAP_ROW,
    JAVA_DETAILS,
    JAVA_ROWS,
    MEMORY_ROW,
    OPERATION_COSTS,
    PYTHON,
    SITE,
    WEAK_ROWS,
    key_in,
    ratio_in,
)

LOWEST_TARGET, MEAN_TARGET, MEAN_GOAL, CPU_TARGET = 1.0, 1.6, 2.0, 0.6
CPU_CASES = ("java_small", "java_spark")
WORKLOADS = {SITE: "ratio at the site", BARE: "in the bare tree", PYTHON: "site, no extension"}
DETAILS = {name: JAVA_DETAILS[name] for name in ("p99_ms", "daemons_us", "jit_percent")}
IN_README = ("java_stat", "java_small", "java_write", GAP_ROW.key, MEMORY_ROW.key)


class MainTable:
    """The texts that come from the figures of both sides. Missing figures leave gaps."""

    def __init__(self, theirs: Figures, ours: Figures) -> None:
        self._sides = theirs, ours

    def parts(self, measured_with: str) -> dict[str, str]:
        """Returns the parts of docs/reference/benchmarks.md, by their names."""
        sides = self._sides
        return {
            "java-client": self._overview(),
            "java-details": self._values((*JAVA_ROWS, *WEAK_ROWS), DETAILS),
            "java-cluster": comparison((GAP_ROW, MEMORY_ROW), *sides, {}),
            "java-facts": measured_with,
        }

    def printed(self) -> list[str]:
        """Returns the tables that the page leaves out: details, targets and many connections."""
        mean = mean_line(JAVA_ROWS, *self._sides, JAVA_DETAILS, OPERATION_COSTS)
        return [
            comparison(JAVA_ROWS, *self._sides, JAVA_DETAILS) + mean,
            markdown(("at the site", "target", "measured", "met"), self._targets()),
            comparison(CONNECTION_ROWS, *self._sides, OPERATION_COSTS),
        ]

    def chart(self) -> str:
        usual = {row.title: ratio for row, ratio in self._ratios(SITE).items()}
        return chart(
            {
                "Usual work": usual,
                "Rarer calls, among hdfsd's worst": {
                    row.title: ratio for row, ratio in self._ratios(SITE, WEAK_ROWS).items()
                },
                "Geometric mean of the usual work": {
                    "with the native extension, as above": self._mean(SITE),
                    "without it": self._mean(PYTHON),
                },
            }
        )

    def headline(self) -> str:
        """Returns the README's paragraph and table, or an empty string if a mean is missing."""
        site, python = self._mean(SITE), self._mean(PYTHON)
        if not (site and python):
            return ""
        text = (
            "At a test site with eight users, ACLs, quotas, snapshots, racks, block tokens and the"
            " audit log, Hadoop's Java client"
            f" gets {site.median:.2f} times the rate from hdfsd that it"
            f" gets from Hadoop. That is the geometric mean of {len(self._ratios(SITE))} kinds of"
            f" work. It is {python.median:.2f} without the native extension, as `pip install .`"
            " gives it without Rust."
        )
        rows = [row for row in (*JAVA_ROWS, GAP_ROW, MEMORY_ROW) if row.key in IN_README]
        return f"{fill(text, 120)}\n\n{self._values(rows, {})}"

    def _overview(self) -> str:
        def line(title: str, rows: Sequence[Row]) -> list[str]:
            ratios = {workload: self._mean(workload, rows) for workload in WORKLOADS}
            cells = (str(ratio) or self._gap(workload, rows) for workload, ratio in ratios.items())
            return [title, *cells, ", ".join(str(len(one)) for one in ratios.values() if one)]

        lines = [line(row.title, [row]) for row in self._attempted(JAVA_ROWS)]
        if rows := list(self._ratios(SITE)):
            mean = line(f"geometric mean of these {len(rows)} rows", rows)
            lines.append([f"**{cell}**" for cell in mean])
        for row in self._attempted(WEAK_ROWS):
            ratio = ratio_in(SITE, row, *self._sides)
            lines.append([row.title, str(ratio) or self._gap(SITE, [row]), "", "", str(len(ratio))])
        return markdown(("work", *WORKLOADS.values(), "rounds"), lines)

    def _values(self, rows: Iterable[Row], details: Mapping[str, str]) -> str:
        lines = (
            [
                row.title,
                *(value_cell(row, side, with_spread=False) for side in self._sides),
                *(detail_cell(row, name, *self._sides) for name in details),
            ]
            for row in self._attempted(rows)
        )
        return markdown(("at the site", "Hadoop", "hdfsd", *details.values()), lines)

    def _targets(self) -> Iterable[Sequence[str]]:
        if not (mean := self._mean(SITE)):
            return
        ratios = self._ratios(SITE)
        # A row that has no ratio might have been the lowest.
        is_whole = len(ratios) == len(JAVA_ROWS)
        lowest = min(ratios, key=lambda row: ratios[row].median)
        yield (
            f"the lowest ratio: {lowest.title}",
            f"at least {LOWEST_TARGET}×",
            str(ratios[lowest]),
            verdict(ratios[lowest].median >= LOWEST_TARGET) if is_whole else "rows are missing",
        )
        yield (
            "the geometric mean",
            f"at least {MEAN_TARGET}×; the goal is {MEAN_GOAL:g}×",
            str(mean),
            verdict(mean.median >= MEAN_TARGET) if is_whole else "rows are missing",
        )
        for row in (row for row in ratios if row.key in CPU_CASES):
            theirs, ours = (median(side.details[row.key, "daemons_us"]) for side in self._sides)
            yield (
                f"the daemons' CPU time: {row.title}",
                f"at most {CPU_TARGET} of Hadoop's",
                f"{ours / theirs:.2f}",
                verdict(ours / theirs <= CPU_TARGET),
            )

    def _attempted(self, rows: Iterable[Row]) -> list[Row]:
        return [row for row in rows if any(side.has(row.key) for side in self._sides)]

    def _ratios(self, workload: str, rows: Iterable[Row] = JAVA_ROWS) -> dict[Row, Ratio]:
        return {row: ratio for row in rows if (ratio := ratio_in(workload, row, *self._sides))}

    def _mean(self, workload: str, rows: Sequence[Row] = ()) -> Ratio:
        """Returns the mean of these rows, or else of all that have a ratio at the site."""
        chosen = rows or self._ratios(SITE)
        return mean_of([ratio_in(workload, row, *self._sides) for row in chosen])

    def _gap(self, workload: str, rows: Sequence[Row]) -> str:
        keys = [key_in(workload, row.key) for row in rows]
        return "failed" if any(key in one.failures for key in keys for one in self._sides) else "–"


def verdict(is_met: bool) -> str:
    return "yes" if is_met else "**no**"
