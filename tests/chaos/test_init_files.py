"""Short and partial faults on three machines with the files of `hdfsd init`, and with minimal ones.

    make chaos JOURNAL=init CHAOS=300 SEED=1               (only this run)
    make chaos JOURNAL=init ROUNDS=idle_active_is_deposed  (only these rounds, separated by commas)
    make chaos JOURNAL=minimal                             (the same with minimal site files)

Java clients work on each server and on a fourth machine during the rounds of short_faults.py.
Porcupine must find their calls linearizable. At each acknowledgement, the disks of two machines
must hold the bytes, and at the end all acknowledged bytes must be readable.

The seed shuffles the rounds, and about 400 seconds cover all kinds. A `rename` takes effect at most
once. Retries may repeat a `setOwner`, but only until the call returns. A call that ended with an
exception may take effect at any later time, or never. The model does not excuse the late attempts
of docs/users/clients.md#repeated-calls.

All writers continue after each round. Where a takeover or a returned JournalNode should help, a
write must succeed within 90 % of `dfs.qjournal.write-txns.timeout.ms`. While only one DataNode at a
time is paused or cut off, the streams of the fourth machine must get no error.
"""

from __future__ import annotations

import logging
import os
import random
import sys
import time
from collections import Counter
from collections.abc import Sequence
from pathlib import Path

import pytest

from tests.chaos import linearizability, short_faults
from tests.chaos.java_clients import ACKNOWLEDGEMENTS, REGISTER_CALLS, Call, JavaClients
from tests.chaos.short_faults import Rounds, shuffled_forever
from tests.interop.hadoop import ROOT
from tests.interop.outages.init_site import InitSite

log = logging.getLogger(__name__)

JOURNAL = os.environ.get("JOURNAL", "")
SECONDS = int(os.environ.get("CHAOS", "60")) * (1 if JOURNAL else 0.25)
SEED = int(os.environ.get("SEED", "1"))
CHOSEN = [getattr(short_faults, name) for name in os.environ.get("ROUNDS", "").split(",") if name]
pytestmark = [
    pytest.mark.chaos,
    pytest.mark.timeout(3 * SECONDS + 3600),
    pytest.mark.skipif(JOURNAL not in ("", "init", "minimal"), reason="JOURNAL names another run"),
]


@pytest.fixture(autouse=True)
def _programs(site_programs: None) -> None:
    linearizability.need_porcupine()


class PlantedSite(InitSite):
    """A site whose daemons have a bug of tests/sim/planted.py, if one is named."""

    def __init__(self, root: Path, plant: str, *, minimal: bool = False) -> None:
        super().__init__(root, minimal=minimal)
        self._plant = plant

    def command_of(self, machine: str, role: str) -> Sequence[str | Path]:
        if not self._plant or role == self.lock:
            return super().command_of(machine, role)
        python = ("env", "--chdir", ROOT, sys.executable)
        return [*python, "-m", "tests.chaos.planted_daemon", self._plant, role]


def endangered_files(calls: Sequence[Call]) -> list[str]:
    """Returns each file's first acknowledgement with too few replicas, and the unreadable files."""
    first: dict[str, str] = {}
    for call in calls:
        if call.kind in ACKNOWLEDGEMENTS and call.outcome == "ok" and len(call.holders) < 2:
            first.setdefault(call.key, f"acknowledged on {len(call.holders)} of 3 machines: {call}")
    lost = [call for call in calls if call.kind == "read-back" and call.outcome != "ok"]
    return [*(f"acknowledged bytes are lost: {call}" for call in lost), *first.values()]


@pytest.mark.parametrize("files", [JOURNAL] if JOURNAL else ["init", "minimal"])
def test_short_faults_break_no_promise(tmp_path: Path, files: str) -> None:
    log.info("seed %d, %d s, %s", SEED, SECONDS, tmp_path)
    plan = shuffled_forever(random.Random(SEED), CHOSEN or short_faults.ROUNDS)
    with PlantedSite(tmp_path, os.environ.get("PLANT", ""), minimal=files == "minimal") as site:
        clients = JavaClients(site)
        rounds = Rounds(site, clients, SEED)
        end_s = time.monotonic() + SECONDS
        while not rounds.count or time.monotonic() < end_s:
            rounds.play(next(plan))
        clients.end()
    calls = clients.calls
    counts = Counter(f"{call.kind} {call.outcome}" for call in calls)
    log.info("covered: %d rounds of short faults, %s", rounds.count, dict(sorted(counts.items())))
    problems = linearizability.violations(calls, tmp_path) + endangered_files(calls)
    if problems := problems + rounds.problems:
        pytest.fail("\n".join([f"seed {SEED}, logs in {tmp_path}", *problems]), pytrace=False)
    for kind in (*REGISTER_CALLS, *ACKNOWLEDGEMENTS, "read-back"):
        assert counts[f"{kind} ok"], counts
    assert any(call.client.endswith("-web") and call.outcome == "ok" for call in calls)


def test_stale_reads_and_single_replicas_are_found(tmp_path: Path) -> None:
    def standby_falls_behind(run: Rounds) -> None:
        with run.cut(run.standby, short_faults.others(run.standby), short_faults.JOURNAL_PORT):
            run.until_all_write()
            run.outlast(short_faults.CALL)

    with PlantedSite(tmp_path, "answer_reads_as_a_standby") as site:
        clients = JavaClients(site, replication=1)
        Rounds(site, clients, SEED).play(standby_falls_behind)
        clients.end()
    found = linearizability.violations(clients.calls, tmp_path)
    assert any("/owner is not linearizable" in line for line in found), found
    acknowledged = [call for call in clients.calls if call.holders]
    assert {call.kind for call in acknowledged} == set(ACKNOWLEDGEMENTS)
    assert all(endangered_files([call]) for call in acknowledged)
