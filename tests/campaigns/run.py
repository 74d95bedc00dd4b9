"""Runs seeds of the random campaigns, which call a NameNode's cores and handlers directly.

    python -m tests.campaigns.run calls --seed 1000 --seeds 200

Each campaign is a package here whose module `seeds` has a function `run_seed`, which raises an
exception if it finds a fault. A single seed prints its traceback.
"""

from __future__ import annotations

import argparse
import logging
import os
import sys
import time
import traceback
from collections.abc import Iterator
from functools import partial
from importlib import import_module
from multiprocessing import Pool
from pathlib import Path

CAMPAIGNS = sorted(path.parent.name for path in Path(__file__).parent.glob("*/seeds.py"))


def run_seed(campaign: str, seed: int) -> None:
    logging.disable(logging.CRITICAL)
    try:
        import_module(f"tests.campaigns.{campaign}.seeds").run_seed(seed)
    finally:
        logging.disable(logging.NOTSET)


def failure_of(campaign: str, seed: int) -> str:
    """Runs a seed. Returns a line that describes its failure, or "" if it has none."""
    try:
        run_seed(campaign, seed)
    except Exception as error:  # noqa: BLE001 (every exception is a finding)
        place = traceback.extract_tb(error.__traceback__)[-1]
        where = f"{Path(place.filename).name}:{place.lineno}"
        return f"seed {seed}: {type(error).__name__} at {where}: {error}"[:400].replace("\n", " ")
    return ""


def _failures(campaign: str, seeds: range, jobs: int) -> Iterator[str]:
    run = partial(failure_of, campaign)
    if jobs == 1:
        yield from map(run, seeds)
        return
    with Pool(jobs) as pool:
        yield from pool.imap(run, seeds)


def _run_seeds(campaign: str, seeds: range, seconds: float, jobs: int) -> bool:
    """Prints the seeds that fail, and returns whether all have passed."""
    end, ran, failed = time.monotonic() + seconds, 0, 0
    for failure in _failures(campaign, seeds, jobs):
        ran += 1
        if failure:
            failed += 1
            print(failure, flush=True)
        if time.monotonic() > end:
            break
    print(f"{campaign}: {ran} seeds from {seeds.start} on, {failed} failed", flush=True)
    if failed:
        print(f"To repeat one: python -m tests.campaigns.run {campaign} --seed N")
    return not failed


def main() -> int:
    parser = argparse.ArgumentParser(description="Runs seeds of the random campaigns.")
    parser.add_argument("campaign", nargs="?", choices=CAMPAIGNS, help="default: each in turn")
    parser.add_argument("--seed", type=int, default=0, help="the first seed")
    parser.add_argument("--seeds", type=int, default=1, help="the number of seeds")
    parser.add_argument("--seconds", type=float, default=float("inf"), help="stop after this time")
    parser.add_argument("--jobs", type=int, default=os.cpu_count(), help="the number of processes")
    asked = parser.parse_args()
    if asked.campaign and asked.seeds == 1:
        run_seed(asked.campaign, asked.seed)
        return 0
    chosen = [asked.campaign] if asked.campaign else CAMPAIGNS
    seeds = range(asked.seed, asked.seed + asked.seeds)
    passed = [_run_seeds(one, seeds, asked.seconds / len(chosen), asked.jobs) for one in chosen]
    return 0 if all(passed) else 1


if __name__ == "__main__":
    sys.exit(main())
