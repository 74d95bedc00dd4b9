"""All faults together: clients, a nemesis that follows a seed, and a checker for the replies.

    make chaos CHAOS=300 SEED=1        (pytest -m chaos; duration in seconds, seed of the plan)
    make chaos JOURNAL=file                      (only one kind of journal)
    make chaos PLANT=answer_before_the_quorum    (a bug of tests/sim/planted.py: the test must fail)

Five writers and five readers with two client libraries use three NameNodes, three JournalNodes,
three DataNodes and ZooKeeper during rounds of faults. After each round all faults are healed, and
writes must be acknowledged again; at the end everything that must exist is read. The checker judges
the whole history. It checks only safety and progress after healing, not speed. One more client
writes and reads a file that stays open (log_keeper.py).

Then the same happens with the edits in a shared directory, and in BookKeeper if its jars are there.
"""

from __future__ import annotations

import logging
import os
import signal
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass

import pytest

from tests.chaos import nemesis
from tests.chaos.chaos_site import ChaosSite, Clients
from tests.chaos.checker import Verdict, around, judge, judge_calls, judge_segments, readable
from tests.chaos.evidence import logged_calls
from tests.chaos.fault_injector import FaultInjector
from tests.chaos.other_journals import BookKeeperSite, DirectorySite
from tests.interop.bookkeeper import jars

log = logging.getLogger(__name__)

SECONDS = int(os.environ.get("CHAOS", "60"))
"""The duration of the run, for all kinds of journals together."""
JOURNAL = os.environ.get("JOURNAL", "")
"""The only kind to run."""
KINDS: dict[str, tuple[type[ChaosSite], float]] = {
    "qjournal": (ChaosSite, 0.175),
    "file": (DirectorySite, 0.075),
    "bookkeeper": (BookKeeperSite, 0.05),
}
"""The cluster of each kind, and its part of the time; the rest is for the other files of tests."""
PLANT = os.environ.get("PLANT", "")
SEED = int(os.environ.get("SEED", "1"))
TICK_S = 0.05
SERVES_S = 600
"""Time limit for the first acknowledged write after healing: minutes on an overloaded machine."""
LAST_READS_S = 900
ACKNOWLEDGED_AGAIN = 20
TOLD_MAX = 20
NEAR_MAX = 60
pytestmark = [
    pytest.mark.chaos,
    pytest.mark.zookeeper,
    pytest.mark.timeout(3 * SECONDS + 3600),
]


@dataclass(slots=True)
class Chaos:
    """One run."""

    site: ChaosSite
    clients: Clients
    injector: FaultInjector
    seconds: float

    def tick(self) -> None:
        self.site.watch_over()
        self.clients.watch_over()
        self.injector.watch_over()
        time.sleep(TICK_S)

    def until(self, what: str, holds: Callable[[], bool], seconds: float) -> None:
        end = time.monotonic() + seconds
        while not holds():
            self.tick()
            assert time.monotonic() < end, f"{what}: not within {seconds} s: {self.story()}"

    def rage(self) -> int:
        """Plays rounds of the plan until the time is up; returns their number."""
        end = time.monotonic() + self.seconds
        for number, planned in enumerate(nemesis.rounds(SEED, self.site.causes), 1):
            self.injector.note(f"ROUND {number}: {planned.describe()}")
            self.injector.play(planned, self.tick)
            self.recover()
            rest = time.monotonic() + planned.quiet_s
            self.until("quiet", lambda rest=rest: time.monotonic() > rest, SERVES_S)
            if time.monotonic() > end:
                return number
        raise AssertionError("the plan has no end")

    def recover(self) -> None:
        """Liveness: after all faults are healed, writes are acknowledged again."""
        self.until("operators' commands end", lambda: self.injector.is_idle, SERVES_S)
        goal = self.clients.acknowledged() + ACKNOWLEDGED_AGAIN
        began_s = time.monotonic()
        self.until("writes go on", lambda: self.clients.acknowledged() >= goal, SERVES_S)
        self.injector.note(f"SERVES after {time.monotonic() - began_s:.1f} s")

    def end_log_keeper(self) -> list[str]:
        """Returns the events of the open file, whose readers must not have found a fault."""
        self.until("the open file is closed and read", self.clients.end_log_keeper, SERVES_S)
        events = self.clients.keeper_events()
        faults = [line for line in events if line.startswith(("FAULT", "Traceback"))]
        assert not faults, self.story()
        assert {"flushed", "read"} <= set(events)
        log.info(
            "the open file: %d flushes, %d reads", events.count("flushed"), events.count("read")
        )
        return events

    def restart_under_a_writer(self) -> None:
        """Without other faults, a writer must survive a rolling restart of all three DataNodes."""
        self.clients.start_log_keeper()
        self.until("a flush", lambda: "flushed" in self.clients.keeper_events(), SERVES_S)
        self.injector.restart_datanodes()
        self.until("the restarts end", lambda: self.injector.is_idle, SERVES_S)
        assert " RESULT 0 of " in self.injector.journal[-1], self.story()
        assert not [line for line in self.end_log_keeper() if line.startswith("recovered")]

    def story(self) -> str:
        """The latest faults, and where the rest is recorded."""
        lately = "\n  ".join(self.injector.journal[-12:])
        return f"seed {SEED}, logs in {self.site.root}\n  {lately}"

    def judge(self, last_reads_from_s: float) -> tuple[Verdict, str]:
        history = self.clients.history()
        verdict = judge(history, self.site.reign(), last_reads_from_s=last_reads_from_s)
        copies = self.site.finalized_segments()
        judge_segments(
            {
                name: {d: list(map(str, p)) for d, p in found.items()}
                for name, found in copies.items()
            },
            verdict,
        )
        judge_calls(logged_calls(copies), verdict)
        return verdict, self.report(verdict, history)

    def report(self, verdict: Verdict, history: list) -> str:
        """The violations, and what clients and the nemesis did near the first one."""
        if not verdict.accusations:
            return ""
        first = min(verdict.accusations, key=lambda each: each.at_s or float("inf"))
        lines = [f"{len(verdict.accusations)} accusations, {self.story()}"]
        lines += [str(each) for each in verdict.accusations[:TOLD_MAX]]
        lines += ["", f"near {first.at_s:.3f}:", *self.site_events(first.at_s)]
        lines += [each.describe()[:300] for each in list(around(history, first))[:NEAR_MAX]]
        return "\n".join(lines)

    def site_events(self, at_s: float) -> list[str]:
        stints = [
            f"{s.namenode} epoch {s.epoch}: {s.claimed_s:.3f} active {s.active_s:.3f}"
            f" ended {s.ended_s:.3f}"
            for s in self.site.reign().stints
            if abs(s.claimed_s - at_s) < 60
        ]
        return [*stints, *(line for line in self.injector.journal if abs(_at(line) - at_s) < 30)]


def _at(line: str) -> float:
    return float(line.partition(" ")[0])


@pytest.fixture(
    params=[] if JOURNAL in ("init", "minimal", "power") else [JOURNAL] if JOURNAL else list(KINDS)
)
def chaos(
    request: pytest.FixtureRequest,
    tmp_path_factory: pytest.TempPathFactory,
    zookeeper_command: list[str],
    network_namespaces: None,
) -> Iterator[Chaos]:
    kind = request.param
    make_site, share = KINDS[kind]
    if kind == "bookkeeper" and jars() is None:
        pytest.skip("no BookKeeper jars or no Java: make interop installs both")
    former = signal.signal(signal.SIGTERM, _end)
    site = make_site(tmp_path_factory.mktemp(f"chaos-{kind}"), zookeeper_command, PLANT)
    clients = Clients(site, SEED)
    injector = FaultInjector(site)
    try:
        site.start()
        yield Chaos(site, clients, injector, SECONDS if JOURNAL else SECONDS * share)
    finally:
        clients.kill()
        injector.kill()
        site.stop()
        (site.root / "nemesis.log").write_text("\n".join(injector.journal) + "\n")
        signal.signal(signal.SIGTERM, former)


def _end(number: int, _: object) -> None:
    """Turns a signal into an exception, so that all processes are stopped as after a failure."""
    raise KeyboardInterrupt(f"signal {number}")


def test_chaos(chaos: Chaos) -> None:
    log.info("seed %d, %d s, %s", SEED, chaos.seconds, chaos.site.root)
    chaos.clients.start()
    chaos.recover()
    if nemesis.Cause.DATANODES_RESTARTED in chaos.site.causes:
        chaos.restart_under_a_writer()
    chaos.clients.start_log_keeper()
    round_count = chaos.rage()
    chaos.end_log_keeper()
    chaos.clients.end()
    chaos.site.watch_over()
    last_reads_from_s = time.time()
    wanted = readable(chaos.clients.history())
    for kind in ("own", "native"):
        chaos.clients.read_everything(kind, wanted, LAST_READS_S)
    verdict, report = chaos.judge(last_reads_from_s)
    log.info(
        "covered: %d rounds of faults, %d clients replaced", round_count, chaos.clients.replaced
    )
    for what, count in sorted(verdict.counts.items()):
        log.info("%s: %d", what, count)
    if verdict.accusations:
        pytest.fail(report, pytrace=False)
    for kind in ("write", "append", "rename", "delete", "look", "list", "read"):
        assert verdict.counts[f"{kind} ok"], verdict.counts
