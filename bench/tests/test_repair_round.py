"""The benchmark of repairs waits for a peer that begins late."""

from __future__ import annotations

from contextlib import nullcontext
from types import SimpleNamespace
from typing import Any

import pytest

from bench.report.figures import Figures, comparison
from bench.report.rows import REPAIR_ROWS
from bench.rounds import repair_round


class LateCluster:
    """A cluster whose targets already have some blocks, and get two more a second after a delay."""

    def __init__(self, delay_s: float) -> None:
        self.now_s, self._delay_s, self._begins_s = 0.0, delay_s, float("inf")

    def sleep(self, seconds: float) -> None:
        self.now_s += seconds

    def decommission(self, name: str) -> None:
        self._begins_s = self.now_s + self._delay_s

    def block_files(self, *names: str) -> range:
        return range(1500 if "dn0" in names else 7 + int(2 * max(0, self.now_s - self._begins_s)))


def measure(monkeypatch: pytest.MonkeyPatch, delay_s: float) -> Figures:
    cluster: Any = LateCluster(delay_s)
    client: Any = SimpleNamespace(paced=lambda: nullcontext({"p99_ms": 1}))
    monkeypatch.setattr(repair_round, "monotonic", lambda: cluster.now_s)
    monkeypatch.setattr(repair_round, "sleep", cluster.sleep)
    monkeypatch.setattr("os.sync", lambda: None)
    repair_round.Repairs(cluster, client, figures := Figures()).tiny()
    return figures


def test_earlier_copies_do_not_start_the_measurement(monkeypatch: pytest.MonkeyPatch) -> None:
    assert measure(monkeypatch, 30).values == {"repair_leave": [780], "repair_tiny": [2]}


def test_a_repair_that_was_not_seen_has_not_failed(monkeypatch: pytest.MonkeyPatch) -> None:
    with pytest.raises(TimeoutError) as caught:
        measure(monkeypatch, 1000)
    (theirs := Figures()).fail("repair_tiny", str(caught.value))
    assert "| not seen within 120 s |" in comparison(REPAIR_ROWS, theirs, Figures(), {})
