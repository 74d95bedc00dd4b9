"""Measures which code the random campaigns and the simulator's worlds reach by themselves.

    python -m tests.campaigns.measure --parts images cluster --packages namenode.image --seeds 5

It fails if a package is below the goal, if a batch module has a line that was never run, or if a
seed fails. A batch module is one that imports numpy. Each part runs a fixed number of seeds, so a
slow machine takes longer but measures as much.
"""

from __future__ import annotations

import argparse
import logging
import multiprocessing
import os
import re
import shutil
import sys
import warnings
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from coverage import Coverage

# Nothing of hdfsd may be imported here: the lines that an import runs would count as missed.
from tests.campaigns.run import CAMPAIGNS, failure_of

ROOT = Path(__file__).resolve().parents[2]
SOURCE = ROOT / "src" / "hdfsd"
PACKAGES = tuple(f"namenode.{one}" for one in ("namespace", "blocks", "image", "standby", "state"))
GOAL_PERCENT = 95
WORLDS = (
    "blocks",
    "pipelines",
    "cluster",
    "machines",
    "roles",
    "cluster-members",
    "dns",
    "repeats",
    "strangers",
)
"""The simulator's worlds that have NameNodes."""
SEEDS = {"calls": 240, "images": 400, "replicas": 200} | dict.fromkeys(WORLDS, 12)
"""The number of seeds of each part. The longest parts come first, so that they start first."""
_IMPORTS_NUMPY = re.compile(r"^\s*(import|from) numpy\b", re.MULTILINE)


@dataclass(frozen=True, slots=True)
class Reached:
    """The coverage of one package."""

    branches: int
    missed_branches: int
    missed_batch_lines: dict[Path, list[int]]

    @property
    def percent(self) -> float:
        return 100 * (self.branches - self.missed_branches) / self.branches

    @property
    def is_enough(self) -> bool:
        return self.percent >= GOAL_PERCENT and not self.missed_batch_lines


def new_coverage(data_file: Path, directories: Iterable[Path]) -> Coverage:
    coverage = Coverage(
        data_file=data_file,
        branch=True,
        concurrency=["greenlet", "thread"],
        include=[f"{directory}/*" for directory in directories],
        config_file=False,
    )
    # No comment in the source can exempt a line or a branch.
    coverage.set_option("report:exclude_lines", [r"if TYPE_CHECKING:", r"(^|:)\s*\.\.\.$"])
    coverage.set_option("report:partial_branches", [r"if TYPE_CHECKING:"])
    return coverage


def reached_in(directory: Path, coverage: Coverage) -> Reached:
    """Sums up all modules of a directory, including those that were never imported."""
    branches, missed_branches, missed_lines = 0, 0, {}
    for module in sorted(directory.rglob("*.py")):
        for exits, taken in coverage.branch_stats(str(module)).values():
            branches += exits
            missed_branches += exits - taken
        if _IMPORTS_NUMPY.search(module.read_text()):
            if lines := coverage.analysis2(str(module))[3]:
                missed_lines[module] = lines
    return Reached(branches, missed_branches, missed_lines)


def _directory_of(package: str) -> Path:
    return SOURCE.joinpath(*package.split("."))


def _failure_in_world(world: str, seed: int) -> str:
    from simulator import command as sim

    logging.disable(logging.CRITICAL)
    warnings.filterwarnings("ignore", message="coroutine .* was never awaited")
    failure = sim.WORLDS[world](seed).failure
    return f"seed {seed}: {failure}" if failure else ""


def _run_part(asked: argparse.Namespace, part: str) -> bool:
    """Runs a part in a process of its own. Returns whether all of its seeds have passed."""
    seeds = range(asked.seed, asked.seed + (asked.seeds or SEEDS[part]))
    run: Callable[[str, int], str] = failure_of if part in CAMPAIGNS else _failure_in_world
    coverage = new_coverage(asked.data / f"part.{part}", map(_directory_of, PACKAGES))
    failed = 0
    with coverage.collect():
        for seed in seeds:
            if failure := run(part, seed):
                failed += 1
                print(f"{part}: {failure}", flush=True)
    coverage.save()
    print(f"{part}: {len(seeds)} seeds from {asked.seed} on, {failed} failed", flush=True)
    return not failed


def _report(packages: Sequence[str], data: Path) -> bool:
    """Prints the coverage, and returns whether it is enough."""
    coverage = new_coverage(data / "all", map(_directory_of, PACKAGES))
    coverage.combine([str(path) for path in data.glob("part.*")], keep=True)
    coverage.save()
    results = {package: reached_in(_directory_of(package), coverage) for package in packages}
    print(f"\n{'package':16}{'branches':>9}{'missed':>8}{'reached':>9}  missed batch lines")
    for package, one in results.items():
        lines = sum(map(len, one.missed_batch_lines.values()))
        figures = f"{one.branches:9}{one.missed_branches:8}{one.percent:7.1f} %{lines:7}"
        print(f"{package:16}{figures}{'' if one.is_enough else '  TOO LITTLE'}")
    for one in results.values():
        for module, numbers in one.missed_batch_lines.items():
            print(f"{module.relative_to(ROOT)}: {', '.join(map(str, numbers))}")
    print(f"To list all that was missed: python -m coverage report -m --data-file {data / 'all'}")
    return all(one.is_enough for one in results.values())


def main(arguments: Sequence[str]) -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--parts", nargs="+", choices=list(SEEDS), default=list(SEEDS))
    parser.add_argument("--packages", nargs="+", choices=PACKAGES, default=PACKAGES)
    parser.add_argument("--seeds", type=int, help="another number of seeds for each part")
    parser.add_argument("--seed", type=int, default=0, help="the first seed of each part")
    parser.add_argument("--jobs", type=int, default=os.cpu_count(), help="the number of processes")
    parser.set_defaults(data=ROOT / "build" / "campaign-coverage")
    asked = parser.parse_args(arguments)
    shutil.rmtree(asked.data, ignore_errors=True)
    asked.data.mkdir(parents=True)
    with multiprocessing.get_context("spawn").Pool(asked.jobs, maxtasksperchild=1) as pool:
        passed = pool.map(partial(_run_part, asked), asked.parts, chunksize=1)
    return 0 if _report(asked.packages, asked.data) and all(passed) else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
