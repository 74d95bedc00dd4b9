"""Driver. Runs one seed in which machines return to old copies of their disks. Checks Q9 and Q10.

The operator copies disks at any moment, puts any of them back without telling a daemon, and often
keeps the other machines away meanwhile. If no NameNode becomes active, the operator may accept the
loss. Changes can be lost that way, but:

- every namespace is a state that an active NameNode has had, so no two histories are mixed;
- a change is lost only if a JournalNode was put back after it was acknowledged;
- the first JournalNode that is put back loses nothing if the other two are reachable.
"""

from __future__ import annotations

import asyncio
import copy
from collections import Counter
from collections.abc import Sequence
from contextlib import suppress

from hdfsd.base.errors import HdfsdError
from hdfsd.base.storage.upgrade_states import CURRENT, SEEN_TXID
from hdfsd.protocol.wire.messages import client_namenode as pb
from simulator.careless_operator import (
    NAME_DIR,
    CarelessOperator,
    Histories,
    Names,
    RestartingCluster,
    names_in,
)
from simulator.checkers import Violation
from simulator.cluster import PAIR
from simulator.ports.disk import Directory
from simulator.ports.randomness import SimDice
from simulator.ports.world import SimWorld
from simulator.seed_result import Scenario, SeedResult, Watch, run_scenario
from simulator.worlds.cluster_seeds import KEPT

POLL_S, ACTIVE_S = 0.1, 3
MACHINES = (*PAIR.journalnodes, *PAIR.voters)


def run_seed(seed: int, *, watch: Watch | None = None) -> SeedResult:
    """Runs one seed from start to verdict."""
    dice = SimDice(f"old copies {seed}")
    options = KEPT | {
        "dfs.ha.tail-edits.period": dice.pick(("300ms", "1s")),
        "dfs.ha.log-roll.period": dice.pick(("400ms", "1s", "-1")),
        "dfs.namenode.checkpoint.check.period": "500ms",
        "dfs.namenode.checkpoint.txns": dice.pick(("9", "1000", "1000")),
        "dfs.namenode.redundancy.interval.seconds": "60s",
        "dfs.journalnode.enable.sync": dice.pick(("true", "true", "false")),
        "dfs.journalnode.sync.interval": "700",
        "dfs.qjournal.write-txns.timeout.ms": "800",
    }
    world = SimWorld(f"old copies world {seed}")
    if watch is not None:
        watch(world)
    cluster = RestartingCluster(world, options, session_ms=500, restart_ms=300, layout=PAIR)
    run = OldCopyRun(cluster, dice.fork("steps"))
    mix = ", ".join(f"{key}={value}" for key, value in options.items())
    return run_scenario(seed, world, Scenario(mix, run.scenario, cluster.checker, run.counts.copy))


class OldCopyRun:
    """One cluster, the copies of its disks, and the record of its acknowledged changes."""

    def __init__(self, cluster: RestartingCluster, dice: SimDice) -> None:
        self._cluster, self._dice = cluster, dice
        self._operator = CarelessOperator(cluster, Histories(), dice.fork("operator"))
        self._copies: list[dict[str, Directory]] = []
        self._states: dict[str, Names] = {}
        """The directories that existed when each one was acknowledged, in the order of time."""
        self._required: Names = frozenset()
        self.counts: Counter[str] = Counter()

    async def scenario(self) -> None:
        cluster, dice, loop = self._cluster, self._dice, self._cluster.world.loop
        tasks = [loop.create_task(cluster.locks.watch()), *cluster.supervise("journalnode")]
        try:
            await asyncio.sleep(0.05)
            await cluster.format()
            tasks += [*cluster.supervise("namenode", "zkfc"), loop.create_task(self._watch())]
            await self._require_writes("at the start")
            await asyncio.sleep(POLL_S)
            self._copy_disks()
            if dice.chance(0.4):
                await self._outdate_one_journal()
            for _ in range(dice.pick((1, 2))):
                await self._work()
                await self._put_back_some()
            await self._work()
        finally:
            for task in tasks:
                task.cancel()

    async def _outdate_one_journal(self) -> None:
        """Leaves one JournalNode as the only daemon that knows the last changes."""
        lagging = self._dice.pick(PAIR.journalnodes)
        outdated = self._dice.pick([one for one in PAIR.journalnodes if one != lagging])
        await self._operator.stop(lagging)
        await self._require_writes("with two JournalNodes")
        await self._put_back([*PAIR.voters, outdated])
        self._start(PAIR.journalnodes)
        await asyncio.sleep(1)
        self._start(PAIR.voters)
        await self._require_writes("with one outdated JournalNode")

    async def _work(self) -> None:
        """Writes through failovers and absences of JournalNodes, and copies the disks meanwhile."""
        dice = self._dice
        for _ in range(dice.pick((1, 2, 3))):
            self._cluster.world.loop.call_later(dice.fraction() ** 3, self._copy_disks)
            self._start(MACHINES)
            await self._write_some()
            for name in (dice.pick(PAIR.journalnodes), *self._cluster.actives()):
                if dice.chance(0.6):
                    await self._operator.stop(name)
            self._start(PAIR.voters)
            if not await self._write_some():
                return

    async def _put_back_some(self) -> None:
        dice = self._dice
        chosen = [name for name in MACHINES if dice.chance(0.65)]
        away = [name for name in MACHINES if name not in chosen and dice.chance(0.7)]
        for name in away:
            await self._operator.stop(name)
        await self._put_back(chosen)
        if not set(chosen).isdisjoint(PAIR.journalnodes):
            self._required, self._cluster.checker.has_lost_edits = frozenset(), True
        present = [name for name in MACHINES if name not in away]
        self._start(present)
        if not await self._write_some():
            await self._accept_loss()
            self._start(present)
            await self._write_some()

    async def _accept_loss(self) -> None:
        self._note("accepted losses", PAIR.voters)
        for name in PAIR.voters:
            await self._operator.stop(name)
            current = self._cluster.machines[name].platter.directory(f"{NAME_DIR}/{CURRENT}")
            current.entries.pop(SEEN_TXID, None)
            current.durable.pop(SEEN_TXID, None)

    def _copy_disks(self) -> None:
        machines = self._cluster.machines
        self._copies.append({name: copy.deepcopy(machines[name].platter.root) for name in MACHINES})

    async def _put_back(self, names: Sequence[str]) -> None:
        self._note("returns to copies", names)
        for name in names:
            await self._operator.stop(name)
        usual = self._dice.pick(self._copies)
        for name in names:
            moment = usual if self._dice.chance(0.8) else self._dice.pick(self._copies)
            root, old = self._cluster.machines[name].platter.root, copy.deepcopy(moment[name])
            root.entries, root.durable = old.entries, old.durable
        self._cluster.checker.forget_journals()

    def _note(self, kind: str, names: Sequence[str]) -> None:
        self._cluster.world.loop.note(f"fault: {kind}: {', '.join(names)}")
        self.counts[kind] += 1

    def _start(self, names: Sequence[str]) -> None:
        for name in names:
            for node in self._cluster.nodes_of(name):
                node.may_run.set()

    async def _require_writes(self, when: str) -> None:
        if not await self._write_some() and not await self._write_some():
            raise Violation(f"liveness: no NameNode is active {when}")

    async def _write_some(self) -> bool:
        """Returns whether all writes were acknowledged."""
        loop = self._cluster.world.loop
        for _ in range(self._dice.pick((1, 3, 12))):
            end_s = loop.time() + ACTIVE_S
            while not any([await self._write(name) for name in self._cluster.actives()]):
                if loop.time() > end_s:
                    return False
                await asyncio.sleep(POLL_S)
            await asyncio.sleep(self._dice.pick((0.0, 0.0, 0.05, 0.4)))
        return True

    async def _write(self, namenode: str) -> bool:
        self.counts["calls"] += 1
        made, state = f"d{self.counts['calls']}", self._cluster.state_of(namenode)
        request = pb.MkdirsRequestProto(src=f"/{made}", createParent=True, masked={"perm": 0o755})
        with suppress(HdfsdError):
            await self._operator.call(namenode, "mkdirs", request)
            assert state is not None
            names = names_in(state.namespace)
            self._require_one_history(namenode, names)
            if lost := sorted(self._required - names):
                self._cluster.checker.report_violation("P1", f"{namenode} has lost {lost}")
            self._required = self._states[made] = names
            return True
        return False

    async def _watch(self) -> None:
        while not self._cluster.checker.violations:
            await asyncio.sleep(POLL_S)
            for name in PAIR.voters:
                if (state := self._cluster.state_of(name)) is not None:
                    self._require_one_history(name, names_in(state.namespace))

    def _require_one_history(self, namenode: str, names: Names) -> None:
        known = [made for made in self._states if made in names]
        if known and set(known) != self._states.keys() & self._states[known[-1]]:
            self._cluster.checker.report_violation("P24", f"{namenode} mixes two histories")
