"""Adapter. Measures one row with a Java client of its own."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import closing

from bench.clients.java_client import JavaClient
from bench.report.figures import Figures
from bench.report.rows import progress
from bench.rounds.cluster_round import Mode


def measure_row(
    side: str,
    key: str,
    figures: Figures,
    mode: Mode,
    *,
    case: str,
    new_client: Callable[[], JavaClient],
    daemons: Sequence[int],
) -> None:
    """Measures a case of ClientLoad.java, and records its figures or its failure under `key`."""
    try:
        with closing(new_client()) as client:
            rate = client.measure(case, daemons, mode.java_warmup_s, 2 * mode.seconds)
    except RuntimeError as error:
        figures.fail(key, str(error))
        print(f"  {side:<7}{key:<12} failed: {error}", flush=True)
    else:
        figures.add(key, rate.per_second, **rate.details())
        print(progress(side, key, figures), flush=True)
