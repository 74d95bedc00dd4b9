"""Adapter. `make swaps`: swaps real daemons between Hadoop, the last release and today's code.

Each seed runs in a process and a mount namespace of its own, so this needs root. A failing seed
keeps its directory, with the file `steps` and the logs and data of all daemons. The same seed takes
the same steps, but their timing differs.
"""

from __future__ import annotations

import argparse
import json
import math
import os
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.interop.hadoop import ROOT, Hadoop, jars
from tests.interop.java_shell import SUPERUSER
from tests.interop.swaps.checks import Fault
from tests.interop.swaps.driver import Operator
from tests.interop.swaps.plan import LAST, TODAY, Plan
from tests.support.real.releases import LAST_RELEASE, release_environment


def _options(arguments: Sequence[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("--seed", type=int, default=0, help="the first seed")
    add("--seeds", type=int, default=1, help="the number of consecutive seeds")
    add("--seconds", type=float, default=math.inf, help="begin no seed after this time")
    add("--jobs", type=int, default=1 + (os.cpu_count() or 1), help="seeds that run side by side")
    add("--commit", help="test this commit instead of today's code")
    add("--lib", type=Path, default=jars(), help="the directory of Hadoop's jars")
    add("--inside", nargs=2, help=argparse.SUPPRESS)
    options = parser.parse_args(arguments)
    if not options.lib:
        parser.error("Hadoop's jars are missing: run make interop-setup")
    return options


def _play(seed: int, lib: Path, directory: Path, releases: Mapping[str, str]) -> int:
    """Runs one seed in this process, and prints its result."""
    plan = Plan(seed)
    operator = Operator(Hadoop(lib, directory), plan, releases)
    with open(directory / "steps", "w", buffering=1) as steps:
        print(plan.settings, file=steps)
        try:
            operator.play(lambda line: print(time.strftime("%T"), line, file=steps))
        except Fault as fault:
            print(f"FAULT: {fault}", *fault.__notes__)
            print(fault.evidence[-700:].strip())
            return 1
    print(f"holds for {len(plan.steps)} steps", *operator.excused, sep="\n    excused: ")
    return 0


def _holds(seed: int, lib: Path, root: Path, releases: Mapping[str, str]) -> bool:
    """Runs one seed in a new process."""
    directory = root / str(seed)
    directory.mkdir()
    command = ["setpriv", "--pdeathsig", "KILL", "unshare", "--mount", sys.executable, "-m"]
    command += [__spec__.name, f"--seed={seed}", f"--lib={lib}"]
    command += ["--inside", str(directory), json.dumps(releases)]
    began_s = time.monotonic()
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    said = done.stdout + (f"{done.stderr}See {directory}" if done.returncode else "")
    print(f"seed {seed} ({time.monotonic() - began_s:.0f} s) {said.strip()}", flush=True)
    if not done.returncode:
        shutil.rmtree(directory)
    return not done.returncode


def _unpacked(commit: str, root: Path) -> str:
    """Returns the PYTHONPATH of a commit. Two names of one commit get the same path."""
    parse = ["git", "-C", str(ROOT), "rev-parse", "--verify", f"{commit}^{{commit}}"]
    source = root / subprocess.check_output(parse, text=True).strip()
    if not source.exists():
        source.mkdir()
        release_environment(commit, source)
    return str(source / "src")


def main(arguments: Sequence[str]) -> int:
    options = _options(arguments)
    lib = options.lib.resolve()
    if options.inside:
        return _play(options.seed, lib, Path(options.inside[0]), json.loads(options.inside[1]))
    os.environ.update(HADOOP_USER_NAME=SUPERUSER, HDFSD_CODE_DIR="off")
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
    root, end_s = Path(tempfile.mkdtemp(prefix="hdfsd-swaps-")), time.monotonic() + options.seconds
    commits = {LAST: LAST_RELEASE, TODAY: options.commit}
    releases = {code: _unpacked(commit, root) for code, commit in commits.items() if commit}

    def result_of(seed: int) -> bool | None:
        is_late = seed != options.seed and time.monotonic() > end_s
        return None if is_late else _holds(seed, lib, root, releases)

    with ThreadPoolExecutor(options.jobs) as pool:
        seeds = range(options.seed, options.seed + options.seeds)
        results = [result for result in pool.map(result_of, seeds) if result is not None]
    times = os.times()
    each_s = (times.children_user + times.children_system) / len(results)
    print(f"{sum(results)} of {len(results)} seeds hold, from {options.seed} on")
    print(f"A seed took {each_s:.0f} s of processor time.")
    if all(results):
        shutil.rmtree(root)
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
