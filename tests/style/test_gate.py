"""The gate leaves out no test unnoticed, and counts the processor time of child processes."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from collections import Counter
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]


def output_of(*command: object, cwd: Path = ROOT, **variables: str) -> str:
    env = {"PATH": os.environ["PATH"], "PYTHONPATH": str(ROOT), **variables}
    words = list(map(str, command))
    done = subprocess.run(words, cwd=cwd, env=env, capture_output=True, text=True, check=False)
    return done.stdout


def test_each_file_of_tests_is_in_exactly_one_job() -> None:
    commands = output_of("make", "--dry-run", "--assume-old=test-python-cluster", "gate-tests")
    found = [*ROOT.glob("tests/**/test_*.py"), *ROOT.glob("bench/tests/**/test_*.py")]
    wanted = [str(path.relative_to(ROOT)) for path in found if path.parent != ROOT / "tests/apps"]
    assert Counter(re.findall(r"\S+/test_\w+\.py", commands)) == Counter(wanted)


@pytest.mark.parametrize(
    ("ci", "result"), [("true", "1 failed, 1 skipped, 2 errors"), ("", "4 skipped")]
)
def test_an_unexpected_skip_fails_in_ci(tmp_path: Path, ci: str, result: str) -> None:
    (tmp_path / "test_module.py").write_text("import pytest\npytest.importorskip('no_such')\n")
    (tmp_path / "test_each.py").write_text(
        "import pytest\n"
        "def test_expected(): pytest.skip('this run is without the extension')\n"
        "def test_called(): pytest.skip('no commit here')\n"
        "@pytest.mark.skipif(True, reason='no root')\n"
        "def test_marked(): pass\n"
    )
    options = ("-p", "tests.support.skips", "--continue-on-collection-errors")
    assert result in output_of(sys.executable, "-m", "pytest", *options, cwd=tmp_path, CI=ci)


def test_the_reason_of_a_fixture_for_skips_is_named_once(tmp_path: Path) -> None:
    (tmp_path / "test_each.py").write_text(
        "import pytest\n"
        "@pytest.fixture\n"
        "def extension(): pytest.skip('no Rust')\n"
        "def test_first(extension): pass\n"
        "def test_second(extension): pass\n"
    )
    options = ("-p", "tests.support.skips", "-ra")
    printed = output_of(sys.executable, "-m", "pytest", *options, cwd=tmp_path, CI="")
    assert re.findall(r"SKIPPED \[(\d+)].*no Rust", printed) == ["2"]


def test_a_folder_gets_the_time_of_its_child_processes(tmp_path: Path) -> None:
    child = [sys.executable, "-c", "import time\nwhile time.process_time() < 0.5: pass"]
    for folder, body in ("first", "pass"), ("second", f"subprocess.run({child})"):
        (tmp_path / folder).mkdir()
        text = f"import subprocess\ndef test_it(): {body}\n"
        (tmp_path / folder / f"test_{folder}.py").write_text(text)
    options = ("-p", "tests.support.cpu_times", "--junitxml=report")
    output_of(sys.executable, "-m", "pytest", *options, cwd=tmp_path)
    printed = output_of(sys.executable, "scripts/slowest_tests.py", tmp_path / "report")
    [seconds] = re.findall(r"(\S+) s  second\n", printed)
    assert float(seconds) >= 0.4
