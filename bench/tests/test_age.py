"""`make bench-age` judges its rows, and can still drive every job."""

from __future__ import annotations

import subprocess
import sys

import pytest

from bench.age.comparison import Comparison
from bench.report.machine_facts import ROOT


def test_a_row_says_whether_its_target_is_met() -> None:
    assert Comparison("start", 2, 3, 1.5).cells()[-2:] == ["1.50", "1.5: met"]
    assert Comparison("start", 2, 3.1, 1.5).cells()[-1] == "1.5: **missed**"


@pytest.mark.soak
@pytest.mark.usefixtures("hadoop_lib")
def test_the_jobs_of_all_daemons_are_measured() -> None:
    command = [sys.executable, "-m", "bench.experiments.age", "--only", "jobs", "--scale", "0.001"]
    rows = subprocess.check_output(command, cwd=ROOT, text=True)
    for daemon in ("JournalNode", "NameNode", "DataNode", "KMS"):
        assert f"\n| {daemon}" in rows
