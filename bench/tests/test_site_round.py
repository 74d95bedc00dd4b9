"""The main table divides its time between the warm-up and the rounds."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from math import inf
from types import SimpleNamespace
from typing import Any

import pytest

from bench.clients.java_client import Rate
from bench.report.figures import Figures
from bench.report.rows import SITE
from bench.rounds import site_round
from bench.rounds.cluster_round import FULL
from bench.rounds.turns import Side

MODE = replace(FULL, rows=frozenset({"java_stat", "java_small"}))


class TimedClient:
    """A client with its own clock, for which only small files keep the JIT compilers busy."""

    def __init__(self) -> None:
        self.now_s = 0.0
        self.runs: Counter[str] = Counter()

    def measure(self, case: str, daemons: object, warmup_s: float, seconds: float) -> Rate:
        self.now_s += seconds + site_round.TURN_OVERHEAD_S
        self.runs[case] += 1
        return Rate(1, 1, 1, 1, 1, jit_percent=30 if case == "java_small" else 0)


def measure(monkeypatch: pytest.MonkeyPatch, end_s: float) -> tuple[TimedClient, list[float]]:
    client: Any = TimedClient()
    monkeypatch.setattr(site_round, "monotonic", lambda: client.now_s)
    monkeypatch.setattr("os.sync", lambda: None)
    side = Side("global", client, [], Figures(), MODE)
    site_round.measure([site_round.Column(side, SITE, is_hadoop=True)], MODE, end_s, lambda: None)
    return client, side.figures.details["java_small", "round"]


def test_the_coldest_row_gets_the_spare_time(monkeypatch: pytest.MonkeyPatch) -> None:
    client, rounds = measure(monkeypatch, 300)
    spare_s = site_round.SPARE_ROUNDS * 4 * (MODE.turn_s + site_round.TURN_OVERHEAD_S)
    assert client.now_s == pytest.approx(300 - spare_s, abs=1)
    assert rounds == [0, 0, 1, 1, 2, 2]
    assert client.runs["java_small"] > 5 * client.runs["java_stat"]


def test_too_little_time_drops_rounds(monkeypatch: pytest.MonkeyPatch) -> None:
    assert measure(monkeypatch, 10)[1] == [0, 0]


@pytest.mark.parametrize(
    ("rates", "rounds"), [([10, 11, 12], 3), ([10, 20, 11, 12, 11], 5), ([10, 20] * 5, 9)]
)
def test_only_a_row_with_too_wide_a_range_gets_more_rounds(
    monkeypatch: pytest.MonkeyPatch, rates: list[float], rounds: int
) -> None:
    monkeypatch.setattr("os.sync", lambda: None)
    theirs, ours, mode = Figures(), Figures(), replace(MODE, java_warmup_s=0)

    def unsteady(case: str, *_: object) -> Rate:
        turns = len(ours.values.get(case, ()))
        return Rate(rates[turns // 2] if case == "java_small" else 1, 1, 1, 1, 1, 0)

    clients: Any = TimedClient(), SimpleNamespace(measure=unsteady)
    columns = [
        site_round.Column(Side("", client, [], figures, mode), SITE, is_hadoop=figures is theirs)
        for client, figures in zip(clients, (theirs, ours))
    ]
    site_round.measure(columns, mode, inf, lambda: None)
    for side in theirs, ours:
        assert [len(side.by_round(key)) for key in ("java_stat", "java_small")] == [3, rounds]
