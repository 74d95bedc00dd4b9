"""The tables and a tiny run of `make bench-dense`."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest

from bench.dense.table import ON_PAGE, Comparison, all_rows, page_table
from bench.report.machine_facts import ROOT
from tests.conftest import missing


@pytest.mark.parametrize(
    ("title", "limit"),
    [("a, CPU s", 12.3), ("a, longest read ms", 62), ("a, MiB", 22), ("threads", 112), ("=a", 10)],
)
def test_a_row_may_exceed_hadoops_by_a_fifth_and_its_noise(title: str, limit: float) -> None:
    for ours, behind in (limit, 0), (limit + 0.01, 1):
        printed = all_rows([Comparison("streams", 1, {title: 10}, {title: ours})])
        assert printed.count("**behind**") == behind
        assert printed.endswith(f"behind in {behind} of 1 rows.")


def test_the_page_has_the_chosen_rows_of_the_last_size_without_targets() -> None:
    theirs, ours = (dict.fromkeys(["other", *ON_PAGE["replicas"]], one) for one in (10, 500))
    table = page_table([Comparison("replicas", size, theirs, ours) for size in (1000, 2000)])
    assert "| memory, MiB | 10 | 500 | 50.00 |\n" in table
    assert [word for word in ("1,000", "2,000", "other", "behind") if word in table] == ["2,000"]


@pytest.mark.interop
@pytest.mark.soak
@pytest.mark.timeout(1500)
@pytest.mark.usefixtures("hadoop_lib")
@pytest.mark.parametrize("part", ON_PAGE)
def test_both_datanodes_do_the_work_and_their_results_are_reused(part: str, tmp_path: Path) -> None:
    if os.geteuid():
        missing("the namespaces and mounts of this benchmark need root")
    options = "--only", part, "--replicas", "1200", "--writers", "50", "--keep", tmp_path
    command = [sys.executable, "-m", "bench.experiments.dense", *options]
    first, second = (subprocess.check_output(command, cwd=ROOT, text=True) for _ in range(2))
    assert all(f"| {title} |" in first for title in ON_PAGE[part])
    assert second.count("Reusing") == 2
    assert second[second.index("|") : second.rindex("|")] in first
