"""Adapter. Rounds of short and partial faults on the machines of `hdfsd init`.

A round begins with a whole cluster. Most have a second fault soon after the first has healed, while
pipelines are short, connections are in TCP's back-off, or a NameNode is in safe mode. A fault lasts
just longer than one of the site's time-outs, so its victim returns while the others react.
"""

from __future__ import annotations

import logging
import random
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from signal import SIGCONT, SIGKILL, SIGSTOP, SIGTERM

from hdfsd.base.config.client_timeouts import RECOMMENDED
from hdfsd.io.site import read_configuration
from tests.chaos.java_clients import ACKNOWLEDGEMENTS, MACHINES, WRITERS, JavaClients
from tests.interop.outages.causes import lose_power
from tests.interop.outages.init_site import CLIENT, NAMENODES, PATIENCE_S, SERVERS, InitSite

log = logging.getLogger(__name__)

PIPELINE = "hdfsd.datanode.pipeline.silence.timeout"
TAKEOVER = "hdfsd.ha.takeover.silence"
CALL = "ipc.client.rpc-timeout.ms"
SESSION = "ha.zookeeper.session-timeout.ms"
QUORUM = "dfs.qjournal.write-txns.timeout.ms"
TIMEOUTS = (
    *(PIPELINE, TAKEOVER, CALL, SESSION, QUORUM),
    "ipc.client.connect.timeout",
    "dfs.client.socket-timeout",
    "dfs.namenode.stale.datanode.interval",
    "ha.failover-controller.graceful-fence.rpc-timeout.ms",
    "hdfsd.datanode.suspect.timeout",
    "hdfsd.ha.heartbeat.timeout",
    "hdfsd.ha.standby.hold.timeout",
)
NO_SPARE = "Failed to replace a bad datanode on the existing pipeline"
JOURNAL_PORT = 8485
SHORT_BACK_OFF_S, LONG_BACK_OFF_S = 8.0, 28.0
"""Cuts that end early in a pause of TCP: Linux retransmits after about 7, 13, 26 and 53 s."""
TICK_S = 0.05


def shuffled_forever[T](dice: random.Random, choices: Sequence[T]) -> Iterator[T]:
    """Yields every choice once before it repeats any."""
    while True:
        yield from dice.sample(choices, len(choices))


def others(machine: str, machines: Sequence[str] = SERVERS) -> list[str]:
    return [name for name in machines if name != machine]


class Rounds:
    """Plays rounds, and collects the promises of progress that they find broken."""

    def __init__(self, site: InitSite, clients: JavaClients, seed: int) -> None:
        self.site, self.clients, self.dice = site, clients, random.Random(seed)
        self.timeouts = shuffled_forever(self.dice, TIMEOUTS)
        self.problems: list[str] = []
        self.count = 0
        self.active = self.standby = self._directory = ""
        """The roles are those at the start of the round."""
        own = read_configuration(str(site.conf))
        self._conf = own.with_overrides(RECOMMENDED)
        self._client_wait_s = own.get_duration_ms(CALL) / 1000 if site.is_minimal else 0
        """The time for which Java's client waits for a silent NameNode with Hadoop's defaults."""

    def play(self, faults: Callable[[Rounds], None]) -> None:
        self.count += 1
        self._directory = f"/{self.count}-{faults.__name__}"
        self.active = self.site.until_whole()
        (self.standby,) = others(self.active, list(NAMENODES))
        self.clients.command(f"prepare {self._directory}", [CLIENT])
        self.clients.command(f"enter {self._directory}")
        self.until_all_write()
        self.note(f"ROUND {self._directory}, {self.active} is active")
        faults(self)
        self.until_all_write()
        self.note("all clients write")

    def note(self, text: str) -> None:
        """Records an event with the time of the histories and with that of the daemons' logs."""
        log.info(line := f"{time.monotonic():.3f} {time.strftime('%T')} {text}")
        with open(self.site.root / "nemesis.log", "a") as file:
            print(line, file=file)

    # Time.

    def timeout_s(self, key: str) -> float:
        return self._conf.get_duration_ms(key) / 1000

    def wait(self, seconds: float, holds: Callable[[], bool] = lambda: False) -> bool:
        """Supervises daemons and clients until the condition holds, and returns whether it does."""
        end_s = time.monotonic() + seconds
        while not holds() and time.monotonic() < end_s:
            time.sleep(TICK_S)
            self.site.restart_ended()
            self.clients.collect()
        return holds()

    def outlast(self, key: str) -> None:
        """Waits just longer than a time-out, which may only start with a client's next call."""
        self.note(f"for longer than {key}")
        self.wait(self.timeout_s(key) + self.dice.uniform(0.2, 1.5))

    def rest(self) -> None:
        self.wait(self.dice.uniform(0.5, 3))

    # Progress.

    def writes_within(self, seconds: float, *workers: str) -> bool:
        now_s, latest_s = time.monotonic(), self.clients.succeeded_s
        return self.wait(seconds, lambda: all(latest_s.get(name, 0) > now_s for name in workers))

    def until_all_write(self, machines: Sequence[str] = MACHINES) -> None:
        workers = [name for name in WRITERS if name.partition("-")[0] in machines]
        assert self.writes_within(PATIENCE_S, *workers), f"writes stand still: {self.site.root}"

    def expect_writes(self) -> None:
        """Requires a write before Hadoop's long time-outs can have resolved the fault."""
        seconds = 0.9 * self.timeout_s(QUORUM) + self._client_wait_s
        if not self.writes_within(seconds, f"{CLIENT}-rpc"):
            self.problems.append(f"{self._directory}: no write succeeded for {seconds:.0f} s")

    @contextmanager
    def sparing_streams(self) -> Iterator[None]:
        """Requires that the open files of the clients' machine get no error. With Hadoop's
        defaults, Java's client itself gives a stream up if it finds no third DataNode."""
        first = len(self.clients.calls)
        yield
        self.until_all_write()
        self.problems += [
            f"a writer failed although two DataNodes were healthy: {call}"
            for call in self.clients.calls[first:]
            if call.kind in ACKNOWLEDGEMENTS and call.client.startswith(CLIENT) and call.error
            if not (self.site.is_minimal and NO_SPARE in call.error)
        ]

    # Faults.

    @contextmanager
    def frozen(self, machine: str, *roles: str) -> Iterator[None]:
        self.note(f"freeze {machine} {' '.join(roles)}")
        self.site.signal(SIGSTOP, machine, *roles)
        yield
        self.site.signal(SIGCONT, machine, *roles)
        self.note("thawed")

    @contextmanager
    def cut(self, machine: str, peers: Sequence[str], port: int | None = None) -> Iterator[None]:
        self.note(f"cut {machine} from {', '.join(peers)} on port {port or 'any'}")
        self.site.machines.cut(machine, *peers, port=port)
        yield
        self.site.machines.heal()
        self.note("healed")

    @contextmanager
    def killed(self, machine: str, role: str) -> Iterator[None]:
        self.note(f"kill {machine} {role}")
        self.site.stop(SIGKILL, machine, role)
        yield
        self.site.start(machine, role)
        self.note("started")

    @contextmanager
    def without_power(self, machine: str) -> Iterator[None]:
        """Spares the machine's clients, so that their history stays complete."""
        self.note(f"power off {machine}")
        lose_power(self.site, machine, self.wait)
        yield
        self.site.machines.heal()
        self.site.start(machine)
        self.note("started")

    def fail_over(self, machine: str) -> None:
        self.note(f"fail over to {machine}")
        self.site.make_active(machine, operator="m3")


def datanodes_pause_in_turn(run: Rounds) -> None:
    with run.sparing_streams():
        for machine in run.dice.sample(SERVERS, 2):
            with run.frozen(machine, "datanode"):
                run.outlast(PIPELINE)
            run.rest()


def datanode_reaches_only_clients(run: Rounds) -> None:
    with run.sparing_streams(), run.cut("m3", others("m3")):
        for _ in others("m3"):
            run.outlast(PIPELINE)
        # The fault lasts until the streams have got around it.
        run.until_all_write([CLIENT])


def active_pauses_twice(run: Rounds) -> None:
    """The second pause finds the other NameNode just restarted."""
    with run.cut(run.active, others(run.active, MACHINES)):
        run.outlast(TAKEOVER)
    run.expect_writes()
    assert run.wait(PATIENCE_S, run.site.is_whole)
    active = run.site.active() or run.active
    with run.cut(active, others(active, MACHINES)):
        run.outlast(TAKEOVER)
    run.expect_writes()


def journals_fail_in_turn(run: Rounds) -> None:
    """The first JournalNode returns early in a long gap between two of TCP's retransmissions. The
    cluster is idle until then, so that no time-out of a write replaces the connection."""
    run.clients.command("write off")
    run.outlast(CALL)
    with run.cut("m3", others("m3"), JOURNAL_PORT):
        run.wait(LONG_BACK_OFF_S)
    run.clients.command("write on")
    run.rest()
    with run.killed(run.standby, "journalnode"):
        run.expect_writes()


def active_loses_journals(run: Rounds) -> None:
    with run.cut(run.active, others(run.active), JOURNAL_PORT):
        run.expect_writes()


def idle_active_is_deposed(run: Rounds) -> None:
    """Neither fencing nor a failed write shows the active NameNode that it has a successor."""
    run.clients.command("write off", others(run.standby, MACHINES))
    with run.cut(run.active, [run.standby]):
        run.outlast(CALL)
        run.note(f"stop {run.active} zkfc")
        run.site.stop(SIGTERM, run.active, "zkfc")
        run.writes_within(2 * run.timeout_s(SESSION), f"{run.standby}-local-rpc")
        run.outlast(CALL)
    run.site.start(run.active, "zkfc")
    run.clients.command("write on")


def client_misses_two_failovers(run: Rounds) -> None:
    """The client's kernel delivers calls that were given up, when the NameNode is active again."""
    began_s = time.monotonic()
    with run.cut(CLIENT, [run.active]):
        run.outlast(CALL)
        run.fail_over(run.standby)
        run.expect_writes()
        run.rest()
        run.fail_over(run.active)
    # TCP doubles its pauses, so the next retransmission comes within the duration of the cut.
    run.wait(time.monotonic() - began_s)


def client_retries_overtake_calls(run: Rounds) -> None:
    """A retry on a new connection arrives before TCP retransmits the call on the closed one."""
    with run.cut(CLIENT, [run.active]):
        run.wait(SHORT_BACK_OFF_S)
    run.wait(SHORT_BACK_OFF_S)


def any_two_faults(run: Rounds) -> None:
    for _ in range(2):
        machine = run.dice.choice([run.active, run.active, run.standby, "m3"])
        role = run.dice.choice(run.site.roles_of(machine))
        peers = run.dice.sample(others(machine, MACHINES), run.dice.randint(1, 3))
        faults = (
            run.frozen(machine),
            run.frozen(machine, role),
            run.killed(machine, role),
            run.cut(machine, peers),
            run.cut(machine, others(machine)),
            run.without_power(machine),
        )
        with run.dice.choice(faults):
            run.outlast(next(run.timeouts))
        run.rest()


ROUNDS = (
    datanodes_pause_in_turn,
    datanode_reaches_only_clients,
    active_pauses_twice,
    journals_fail_in_turn,
    active_loses_journals,
    idle_active_is_deposed,
    client_misses_two_failovers,
    client_retries_overtake_calls,
    *[any_two_faults] * 3,
)
