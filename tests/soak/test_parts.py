"""The release check runs what the gate leaves out, and its table forgets no failure."""

from __future__ import annotations

import os
import re
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

from simulator.command import WORLDS
from tests.soak import parts

ROOT = Path(__file__).parents[2]
TABLE = Path("table.tsv")
RECORDER = (sys.executable, parts.__file__, str(TABLE))
PART = "one tests/one"


def commands_of(*arguments: str) -> str:
    command = ["make", "--dry-run", *arguments]
    printed = subprocess.check_output(
        command, cwd=ROOT, env={"PATH": os.environ["PATH"]}, text=True
    )
    return printed.replace("\\\n", "")


def test_every_test_that_the_gate_leaves_out_is_in_a_part() -> None:
    calls = re.findall(r"--run make (.*)", commands_of("release-check"))
    assert set(re.findall(r"--world ([\w-]+)", " ".join(calls))) == set(WORLDS)
    commands = commands_of(*(shlex.split(call)[0] for call in calls))
    selected = {
        (marker, ROOT / word)
        for marker, words in re.findall(r'-m pytest .* -m "?(\w+)(.*)', commands)
        for word in words.split()
    }
    (left_out,) = re.findall(r"IN_GATE := not \((.*)\)", (ROOT / "tests/gate.mk").read_text())
    marks = re.compile(rf"mark\.({left_out.replace(' or ', '|')})\b")
    # Helpers are included, because make would not find the tests that a helper marks.
    files = {*ROOT.glob("tests/**/*.py"), *ROOT.glob("bench/tests/**/*.py")}
    for file in files - {ROOT / "tests/conftest.py", ROOT / "tests/soak/seeds.py"}:
        markers = set(marks.findall(text := file.read_text()))
        if re.search(r"\bfind_bug\(", text):
            markers.add("planted")
        if re.search(r"\bsoak_after\(", text):
            markers.add("soak")
        for marker in markers:
            assert {(marker, file), (marker, file.parent)} & selected
    for file in ROOT.glob("tests/apps/test_*.py"):
        assert re.search(r"pytestmark = .*mark\.apps", file.read_text()), file


@pytest.fixture
def checkout(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    subprocess.run(["git", "init", "-q"], check=True)
    for folder in "src", "tests/one", "tests/support":
        Path(folder).mkdir(parents=True)
    Path("tests/one/test_it.py").write_text("from tests.support import used\n")
    TABLE.touch()


def run(script: str) -> None:
    subprocess.run([*RECORDER, PART, "--run", "sh", "-c", script], check=False)


def status() -> tuple[int, str]:
    done = subprocess.run([*RECORDER, PART], capture_output=True, text=True, check=False)
    return done.returncode, re.findall(r"one +([a-z ]*[a-z])", done.stdout)[0]


@pytest.mark.usefixtures("checkout")
@pytest.mark.parametrize(
    ("changed", "older"),
    [("src/new.py", "on an older product"), ("tests/support/used.py", "with older tests")],
)
def test_a_failure_stays_until_a_change_and_keeps_its_seed(changed: str, older: str) -> None:
    run("echo {seed} >seed; false")
    Path("tests/support/unused.py").touch()
    run("true")
    assert status() == (1, "failed")
    Path(changed).touch()
    run('[ {seed} = "$(cat seed)" ] && [ "$CI" = true ]')
    assert status() == (0, "passed")
    Path(changed).write_text("pass\n")
    assert status() == (1, f"passed {older}")
    run('[ {seed} != "$(cat seed)" ]')
    assert status() == (0, "passed")


@pytest.mark.usefixtures("checkout")
@pytest.mark.parametrize("script", ["kill -INT $PPID; false", "kill $PPID", "kill $$"])
def test_an_interrupted_part_records_nothing(script: str) -> None:
    run(script)
    assert status() == (1, "missing")


@pytest.mark.usefixtures("checkout")
def test_parts_that_end_together_are_all_recorded() -> None:
    running = [subprocess.Popen([*RECORDER, name, "--run", "true"]) for name in "abc"]
    assert [process.wait() for process in running] == [0, 0, 0]
    assert list(parts.read(TABLE)) == ["a", "b", "c"]
