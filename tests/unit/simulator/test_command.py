"""`python -m simulator`: output and exit codes."""

from __future__ import annotations

import logging
from collections import Counter
from collections.abc import Callable, Iterator, Sequence

import pytest

from simulator import command as sim
from simulator.ports.world import SimWorld
from simulator.seed_result import SeedResult
from simulator.worlds.every_call import FaultPoint, Result


@pytest.fixture(autouse=True)
def _logging_as_before() -> Iterator[None]:
    root = logging.getLogger()
    level, handlers = root.level, list(root.handlers)
    yield
    root.setLevel(level)
    root.handlers = handlers
    logging.disable(logging.NOTSET)


def _result(seed: int, failure: str) -> SeedResult:
    counts = {"faults": 3, "operations": 7}
    return SeedResult(seed, f"d{seed}", "faults: cut", failure, counts, 1234, ("a line",))


def run_with(patch: pytest.MonkeyPatch, failure: str, name: str = "cluster") -> None:
    def run_seed(seed: int, *, watch: Callable[[SimWorld], None] | None = None) -> SeedResult:
        if watch is not None:
            watch(SimWorld("1"))
        return _result(seed, failure)

    patch.setitem(sim.WORLDS, name, run_seed)


def test_a_seed_that_holds(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    run_with(monkeypatch, "")
    assert sim.main(["--seed", "5"]) == 0
    out = capsys.readouterr().out
    assert "seed 5 holds d5 (3 faults, 7 operations, 1234 ms)" in out
    assert "1 of 1 seeds hold" in out


def test_a_failed_seed_is_printed_with_the_command_for_its_trace(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    run_with(monkeypatch, "P1: lost")
    assert sim.main(["--seed", "5"]) == 1
    out = capsys.readouterr().out
    assert "seed 5 FAILED d5: P1: lost" in out
    assert "python -m simulator --seed 5 --trace" in out


def test_the_trace_of_a_seed(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    run_with(monkeypatch, "")
    assert sim.main(["--seed", "5", "--trace"]) == 0
    assert capsys.readouterr().out == (
        "seed 5: faults: cut\na line\nseed 5 d5: all invariants hold\n"
    )


def test_several_seeds_in_two_processes(capsys: pytest.CaptureFixture[str]) -> None:
    assert sim.main(["--seed", "3", "--seeds", "2", "--jobs", "2"]) == 0
    lines = capsys.readouterr().out.splitlines()
    assert [line.split()[1] for line in lines[:2]] == ["3", "4"]
    assert lines[2].startswith("2 of 2 seeds hold")


def test_the_journal_world_and_how_to_see_a_seed_of_it(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    run_with(monkeypatch, "P3: differ", "journal")
    assert sim.main(["--world", "journal", "--seed", "5"]) == 1
    assert "python -m simulator --world journal --seed 5 --trace" in capsys.readouterr().out


def test_many_seeds_are_reported_briefly(capsys: pytest.CaptureFixture[str]) -> None:
    outcomes = [_result(seed, "P1: lost" if seed == 3 else "") for seed in range(6)]
    assert sim._report("cluster", iter(outcomes), every=4) == 1
    told = [line.partition(" d")[0] for line in capsys.readouterr().out.splitlines()]
    assert [line for line in told if line.startswith("seed ")] == ["seed 3 FAILED"]
    outcomes[3] = _result(3, "")
    assert sim._report("cluster", iter(outcomes), every=4) == 0
    told = capsys.readouterr().out.splitlines()
    assert [line.partition(" holds")[0] for line in told[:-1]] == ["seed 3"]


def test_a_time_limit_ends_the_seeds_early(capsys: pytest.CaptureFixture[str]) -> None:
    assert sim.main(["--world", "journal", "--seeds", "1000", "--seconds", "0"]) == 0
    assert "1 of 1 seeds hold" in capsys.readouterr().out


def fails_in_pairs(points: Sequence[FaultPoint]) -> Result:
    return Result(tuple(points), "P1: lost" if len(points) == 2 else "", Counter())


@pytest.mark.parametrize("world", ["cluster", "members"])
@pytest.mark.parametrize(("kind", "failures"), [("all", 1), ("kinds", 0)])
def test_faults_alone_and_in_pairs(
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
    world: str,
    kind: str,
    failures: int,
) -> None:
    points = [FaultPoint("jn1", "power before", 3), FaultPoint("jn2", "lose answer", 7)]
    calls = sim.every_member_call if world == "members" else sim.every_call
    monkeypatch.setattr(calls, "singles", lambda: points)
    monkeypatch.setattr(calls, "kinds_of_pairs", list)
    monkeypatch.setattr(calls, "run", fails_in_pairs)
    assert sim.main(["--world", world, "--pairs", kind]) == failures
    out = capsys.readouterr().out
    assert out.count("power before 3 of jn1 and lose answer 7 of jn2 FAILED: P1: lost") == failures
    assert f"2 faults and {failures} pairs: {failures} fail" in out
