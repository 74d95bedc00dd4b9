"""Adapter. Draws mutants, prints those that the tests miss, and fails below 90 % noticed.

    python -m tests.mutants.run --seed 1 --count 200 [--only quorum] [--at tally.py:40]

The tests first run on a clean copy of the checkout, where they must pass. Each mutant then gets
the tests of its area that have reached its statement. An endless loop counts as noticed. An
endless wait does not, because a busy machine looks the same; the other files of tests then decide.
"""

from __future__ import annotations

import argparse
import difflib
import json
import multiprocessing
import random
import re
import shutil
import signal
import sys
import tempfile
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from itertools import islice
from pathlib import Path

import coverage
import pytest

from tests.mutants import trials
from tests.mutants.areas import AREAS
from tests.mutants.mutations import Mutant, mutants_of

ROOT = Path(__file__).resolve().parents[2]
REQUIRED_PERCENT = 90
NOTICED = (
    pytest.ExitCode.TESTS_FAILED,
    pytest.ExitCode.INTERRUPTED,
    pytest.ExitCode.USAGE_ERROR,
    -signal.SIGPROF,
)
"""pytest ends with the second or third status if a test file or conftest.py can't be imported."""


def copy_checkout(copy: Path) -> None:
    for folder in ("src", "simulator", "tests"):
        shutil.copytree(ROOT / folder, copy / folder, symlinks=True)
    shutil.copy(ROOT / "pyproject.toml", copy)


def files_of(root: Path, folder: str, patterns: str) -> list[str]:
    found: set[str] = set()
    for pattern in patterns.split():
        if not (paths := list(root.glob(f"{folder}/{pattern}.py"))):
            sys.exit(f"No file matches {folder}/{pattern}.py: update tests/mutants/areas.py")
        found.update(str(path.relative_to(root)) for path in paths)
    return sorted(found)


def draw(copy: Path, mutants: list[Mutant], seed: int) -> Iterator[Mutant]:
    """Yields the mutants that compile, in a random order."""
    dice, seen = random.Random(seed), set[Mutant]()
    while len(seen) < len(mutants):
        if (mutant := dice.choice(mutants)) not in seen:
            seen.add(mutant)
            if mutant.is_valid_in((copy / mutant.module).read_text()):
                yield mutant


def covering_tests(copy: Path, mutant: Mutant, files: list[str]) -> dict[str, float]:
    """Returns tests with their CPU times: first the module's own, then the cheapest."""
    costs = json.loads((copy / "costs.json").read_text())
    path = copy / mutant.module
    data = coverage.CoverageData(str(copy / ".coverage"))
    data.read()
    by_line = data.contexts_by_lineno(str(path))
    tests = {test for line in mutant.lines_in(path.read_text()) for test in by_line.get(line, ())}
    own = f"/{path.parent.name}/test_{path.stem}"
    if "" in tests:  # The statement runs during the import, so it concerns the whole module.
        # Coverage can't show the users of a module that has no functions.
        users = set().union(*by_line.values()) - {""} or set(costs)
        tests = users | {test for test in costs if own in test}
    ordered = sorted(tests - {""}, key=lambda test: (own not in test, costs[test]))
    return {test: costs[test] for test in ordered if test.partition("::")[0] in files}


def try_mutant(copy: Path, mutant: Mutant, files: list[str]) -> str | None:
    """Returns the description of a survivor, or None if a test notices the mutant."""
    source = (copy / mutant.module).read_text()
    changed = mutant.applied_to(source)
    tests = covering_tests(copy, mutant, files)
    mutated = Path(tempfile.mkdtemp(dir=copy)) / Path(mutant.module).name
    mutated.write_text(changed)
    name = ".".join(Path(mutant.module).with_suffix("").parts[1:])
    left = tests
    while True:
        work = partial(trials.run_mutated, name, mutated, left)
        if (status := trials.in_fork(copy, mutated.with_suffix(".log"), work)) != -signal.SIGALRM:
            break
        waiting = mutated.with_suffix(".running").read_text()
        left = {test: cost for test, cost in left.items() if not test.startswith(waiting)}
    if status in NOTICED:
        return None
    why = f"has no verdict (status {status})" if status else f"survives {len(left)} tests"
    diff = list(difflib.unified_diff(source.splitlines(), changed.splitlines(), n=2))[3:]
    return "\n".join([f"{mutant.module}:{mutant.line} {why}", *diff, ""])


def measure(copy: Path, options: argparse.Namespace) -> bool:
    area_of = {
        mutant: area
        for area in options.only or AREAS
        for module in files_of(copy, "src/hdfsd", AREAS[area].modules)
        for mutant in mutants_of(module, (copy / module).read_text())
        if re.search(options.at, f"{module}:{mutant.line}")
    }
    sample = sorted(islice(draw(copy, sorted(area_of), options.seed), options.count))
    if not (count := len(sample)):
        sys.exit("No mutant matches these options")
    print(f"Seed {options.seed} draws {count} of {len(area_of)} mutants")
    drawn = Counter(area_of[mutant] for mutant in sample)
    files = {area: options.tests or files_of(copy, "tests", AREAS[area].tests) for area in drawn}
    trials.import_libraries()
    modules = sorted({mutant.module for mutant in sample})
    clean = partial(trials.run_clean, sorted(set().union(*files.values())), modules)
    if trials.in_fork(copy, copy / "clean.log", clean):
        sys.exit(f"{(copy / 'clean.log').read_text()}\nThe tests fail without a mutant")
    noticed: Counter[str] = Counter()
    with ProcessPoolExecutor(options.jobs, multiprocessing.get_context("fork")) as pool:
        results = pool.map(partial(try_mutant, copy), sample, [files[area_of[m]] for m in sample])
        for mutant, survivor in zip(sample, results):
            if survivor:
                print(survivor, flush=True)
            else:
                noticed[area_of[mutant]] += 1
    for area in sorted(drawn):
        print(f"{area}: {noticed[area]} of {drawn[area]}")
    percent = 100 * noticed.total() / count
    print(f"The tests notice {noticed.total()} of {count} mutants ({percent:.1f} %)")
    return percent >= REQUIRED_PERCENT


def main() -> int:
    parser = argparse.ArgumentParser(description="Measures the tests by the mutants they notice.")
    parser.add_argument("--seed", type=int, default=random.randrange(10**9), help="default: fresh")
    parser.add_argument("--count", type=int, default=200)
    parser.add_argument("--only", action="append", choices=AREAS, help="may be repeated")
    parser.add_argument("--at", default="", metavar="REGEX", help="draws only at such a FILE:LINE")
    parser.add_argument("--tests", nargs="+", metavar="FILE", help="replaces the areas' tests")
    parser.add_argument("--jobs", type=int, default=1, help="the number of processes")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="hdfsd-mutants-") as folder:
        copy = Path(folder).resolve()
        copy_checkout(copy)
        return 0 if measure(copy, options) else 1


if __name__ == "__main__":
    sys.exit(main())
