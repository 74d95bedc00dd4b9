"""Adapter. Measures rows on several running clusters in short turns.

The speed of a shared machine changes by a third within minutes. The clusters of both sides
therefore run together, and each is measured while the others are idle. All rounds use the same
clusters and clients, so that the JVMs stay warm.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager
from dataclasses import dataclass
from time import monotonic

from bench.clients.java_client import JavaClient
from bench.report.figures import Figures, Row
from bench.report.rows import progress
from bench.rounds.cluster_round import Mode

TURNS = 3
Turn = Callable[[], None]


@dataclass(frozen=True)
class Side:
    """The Java client of one cluster, and the figures that are measured with it."""

    label: str
    client: JavaClient
    daemons: Sequence[int]
    """The process ids of the cluster's daemons, before any of them is killed."""
    figures: Figures
    mode: Mode

    @contextmanager
    def recording_failure(self, key: str) -> Iterator[None]:
        try:
            yield
        except (OSError, RuntimeError) as error:
            self.figures.fail(key, str(error))
            print(f"  {self.label:<7}{key:<12} failed: {error}", flush=True)

    @contextmanager
    def java_rate(self, key: str) -> Iterator[Turn]:
        """Warms up the row's case of ClientLoad.java, and yields a function that measures it."""
        case = key.replace("secure_", "java_")
        with self.client.warmed_up(case, self.daemons, self.mode.java_warmup_s) as run:

            def turn() -> None:
                rate = run(self.mode.seconds / 2)
                self.figures.add(key, rate.per_second, **rate.details())

            yield turn


def take_turns[S: Side](
    sides: Sequence[S],
    key: str,
    prepare: Callable[[S, str], AbstractContextManager[Turn]],
    turns: int = TURNS,
) -> None:
    """Measures one round of a row. Records a side that fails, and continues with the others."""
    began_s = monotonic()
    with ExitStack() as stack:
        prepared = []
        for side in sides:
            # This records a failure of the row's clean-up.
            stack.enter_context(side.recording_failure(key))
            with side.recording_failure(key):
                prepared.append((side, stack.enter_context(prepare(side, key))))
        for side, turn in prepared * turns:
            if key not in side.figures.failures:
                os.sync()  # Earlier writes would otherwise reach the disk during this turn.
                with side.recording_failure(key):
                    turn()
    for side in sides:
        if key not in side.figures.failures:
            line = progress(side.label, key, side.figures)
            print(f"{line} after {monotonic() - began_s:.0f} s", flush=True)


def measure_rates(sides: Sequence[Side], rows: Iterable[Row], mode: Mode) -> None:
    """Measures all rounds of rows that have a case in ClientLoad.java."""
    for row in [row for row in rows if mode.has(row.key)] * mode.rounds:
        take_turns(sides, row.key, Side.java_rate)


def start_and_measure(
    start: Callable[[str, Figures, Mode], AbstractContextManager[Side]],
    rows: Iterable[Row],
    figures: Mapping[str, Figures],
    mode: Mode,
) -> None:
    """Starts a cluster for each side of `figures`, and measures the rows on them."""
    with ExitStack() as stack:
        sides = [stack.enter_context(start(name, found, mode)) for name, found in figures.items()]
        measure_rates(sides, rows, mode)
