"""Driver. An operator who takes a simulated cluster back in time, and ignores half of the manual.

The steps run the production code of each command on the machine concerned. The operator forgets to
stop daemons, interrupts commands, repeats them on other machines, and leaves machines out.
"""

from __future__ import annotations

import asyncio
import copy
from collections import Counter
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

from hdfsd.base.errors import HdfsdError, InvariantBroken, StorageError
from hdfsd.base.ids import Address
from hdfsd.journal.rules.journal_content import EditsGone
from hdfsd.namenode.image.load import load
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import ImageHeader
from hdfsd.namenode.namespace.state.tables.inode import ROOT
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.namenode.secondary.bootstrap import Operator, bootstrap
from hdfsd.namenode.storage.name_directories import NameStorage
from hdfsd.namenode.upgrade.offline import StoppedNameNode
from hdfsd.namenode.upgrade.rollback_images import RollbackImages
from hdfsd.namenode.upgrade.rolling_rollback import RollingRollback
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.wire.messages import Message
from hdfsd.protocol.wire.messages import client_namenode as pb
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL
from hdfsd.tools.backup.manifest import SavedNamespace
from hdfsd.tools.backup.restored_files import journal_files, name_files
from simulator.cluster import JOURNAL_DIR, RPC_PORT, USER, Cluster, InlineSnapshots
from simulator.ports.disk import Directory
from simulator.ports.randomness import SimDice
from simulator.ports.world import KILLED, Process

NAME_DIR = "/name"
START_S = 0.7
"""The time that a command needs to start."""
CALL_MS = 3_000
Names = frozenset[str]
Command = Callable[[Process], Awaitable[Any]]


def names_in(namespace: Namespace) -> Names:
    return frozenset(namespace.names[row].decode() for row in namespace.children.rows.get(ROOT, ()))


@dataclass(slots=True)
class Histories:
    """The model of the test: which top-level directories each history must have."""

    known: list[set[str]] = field(default_factory=lambda: [set()])
    """The directories of each history. The last one is the present."""
    intended: list[Names] = field(default_factory=list)
    """The directories after each interrupted or partial way back, which may still take effect."""
    acknowledged: set[str] = field(default_factory=set)
    """The directories whose creation was acknowledged. Others may exist or not, and are ignored."""

    @property
    def required(self) -> set[str]:
        return self.known[-1]

    def go_back(self, names: Names) -> None:
        self.known.append(set(names & self.acknowledged))
        self.intended.clear()

    def acknowledge(self, made: str, names: Names) -> str:
        """Records that a NameNode with the directories `names` has acknowledged the creation of
        `made`. Returns how `names` contradicts the present history, or "" if it does not."""
        found = names & self.acknowledged
        if found != self.required and any(
            found == one & self.acknowledged for one in self.intended
        ):
            self.go_back(names)
        lost, revived = sorted(self.required - found), sorted(found - self.required)
        self.intended.clear()
        self.required.add(made)
        self.acknowledged.add(made)
        return f"it lacks {lost} and has {revived} again" if lost or revived else ""

    def is_mixed(self, names: Names) -> bool:
        """Returns whether no single history has all of these directories."""
        return not any(names & self.acknowledged <= one for one in self.known)


class RestartingCluster(Cluster):
    """A cluster whose NameNodes complete an interrupted rollback, as the daemon does."""

    def storage_of(self, process: Process) -> NameStorage:
        return NameStorage(disk=process.disk, image_dirs=[NAME_DIR], edits_dirs=[NAME_DIR])

    async def roll_back(self, process: Process, *, is_asked: bool) -> None:
        settings, storage = self.settings_of(process), self.storage_of(process)
        snapshots = InlineSnapshots(process.disk, lambda: None)
        rollback = RollingRollback(settings, process, storage, snapshots, USER)
        if is_asked or rollback.was_interrupted:
            await rollback.run(is_asked=is_asked)

    async def _namenode(self, process: Process) -> None:
        self.namenodes.pop(process.machine.name, None)
        await self.roll_back(process, is_asked=False)
        try:
            await super()._namenode(process)
        except HdfsdError as error:
            if isinstance(error, EditsGone) or isinstance(error.__cause__, EditsGone):
                # A restored journal lacks the edits before its image, so this is no bug here.
                raise StorageError(str(error)) from None
            raise


class CarelessOperator:
    def __init__(self, cluster: RestartingCluster, histories: Histories, dice: SimDice) -> None:
        self._cluster, self._histories, self._dice = cluster, histories, dice
        self._namenodes = cluster.layout.voters
        self._desk = cluster.world.add_machine("desk")
        self._backups: list[tuple[SavedNamespace, bytes, Names]] = []
        self._copies: list[tuple[str, Directory]] = []
        self._journal_copies: list[tuple[str, Directory, int]] = []
        """Copies of journals, each with the number of histories that were known at its time."""
        self._outdated = ""
        """The JournalNode that has got an old copy, until all are restored."""
        self._before_upgrade: Names = frozenset()
        self.counts: Counter[str] = Counter()

    def steps(self) -> list[Callable[[], Awaitable[None]]]:
        return [
            self.roll_back_rolling_upgrade,
            self.roll_back_rolling_upgrade,
            self.prepare_rolling_upgrade,
            self.upgrade,
            self.roll_back_upgrade,
            self.back_up,
            self.restore,
            self.bootstrap,
            self.copy_files,
            self.bring_back_files,
            self.copy_journal,
            self.bring_back_journal,
            self.restart,
        ]

    # --- steps ---

    async def prepare_rolling_upgrade(self) -> None:
        for name in self._cluster.actives():
            with suppress(HdfsdError):
                await self.call(
                    name, "rollingUpgrade", pb.RollingUpgradeRequestProto(action=pb.START)
                )
                await asyncio.sleep(self._dice.pick((0.5, 4.0)))

    async def roll_back_rolling_upgrade(self) -> None:
        name = await self._stop_one_and_others()
        goals: list[Names] = []

        async def command(process: Process) -> None:
            storage, namespace = self._cluster.storage_of(process), self._cluster.new_namespace()
            if (image := RollbackImages(storage, process.disk).newest()) is not None:
                load(storage.read_image(image), namespace, image.path)
                goals.append(names_in(namespace))
            await self._cluster.roll_back(process, is_asked=True)

        kill_s = self._dice.fraction() * 0.1 if self._dice.chance(0.25) else None
        outcome = await self._run(name, "rolling rollbacks", command, kill_s)
        if outcome is None and goals:
            self._histories.go_back(goals[0])
        elif outcome == KILLED:
            self._histories.intended += goals
        if not goals:
            await self.start_all()
            await asyncio.sleep(2)
            await self.prepare_rolling_upgrade()

    async def upgrade(self) -> None:
        name = await self._stop_one_and_others()
        if await self._run(name, "upgrades", lambda one: self._stopped(one).upgrade()) is None:
            self._before_upgrade = frozenset(self._histories.required)

    async def roll_back_upgrade(self) -> None:
        name = await self._stop_one_and_others()
        previous = f"{JOURNAL_DIR.rpartition('/')[0]}/previous"
        is_shared = self._cluster.machines["jn1"].platter.find(previous) is not None
        outcome = await self._run(name, "rollbacks", lambda one: self._stopped(one).roll_back())
        if outcome is None and is_shared:
            self._histories.go_back(self._before_upgrade)

    async def back_up(self) -> None:
        for name in self._cluster.actives():
            if (state := self._cluster.state_of(name)) is not None:
                names, now_ms = (
                    names_in(state.namespace),
                    int(asyncio.get_running_loop().time() * 1e3),
                )
                saved = SavedNamespace("ns", state.info, state.applied_txid, (), now_ms, "ns")
                header = ImageHeader(state.info.storage.namespace_id, state.applied_txid)
                self._backups.append((saved, b"".join(save(state.namespace, header)), names))

    async def restore(self) -> None:
        name = await self._stop_one_and_others()
        others = [one for one in self._namenodes if one != name and self._dice.chance(0.5)]
        journalnodes = list(self._cluster.layout.journalnodes)
        if self._dice.chance(0.25):
            journalnodes.remove(self._dice.pick(journalnodes))
        await self._restore([name, *others, *journalnodes])

    async def bootstrap(self) -> None:
        await self._bootstrap(self._dice.pick(self._namenodes))

    async def copy_files(self) -> None:
        name = self._dice.pick(self._namenodes)
        await self.stop(name)
        platter = self._cluster.machines[name].platter
        self._copies.append((name, copy.deepcopy(platter.directory(NAME_DIR))))

    async def bring_back_files(self) -> None:
        """Returns a standby to an earlier copy of its files, like the snapshot of a machine."""
        if not self._copies:
            await self.copy_files()
            return
        name, files = self._dice.pick(self._copies)
        if (actives := self._cluster.actives()) and name not in actives:
            await self.stop(name)
            root = self._cluster.machines[name].platter.root
            root.entries[NAME_DIR[1:]] = root.durable[NAME_DIR[1:]] = copy.deepcopy(files)
            self.counts["returned copies"] += 1

    async def copy_journal(self) -> None:
        name = self._dice.pick(self._cluster.layout.journalnodes)
        if name != self._outdated and not self._histories.intended:
            await self.stop(name)
            files = copy.deepcopy(self._cluster.machines[name].platter.root)
            self._journal_copies.append((name, files, len(self._histories.known)))

    async def bring_back_journal(self) -> None:
        """Returns one JournalNode to a copy from before the last way back."""
        histories = self._histories
        older = [one for one in self._journal_copies if one[2] < len(histories.known)]
        if not older or self._outdated or histories.intended:
            await self.copy_journal()
            return
        self._outdated, files, _ = self._dice.pick(older)
        await self.stop(self._outdated)
        root, files = self._cluster.machines[self._outdated].platter.root, copy.deepcopy(files)
        root.entries, root.durable = files.entries, files.durable
        self._cluster.checker.forget_journals()
        self.counts["returned journals"] += 1

    async def restart(self) -> None:
        await self.stop(self._dice.pick(self._cluster.actives() or self._namenodes))
        await asyncio.sleep(self._dice.pick((0.0, 2.0)))

    async def cure(self, left_out: Sequence[str], *, is_active: bool) -> None:
        """Bootstraps the NameNodes that stay out, or restores all if none can be active."""
        if is_active:
            for name in left_out:
                await self._bootstrap(name)
        else:
            self.counts["last resorts"] += 1
            await self._restore(list(self._cluster.machines))

    # --- helpers ---

    async def stop(self, machine: str) -> None:
        """Stops the NameNode or JournalNode of a machine. A controller keeps running."""
        for node in self._cluster.nodes_of(machine):
            if node.role != "zkfc":
                node.may_run.clear()
                if node.process is not None:
                    node.process.kill()
        await asyncio.sleep(0.01)

    async def start_some(self) -> None:
        """Starts the JournalNodes, and most of the NameNodes in a random order."""
        names = list(self._namenodes)
        self._dice.shuffle(names)
        self._start(*self._cluster.layout.journalnodes)
        for name in names:
            if self._dice.chance(0.8):
                self._start(name)
                await asyncio.sleep(self._dice.pick((0.0, 0.0, 1.5)))

    async def start_all(self) -> None:
        self._start(*self._cluster.machines)

    async def call(self, name: str, method: str, request: Message) -> None:
        async def command(process: Process) -> None:
            address = Address(name, RPC_PORT)
            client = RpcClient(
                process.network, address, CLIENT_PROTOCOL, user=USER, dice=process.dice
            )
            await client.call(method, request, deadline_ms=CALL_MS)

        process = self._desk.start(method, command)
        await process.ended
        if isinstance(process.outcome, BaseException):
            raise process.outcome

    def _start(self, *machines: str) -> None:
        for machine in machines:
            for node in self._cluster.nodes_of(machine):
                node.may_run.set()

    async def _stop_one_and_others(self) -> str:
        """Stops the NameNode on which a command will run, and most others. Returns its name."""
        chosen = self._dice.pick(self._namenodes)
        for name in self._namenodes:
            if name == chosen or self._dice.chance(0.7):
                await self.stop(name)
        return chosen

    async def _run(
        self, machine: str, kind: str, command: Command, kill_s: float | None = None
    ) -> BaseException | str | None:
        """Runs a command, and kills it after `kill_s` if that is given. Returns None for success,
        and otherwise the error or KILLED. `kind` is the name under which a success is counted."""

        async def main(process: Process) -> None:
            await command(process)

        await asyncio.sleep(START_S)
        checker = self._cluster.checker
        checker.forget_journals()
        process = self._cluster.machines[machine].start(kind, main)
        await asyncio.wait([process.ended], timeout=kill_s)
        if process.running:
            process.kill()
        await process.ended
        checker.forget_journals()
        outcome = process.outcome
        self._cluster.world.loop.note(f"step on {machine}: {outcome or 'done'}")
        if isinstance(outcome, BaseException):
            if isinstance(outcome, InvariantBroken) or not isinstance(outcome, HdfsdError):
                raise outcome
        self.counts[kind if outcome is None else "refusals or interruptions"] += 1
        return outcome

    def _stopped(self, process: Process) -> StoppedNameNode:
        settings, storage = self._cluster.settings_of(process), self._cluster.storage_of(process)
        snapshots = InlineSnapshots(process.disk, lambda: None)
        return StoppedNameNode(settings, process, USER, storage, snapshots)

    async def _bootstrap(self, name: str) -> None:
        cluster, note = self._cluster, self._cluster.world.loop.note
        operator = Operator(note, may_destroy=lambda _: True, keep_copies=lambda *_: None)

        async def command(process: Process) -> None:
            settings, storage = cluster.settings_of(process), cluster.storage_of(process)
            await bootstrap(settings, process, USER, storage, operator)

        await self.stop(name)
        await self._run(name, "bootstraps", command)

    async def _restore(self, machines: Sequence[str]) -> None:
        saved, image, names = self._dice.pick(self._backups)

        async def command(process: Process) -> None:
            is_namenode = process.machine.name in self._namenodes
            current = f"{NAME_DIR}/current" if is_namenode else JOURNAL_DIR
            await process.disk.remove_tree(current.rpartition("/")[0])
            process.disk.make_dirs(current)
            make = name_files if is_namenode else journal_files
            for file, data in make(saved, lambda _: image, saved.last_txid):
                if file.endswith("/"):
                    process.disk.make_dirs(f"{current}/{file}")
                else:
                    await process.disk.write_atomic(f"{current}/{file}", data)

        for machine in machines:
            await self.stop(machine)
        for machine in machines:
            await self._run(machine, "restored directories", command)
        if set(self._cluster.layout.journalnodes) <= set(machines):
            self._histories.go_back(names)
            self._outdated = ""
        else:
            self._histories.intended.append(names)
