"""Adapter. The causes of outages, and one trial: a cause that happens while applications work."""

from __future__ import annotations

import itertools
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field
from functools import partial
from signal import SIGCONT, SIGKILL, SIGSTOP, SIGTERM
from time import monotonic, sleep

from tests.interop.outages.applications import Application
from tests.interop.outages.company_site import silence_services
from tests.interop.outages.init_site import (
    ALL_DISKS,
    ETCD,
    FIRST_DISK,
    LOG_DISK,
    NAME_DISK,
    SECOND_DISK,
    SERVERS,
    ZOOKEEPER,
    InitSite,
)
from tests.interop.outages.pauses import Row, is_calm, rows_of
from tests.support.real.commands import output_of

CALM_S = 3.0
"""An observation ends when all applications have had no long pause for this time."""
LIMIT_S = 150.0
"""An observation also ends when applications have not calmed down this long after its minimum."""
STEADY_LOAD, STALL_S, STALL_EVERY_S = 20, 2.0, 10.0
SILENCE_S = 15.0
JOURNAL_PORT = 8485

Wait = Callable[[float], None]
Harm = Callable[[InitSite, str, Wait], None]
"""A function that harms a machine. `trial` repairs everything afterwards."""


def lose_power(site: InitSite, machine: str, _: Wait) -> None:
    site.machines.drop(machine)
    site.stop(SIGKILL, machine)
    site.machines.forget_connections(machine)


def freeze(site: InitSite, machine: str, _: Wait) -> None:
    site.machines.drop(machine)
    site.signal(SIGSTOP, machine)


def shut_down(site: InitSite, machine: str, wait: Wait) -> None:
    """Stops all daemons at once, and then the network. This is harsher than a shutdown by systemd,
    whose units stop the controller before ZooKeeper."""
    site.stop(SIGTERM, machine)
    lose_power(site, machine, wait)


def slow_disk(site: InitSite, machine: str, _: Wait) -> None:
    site.delay_syncs(machine, 10)


def hanging(*disks: str) -> Harm:
    def hang(site: InitSite, machine: str, _: Wait) -> None:
        for name in disks:
            site.disks[machine, name].freeze()

    return hang


def hang_volume(site: InitSite, machine: str, _: Wait) -> None:
    """Freezes the volume with more open replicas, so that the fault always hits some streams."""
    disks = (site.disks[machine, name] for name in (FIRST_DISK, SECOND_DISK))
    max(disks, key=lambda disk: len(list(disk.path.rglob("rbw/*.meta")))).freeze()


def stall_disks(site: InitSite, machine: str, wait: Wait) -> None:
    for _ in range(3):
        for name in ALL_DISKS:
            site.disks[machine, name].sync()  # A freeze first writes everything, and takes longer.
        end_s = monotonic() + STALL_S
        hanging(*ALL_DISKS)(site, machine, wait)
        wait(end_s - monotonic())
        site.machines.thaw_disks()
        wait(STALL_S)


def dropping(**what: int) -> Harm:
    return lambda site, machine, _: site.machines.drop(machine, **what)


def killing(*roles: str) -> Harm:
    return lambda site, machine, _: site.stop(SIGKILL, machine, *roles)


def freezing(*roles: str) -> Harm:
    return lambda site, machine, _: site.signal(SIGSTOP, machine, *roles)


def cut_from_journals(site: InitSite, machine: str, _: Wait) -> None:
    site.machines.cut(machine, *(name for name in SERVERS if name != machine), port=JOURNAL_PORT)


def cut_all_from_journals(site: InitSite, _: str, wait: Wait) -> None:
    for machine in SERVERS:
        cut_from_journals(site, machine, wait)
    wait(5)
    site.machines.heal()


def flap(site: InitSite, machine: str, wait: Wait) -> None:
    for _ in range(5):
        site.machines.drop(machine)
        wait(2.5)
        site.machines.heal()
        wait(1.5)


def fail_over(site: InitSite, machine: str, _: Wait) -> None:
    output_of(site.run("haadmin", "-failover", "nn1", "nn2"))


def lose_packets_and_fail_over(site: InitSite, machine: str, wait: Wait) -> None:
    site.machines.drop(machine, percent=30)
    fail_over(site, machine, wait)


def strain(seconds: float, site: InitSite, machine: str, wait: Wait) -> None:
    """Keeps the processors busy, drops 1 % of all frames, and stalls the disk of one machine after
    the other, and then all at once."""
    end_s = monotonic() + seconds
    for name in site.machines.hosts:
        site.machines.drop(name, received=False, percent=1)
    with ExitStack() as stack:
        for number in range(STEADY_LOAD):
            spin = site.processes.start(f"load{number}", ["sh", "-c", "while :; do :; done"])
            stack.enter_context(spin)
        for stalled in itertools.cycle([*((name,) for name in SERVERS), SERVERS]):
            for seconds in (STALL_S, 0):
                for name in stalled:
                    site.delay_syncs(name, seconds)
                wait(seconds or STALL_EVERY_S - STALL_S)
            if monotonic() > end_s:
                return


@dataclass(frozen=True, slots=True)
class Cause:
    text: str
    harm: Harm
    victim: str = "m1"
    """Clients try the NameNode on m1 first, so its loss is the worse case."""
    active: str = "m1"
    leader: str | None = "m2"
    """The machine of the lock service's leader, if it matters."""
    lock: str = ZOOKEEPER
    minimum_s: float = 5.0
    """The least time for which the fault lasts and is observed."""
    is_repaired: bool = True
    """If not, the data is verified without the victim, and the site is of no further use."""
    disks: tuple[str, ...] = ()
    """The real disks that the site needs."""
    is_harmless: bool = False
    """Whether a failover, a failed volume or the end of a daemon would be an overreaction."""
    without_services: bool = False
    """Whether the site is a `CompanySite`, whose DNS and KDC have been silent for SILENCE_S."""


_standby = partial(Cause, active="m2")
_datanode = partial(Cause, victim="m3")
_half_alive = partial(Cause, minimum_s=15.0)
_disk = partial(_half_alive, disks=ALL_DISKS)
CAUSES = {
    "active-power": Cause("the active's machine loses power", lose_power),
    "standby-power": _standby("the standby's machine loses power", lose_power),
    "datanode-power": _datanode("the third machine loses power", lose_power),
    "active-freeze": Cause("the active's machine freezes", freeze),
    "standby-freeze": _standby("the standby's machine freezes", freeze),
    "datanode-freeze": _datanode("the third machine freezes", freeze),
    "active-reboot": Cause("the active's machine shuts down in order", shut_down),
    "slow-disk": _half_alive("the active's machine needs 10 s for each sync", slow_disk),
    "packet-loss": _half_alive(
        "the active's machine loses 30 % of its packets", dropping(percent=30)
    ),
    "packet-loss-failover": _half_alive(
        "the same, and `haadmin -failover` at once", lose_packets_and_fail_over
    ),
    "datanode-packet-loss": _half_alive(
        "the third machine loses 30 % of its packets", dropping(percent=30), victim="m3"
    ),
    "cannot-send": Cause("the active's machine receives, but can't send", dropping(received=False)),
    "cannot-receive": Cause("the active's machine sends, but can't receive", dropping(sent=False)),
    "journals-cut": Cause("the active is cut only from the JournalNodes", cut_from_journals),
    "journals-cut-all": Cause(
        "no NameNode reaches the JournalNodes for 5 s", cut_all_from_journals
    ),
    "flapping": Cause("the active's machine is cut off 5 times for 2.5 s", flap),
    "namenode-killed": Cause("the active NameNode is killed", killing("namenode")),
    "without-services": Cause(
        "the active NameNode is killed while DNS and the KDC are silent",
        killing("namenode"),
        leader=None,
        without_services=True,
    ),
    "namenode-frozen": Cause("the active NameNode is frozen", freezing("namenode")),
    "both-killed": Cause(
        "NameNode and controller are killed together", killing("zkfc", "namenode")
    ),
    "controller-killed": Cause("the active's controller is killed", killing("zkfc"), minimum_s=13),
    "graceful": Cause("`haadmin -failover`", fail_over),
    "volume-hangs": _disk("one of a DataNode's two disks hangs", hang_volume, victim="m3"),
    "logs-hang": _disk("the log files of the active's machine hang", hanging(LOG_DISK)),
    "names-hang": _disk("the active's name directory hangs", hanging(NAME_DISK)),
    "disk-hangs": _disk("all disks of the active's machine hang", hanging(*ALL_DISKS)),
    "disk-busy": _disk(
        "all disks of the active's machine are busy 3 times for 2 s", stall_disks, is_harmless=True
    ),
    "active-leader": Cause(
        "the active's machine loses power, with ZooKeeper's leader", lose_power, leader="m1"
    ),
    "standby-leader": _standby(
        "the standby's machine loses power, with ZooKeeper's leader",
        lose_power,
        leader="m1",
        minimum_s=15,
    ),
    "datanode-leader": _datanode(
        "the third machine loses power, with ZooKeeper's leader",
        lose_power,
        leader="m3",
        minimum_s=15,
    ),
    "active-etcd": Cause("the active's machine loses power; etcd", lose_power, lock=ETCD),
    "active-etcd-leader": Cause(
        "the active's machine loses power, with etcd's leader", lose_power, leader="m1", lock=ETCD
    ),
}
DISK_CAUSES = tuple(name for name, cause in CAUSES.items() if cause.disks)


def steadiness(minutes: float) -> Cause:
    """Returns a cause after which there should be neither a failover nor a failed call."""
    text = f"{minutes:g} minutes at a load of {STEADY_LOAD}, with disk stalls and 1 % packet loss"
    return Cause(text, partial(strain, 60 * minutes))


@dataclass(frozen=True, slots=True)
class Observation:
    takeovers_s: list[float]
    """The times from the start of the observation at which a NameNode has become active."""
    rows: dict[str, dict[str, Row]]
    """The rows of each client."""

    def failed_calls(self, client: str) -> int:
        return sum(row.failures.total() for row in self.rows[client].values())


@dataclass(frozen=True, slots=True)
class Trial:
    fault: Observation
    repair: Observation | None
    """What has happened from the repair until all daemons were back."""
    problems: list[str] = field(default_factory=list)
    """Data that could not be verified, streams that could not be closed, and overreactions."""


def trial(
    site: InitSite,
    cause: Cause,
    clients: Sequence[str],
    *,
    limit_s: float = LIMIT_S,
    pace: float = 1.0,
) -> Trial:
    """Gives the machines their parts, starts applications, harms the victim and repairs it."""
    if cause.leader is not None:
        site.make_lock_leader(cause.leader)
    site.until_whole()
    site.make_active(cause.active)
    with ExitStack() as stack:
        applications = [Application(site, client, cause.victim, pace) for client in clients]
        for application in applications:
            stack.callback(application.process.close)
        for application in applications:
            application.until_working()
        observe = partial(_observe, site, applications, limit_s)
        daemons = [site.process(cause.victim, role) for role in site.roles_of(cause.victim)]
        try:
            if cause.without_services:
                silence_services(site)
                _wait(site, SILENCE_S)
            harm = partial(cause.harm, site, cause.victim, partial(_wait, site))
            fault = observe(harm, cause.minimum_s, lambda: True)
        except BaseException:
            _repair(site, cause.victim)
            raise
        repair = None
        if cause.is_repaired:
            repair = observe(partial(_repair, site, cause.victim), CALM_S, site.is_whole)
        problems = [application.finish() for application in applications]
    if cause.is_harmless:
        problems += [f"{one.name} has ended" for one in daemons if one.poll() is not None]
        problems += [f"a failover after {when_s:.1f} s" for when_s in fault.takeovers_s]
        problems += ["a volume has failed"] * site.failed_volumes()
    return Trial(fault, repair, list(filter(None, problems)))


def _repair(site: InitSite, machine: str) -> None:
    site.delay_syncs(machine, 0)
    site.machines.thaw_disks()
    site.machines.heal()
    site.signal(SIGCONT, machine)
    site.start(machine)


def _wait(site: InitSite, seconds: float) -> None:
    end_s = monotonic() + seconds
    while (left_s := end_s - monotonic()) > 0:
        site.restart_ended()
        sleep(min(left_s, 0.25))


def _observe(
    site: InitSite,
    applications: Sequence[Application],
    limit_s: float,
    event: Callable[[], None],
    minimum_s: float,
    is_settled: Callable[[], bool],
) -> Observation:
    began_s = monotonic()
    event()
    _wait(site, began_s + minimum_s - monotonic())
    end_s = monotonic() + limit_s
    while (now_s := monotonic()) < end_s:
        workers = (calls for application in applications for calls in application.workers())
        if all(is_calm(calls, now_s - CALM_S, now_s) for calls in workers) and is_settled():
            break
        _wait(site, 0.25)
    now_s = monotonic()
    return Observation(
        [when_s - began_s for when_s, _ in site.promotions if when_s > began_s],
        {one.client: rows_of(one.workers(), began_s, now_s) for one in applications},
    )
