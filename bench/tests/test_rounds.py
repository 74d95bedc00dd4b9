"""The rounds of `make bench` start their clusters and reach their tables."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from bench.report.feature_table import FEATURES
from bench.report.machine_facts import ROOT
from bench.report.rows import ALL_ROWS, SWEEP_ROUND_ROWS

pytestmark = [pytest.mark.interop, pytest.mark.soak]


@pytest.mark.parametrize("keys", ["java_stat,stat_64,java_gap", "secure_stat", "local_pread"])
@pytest.mark.usefixtures("hadoop_lib", "kerberos")
def test_a_quick_run_has_a_figure_for_each_row(
    keys: str, need_program: Any, tmp_path: Path
) -> None:
    need_program("cargo", "cargo")
    need_program("javac", "default-jdk-headless")
    output = tmp_path / "tables"
    options = ["--quick", "--only", "hdfsd", "--rows", keys, "--output", str(output)]
    subprocess.run([sys.executable, "-m", "bench.run", *options], cwd=ROOT, check=True)
    lines = (line.split(" | ") for line in output.read_text().splitlines() if " | " in line)
    # The table of details follows the overview, and replaces its lines here.
    ours = {cells[0].removeprefix("| "): cells[2] for cells in lines}
    for row in ALL_ROWS:
        if row.key in keys.split(","):
            assert float(ours[row.title].split()[0].replace(",", "")) > 0


@pytest.mark.timeout(600)
def test_every_feature_has_a_factor_for_each_of_its_calls() -> None:
    command = [sys.executable, "-m", "bench.experiments.features", "--turns", "1"]
    lines = subprocess.check_output(command, cwd=ROOT, text=True).splitlines()
    for title, calls in FEATURES.values():
        assert [line.count("×") for line in lines if f"| {title} |" in line] == [len(calls)]


@pytest.mark.usefixtures("hadoop_lib")
def test_each_case_of_the_sweep_gets_its_expected_answer() -> None:
    options = ["--tables", "sweep", "--quick", "--only", "hdfsd", "--warmup", "0", "--turn", "0.01"]
    command = [sys.executable, "-m", "bench.run", *options]
    printed = subprocess.check_output(command, cwd=ROOT, text=True)
    assert [row.key for row in SWEEP_ROUND_ROWS if f"| {row.title} |" not in printed] == []
