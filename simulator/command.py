"""Adapter. `python -m simulator`: runs seeds of the simulator, or prints the trace of one.

Worlds: `cluster` is NameNodes, controllers, JournalNodes and clients; `blocks` adds DataNodes,
writers and readers; `journal` is JournalNodes and competing writers only, whose seeds take a tenth
of the time; `directory` is the same with a file server instead of JournalNodes; `members` is the
same with changes of the set of JournalNodes, and `cluster-members` is `cluster` with such changes;
`machines` is `cluster` with lost machines, whose lock is taken before their session ends.
`dns` is `cluster` with a slow name service and with old addresses.
`majority` is `journal` with long time-outs and one JournalNode that never returns.
`old-copies` returns machines to earlier copies of their disks, without telling any daemon.
`pipelines` has open files under short faults, with minimal settings or those of `hdfsd init`.
`repeats` repeats every kind of change after a failover, when another client has undone it.
`roles` is an almost idle cluster with deposed NameNodes and late calls.
`strangers` puts daemons of another cluster and of a former journal at the cluster's addresses.
`ways-back` has an operator who rolls back, restores, bootstraps and brings back old files.
`--pairs` runs one scenario of the journal world with a fault at every call, and at every pair of
calls.
"""

from __future__ import annotations

import argparse
import gc
import logging
import multiprocessing
import random
import re
import sys
import time
import warnings
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from math import inf
from multiprocessing.pool import Pool

from simulator.blocks import seeds as block_seeds
from simulator.ports.loop import current_lane
from simulator.ports.world import SimWorld
from simulator.repeats import seeds as repeat_seeds
from simulator.seed_result import SeedResult
from simulator.worlds import (
    cluster_member_seeds,
    cluster_seeds,
    directory_seeds,
    dns_seeds,
    every_call,
    every_member_call,
    journal_seeds,
    machine_seeds,
    majority_seeds,
    member_seeds,
    name_seeds,
    old_copy_seeds,
    pipeline_seeds,
    role_seeds,
    stranger_seeds,
    way_back_seeds,
)

BRIEF_SEEDS_MIN = 1_000
WORLDS: dict[str, Callable[..., SeedResult]] = {
    "blocks": block_seeds.run_seed,
    "cluster": cluster_seeds.run_seed,
    "cluster-members": cluster_member_seeds.run_seed,
    "directory": directory_seeds.run_seed,
    "dns": dns_seeds.run_seed,
    "journal": journal_seeds.run_seed,
    "machines": machine_seeds.run_seed,
    "majority": majority_seeds.run_seed,
    "members": member_seeds.run_seed,
    "names": name_seeds.run_seed,
    "old-copies": old_copy_seeds.run_seed,
    "pipelines": pipeline_seeds.run_seed,
    "repeats": repeat_seeds.run_seed,
    "roles": role_seeds.run_seed,
    "strangers": stranger_seeds.run_seed,
    "ways-back": way_back_seeds.run_seed,
}
PAIRS = ("all", "kinds")


def main(arguments: Sequence[str]) -> int:
    """Runs the seeds or pairs of faults. Returns 0 if all invariants hold, and otherwise 1."""
    options = _parser().parse_args(list(arguments))
    if options.trace:
        return _print_trace(options.world, options.seed)
    seeds = range(options.seed, options.seed + options.seeds)
    work = [(options.world, seed) for seed in seeds]
    if len(seeds) == 1 and not options.pairs:
        _disable_logging()
        return _report(options.world, map(_run, work))
    with multiprocessing.Pool(options.jobs, initializer=_initialize) as pool:
        if options.pairs:
            return _pairs(pool, options)
        results = _within(options.seconds, pool.imap(_run, work, chunksize=4))
        return _report(options.world, results, every=_report_interval(len(seeds)))


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog="python -m simulator", description=__doc__.partition(". ")[2]
    )
    parser.add_argument(
        "--world", choices=sorted(WORLDS), default="cluster", help="what is simulated"
    )
    parser.add_argument(
        "--pairs",
        nargs="?",
        const="all",
        choices=PAIRS,
        help="a fault at every call, then at every pair; kinds: without equivalent pairs; with"
        " `--world members`, during a change of the JournalNodes",
    )
    parser.add_argument("--seed", type=int, default=0, help="the first seed")
    parser.add_argument("--seeds", type=int, default=1, help="number of seeds")
    parser.add_argument(
        "--seconds",
        type=float,
        default=inf,
        help="stop after this time; --pairs then runs in an order that --seed decides",
    )
    parser.add_argument("--jobs", type=int, default=2, help="number of processes")
    parser.add_argument("--trace", action="store_true", help="print every event of one seed")
    return parser


def _report_interval(count: int) -> int:
    """Returns how many seeds share one line of output: 1 for few seeds, otherwise
    BRIEF_SEEDS_MIN."""
    return 1 if count <= BRIEF_SEEDS_MIN else BRIEF_SEEDS_MIN


def _initialize() -> None:
    """Initializes a process of the pool."""
    # Imported objects are never garbage: collections between the runs need not scan them.
    gc.freeze()
    _disable_logging()


def _disable_logging() -> None:
    logging.disable(logging.CRITICAL)
    # This warning appears when a process is killed between creating a task and its first step.
    warnings.filterwarnings("ignore", message="coroutine .* was never awaited")


def _within[T](seconds: float, results: Iterable[T]) -> Iterator[T]:
    """Yields the results up to the first one that comes after this time."""
    end_s = time.monotonic() + seconds
    for result in results:
        yield result
        if time.monotonic() > end_s:
            return


def _run(work: tuple[str, int]) -> SeedResult:
    world, seed = work
    return WORLDS[world](seed)


def _pairs(pool: Pool, options: argparse.Namespace) -> int:
    """Runs all faults alone, then pairs of them; prints each failure with
    the points of its faults."""
    began_s = time.monotonic()
    calls = every_member_call if options.world == "members" else every_call
    alone = [(point,) for point in calls.singles()]
    every = [*alone, *(calls.pairs() if options.pairs == "all" else calls.kinds_of_pairs())]
    if options.seconds < inf:
        random.Random(options.seed).shuffle(every)
    done = failed = 0
    results = _within(options.seconds, pool.imap(calls.run, every, chunksize=16))
    for done, result in enumerate(results, start=1):
        if result.failure:
            failed += 1
            print(f"{' and '.join(map(str, result.points))} FAILED: {result.failure}")
        if done % BRIEF_SEEDS_MIN == 0:
            print(f"{done} of {len(every)}, {time.monotonic() - began_s:.0f} s")
        sys.stdout.flush()
    took_s = time.monotonic() - began_s
    planned = f"{len(alone)} faults and {len(every) - len(alone)} pairs"
    part = f"{done} of " if done < len(every) else ""
    print(f"{part}{planned}: {failed} fail, {took_s:.0f} s")
    return 1 if failed else 0


def _report(world: str, results: Iterator[SeedResult], *, every: int = 1) -> int:
    """Prints seeds with their digests; a failed seed comes with the command that repeats it."""
    began_s, done, failed = time.monotonic(), 0, []
    for done, result in enumerate(results, start=1):
        if result.failure:
            failed.append(result.seed)
            print(f"seed {result.seed} FAILED {result.digest}: {result.failure}")
            print(f"  {result.mix}\n  to see every event: {_command(world, result.seed)}")
        elif done % every == 0:
            summary = f"{result.summary()}, {result.virtual_ms} ms"
            print(f"seed {result.seed} holds {result.digest} ({summary})")
        sys.stdout.flush()
    took_s = time.monotonic() - began_s
    held = f"{done - len(failed)} of {done} seeds hold"
    print(f"{held}, {took_s:.0f} s, {done / took_s:.1f} a second")
    return 1 if failed else 0


def _command(world: str, seed: int) -> str:
    named = "" if world == "cluster" else f"--world {world} "
    return f"python -m simulator {named}--seed {seed} --trace"


class _TraceHandler(logging.Handler):
    """A handler that inserts the drivers' log messages, with virtual time, between the world's
    events."""

    def __init__(self, world: SimWorld) -> None:
        super().__init__(logging.INFO)
        self._world = world

    def emit(self, record: logging.LogRecord) -> None:
        try:
            lane = current_lane().name
        except LookupError:
            lane = "world"
        level = "" if record.levelno == logging.INFO else f"{record.levelname}: "
        line = f"{self._world.loop.time() * 1000:.3f} {lane}: {level}{record.getMessage()}"
        self._world.loop.trace.lines.append(line)


# A trace omits the lines that only matter for the digest, and shortens file names.
_NOISE = re.compile(r"\d \w+ reads \d+:[0-9a-f]{8}$")
_LONG = re.compile(r"/journal/\w+/current/|/current/BP-[^/]+/current|(?<![0-9a-f.])0{6,}(?=\d)")


def _readable(lines: Iterable[str]) -> Iterator[str]:
    return (_LONG.sub("", line) for line in lines if not _NOISE.search(line))


def _print_trace(name: str, seed: int) -> int:
    root = logging.getLogger()
    root.setLevel(logging.INFO)

    def watch(world: SimWorld) -> None:
        world.loop.trace.lines = deque()
        root.handlers = [_TraceHandler(world)]

    result = WORLDS[name](seed, watch=watch)
    print("\n".join([f"seed {seed}: {result.mix}", *_readable(result.trace)]))
    print(f"seed {seed} {result.digest}: {result.failure or 'all invariants hold'}")
    return 1 if result.failure else 0
