"""Core. The main table, its targets and the README's headline, from the figures of one run."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from statistics import geometric_mean, median
from textwrap import fill

from bench.report.figures import Figures, comparison, detail_cell, markdown, mean_line, value_cell
from bench.report.rows import (
    BARE,
    CONNECTION_ROWS,
    GAP_ROW,
    JAVA_DETAILS,
    JAVA_ROWS,
    OPERATION_COSTS,
    PYTHON,
    SITE,
    key_in,
)

LOWEST_TARGET, MEAN_TARGET, MEAN_GOAL, CPU_TARGET = 1.0, 1.6, 2.0, 0.6
CPU_CASES = ("java_small", "java_spark")
TITLES = {row.key: row.title for row in JAVA_ROWS}
WORKLOADS = {SITE: "ratio at the site", BARE: "in the bare tree", PYTHON: "site, no extension"}


class MainTable:
    """The texts that come from the figures of both sides. Missing figures leave gaps."""

    def __init__(self, theirs: Figures, ours: Figures) -> None:
        self._sides = theirs, ours

    def parts(self, measured_with: str) -> dict[str, str]:
        """Returns the parts of docs/reference/benchmarks.md, by their names."""
        sides = self._sides
        mean = mean_line(JAVA_ROWS, *sides, JAVA_DETAILS, OPERATION_COSTS)
        return {
            "java-client": self._overview(),
            "java-targets": markdown(("at the site", "target", "measured", "met"), self._targets()),
            "java-details": comparison(JAVA_ROWS, *sides, JAVA_DETAILS) + mean,
            "java-cluster": comparison((*CONNECTION_ROWS, GAP_ROW), *sides, OPERATION_COSTS),
            "java-facts": f"{measured_with}\nRounds: {len(self._rounds())}.",
        }

    def headline(self) -> str:
        """Returns the README's paragraph, or an empty string unless all columns have ratios."""
        site, bare, python = (list(self._ratios(workload).values()) for workload in WORKLOADS)
        if not (site and bare and python):
            return ""
        text = (
            "At a site with eight users, ACLs, quotas, snapshots, racks, block tokens and the audit"
            f" log, Hadoop's Java client gets {geometric_mean(site):.2f} times the rate from hdfsd"
            f" that it gets from Hadoop. That is the geometric mean of {len(site)} kinds of work,"
            f" whose ratios lie between {min(site):.2f} and {max(site):.2f}. The mean is"
            f" {geometric_mean(bare):.2f} for the superuser in a bare tree, and"
            f" {geometric_mean(python):.2f} at the site without the native extension, as"
            " `pip install .` gives it without Rust."
        )
        return fill(text, 120)

    def _overview(self) -> str:
        theirs, ours = self._sides
        lines = [
            [
                row.title,
                *(self._ratio_cell(workload, [row.key]) for workload in WORKLOADS),
                *(value_cell(row, side, with_spread=False) for side in self._sides),
                detail_cell(row, "jit_percent", theirs, ours),
            ]
            for row in JAVA_ROWS
            if theirs.has(row.key) or ours.has(row.key)
        ]
        if cases := list(self._ratios(SITE)):
            means = (f"**{self._ratio_cell(workload, cases)}**" for workload in WORKLOADS)
            lines.append([f"**geometric mean of {len(cases)} rows**", *means, "", "", ""])
        rates = "Hadoop at the site", "hdfsd at the site"
        return markdown(("work", *WORKLOADS.values(), *rates, JAVA_DETAILS["jit_percent"]), lines)

    def _targets(self) -> Iterable[Sequence[str]]:
        if not (ratios := self._ratios(SITE)):
            return
        # A row that has no ratio might have been the lowest.
        is_whole = len(ratios) == len(JAVA_ROWS)
        lowest, mean = min(ratios, key=ratios.__getitem__), geometric_mean(ratios.values())
        yield (
            f"the lowest ratio: {TITLES[lowest]}",
            f"at least {LOWEST_TARGET}×",
            self._ratio_cell(SITE, [lowest]),
            verdict(ratios[lowest] >= LOWEST_TARGET) if is_whole else "rows are missing",
        )
        yield (
            "the geometric mean",
            f"at least {MEAN_TARGET}×; the goal is {MEAN_GOAL:g}×",
            self._ratio_cell(SITE, list(ratios)),
            verdict(mean >= MEAN_TARGET) if is_whole else "rows are missing",
        )
        for case in (case for case in CPU_CASES if case in ratios):
            theirs, ours = (median(side.details[case, "daemons_us"]) for side in self._sides)
            yield (
                f"the daemons' CPU time: {TITLES[case]}",
                f"at most {CPU_TARGET} of Hadoop's",
                f"{ours / theirs:.2f}",
                verdict(ours / theirs <= CPU_TARGET),
            )

    def _ratio_cell(self, workload: str, cases: Sequence[str]) -> str:
        """Returns the mean ratio of the cases, and its range in the rounds that have them all."""

        def mean(number: float | None) -> float | None:
            ratios = self._ratios(workload, number)
            found = [ratios[case] for case in cases if case in ratios]
            return geometric_mean(found) if len(found) == len(cases) else None

        if (overall := mean(None)) is None:
            keys = [key_in(workload, case) for case in cases]
            has_failed = any(key in side.failures for key in keys for side in self._sides)
            return "failed" if has_failed else "–"
        rounds = list(filter(None, map(mean, self._rounds())))
        spread = f" ({min(rounds):.2f}–{max(rounds):.2f})" if len(rounds) > 1 else ""
        return f"{overall:.2f}×{spread}"

    def _ratios(self, workload: str, number: float | None = None) -> dict[str, float]:
        """Returns the ratio of the median rates for each case, in one round or in all."""
        theirs, ours = self._sides
        peer = SITE if workload == PYTHON else workload
        return {
            case: right / left
            for case in TITLES
            if (left := _rate(theirs, key_in(peer, case), number))
            and (right := _rate(ours, key_in(workload, case), number))
        }

    def _rounds(self) -> set[float]:
        details = (side.details.get((case, "round"), ()) for side in self._sides for case in TITLES)
        return {number for numbers in details for number in numbers}


def verdict(is_met: bool) -> str:
    return "yes" if is_met else "**no**"


def _rate(figures: Figures, key: str, number: float | None) -> float | None:
    if (overall := figures.median(key)) is None or number is None:
        return overall
    turns = zip(figures.values[key], figures.details[key, "round"], strict=True)
    rates = [rate for rate, its_round in turns if its_round == number]
    return median(rates) if rates else None
