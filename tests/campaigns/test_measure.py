"""The measurement counts what was run, and nothing in the source can hide a missed line."""

from __future__ import annotations

import runpy
from pathlib import Path

import pytest

from simulator import command as sim
from tests.campaigns import measure
from tests.campaigns.run import CAMPAIGNS

SIGN = """\
def sign(number):
    if number < 0:  # pragma: no branch
        return -1  # pragma: no cover
    return 1
"""


def reached(directory: Path, source: str, *numbers: int) -> measure.Reached:
    (directory / "signs.py").write_text(source)
    coverage = measure.new_coverage(directory / "data", [directory])
    with coverage.collect():
        sign = runpy.run_path(str(directory / "signs.py"))["sign"]
        assert list(map(sign, numbers)) == list(numbers)
    return measure.reached_in(directory, coverage)


@pytest.mark.parametrize(("numbers", "percent"), [((1,), 50), ((1, -1), 100)])
@pytest.mark.soak
def test_branches_are_counted(tmp_path: Path, numbers: tuple[int, ...], percent: int) -> None:
    found = reached(tmp_path, SIGN, *numbers)
    assert (found.percent, found.missed_batch_lines) == (percent, {})
    assert found.is_enough == (percent == 100)


def test_a_batch_module_must_not_miss_a_line(tmp_path: Path) -> None:
    (tmp_path / "unused.py").write_text("import numpy\n")
    found = reached(tmp_path, f"{SIGN}def later():\n    import numpy\n", 1, -1)
    assert found.percent == 100
    assert found.missed_batch_lines == {tmp_path / "signs.py": [6], tmp_path / "unused.py": [1]}
    assert not found.is_enough


def test_only_the_worlds_about_journals_are_left_out() -> None:
    left_out = {"journal", "directory", "members", "majority", "names", "old-copies", "ways-back"}
    assert {*sim.WORLDS, *CAMPAIGNS} ^ measure.SEEDS.keys() == left_out
