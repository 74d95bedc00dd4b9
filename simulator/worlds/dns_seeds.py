"""Driver. Runs one seed of a cluster whose name service is slow, or has left old addresses in use.

The cluster, its clients and its checks are those of simulator.worlds.cluster_seeds. The fencing
method kills the NameNode. Each seed has one of two stories, in which the controller of the active
NameNode is killed again and again:

- the first look-up of a name takes longer than the limit for connecting. The NameNodes are healthy,
  so none may be fenced by force (F10);
- a machine gets no answers from DNS, and the address that it remembers for a NameNode or
  JournalNode now belongs to a different daemon. Fencing must not take that daemon's answer for the
  answer of the intended one (F2).
"""

from __future__ import annotations

from dataclasses import replace

from simulator.cluster import PAIR, Layout
from simulator.nemesis import Pace
from simulator.ports.disk import DiskFaults
from simulator.ports.network import NetworkFaults
from simulator.ports.randomness import SimDice
from simulator.ports.world import SimWorld
from simulator.seed_result import Scenario, SeedResult, Watch, run_scenario
from simulator.worlds import cluster_seeds
from simulator.worlds.cluster_seeds import FENCING, KEPT, ClusterMix, ClusterRun

KILL = "kill the active controller"
SLOW = ("slow name service", KILL)
OLD = ("old address of a namenode", "old address of a journalnode", KILL)
PATIENT = {
    FENCING: "shell(kill)",
    "ha.failover-controller.graceful-fence.rpc-timeout.ms": "5000",
    "ha.health-monitor.rpc-timeout.ms": "5000",
}
"""The limits with which a healthy NameNode always steps down in time."""


class DnsRun(ClusterRun):
    """A cluster with the faults of its name service."""

    def __init__(self, world: SimWorld, mix: ClusterMix, dice: SimDice) -> None:
        super().__init__(world, mix, dice)
        self._dice, layout = dice.fork("names"), mix.layout
        self.faults.injectors = {
            KILL: self._kill_active_controller,
            SLOW[0]: self._slow_down,
            OLD[0]: lambda: self._keep_old_address(layout.voters),
            OLD[1]: lambda: self._keep_old_address(layout.journalnodes),
        }
        if mix.pace.faults == SLOW:
            self.cluster.on_fenced = self._fenced

    def _fenced(self, name: str) -> None:
        self.cluster.checker.report_violation("F10", f"{name} is healthy, but fenced by force")

    def _kill_active_controller(self) -> None:
        for name in self.cluster.actives():
            if (process := self.cluster.nodes[f"{name}/zkfc"].process) is not None:
                process.kill()

    def _slow_down(self) -> None:
        fabric = self.world.fabric
        fabric.look_up_s = self._dice.between(0.4, 2.0)
        self.faults.repair_later(lambda: setattr(fabric, "look_up_s", 0.0))

    def _keep_old_address(self, daemons: tuple[str, ...]) -> None:
        machine = self._dice.pick(self.mix.layout.voters)
        name = self._dice.pick([one for one in daemons if one != machine])
        owner = self._dice.pick([one for one in daemons if one != name])
        self.faults.repair_later(self.world.fabric.keep_old_address(machine, name, owner))


def run_seed(seed: int, *, watch: Watch | None = None) -> SeedResult:
    """Runs one seed from start to verdict."""
    dice = SimDice(f"dns seed {seed}")
    mix = cluster_seeds.draw(dice.fork("mix"))
    mix = replace(
        mix,
        pace=Pace(dice.pick((SLOW, OLD)), duration_ms=3_000, gap_ms=250.0, fault_ms=1_500.0),
        layout=dice.pick((PAIR, Layout(voters=("nn1", "nn2", "nn3")))),
        network=NetworkFaults(),
        disk=DiskFaults(),
        options=mix.options | KEPT | PATIENT,
        tokens=False,
        zones=False,
    )
    world = SimWorld(f"dns world {seed}", disk_faults=mix.disk)
    if watch is not None:
        watch(world)
    run = DnsRun(world, mix, dice.fork("faults"))
    return run_scenario(
        seed, world, Scenario(mix.describe(), run.scenario, run.cluster.checker, run.counted)
    )
