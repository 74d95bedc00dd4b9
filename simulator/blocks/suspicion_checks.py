"""Driver. Compares what each NameNode suspects with what the faults have really done (P17)."""

from __future__ import annotations

from functools import partial

from hdfsd.namenode.blocks.datanodes import DataNode
from hdfsd.namenode.blocks.manager import BlockManager
from hdfsd.namenode.blocks.placement.choice import Placement
from simulator.blocks.cluster import BlockCluster
from simulator.ports.randomness import SimDice
from simulator.ports.world import Process

TIMEOUT_MS = 900
"""The time-out of suspicion. The delays of the simulated network stay below it."""
OPTIONS = {
    "hdfsd.datanode.suspect.timeout": str(TIMEOUT_MS),
    "hdfsd.datanode.pipeline.silence.timeout": "1000",
}
DUE_S = TIMEOUT_MS / 1000 + 0.7
"""The silence after which a DataNode must be suspected. Pulses may still have been on their way."""
_Pair = tuple[str, str]
"""The machines of a NameNode and of a DataNode."""


class SuspicionChecker:
    """The checks of suspicion, for a cluster with OPTIONS. `check` must be called often."""

    def __init__(self, cluster: BlockCluster) -> None:
        self._cluster = cluster
        self._report = partial(cluster.checker.report_violation, "P17")
        self._dice = SimDice("the checker's choices of DataNodes")
        self._first = {name: self._process(name, "datanode") for name in cluster.disks}
        self._troubled: set[_Pair] = set()
        """The pairs that a fault has ever separated."""
        self._silent_since_s: dict[_Pair, float] = {}
        self._heard_ms: dict[_Pair, int] = {}
        self._most_silent_s: dict[str, float] = {}
        """The last time at which most heartbeats were late at each NameNode."""
        self._had_majority: set[str] = set()
        self._suspects: dict[str, list[DataNode]] = {}
        self.counts = {"suspects": 0}

    def _process(self, machine: str, role: str) -> Process | None:
        """Returns a daemon's process if it is neither down nor frozen."""
        process = self._cluster.nodes[f"{machine}/{role}"].process
        return process if process and process.running and not process.lane.paused else None

    def check(self) -> None:
        cluster = self._cluster
        for name in cluster.layout.namenodes:
            state = cluster.state_of(name) if self._process(name, "namenode") else None
            nodes = {node.host: node for node in state.blocks.datanodes.live()} if state else {}
            for machine in cluster.disks:
                self._observe((name, machine), nodes.get(machine))
            if state is not None:
                self._check_nodes(name, state.blocks)
                self._check_clients(name, state.blocks)

    def _observe(self, pair: _Pair, node: DataNode | None) -> None:
        world = self._cluster.world
        theirs, own = (self._cluster.machines[name].host for name in pair)
        process = self._process(pair[1], "datanode")
        is_cut = world.fabric.blocked(own, theirs)
        is_hindered = is_cut or world.fabric.blocked(theirs, own) or world.fabric.is_held(own)
        if is_hindered or process is not self._first[pair[1]]:
            self._troubled.add(pair)
        is_watched = node is not None and node.connected and not node.stopping
        # Without pulses on its connection, a frozen DataNode is suspected only once it is stale.
        has_pulses = node is not None and getattr(node.link, "pulse_ms", None)
        # A fault may end and begin again between two checks, and a message may pass meanwhile.
        heard_ms = getattr(node and node.link, "heard_ms", 0)
        if heard_ms != self._heard_ms.get(pair):
            self._heard_ms[pair] = heard_ms
            self._silent_since_s.pop(pair, None)
        if is_watched and has_pulses and (is_cut or process is None):
            self._silent_since_s.setdefault(pair, world.loop.time())
        else:
            self._silent_since_s.pop(pair, None)

    def _check_nodes(self, name: str, blocks: BlockManager) -> None:
        live, now_s = blocks.datanodes.live(), self._cluster.world.loop.time()
        now_ms = self._cluster.machines[name].clock.now_ms()
        if 2 * sum(now_ms - node.last_update_ms > TIMEOUT_MS / 2 for node in live) > len(live):
            self._most_silent_s[name] = now_s
        is_excused = now_s - self._most_silent_s.get(name, 0) < TIMEOUT_MS / 3000
        for node in live:
            pair = name, node.host
            self.counts["suspects"] += node.suspect
            if node.suspect and pair not in self._troubled:
                self._report(f"{name} suspects {node.host}, which no fault has touched")
            is_due = now_s - self._silent_since_s.get(pair, now_s) > DUE_S
            if is_due and not node.suspect and not is_excused:
                self._report(f"{name} does not suspect the silent {node.host}")
        for node in self._suspects.get(name, ()):
            is_early = now_ms - node.last_update_ms < blocks.settings.dead_after_ms
            if is_early and not node.alive and node is blocks.datanodes.get(node.uuid):
                self._report(f"{name} has given up the replicas of the suspect {node.host}")
        self._suspects[name] = [node for node in live if node.suspect]
        # The death of a DataNode changes the majority, and counts from the NameNode's next check.
        if 2 * sum(node.suspect for node in live) <= len(live):
            self._had_majority.discard(name)
        elif name in self._had_majority:
            self._report(f"{name} suspects most DataNodes")
        else:
            self._had_majority.add(name)

    def _check_clients(self, name: str, blocks: BlockManager) -> None:
        live, distance = blocks.datanodes.live(), blocks.locations.distance
        if not (suspects := [node for node in live if node.suspect]):
            return
        placement = Placement(blocks.settings, blocks.datanodes, self._dice)
        for storage in placement.choose(len(live), 1, blocks.datanodes.now_ms):
            if storage.node.suspect:
                self._report(f"{name} sends writers to the suspect {storage.node.host}")
        sound = [node for node in live if node.connected and node.in_service and not node.suspect]
        for node in suspects:
            if any(distance(node, node.ip) <= distance(other, node.ip) for other in sound):
                self._report(f"{name} sends readers to the suspect {node.host}")
