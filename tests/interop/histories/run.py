"""Adapter. `make histories`: checks random histories of Hadoop, and counts what was tolerated."""

from __future__ import annotations

import argparse
import math
import sys
import time
from collections import Counter, defaultdict
from collections.abc import Sequence
from contextlib import nullcontext
from pathlib import Path

from tests.interop.hadoop import jars
from tests.interop.histories.checks import check
from tests.interop.histories.recording import STARTS, History, Oracle, running_oracle


def reduced(history: History, oracle: Oracle, kind: str) -> History:
    """Removes steps as long as a fault contains the text `kind`."""
    starts = tuple(start for start in STARTS if kind.startswith(start)) or STARTS
    directory = history.directory.with_name(f"{history.seed}-reduced")
    steps, size = history.steps, len(history.steps)
    while size > 1:
        size = math.ceil(min(size, len(steps)) / 3)
        for end in range(len(steps), 0, -size):
            fewer = steps[: max(0, end - size)] + steps[end:]
            tried = oracle.record(directory, history.seed, fewer, starts)
            verdict = check(tried, oracle if "Hadoop" in kind else None, starts)
            if any(kind in fault for fault in verdict.faults):
                steps = fewer
    return oracle.record(directory, history.seed, steps)


def _options(arguments: Sequence[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("--seed", type=int, nargs="+", default=[0], help="the first seed, or several")
    add("--seeds", type=int, default=1, help="the number of consecutive seeds")
    add("--seconds", type=float, default=math.inf, help="begin no seed after this time")
    add("--lib", type=Path, default=jars(), help="the directory of Hadoop's jars")
    add("--corpus", type=Path, help="keep the histories here, and reuse those that exist")
    add("--offline", action="store_true", help="check the corpus without Java")
    add("--start", choices=STARTS, nargs="+", default=STARTS)
    add("--steps", action="store_true", help="print the steps and all faults")
    add("--reduce", metavar="FAULT", help="shorten the history while a fault has this text")
    options = parser.parse_args(arguments)
    if options.offline and (options.reduce or not options.corpus):
        parser.error("--offline needs --corpus, and is not valid with --reduce")
    if not options.offline and not options.lib:
        parser.error("Hadoop's jars are missing: run make interop-setup")
    return options


def _history(options: argparse.Namespace, oracle: Oracle | None, seed: int) -> History:
    if oracle is None:
        return History.read(options.corpus / str(seed))
    directory = options.corpus / str(seed) if options.corpus else oracle.root / "history"
    is_kept = (directory / "history.json").exists()
    history = History.read(directory) if is_kept else oracle.record(directory, seed)
    if options.reduce:
        history = reduced(history, oracle, options.reduce)
    if options.corpus and (options.reduce or not is_kept):
        history.write()
    return history


def main(arguments: Sequence[str]) -> int:
    options = _options(arguments)
    end_s, count, passed = time.monotonic() + options.seconds, 0, 0
    notes: Counter[str] = Counter()
    kinds: dict[str, dict[int, str]] = defaultdict(dict)
    with nullcontext() if options.offline else running_oracle(options.lib.resolve()) as oracle:
        for seed in (first + n for first in options.seed for n in range(options.seeds)):
            history = _history(options, oracle, seed)
            verdict = check(history, oracle, tuple(options.start))
            if options.steps or options.reduce:
                for step, result in zip(history.steps, history.results, strict=True):
                    print(f"{step}  # {result.splitlines()[0]}" if result else step)
                print(*verdict.faults, sep="\n")
            notes.update(verdict.notes)
            for fault in verdict.faults:
                kind, _, details = fault.partition(": ")
                kinds[kind].setdefault(seed, details)
            count, passed = count + 1, passed + (not verdict.faults)
            if time.monotonic() > end_s:
                break
    for note, seeds in sorted(notes.items()):
        print(f"{seeds:6} {note}")
    for kind, found in sorted(kinds.items()):
        print(f"FAULT {kind}: {len(found)} seeds:", *list(found)[:12])
        print(f"    {next(iter(found.values()))[:300]}")
    print(f"{passed} of {count} seeds hold, from {options.seed[0]} on")
    return 0 if passed == count else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
