"""The tables of the benchmarks, and how they get into the pages."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
from dataclasses import replace
from pathlib import Path

import pytest

from bench import outages, run
from bench.experiments import dense, first_file, python_clients, restore, s3, warehouse
from bench.report import baseline, pages, raw_results
from bench.report.figures import Figures, Row, best_of, comparison
from bench.report.machine_facts import ROOT
from bench.report.main_table import MainTable
from bench.report.rows import ALL_ROWS, COSTS
from bench.servers.striped_cluster import require_isal
from bench.servers.twin_cluster import require_libhadoop
from hdfsd.protocol.erasure import kernels

IMPORT_ALL = """
import importlib, pkgutil, sys, bench
sys.modules.update(dict.fromkeys(["pytest", "hypothesis", "playwright", "greenlet"]))
for module in pkgutil.walk_packages(bench.__path__, "bench."):
    importlib.import_module(module.name)
"""


def figures(**values: float) -> Figures:
    made = Figures()
    for key, value in values.items():
        made.add(key, value)
    return made


def cells(theirs: Figures, ours: Figures, details: dict[str, str] | None = None) -> list[str]:
    """Returns the cells after the title, for a table with a single row."""
    _, _, line = comparison(ALL_ROWS, theirs, ours, details or {}).splitlines()
    return [cell.strip() for cell in line.split("|")[2:-1]]


@pytest.mark.parametrize(
    ("key", "theirs", "ours", "expected"),
    [
        ("java_stat", 10_000, 30_000, ["10,000 /s", "30,000 /s", "3.00×"]),
        ("java_list", 800, 200, ["800 /s", "200 /s", "0.25×"]),
        ("kill", 4.0, 0.05, ["4.00 s", "0.050 s", "80.00×"]),
    ],
)
def test_a_ratio_above_one_means_that_hdfsd_is_better(
    key: str, theirs: float, ours: float, expected: list[str]
) -> None:
    assert cells(figures(**{key: theirs}), figures(**{key: ours})) == expected


def test_several_runs_give_their_geometric_mean_and_spread() -> None:
    theirs = Figures()
    for value in (1.0, 9.0, 3.0):
        theirs.add("kill", value)
    assert cells(theirs, Figures()) == ["3.00 s (1.00–9.00)", "–", ""]


def test_a_row_that_failed_once_has_its_reason_and_no_ratio() -> None:
    ours = figures(kill=0.1)
    ours.fail("kill", "no active\n NameNode")
    assert cells(figures(kill=4.0), ours) == ["4.00 s", "failed: no active NameNode", ""]


def test_details_show_both_sides() -> None:
    theirs, ours = Figures(), Figures()
    theirs.add("stat", 1000, namenode_us=30, client_us=4)
    ours.add("stat", 9000, namenode_us=2, client_us=0.5)
    ours.add_details("stat", cpu_s=3)
    assert cells(theirs, ours, COSTS)[3:] == ["– / 3.00", "", "30.0 / 2.00", "4.00 / 0.50"]


def test_the_main_table_ends_with_the_geometric_means_of_the_rows_that_both_sides_have() -> None:
    theirs, ours = Figures(), Figures()
    for key, rate, cost in (("java_stat", 200, 4), ("java_read", 800, 1), ("java_mix", 1, 1)):
        theirs.add(key, 100, p50_ms=2, p99_ms=8, daemons_us=6, jit_percent=9)
        ours.add(key, rate, p50_ms=cost, p99_ms=cost, daemons_us=cost, jit_percent=0)
    ours.fail("java_mix", "no reply")
    last = MainTable(theirs, ours).printed()[0].splitlines()[-1]
    assert (
        last == "| **geometric mean of 2 rows** |  |  | **4.00×** | 1.00× | 4.00× | 3.00× |  |  |"
    )


def test_a_run_of_the_main_table_keeps_the_other_tables_and_ratios(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def measure(sides: dict[str, Figures], _: object) -> None:
        for side, rate in (("Hadoop", 100), ("hdfsd", 300)):
            for key in ("java_stat", "bare_stat", "python_stat"):
                sides[side].add(key, rate, round=0, p50_ms=1, p99_ms=1, daemons_us=1 / rate)
        raw_results.save(tmp_path / "raw", sides, "Measured elsewhere.")

    page, stored = Path(shutil.copy(pages.BENCHMARKS, tmp_path)), tmp_path / "baseline.json"
    stored.write_text('{"java_stat": 0.5, "kill": 7.0}')
    others = page.read_text().partition("<!-- end java-cluster -->")[2]
    monkeypatch.setattr(pages, "BENCHMARKS", page)
    monkeypatch.setattr(pages, "README", Path(shutil.copy(pages.README, tmp_path)))
    monkeypatch.setattr(pages, "CHART", tmp_path / "chart")
    monkeypatch.setattr(pages, "is_plain_installation", lambda: True)
    monkeypatch.setattr(baseline, "STORED", stored)
    monkeypatch.setitem(run.TABLES, "java", replace(run.TABLES["java"], measure=measure))
    monkeypatch.setattr(sys, "argv", ["bench", "--java", "--rounds", "1", "--minutes", "10"])
    assert run.main() == 0
    assert baseline.read() == {"java_stat": 3.0, "kill": 7.0}
    text = page.read_text()
    assert "| 100 /s | 300 /s |" in text
    assert "at least 1.0×" not in text
    assert ">3.00×<" in pages.CHART.read_text()
    assert "at most 10 minutes" in text
    assert text.endswith(others)
    headline = " ".join(pages.README.read_text().split())
    assert "need 0.33 of the CPU time" in headline
    assert "gets 3.00 times the rate" in headline

    pages.update(page, {"java-client": "lost"})
    monkeypatch.setitem(run.TABLES, "java", replace(run.TABLES["java"], measure=None))
    monkeypatch.setattr(sys, "argv", ["bench", "--from-raw", str(tmp_path / "raw")])
    assert run.main() == 0
    facts, _, tables = page.read_text().partition("<!-- end java-facts -->")
    assert text.endswith(tables)
    assert "Measured elsewhere." in facts


def test_a_process_without_libhadoop_is_refused() -> None:
    with pytest.raises(RuntimeError, match=r"has not loaded libhadoop\.so"):
        require_libhadoop([os.getpid()])


def test_a_coder_other_than_the_expected_one_is_refused() -> None:
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as without:
        require_isal(without.pid, expected=False)
        with pytest.raises(RuntimeError, match="has not loaded ISA-L"):
            require_isal(without.pid)
    if not isinstance(kernels.chosen(), kernels.NumpyKernel):
        with pytest.raises(RuntimeError, match="has loaded ISA-L"):
            require_isal(os.getpid(), expected=False)


def test_the_table_of_erasure_coding_compares_rates_and_memory() -> None:
    theirs = figures(rebuild_java=50, rebuild_large=200)
    ours = figures(rebuild_java=200, rebuild_large=80)
    table = run.report_of("erasure-coding", theirs, ours)
    assert "Java coder | 50.0 MB/s | 200 MB/s | 4.00× |" in table
    assert "768 MiB | 200 MiB | 80.0 MiB | 2.50× |" in table


def test_only_the_chosen_rows_are_printed() -> None:
    side, mode = figures(put=10, memory=500), replace(run.FULL, rows=frozenset({"put"}))
    table = run.report_of("cluster", side, side, mode=mode)
    assert "10.0 /s" in table
    assert "500 MiB" not in table


def test_a_regression_is_a_lower_ratio_not_a_slower_machine() -> None:
    stored = baseline.ratios(figures(stat=100, load=4), figures(stat=400, load=1))
    theirs = figures(stat=10, load=40)
    assert baseline.regressions(stored, theirs, figures(stat=35, load=10)) == []
    assert baseline.regressions(stored, theirs, figures(load=20)) == [
        "stat: 4.0× before, not measured",
        "load: 4.0× before, 2.0× now",
    ]


def test_an_update_replaces_only_the_named_part(tmp_path: Path) -> None:
    page = tmp_path / "page"
    rest = "<!-- end a -->\nText.\n<!-- begin ab -->\nkept\n<!-- end ab -->\n"
    page.write_text(f"# Title\n<!-- begin a -->\nold\n{rest}")
    expected = f"# Title\n<!-- begin a -->\n\nnew\n\n{rest}"
    pages.update(page, {"a": "new"})
    assert page.read_text() == expected
    with pytest.raises(ValueError, match="begin b"):
        pages.update(page, {"a": "newer", "b": "new"})
    assert page.read_text() == expected


def test_each_generated_part_of_the_pages_has_exactly_one_writer(tmp_path: Path) -> None:
    writers = {
        pages.BENCHMARKS: [
            *MainTable(Figures(), Figures()).parts(""),
            *(one.PART for one in (outages, first_file, python_clients, restore, s3)),
        ],
        pages.README: ["headline"],
        pages.SCALE: [dense.PART, warehouse.PART],
    }
    for page, names in writers.items():
        assert sorted(re.findall(r"<!-- begin (\S+) -->", page.read_text())) == sorted(names)
        pages.update(Path(shutil.copy(page, tmp_path)), dict.fromkeys(names, "table"))


@pytest.mark.soak
def test_all_tables_come_from_one_processor_and_those_of_the_daemons_from_one_commit() -> None:
    """This must hold for a release. Between releases, single tables are measured again.

    The clients for Python all use one cluster, so their table may have its own commit."""
    text = " ".join((pages.BENCHMARKS.read_text() + pages.SCALE.read_text()).split())
    facts = re.compile(r"Measured on \S+ on (.*?\))(?::| with).*?\b([0-9a-f]{7})")
    found = facts.findall(text)
    assert len(found) == text.count("Measured on")
    assert len({processor for processor, _ in found}) == 1
    before, _, after = re.split(f"<!-- (?:begin|end) {python_clients.PART} -->", text)
    assert len(set(facts.findall(before + after))) == 1


def test_a_development_environment_may_not_write_the_pages(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "argv", ["bench"])
    with pytest.raises(SystemExit, match="only figures of a plain `pip install"):
        run.main()


def test_the_benchmarks_import_no_development_tool() -> None:
    """They run in an environment that has only hdfsd and its dependencies."""
    subprocess.run([sys.executable, "-c", IMPORT_ALL], cwd=ROOT, check=True)


def test_a_row_shows_the_better_lock_mode_unless_one_has_failed() -> None:
    rate, gap = Row("row", "", "/s", more_is_better=True), Row("row", "", "s")
    modes, shown = {"low": Figures(), "high": Figures()}, Figures()
    modes["low"].add("row", 1, p99_ms=7)
    modes["high"].add("row", 2, p99_ms=9)
    modes["high"].add("other", 3, p99_ms=4)
    assert (best_of(rate, modes), best_of(gap, modes)) == ("high", "low")
    shown.take_row("row", modes["high"])
    assert shown == Figures({"row": [2]}, {("row", "p99_ms"): [9]})
    modes["low"].fail("row", "refused")
    assert best_of(rate, modes) == "low"
