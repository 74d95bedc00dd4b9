"""A process dies, or a disk is full, at each step of a checkpoint, on either machine.

The steps are the operations that make something durable. After each fault, the directories of both
machines load, the next checkpoint succeeds, and nothing unfinished is left.
"""

from __future__ import annotations

import asyncio
import re
from dataclasses import dataclass

import pytest

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.namenode.image.load import load
from hdfsd.namenode.namespace.state.tables.inode import Permission
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.namenode.storage.name_directories import NameStorage
from simulator.ports.disk import SimDisk
from simulator.ports.world import Machine
from tests.support.fakes.single_namenode import SingleNameNode, images

pytestmark = pytest.mark.slow

FINISHED = re.compile(
    r"VERSION|seen_txid|hdfsd-starts|fsimage_\d+(\.md5)?|edits_\d+-\d+|edits_inprogress_\d+(\.empty|\.corrupt)?"
)
NN, SNN = "nn", "snn"
PURGED_S = 5
"""The NameNode answers an upload before it checks the image and deletes older ones."""
KILL_BEFORE, KILL_AFTER, FULL = "kill before", "kill after", "full disk"


@dataclass(frozen=True)
class Fault:
    """At the n-th operation of one machine."""

    machine: str
    kind: str
    number: int


class Run:
    """One checkpoint with at most one fault, then one without."""

    def __init__(self, fault: Fault | None = None, *, is_first: bool = False) -> None:
        """`is_first`: the checkpoint directories are new when the fault occurs."""
        self.cluster = SingleNameNode()
        self.is_first = is_first
        self.fault = fault
        self.counts = {NN: 0, SNN: 0}
        self.has_struck = False

    def play(self) -> None:
        self.cluster.play(self._story)

    async def _story(self) -> None:
        cluster = self.cluster
        if not self.is_first:
            await cluster.run(cluster.snn.start("first", cluster.checkpoint()))
        await cluster.mkdirs("/before")
        self._watch()
        process = cluster.snn.start("second", cluster.checkpoint())
        await process.ended
        for machine in (cluster.nn, cluster.snn):
            machine.platter.on_operation = None
            machine.platter.capacity_bytes = 1 << 40
        assert self.has_struck or self.fault is None
        if not self.is_first or cluster.snn.platter.find("/checkpoints/current/VERSION"):
            self._check_that_it_loads(cluster.snn, "/checkpoints")
        assert cluster.namenode is not None
        if not cluster.namenode.running:
            self._check_that_it_loads(cluster.nn, "/name")
            await cluster.start()
        await cluster.mkdirs("/after")
        await cluster.run(cluster.snn.start("third", cluster.checkpoint()))
        await asyncio.sleep(PURGED_S)
        self._check_that_it_loads(cluster.snn, "/checkpoints", "/up", "/before", "/after")
        self._check_that_it_loads(cluster.nn, "/name", "/up", "/before", "/after")
        here, there = cluster.checkpoint_names(), cluster.names()
        assert images(here)[-1] == images(there)[-1]
        assert len(images(there)) == 2
        assert [name for name in [*here, *there] if not FINISHED.fullmatch(name)] == []

    @staticmethod
    def _check_that_it_loads(machine: Machine, directory: str, *paths: str) -> None:
        disk = SimDisk(machine.platter, machine.world.loop.world)
        storage = NameStorage(disk=disk, image_dirs=[directory], edits_dirs=[directory])
        assert storage.read_info()
        newest = storage.images()[0]
        namespace = Namespace(Limits(), Permission("", "", 0), 0)
        assert load(storage.read_image(newest), namespace, newest.path).txid == newest.txid
        for path in paths:
            assert namespace.lookup(path) > 0, path

    # --- faults ---

    def _watch(self) -> None:
        for name in (NN, SNN):
            platter = self.cluster.world.machines[name].platter
            platter.half_done = float(self.fault is not None and self.fault.kind == KILL_AFTER)
            platter.on_operation = lambda moment, _, name=name: self._operation(name, moment)

    def _operation(self, machine: str, moment: str) -> None:
        if moment != "before":
            return
        number = self.counts[machine]
        self.counts[machine] += 1
        fault = self.fault
        if fault is None or (fault.machine, fault.number) != (machine, number):
            return
        self.has_struck = True
        found = self.cluster.world.machines[machine]
        if fault.kind == FULL:
            found.platter.capacity_bytes = found.platter.used_bytes
            return
        loop = self.cluster.world.loop
        for process in list(found.processes):
            # The process is waiting for the operation then.
            loop.call_soon(process.kill, context=loop.world.context)


def play_each(machine: str, kind: str, *, is_first: bool = False) -> None:
    """A run with the fault at each operation that a run without faults has."""
    clean = Run(is_first=is_first)
    clean.play()
    assert clean.counts[machine] > 5
    for number in range(clean.counts[machine]):
        fault = Fault(machine, kind, number)
        try:
            Run(fault, is_first=is_first).play()
        except BaseException as error:
            error.add_note(str(fault))
            raise


KINDS = [KILL_BEFORE, KILL_AFTER, FULL]


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("machine", [NN, SNN])
def test_a_fault_at_each_step(machine: str, kind: str) -> None:
    play_each(machine, kind)


@pytest.mark.parametrize("kind", KINDS)
def test_a_fault_at_each_step_of_the_first_checkpoint(kind: str) -> None:
    play_each(SNN, kind, is_first=True)
