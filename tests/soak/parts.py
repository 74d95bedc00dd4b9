"""Adapter. Runs a part of `make release-check` and records its result, or prints the results.

tests/release.mk defines the parts. It passes each as one argument: the part's name, followed by the
files and folders of its tests.
"""

from __future__ import annotations

import argparse
import fcntl
import hashlib
import os
import random
import re
import signal
import subprocess
import sys
import time
from collections.abc import Iterable, Sequence
from functools import cache
from pathlib import Path
from typing import NamedTuple

PRODUCT = (
    *("src", "native", "proto", "junit", "examples", "monitoring", "packaging", "container"),
    "simulator",
    *("Dockerfile", "compose.yaml", "hatch_build.py", "pyproject.toml", "requirements.lock"),
)
RENEWED = Path("tests/sim/finding_seeds.tsv")
"""The check itself rewrites this file, so no hash covers it."""
LOGS = Path("build/release")
_MODULES = re.compile(r"\b((?:tests|bench)(?:\.\w+)+)(?: import (\([^)]*\)|.*))?")


class Row(NamedTuple):
    part: str
    result: str = "missing"
    product: str = ""
    tests: str = ""
    seed: str = ""
    seconds: str = ""


def files_in(paths: Sequence[str]) -> set[Path]:
    """Returns the files that Git does not ignore, including uncommitted ones."""
    command = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", "--", *paths]
    names = subprocess.check_output(command, text=True).split("\0") if paths else []
    return {path for path in map(Path, names) if path.is_file()} - {RENEWED}


@cache
def helpers_of(file: Path) -> set[Path]:
    """Returns the modules of tests and benchmarks that a file names, and a test's fixtures."""
    if file.suffix != ".py":
        return set()
    found = {folder / "conftest.py" for folder in file.parents if file.name.startswith("test_")}
    for module, names in _MODULES.findall(file.read_text()):
        path = Path(*module.split("."))
        found |= {Path(f"{path}.py"), *(path / f"{name}.py" for name in re.findall(r"\w+", names))}
    return set(filter(Path.is_file, found))


def hash_of(files: Iterable[Path]) -> str:
    digest = hashlib.sha256()
    for file in sorted(files):
        digest.update(bytes(file) + hashlib.sha256(file.read_bytes()).digest())
    return digest.hexdigest()[:12]


def hash_of_tests(paths: Sequence[str]) -> str:
    files = files_in(paths)
    while helpers := {helper for file in files for helper in helpers_of(file)} - files:
        files |= helpers
    return hash_of(files)


def read(table: Path) -> dict[str, Row]:
    rows = (Row(*line.split()) for line in table.read_text().splitlines()[1:] if line)
    return {row.part: row for row in rows}


def record(table: Path, row: Row) -> None:
    """Replaces the table atomically. The lock is on its folder, because the file is replaced."""
    folder = os.open(table.parent, os.O_RDONLY)
    try:
        fcntl.flock(folder, fcntl.LOCK_EX)
        rows = [Row._fields, *sorted((read(table) | {row.part: row}).values())]
        new = table.with_suffix(".new")
        new.write_text("".join("\t".join(one) + "\n" for one in rows))
        new.replace(table)
    finally:
        os.close(folder)


def execute(command: Sequence[str], log: Path) -> bool:
    """Returns whether the command has passed. Exits if a signal has interrupted it."""
    signals: list[int] = []
    for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        # A run under nohup must still ignore SIGHUP.
        if number != signal.SIGHUP or signal.getsignal(number) != signal.SIG_IGN:
            signal.signal(number, lambda received, _: signals.append(received))
    log.parent.mkdir(parents=True, exist_ok=True)
    # The options of the outer make, such as -j and -i, must not apply to the part.
    env = os.environ | {"CI": "true", "MAKEFLAGS": ""}
    with log.open("wb") as out:
        child = subprocess.Popen(
            command, stdin=subprocess.DEVNULL, stdout=out, stderr=out, env=env, process_group=0
        )
    while child.poll() is None:
        if signals:
            # pytest stops its clusters after SIGINT, but not after the other signals.
            os.killpg(child.pid, signal.SIGINT)
            break
        time.sleep(0.1)
    code = child.wait()
    if signals or code < 0:
        sys.exit(f"{log}: interrupted, so no result is recorded")
    return code == 0


def run(table: Path, part: str, command: Sequence[str]) -> None:
    """Runs a part unless the table has its result for today's product and tests."""
    name, *paths = part.split()
    hashes = hash_of(files_in(PRODUCT)), hash_of_tests(paths)
    last = read(table).get(name, Row(name))
    if (last.product, last.tests) == hashes:
        return
    seed = last.seed if last.result == "failed" else str(random.randrange(10**6, 10**9))
    command = [word.replace("{seed}", seed) for word in command]
    log, began_s = LOGS / f"{name.replace('/', '-')}.log", time.monotonic()
    print(f"{name}: started with seed {seed}; its output is in {log}", flush=True)
    result = "passed" if execute(command, log) else "failed"
    seconds = f"{time.monotonic() - began_s:.0f}"
    record(table, Row(name, result, *hashes, seed, seconds))
    print(f"{name}: {result} in {seconds} s")


def report(table: Path, parts: Sequence[str]) -> bool:
    """Prints the state of each part. Returns whether all have passed on today's code."""
    rows, product = read(table), hash_of(files_in(PRODUCT))
    passed = total_s = 0
    for name, *paths in map(str.split, parts):
        row = rows.get(name, Row(name))
        state = row.result
        if name in rows and row.product != product:
            state += " on an older product"
        elif name in rows and row.tests != hash_of_tests(paths):
            state += " with older tests"
        passed += state == "passed"
        total_s += int(row.seconds or 0)
        print(f"{name:36} {state}" + (f" (seed {row.seed}, {row.seconds} s)" if row.seed else ""))
    print(f"{passed} of {len(parts)} parts have passed on product {product}.")
    print(f"The recorded times add up to {total_s / 60:.0f} minutes.")
    return passed == len(parts)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("table", type=Path)
    parser.add_argument("parts", nargs="+")
    parser.add_argument(
        "--run", nargs=argparse.REMAINDER, help="the command of one part; it may contain {seed}"
    )
    options = parser.parse_args()
    if options.run:
        run(options.table, options.parts[0], options.run)
        return 0
    return 0 if report(options.table, options.parts) else 1


if __name__ == "__main__":
    sys.exit(main())
