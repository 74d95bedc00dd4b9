"""Driver. The faults of a cluster: every cause of a failover, alone or several at once.

The cluster must survive all of these faults. Each one is repaired later, and each seed draws which
of them occur:

- processes: NameNodes, JournalNodes and controllers are killed and restarted, sometimes a NameNode
  together with its controller; all JournalNodes are restarted in turn;
- pauses (SIGSTOP) of the same processes that exceed their time-outs; pauses of two JournalNodes,
  which cost the quorum;
- power failures of NameNodes' and JournalNodes' machines (also of all JournalNodes at once), in
  which unsynced data is lost, torn or kept;
- cuts, one way or both, between any two machines, or between a NameNode's machine and any of: the
  lock service, the journals, the other NameNodes, the clients;
- disks: that of one JournalNode is full; that of a NameNode is below its reserve, or full; that of
  any machine hangs;
- election: sessions that expire without a reason, a lock that is deleted by hand, a lock service
  that is down for all clients or forgets the election;
- operators: they request failovers, or force NameNodes to be active, standby or observers,
  sometimes all active at once;
- wall clocks that jump.

A fault is a name in `FAULTS` and a function in `injectors`, as in the other worlds. The function
takes every random choice from the seed's dice, and passes its repair to `_repair_later`. Also add a
new name to `LATER_FAULTS`, so that existing seeds keep their other faults.
"""

from __future__ import annotations

from hdfsd.failover.policy import ServiceState
from simulator.cluster import Cluster, Main, Node
from simulator.nemesis import Nemesis, Pace
from simulator.operators import Operators
from simulator.ports.randomness import SimDice
from simulator.ports.world import Machine

FAULTS = (
    "kill namenode",
    "kill journalnode",
    "kill controller",
    "kill namenode and controller",
    "pause namenode",
    "pause journalnode",
    "pause controller",
    "pause namenode and controller",
    "pause two journalnodes",
    "cut one way",
    "cut",
    "cut off",
    "power of a journalnode",
    "power of all journalnodes",
    "power of a namenode",
    "full disk of a journalnode",
    "low disk of a namenode",
    "expire session",
    "delete the lock",
    "lock service gone",
    "ask for a failover",
    "force a state",
    "make all active",
    "clock jump",
    "restart journalnodes in turn",
    "hanging disk",
    "lock service forgets",
)
LATER_FAULTS = ("restart journalnodes in turn", "hanging disk", "lock service forgets")
"""The faults that are drawn separately, so that the rest of a seed's mix does not depend on
them."""
FORCED = ("force a state", "make all active")
"""The faults in which an operator bypasses the controllers."""
LOW_DISK_BYTES = (50 << 20, 50 << 20, 2_000)
"""The amounts of space that are left on a NameNode's disk: below the reserve, or nearly none."""


class ClusterFaults(Nemesis):
    """The injector of one cluster's faults."""

    def __init__(
        self, cluster: Cluster, pace: Pace, dice: SimDice, *, outside: Machine, operators: Operators
    ) -> None:
        super().__init__(cluster.world, pace, dice)
        self._cluster = cluster
        self._outside = outside
        self._operators = operators
        self._journalnodes = cluster.layout.all_journalnodes
        self.injectors = {
            "kill namenode": lambda: self._kill(self._some("namenode")),
            "kill journalnode": lambda: self._kill(self._some("journalnode")),
            "kill controller": lambda: self._kill(self._some("zkfc")),
            "kill namenode and controller": lambda: self._kill(*self._both()),
            "pause namenode": lambda: self._stop(self._some("namenode")),
            "pause journalnode": lambda: self._stop(self._some("journalnode")),
            "pause controller": lambda: self._stop(self._some("zkfc")),
            "pause namenode and controller": lambda: self._stop(*self._both()),
            "pause two journalnodes": self._stop_two_journalnodes,
            "cut one way": lambda: self._cut_two(both=False),
            "cut": lambda: self._cut_two(both=True),
            "cut off": self._cut_off,
            "power of a journalnode": lambda: self._power((dice.pick(self._journalnodes),)),
            "power of all journalnodes": lambda: self._power(self._journalnodes),
            "power of a namenode": lambda: self._power((self._namenode(),)),
            "full disk of a journalnode": self._fill_journal,
            "low disk of a namenode": self._fill_namenode,
            "expire session": lambda: cluster.locks.expire(dice.below(3)),
            "delete the lock": cluster.locks.delete_lock,
            "lock service gone": self._lock_service_gone,
            "ask for a failover": self._ask_for_a_failover,
            "force a state": self._force_a_state,
            "make all active": lambda: self._operate(operators.make_all_active),
            "clock jump": lambda: self._jump([*cluster.machines.values()]),
            "restart journalnodes in turn": self._restart_journalnodes,
            "hanging disk": self._hang_disk,
            "lock service forgets": lambda: cluster.locks.lose_election(
                keeps_sessions=dice.chance(0.5)
            ),
        }

    def interrupt(self, name: str) -> None:
        """Kills, pauses or deposes this NameNode. The caller may run in any process."""
        node = self._cluster.nodes[f"{name}/namenode"]
        faults = {
            "kill": lambda: self._kill(node),
            "pause": lambda: self._stop(node),
            "delete the lock of": self._cluster.locks.delete_lock,
        }
        fault = self._dice.pick(list(faults))
        self.world.loop.note(f"fault: {fault} {name}")
        self.fault_count += 1
        self.world.loop.call_soon(faults[fault], context=self.world.loop.world.context)

    # --- random targets ---

    def _some(self, role: str) -> Node:
        return self._dice.pick([n for n in self._cluster.nodes.values() if n.role == role])

    def _both(self) -> list[Node]:
        """Picks a NameNode and its controller."""
        return self._cluster.nodes_of(self._voter())

    def _voter(self) -> str:
        return self._dice.pick(self._cluster.layout.voters)

    def _namenode(self) -> str:
        return self._dice.pick(self._cluster.layout.namenodes)

    # --- processes and machines ---

    def _kill(self, *nodes: Node) -> None:
        for node in nodes:
            if node.process is not None:
                node.process.kill()

    def _stop(self, *nodes: Node) -> None:
        for node in nodes:
            self._pause(node.process)

    def _restart_journalnodes(self) -> None:
        gap_ms = self._dice.pick((10, 100, 500))
        restarts = self.world.loop.create_task(self._cluster.restart_journalnodes(gap_ms))

        def stop() -> None:
            restarts.cancel()

        self._repairs[stop] = None

    def _stop_two_journalnodes(self) -> None:
        """Pauses all JournalNodes but one, which are more than two if there are spares."""
        spared = self._dice.pick(self._journalnodes)
        self._stop(
            *(self._cluster.nodes[f"{n}/journalnode"] for n in self._journalnodes if n != spared)
        )

    def _power(self, names: tuple[str, ...]) -> None:
        cluster = self._cluster
        off = [n for n in names if cluster.machines[n].host.down_since_s is None]
        for name in off:
            cluster.power_off(name)

        def restore() -> None:
            for name in off:
                cluster.power_on(name)

        if off:
            self._repair_later(restore)

    # --- network ---

    def _cut_two(self, *, both: bool) -> None:
        names = [*self._cluster.machines, "zk", "outside"]
        self._dice.shuffle(names)
        one, other = names[:2]
        paths = [(one, other), (other, one)] if both else [(one, other)]
        self._repair_later(self.cut_paths(paths))

    def _cut_off(self) -> None:
        """Cuts a NameNode's machine off from one or more of the groups that it needs."""
        name = self._namenode()
        peers = tuple(n for n in self._cluster.layout.namenodes if n != name)
        groups = [("zk",), self._journalnodes, peers, ("outside",)]
        away = [group for group in groups if self._dice.chance(0.5)] or [self._dice.pick(groups)]
        others = [other for group in away for other in group]
        leaving = [(name, other) for other in others]
        entering = [(other, name) for other in others]
        paths = self._dice.pick((leaving + entering, leaving + entering, leaving, entering))
        self._repair_later(self.cut_paths(paths))

    # --- disks ---

    def _hang_disk(self) -> None:
        platter = self._dice.pick([*self._cluster.machines.values()]).platter
        platter.stops_callers = True
        platter.hang(self.pace.fault_ms * 2 * self._dice.fraction() / 1000)

    def _fill_journal(self) -> None:
        """Fills a JournalNode's disk. It is always the same disk, so that a majority has space."""
        platter = self._cluster.machines[self._journalnodes[0]].platter
        self._fill(platter, self._dice.below(2_000))

    def _fill_namenode(self) -> None:
        self._fill(
            self._cluster.machines[self._namenode()].platter, self._dice.pick(LOW_DISK_BYTES)
        )

    # --- election ---

    def _lock_service_gone(self) -> None:
        self._cluster.locks.stop()
        self._repair_later(self._cluster.locks.restart)

    # --- operators ---

    def _operate(self, work: Main) -> None:
        self._outside.start("operator", work)

    def _ask_for_a_failover(self) -> None:
        name = self._voter()
        self._operate(lambda process: self._operators.fail_over(process, name))

    def _force_a_state(self) -> None:
        name = self._voter()
        state = self._dice.pick((ServiceState.ACTIVE, ServiceState.STANDBY, ServiceState.OBSERVER))
        if state is ServiceState.OBSERVER:
            self._operators.add_observer(name)
            self._repair_later(lambda: self._operators.remove_observer(name))
        self._operate(lambda process: self._operators.order(process, name, state))
