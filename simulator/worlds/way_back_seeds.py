"""Driver. Runs one seed in which a careless operator takes a cluster back in time. Checks P24.

The operator's steps (simulator.careless_operator) come in a random order, with writes between them,
and supervisors restart every daemon with the files that it has. Each step must be refused or safe:

- no namespace ever mixes directories of two histories;
- a NameNode that acknowledges a write has all that was acknowledged and not deliberately discarded,
  and nothing that was discarded;
- once the NameNodes that stay out are bootstrapped, all agree, also after a restart.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress

from hdfsd.base.errors import HdfsdError
from hdfsd.protocol.wire.messages import client_namenode as pb
from simulator.careless_operator import CarelessOperator, Histories, RestartingCluster, names_in
from simulator.checkers import Violation
from simulator.cluster import PAIR, Layout
from simulator.ports.randomness import SimDice
from simulator.ports.world import SimWorld
from simulator.seed_result import Scenario, SeedResult, Watch, run_scenario
from simulator.worlds.cluster_seeds import KEPT

TRIO = Layout(voters=("nn1", "nn2", "nn3"))
WATCH_S = 0.1
ACTIVE_S = 4
"""How long the writer waits for an active NameNode."""
CURES_MAX = 4


def run_seed(seed: int, *, watch: Watch | None = None) -> SeedResult:
    """Runs one seed from start to verdict."""
    dice = SimDice(f"ways back {seed}")
    options = KEPT | {
        "dfs.ha.tail-edits.period": dice.pick(("300ms", "1s", "3s")),
        "dfs.ha.tail-edits.qjm.rpc.max-txns": dice.pick(("2", "5000")),
        "dfs.ha.log-roll.period": dice.pick(("700ms", "3s", "-1")),
        "dfs.namenode.checkpoint.check.period": "500ms",
        "dfs.namenode.checkpoint.txns": dice.pick(("2", "9", "1000")),
        "dfs.namenode.redundancy.interval.seconds": "60s",
        "ha.health-monitor.check-interval.ms": "1000",
        # A restore takes longer than this, so it ends an active NameNode that was forgotten.
        "dfs.qjournal.write-txns.timeout.ms": "800",
    }
    world = SimWorld(f"ways back world {seed}")
    if watch is not None:
        watch(world)
    layout = dice.pick((PAIR, TRIO))
    cluster = RestartingCluster(world, options, session_ms=2_000, restart_ms=700, layout=layout)
    run = WayBackRun(cluster, dice.fork("steps"))
    mix = f"{', '.join(layout.voters)}; {', '.join(f'{k}={v}' for k, v in options.items())}"
    return run_scenario(seed, world, Scenario(mix, run.scenario, cluster.checker, run.counted))


class WayBackRun:
    """One cluster with its operator and its writer."""

    def __init__(self, cluster: RestartingCluster, dice: SimDice) -> None:
        self._cluster, self._dice = cluster, dice
        self._histories = Histories()
        self._operator = CarelessOperator(cluster, self._histories, dice.fork("operator"))
        self._writes = self._attempts = 0

    def counted(self) -> dict[str, int]:
        return {"writes": self._writes, **self._operator.counts}

    async def scenario(self) -> None:
        cluster, operator, dice = self._cluster, self._operator, self._dice
        loop = cluster.world.loop
        tasks = [loop.create_task(cluster.locks.watch()), *cluster.supervise("journalnode")]
        try:
            await asyncio.sleep(0.05)
            await cluster.format()
            tasks += [*cluster.supervise("namenode", "zkfc"), loop.create_task(self._watch())]
            await self._write_some()
            await operator.back_up()
            await self._write_some()
            await self._take(operator.copy_journal)
            kinds = [step for step in operator.steps() if dice.chance(0.7)] or operator.steps()
            for _ in range(dice.pick((4, 8, 12))):
                await self._take(dice.pick(kinds))
            await self._cure()
            for name in cluster.layout.voters:
                await operator.stop(name)
            await self._require_agreement("after a restart of all NameNodes")
        finally:
            for task in tasks:
                task.cancel()

    async def _take(self, step: Callable[[], Awaitable[None]]) -> None:
        self._cluster.world.loop.note(f"step: {step.__name__.replace('_', ' ')}")
        await step()
        await self._operator.start_some()
        if self._dice.chance(0.8):
            await self._write_some()
        if self._cluster.checker.violations:
            raise Violation("see above")

    async def _write_some(self) -> bool:
        """Returns whether all writes were acknowledged."""
        for _ in range(self._dice.pick((1, 3, 12))):
            if not await self._write():
                return False
            await asyncio.sleep(self._dice.pick((0.0, 0.0, 0.05, 0.6)))
        return True

    async def _write(self) -> bool:
        cluster, end_s = self._cluster, self._cluster.world.loop.time() + ACTIVE_S
        while cluster.world.loop.time() < end_s:
            for name in cluster.actives():
                self._attempts += 1
                made, state = f"d{self._attempts}", cluster.state_of(name)
                request = pb.MkdirsRequestProto(src=f"/{made}", createParent=True)
                request.masked.perm = 0o755
                with suppress(HdfsdError):
                    await self._operator.call(name, "mkdirs", request)
                    assert state is not None
                    if fault := self._histories.acknowledge(made, names_in(state.namespace)):
                        cluster.checker.report_violation("P24", f"{name} is active, but {fault}")
                    self._writes += 1
                    return True
            await asyncio.sleep(WATCH_S)
        return False

    async def _watch(self) -> None:
        cluster = self._cluster
        while not cluster.checker.violations:
            await asyncio.sleep(WATCH_S)
            for name in cluster.layout.voters:
                state = cluster.state_of(name)
                if state is not None and self._histories.is_mixed(names_in(state.namespace)):
                    cluster.checker.report_violation("P24", f"{name} mixes two histories")

    async def _cure(self) -> None:
        """Does what the messages advise, until all NameNodes follow."""
        for _ in range(CURES_MAX):
            await self._operator.start_all()
            is_active = await self._write()
            await asyncio.sleep(ACTIVE_S if is_active else 0)
            if is_active and not self._left_out():
                return
            await self._operator.cure(self._left_out(), is_active=is_active)

    def _left_out(self) -> list[str]:
        states = {name: self._cluster.state_of(name) for name in self._cluster.layout.voters}
        wanted = self._histories.required
        return [
            name
            for name, state in states.items()
            if state is None or state.unfit or not wanted <= names_in(state.namespace)
        ]

    async def _require_agreement(self, when: str) -> None:
        await self._operator.start_all()
        if not await self._write() and not await self._write():
            raise Violation(f"liveness: no NameNode is active {when}")
        await asyncio.sleep(ACTIVE_S)
        if left_out := self._left_out():
            raise Violation(f"liveness: {', '.join(left_out)} can't follow {when}")
