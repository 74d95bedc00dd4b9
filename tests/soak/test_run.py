"""`make soak` divides its time, reports what was covered, and fails if any campaign does."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.soak import budget, run

ROOT = Path(__file__).parents[2]


@pytest.mark.parametrize(("failing", "code"), [("nothing", 0), ("fuzz", 1)])
def test_all_campaigns_run_and_are_summed_up(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], failing: str, code: int
) -> None:
    make = tmp_path / "make"
    output = "7 of 7 seeds hold, $*\n= 4 passed, 3 skipped in 1.5s ="
    make.write_text(f'#!/bin/sh\necho "{output}"\ntest "$1" != {failing}\n')
    make.chmod(0o755)
    assert run.main(["--minutes", "45", "--seed", "12", "--make", str(make)]) == code
    summary = capsys.readouterr().out.partition("have covered this:")[2]
    assert summary.count("7 of 7 seeds hold") == len(run.CAMPAIGNS)
    share = run.CAMPAIGNS[0].weight / sum(campaign.weight for campaign in run.CAMPAIGNS)
    (seconds,) = re.findall(r"chaos CHAOS=(\d+) SEED=12", summary)
    assert int(seconds) == pytest.approx(45 * 60 * share / 2, abs=1)
    assert ("fuzz: FAILED" in summary) == bool(code)
    assert summary.splitlines()[-1].startswith(f"{3 * len(run.CAMPAIGNS)} tests were left out")


def test_every_campaign_is_a_target() -> None:
    makefile = (ROOT / "Makefile").read_text()
    assert [one.target for one in run.CAMPAIGNS if f"\n{one.target}:" not in makefile] == []


@pytest.mark.parametrize(("seconds", "result"), [(3600, "1 passed"), (-1, "1 skipped")])
def test_no_test_begins_after_the_budget(tmp_path: Path, seconds: int, result: str) -> None:
    (tmp_path / "test_one.py").write_text("def test_one(): pass\n")
    variables = dict(pair.split("=") for pair in budget.variables(seconds, 1))
    done = subprocess.run(
        [sys.executable, "-m", "pytest", "-q"],
        cwd=tmp_path,
        env=os.environ | variables | {"PYTHONPATH": str(ROOT)},
        capture_output=True,
        text=True,
        check=True,
    )
    assert result in done.stdout
