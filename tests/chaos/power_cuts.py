"""Adapter. Cuts the power of all machines of an `InitSite` at chosen moments.

After a cut, the daemons are only started, as their units would do. No operator's command follows.
"""

from __future__ import annotations

import logging
import random
from collections import Counter
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path
from time import monotonic, sleep

from tests.chaos.power_workload import MIB, Workload
from tests.interop.outages.init_site import CLIENT, PATIENCE_S, ROOT_DISK, SERVERS, InitSite
from tests.support.real.commands import HDFSD
from tests.support.real.loop_disks import EXT4, halt

log = logging.getLogger(__name__)
SOON_DEAD = "-Ddfs.namenode.heartbeat.recheck-interval=500"
"""If no disk has kept a file's new block, its recovery waits until missing DataNodes would count as
dead. Without this option, that takes ten minutes."""
BUSY = {
    # These make checkpoints frequent, and let copies of images and blocks take a moment.
    "dfs.namenode.checkpoint.txns": "200",
    "dfs.namenode.checkpoint.check.period": "1",
    "dfs.ha.log-roll.period": "2",
    "dfs.datanode.balance.bandwidthPerSec": "4m",
    "dfs.datanode.data.transfer.bandwidthPerSec": "4m",
    # These shorten the waits after a cut.
    "dfs.heartbeat.interval": "1",
    "dfs.namenode.redundancy.interval.seconds": "1",
    "dfs.namenode.safemode.extension": "0",
    "ha.zookeeper.session-timeout.ms": "4000",
}
FURTHER_VOLUMES = {"m1": "DISK", "m2": "SSD", "m3": "ARCHIVE"}
POLICIES = ("HOT", "ALL_SSD", "COLD")
UNFINISHED_COPY, UNFINISHED_IMAGE = "*/current/BP-*/tmp/blk_*", "name/current/fsimage.ckpt*"
LOOK_S = 15.0
"""The longest wait for the work that a cut should interrupt. The cut then comes anyway."""


class BusySite(InitSite):
    """A minimal site on which storage policies move replicas within and between machines."""

    def __init__(self, root: Path, *options: str, file_system: str = EXT4) -> None:
        options = (*(f"-D{key}={value}" for key, value in BUSY.items()), SOON_DEAD, *options)
        super().__init__(
            root, options=options, disks=[ROOT_DISK], file_system=file_system, minimal=True
        )

    def command_of(self, machine: str, role: str) -> Sequence[str | Path]:
        volumes = f"/var/lib/hdfsd/data,[{FURTHER_VOLUMES[machine]}]/var/lib/hdfsd/more"
        own = [f"-Ddfs.datanode.data.dir={volumes}"] * (role == "datanode")
        return [*super().command_of(machine, role), *own]


class PowerCuts:
    def __init__(self, site: InitSite, seed: int) -> None:
        self.site, self.dice = site, random.Random(seed)
        self.cuts: Counter[str] = Counter()
        """The number of cuts by the work that was seen just before them."""
        site.until_whole()
        self.workload = Workload(site, self.dice)

    def close(self) -> None:
        self.workload.close()

    def play(self, moment: Moment) -> list[str]:
        """Cuts the power while clients write, and returns the promises that are broken then."""
        self.workload.write()
        self.cut(moment(self))
        self.until_back()
        return self.workload.broken_promises()

    def cut(self, during: str, *, tears: bool = True) -> None:
        """Cuts the power of all machines. With `tears`, some unsynced pages reach the disks."""
        site = self.site
        halt(site.processes.values())
        self.cuts[during] += 1
        log.info("cut %d, during %s", self.cuts.total(), during)
        self.workload.interrupt()
        if "mover" in site.processes:
            site.processes.kill("mover")
        site.cut_power(*SERVERS, dice=random.Random(self.dice.random()) if tears else None)
        for machine in self.dice.sample(SERVERS, len(SERVERS)):
            site.start(machine)
        self.workload.connect()

    def until_back(self) -> None:
        site = self.site
        site.processes.wait_for("all daemons", site.is_whole, PATIENCE_S)
        site.processes.wait_for("the end of safe mode", site.has_left_safe_mode, PATIENCE_S)
        log.info("the cluster is back")

    def sees(self, pattern: str, pause_max_s: float) -> bool:
        """Waits until a machine stores such a file, and then for a random, mostly short time."""
        end_s = monotonic() + LOOK_S
        stores = [self.site.machines.var_lib(machine) / "hdfsd" for machine in SERVERS]
        while monotonic() < end_s:
            with suppress(FileNotFoundError):
                if any(list(store.glob(pattern)) for store in stores):
                    sleep(pause_max_s * self.dice.random() ** 3)
                    return True
            sleep(0.003)
        return False


Moment = Callable[[PowerCuts], str]
"""A function that returns when the power should fail, with a name for what is going on."""


def writes(run: PowerCuts) -> str:
    sleep(run.dice.uniform(0, 2))
    return "writes"


def repairs(run: PowerCuts) -> str:
    """Raises the replication of some files, and lowers it for those of the last time."""
    for number in range(6):
        file = run.workload.file(f"/repaired/{number}")
        if not file.exists or number == 0:
            file.put(run.dice, 3 * MIB // 2, replication=1)
        file.call("replicate", run.dice.randint(1, 3) if number else 3)
    return "repairs" if run.sees(UNFINISHED_COPY, 2.0) else "writes"


def moves(run: PowerCuts) -> str:
    """Moves blocks that have a single replica, so that a copy which is not durable is a loss."""
    for number in range(8):
        file = run.workload.file(f"/moved/{number}")
        if not file.exists:
            file.put(run.dice, run.dice.randint(1, MIB), replication=1)
        file.call("policy", run.dice.choice(POLICIES))
    # The lease of an interrupted mover would keep the next one out for a minute.
    run.workload.call("delete", "/system/mover.id")
    command = [*HDFSD, "mover", "-p", "/moved"]
    run.site.machines.spawn("mover", CLIENT, command, env=run.site.environment)
    return "moves" if run.sees(UNFINISHED_COPY, 3.0) else "writes"


def checkpoints(run: PowerCuts) -> str:
    return "checkpoints" if run.sees(UNFINISHED_IMAGE, 0.3) else "writes"


def starts(run: PowerCuts) -> str:
    """Lets the power fail again while the daemons start, or while they recover the journal."""
    run.cut(writes(run))
    if run.dice.random() < 0.5:
        return "journal recoveries" if run.sees("journal/*/current/paxos/*", 0.05) else "starts"
    sleep(run.dice.uniform(1, 8))
    return "starts"


def recoveries(run: PowerCuts) -> str:
    """Lets the power fail again while the open files are recovered."""
    run.cut(writes(run))
    run.until_back()
    run.workload.start_recoveries()
    sleep(run.dice.uniform(0, 1))
    return "lease recoveries"


MOMENTS = (writes, repairs, moves, checkpoints, starts, recoveries)
