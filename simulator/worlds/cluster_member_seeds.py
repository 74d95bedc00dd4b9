"""Driver. Seeds of the world `cluster-members`: a whole cluster whose set of JournalNodes changes.

The cluster, its clients, faults and checks are those of simulator.worlds.cluster_seeds, with three
spare JournalNodes. An operator sends the requests of `hdfsd journal` to a NameNode that considers
itself active, and no site file is ever updated. Some faults also wait for the storing of a record.
After the repairs, an unfinished change must end, and a further one must succeed.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Sequence
from dataclasses import replace

from hdfsd.base.errors import LinkError, RemoteFault
from hdfsd.base.ids import Address
from hdfsd.journal.rules.members import record_in
from hdfsd.journal.rules.voters import majority
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.wire.extension_ids import JOURNAL_MEMBERS
from hdfsd.protocol.wire.messages import Message, generic_refresh
from hdfsd.protocol.wire.services import GENERIC_REFRESH_PROTOCOL
from simulator.cluster import JOURNALNODES, RPC_PORT, USER
from simulator.operators import TIMEOUT_MS
from simulator.ports.randomness import SimDice
from simulator.ports.world import Process, SimWorld
from simulator.seed_result import Scenario, SeedResult, Watch, run_scenario
from simulator.worlds import cluster_seeds
from simulator.worlds.cluster_seeds import LIVENESS_S, ClusterMix, ClusterRun
from simulator.worlds.member_seeds import FIRST, NAMES, OUTCOMES, RecordChecker, draw_command

KINDS = ("changed", "resumed", "undone", "found joint", "failed over")
"""The counted outcomes. The last two are a takeover in the joint state, and an unfinished change
that another NameNode has inherited."""
PAUSE_S = 0.2
"""The mean time between two commands of the operator."""


class ChangingClusterRun(ClusterRun):
    """One cluster with an operator who changes its JournalNodes."""

    def __init__(self, world: SimWorld, mix: ClusterMix, dice: SimDice) -> None:
        super().__init__(world, mix, dice)
        checker = self.cluster.checker
        self._dice = dice.fork("changes")
        self._outcomes: Counter[str] = Counter()
        self._records = RecordChecker(checker, self._outcomes)
        self._stores_left = self._dice.below(30)
        """The number of records that JournalNodes may store before the next interruption."""
        self._changer = ""
        """The IP address of the NameNode that last stored a record."""
        checker.is_quorum = _is_quorum
        checker.on_answer = self._before_answer

    def counted(self) -> dict[str, int]:
        return super().counted() | {kind: self._outcomes[kind] for kind in KINDS}

    def _members(self) -> Sequence[str]:
        return [node.host for node in self._records.newest().members]

    async def _inject_and_repair(self) -> None:
        operator = self._outside.start("journal operator", self._operate)
        await super()._inject_and_repair()
        # Stalling disks can make the copying slower than the rolls, so they are repaired as well.
        for machine in self.cluster.machines.values():
            machine.platter.faults = replace(self.mix.disk, stall_chance=0.0)
        await self._in_time("the JournalNodes change after healing", operator.ended)
        if isinstance(operator.outcome, BaseException):
            raise operator.outcome

    @property
    def _has_faults(self) -> bool:
        return self.world.loop.time() < self.faults.faults_until_s

    async def _operate(self, process: Process) -> None:
        """Sends commands until a whole change has succeeded after the time of the faults."""
        while True:
            await asyncio.sleep(PAUSE_S * 2 * self._dice.fraction())
            command, nodes = draw_command(self._records.newest(), self._dice)
            is_last = not self._has_faults and command not in OUTCOMES
            if await self._ask(process, [command, *map(str, nodes)]):
                if is_last:
                    return
                self._outcomes[OUTCOMES.get(command, "changed")] += 1

    async def _ask(self, process: Process, words: list[str]) -> bool:
        """Sends a command to an active NameNode, and returns whether it has succeeded."""
        if not (actives := self.cluster.actives()):
            return False
        name = self._dice.pick(actives)
        self.world.loop.note(f"journal {' '.join(words)} at {name}")
        request = generic_refresh.GenericRefreshRequestProto(identifier=JOURNAL_MEMBERS, args=words)
        address = Address(name, RPC_PORT)
        client = RpcClient(
            process.network, address, GENERIC_REFRESH_PROTOCOL, user=USER, dice=process.dice
        )
        deadline_ms = TIMEOUT_MS if self._has_faults else LIVENESS_S * 1000
        try:
            await client.call("refresh", request, deadline_ms=deadline_ms)
        except (RemoteFault, LinkError) as error:
            if isinstance(error, RemoteFault) and error.wire_class.startswith("java.lang."):
                self.cluster.checker.report_violation("no bug", f"journal {words[0]}: {error}")
            self._obstacle = f"(journal {words[0]}: {error})"
            self.world.loop.note(self._obstacle)
            return False
        finally:
            await client.close()
        return True

    def _before_answer(self, journal: str, method: str, request: Message, caller: str) -> None:
        before = self._records.used
        self._records.request_answered(journal, method, request)
        if self._records.used is not before:
            self._outcomes["failed over"] += bool(before.target) and caller != self._changer
            self._changer = caller
        if method == "store_membership" and self._has_faults:
            self._stores_left -= 1
            if self._stores_left < 0:
                self._stores_left = 4 + self._dice.below(60)
                self.faults.interrupt(self.world.name_of(caller))


def _is_quorum(journals: list[str], request: Message) -> bool:
    """Returns whether these journals are a quorum of the record that the request presents."""
    return all(
        sum(node.host in journals for node in nodes) >= majority(len(nodes))
        for nodes in (record_in(request) or FIRST).quorums
    )


def run_seed(seed: int, *, watch: Watch | None = None) -> SeedResult:
    """Runs one seed from start to verdict."""
    dice = SimDice(f"cluster-members seed {seed}")
    mix = cluster_seeds.draw(dice.fork("mix"))
    if dice.chance(cluster_seeds.WAITS_CHANCE):
        mix = cluster_seeds.with_waits(mix, dice.fork("waits"))
    # A change needs all JournalNodes of its target set for several rolls, so faults are rarer.
    mix = replace(
        mix,
        layout=replace(mix.layout, spares=NAMES[len(JOURNALNODES) :]),
        pace=replace(mix.pace, duration_ms=3_000, gap_ms=mix.pace.gap_ms * dice.pick((1, 3))),
    )
    world = SimWorld(f"cluster-members world {seed}", disk_faults=mix.disk)
    if watch is not None:
        watch(world)
    run = ChangingClusterRun(world, mix, dice.fork("faults"))
    return run_scenario(
        seed, world, Scenario(mix.describe(), run.scenario, run.cluster.checker, run.counted)
    )
