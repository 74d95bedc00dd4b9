"""Adapter. Warms up and measures the rows of the main table or the sweep within a given time.

While the ratios of a row differ by more than a quarter, without their lowest and highest fifth, the
row gets another round, up to three times the usual number.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from itertools import product
from time import monotonic

from bench.clients.java_client import Rate
from bench.report.figures import Row
from bench.report.ratio import ROUNDS_FACTOR
from bench.report.rows import JAVA_ROWS, PEERS, SITE, key_in, progress, ratio_in
from bench.rounds.cluster_round import Mode
from bench.rounds.turns import Side

LEAD_IN_S = 0.1
"""The unmeasured start of a turn, in which the client opens its connections again."""
TURN_OVERHEAD_S = 0.65
"""The usual time that a turn needs for its lead-in, its last operations and a sync."""
WARM_PERCENT = 2.0
SPARE_ROUNDS = 1.5
"""The time that the warm-up leaves for rows with too wide a range, in rounds of all rows."""


@dataclass(frozen=True, eq=False)
class Column:
    """One cluster with one of the workloads SITE, BARE and PYTHON of `bench.report.rows`."""

    side: Side
    workload: str
    is_hadoop: bool

    def run(self, case: str, seconds: float) -> Rate | None:
        """Repeats a case of ClientLoad.java. Records a failure, and then returns None."""
        side, key = self.side, key_in(self.workload, case)
        case = case.replace("weak_", "sweep_")
        if key not in side.figures.failures:
            with side.recording_failure(key):
                return side.client.measure(case, side.daemons, min(seconds, LEAD_IN_S), seconds)
        return None


def measure(
    columns: Sequence[Column],
    mode: Mode,
    end_s: float,
    save: Callable[[], None],
    rows: Sequence[Row] = JAVA_ROWS,
) -> None:
    """Gives the warm-up all the time before `end_s` that the rounds do not need. Calls `save` after
    each row, and leaves out a later round of which less than half would fit. Rows with too wide a
    range then get more rounds."""
    cases = [row.key for row in rows if mode.has(row.key)]
    # The site's second turns have the reverse order, which cancels a drift of the machine's speed.
    turns = [*columns, *(column for column in reversed(columns) if column.workload == SITE)]
    round_s = len(cases) * len(turns) * (mode.turn_s + TURN_OVERHEAD_S)
    for column in columns:
        for case in cases:
            column.run(case, 0)  # This writes the files, and shows a failure early.
    rounds_s = (mode.rounds + SPARE_ROUNDS) * round_s
    warmup_s = min(end_s - monotonic() - rounds_s, len(cases) * mode.java_warmup_s)
    _warm_up([column for column in columns if column.is_hadoop] or columns[:1], cases, warmup_s)
    for number in range(mode.rounds):
        began_s = monotonic()
        if number and began_s + round_s / 2 > end_s:
            print(f"no time is left for round {number + 1}", flush=True)
            return
        print(f"round {number + 1}, {end_s - began_s:.0f} s left", flush=True)
        for case in cases:
            for column in turns:
                _take_turn(column, case, number)
            save()
        round_s = monotonic() - began_s
    for number, row in product(range(mode.rounds, ROUNDS_FACTOR * mode.rounds), rows):
        if monotonic() > end_s:
            print("no time is left for the rows with too wide a range", flush=True)
            return
        for column in _turns_to_repeat(turns, row):
            _take_turn(column, row.key, number)
        save()


def _turns_to_repeat(turns: Sequence[Column], row: Row) -> list[Column]:
    """Returns the turns of both sides of each ratio whose range is too wide."""
    wide = [
        column
        for theirs, ours in product(turns, turns)
        if theirs.is_hadoop and not ours.is_hadoop and theirs.workload == PEERS[ours.workload]
        if ratio_in(ours.workload, row, theirs.side.figures, ours.side.figures).is_too_wide
        for column in (theirs, ours)
    ]
    return [column for column in turns if column in wide]


def _warm_up(columns: Sequence[Column], cases: Sequence[str], seconds: float) -> None:
    """Always repeats the case with the largest share of the JIT compilers, until all are warm."""
    end_s = monotonic() + seconds
    print(f"warm-up of at most {max(0, seconds):.0f} s", flush=True)
    # One low reading can be chance, so a case is judged by its last two.
    shares = [(column, case, [100.0, 100.0]) for column in columns for case in cases]
    while shares and (left_s := end_s - monotonic()) > 0:
        column, case, percents = max(shares, key=lambda entry: sum(entry[2][-2:]))
        if sum(percents[-2:]) / 2 < WARM_PERCENT:
            return
        rate = column.run(case, min(2 * column.side.mode.turn_s, left_s))
        percents.append(0 if rate is None else rate.jit_percent)
        key = key_in(column.workload, case)
        print(f"  {column.side.label:<7}{key:<15} JIT {percents[-1]:.0f} %", flush=True)


def _take_turn(column: Column, case: str, number: int) -> None:
    side, key = column.side, key_in(column.workload, case)
    os.sync()  # Earlier writes would otherwise reach the disk during this turn.
    if rate := column.run(case, side.mode.turn_s):
        side.figures.add(key, rate.per_second, round=number, **rate.details())
        costs = f"daemons {rate.daemons_us:,.0f} µs, JIT {rate.jit_percent:.0f} %"
        print(f"{progress(side.label, key, side.figures)}, {costs}", flush=True)
