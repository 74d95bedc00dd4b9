"""Measures the periodic jobs of RPC servers, the KMS, HttpFS and the mirror."""

from __future__ import annotations

import gc
import os
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory

from bench.age.job_cost import JobCost, cost_of_call, cost_of_steps
from bench.age.loop_cost import cost_on_loop
from hdfsd.base.ports.key_provider import KeyOptions
from hdfsd.daemons.web.namenode.beans.namesystem_beans import OP_TYPES, top_users
from hdfsd.io.process.gc_tuning import sparing_collector
from hdfsd.io.security.key_file import KeyFile
from hdfsd.protocol.kms.keyring import Keyring
from hdfsd.protocol.rpc.call_counts import KEPT_MS, USERS_MAX, CallCounts
from hdfsd.protocol.rpc.scheduling.priorities import Priorities, Served
from hdfsd.protocol.rpc.scheduling.settings import DecaySettings
from hdfsd.protocol.rpc.server import SCAN_S_MAX
from hdfsd.protocol.security.tokens.delegation import DAY_MS, MemoryIssuer, TokenLifetimes
from hdfsd.tools.mirror.state import HOUR_MS, State


def measure(scale: float = 1.0) -> Iterator[JobCost]:
    for jobs, count in (
        (_call_counts, 30_000),
        (_priorities, 30_000),
        (_tokens, 100_000),
        (_key_store, 30_000),
        (_mirror, 10_000),
    ):
        with sparing_collector():
            yield from jobs(max(1, int(count * scale)))
        gc.unfreeze()


def _call_counts(users: int) -> Iterator[JobCost]:
    """The users take turns, so that the table is full at each tick of the longest window."""
    counts, methods, at_once = CallCounts(), list(OP_TYPES)[:5], min(users, USERS_MAX)
    for turn, now_ms in enumerate(range(0, KEPT_MS, 1000 * SCAN_S_MAX)):
        counts.tick(now_ms)
        for number in range(turn * at_once, (turn + 1) * at_once):
            for method in methods:
                counts.add(f"user{number % users}", method, 1, failed=False)
    size = f"{users:,} users, {at_once:,} at a time"
    yield cost_of_call("RPC server: counts of calls", size, lambda: counts.tick(KEPT_MS))
    yield cost_of_steps("NameNode: top users in `/jmx`", size, top_users([counts], KEPT_MS, 0))


def _priorities(users: int) -> Iterator[JobCost]:
    priorities = Priorities(DecaySettings(thresholds=(0.125, 0.25, 0.5)), 0)
    for number in range(users):
        priorities.charge(f"user{number}", Served(calls=10))
    end_ms, size = priorities.settings.period_ms, f"{users:,} recent users"
    yield cost_of_call("RPC server: decay of priorities", size, lambda: priorities.advance(end_ms))


def _tokens(tokens: int) -> Iterator[JobCost]:
    issuer = MemoryIssuer("kms-dt", TokenLifetimes(), os.urandom)
    for number in range(tokens):
        issuer.issue(f"user{number}", "yarn", 0)

    def issue_until_removed() -> Iterator[object]:
        while 1 in issuer.state.delegation_tokens:
            yield issuer.issue("user", "yarn", 2 * DAY_MS)

    yield cost_of_steps("KMS, HttpFS: expired tokens", f"{tokens:,} tokens", issue_until_removed())


def _key_store(versions: int) -> Iterator[JobCost]:
    """The old versions are copies of one entry, because sealing each would take many minutes."""
    empty = Keyring("store", "password")
    keys = empty.created("key", KeyOptions(), None, os.urandom, 0)
    old = {f"old@{number}": keys.entries["key@0"] for number in range(versions)}
    with TemporaryDirectory() as directory:
        path = Path(directory, "keys.jceks")
        path.write_bytes(replace(keys, entries=keys.entries | old).content)
        store = KeyFile(str(path), empty)

        async def roll_and_read() -> None:
            await store.change(lambda ring: (ring.rolled("key", None, os.urandom, 0), None))
            await store.read(lambda ring: ring.current("key"))

        size = f"{versions:,} key versions"
        yield cost_on_loop("KMS: roll of a key and reload", size, roll_and_read())


def _mirror(snapshots: int) -> Iterator[JobCost]:
    state = State(source="source", job="job", is_raw=False, current_ms=0)
    names = [state.next_name(number * HOUR_MS) for number in range(snapshots)]
    cost = cost_of_call(
        "Mirror: retention",
        f"{snapshots:,} snapshots",
        lambda: state.keep.expired(state.own(names)),
    )
    yield replace(cost, longest_hold=0)  # The mirror's rounds do not run on an event loop.
