"""A simulated cluster goes back in time, while its DataNodes keep the later replicas."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import replace
from typing import Any

import pytest

from hdfsd.base.errors import HdfsdError
from hdfsd.base.ids import TxId
from hdfsd.client.block_writer import WritableFile
from hdfsd.client.file_writer import FileWriter
from hdfsd.namenode.background import monitors
from hdfsd.namenode.blocks.manager_parts.locations import BlockLocations
from hdfsd.namenode.ha import follower
from hdfsd.namenode.history import discarded_history
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import ImageHeader
from hdfsd.protocol.wire.messages import client_namenode as pb
from hdfsd.tools.backup.collect import ask_for_promise
from hdfsd.tools.backup.manifest import SavedNamespace
from hdfsd.tools.backup.restored_files import journal_files, name_files
from simulator.cluster import INFO, JOURNAL_DIR, USER
from simulator.ports.world import Process
from tests.sim.scripted_cluster import DATA, Stage, play

pytestmark = pytest.mark.sim

NAMENODES = ("nn1", "nn2")
SETTLES_S = 8


class Operator:
    def __init__(self, stage: Stage) -> None:
        self.stage, self.cluster, self.client = stage, stage.cluster, stage.client

    def run_on(self, name: str, main: Callable[[Process], Awaitable[Any]]) -> Any:
        results = []

        async def command(process: Process) -> None:
            results.append(await main(process))

        self.cluster.machines[name].start("operator", command)
        while not results:
            self.client.threads.sleep(0.05)
        return results[0]

    def back_up(self, *, promises: bool = True) -> None:
        addresses = self.cluster.addresses() if promises else ()
        end = self.run_on("jn1", lambda process: ask_for_promise(addresses, process, USER))
        state = self.cluster.newest_state()
        self.saved = SavedNamespace("ns", INFO, state.applied_txid, (), 1, "ns", end)
        header = ImageHeader(INFO.storage.namespace_id, state.applied_txid)
        self.image = b"".join(save(state.namespace, header))

    def stop(self, *names: str) -> None:
        for node in (node for name in names for node in self.cluster.nodes_of(name)):
            node.may_run.clear()
            if node.process is not None:
                # A simulated thread can't end other threads, so the event loop does that.
                self.stage.world.loop.call_soon(node.process.kill)
        self.client.threads.sleep(0.1)

    def start(self, *names: str, wait_s: float = SETTLES_S) -> None:
        for node in (node for name in names for node in self.cluster.nodes_of(name)):
            node.may_run.set()
        self.client.threads.sleep(wait_s)

    def restore(self, **others: SavedNamespace) -> None:
        async def fill(process: Process) -> None:
            name = process.machine.name
            make, current = (
                (name_files, "/name/current") if name in NAMENODES else (journal_files, JOURNAL_DIR)
            )
            await process.disk.remove_tree(current)
            process.disk.make_dirs(f"{current}/paxos")
            saved = others.get(name, self.saved)
            for file, data in make(saved, lambda _: self.image, saved.last_txid):
                if data:
                    await process.disk.write_atomic(f"{current}/{file}", data)

        self.stop(*self.cluster.machines)
        for name in ("jn1", *NAMENODES):
            self.run_on(name, fill)

    def safe_mode(self, action: Any) -> bool:
        request = pb.SetSafeModeRequestProto(action=action, checked=True)
        return bool(self.client.insist("setSafeMode", request).result)

    def fail_over(self) -> None:
        self.stop(*self.cluster.actives())
        self.client.threads.sleep(3)
        self.start(*NAMENODES)

    def append(self, path: str, data: bytes) -> FileWriter:
        request = pb.AppendRequestProto(src=path, clientName=self.client.name)
        answer = self.client.insist("append", request)
        file = WritableFile.of(path, answer.stat)
        writer = FileWriter(self.client.namenode, self.client.datanodes(), file)
        writer.continue_after(answer.block, new_block=False)
        writer.write(data)
        writer.flush()
        return writer

    def read(self, path: str) -> bytes | None:
        self.stage.datanodes = self.client.datanodes()
        with suppress(HdfsdError):
            return self.stage.read(self.stage.located(path))
        return None


def appends_are_undone_twice(stage: Stage) -> None:
    operator, paths = Operator(stage), ("/closed", "/open")
    for path in paths:
        stage.write(path)
    operator.back_up()
    operator.append("/closed", b"discarded").complete()
    operator.append("/open", b"discarded").disconnect()
    used = set()
    for _ in range(2):
        operator.restore()
        operator.start("jn1", *NAMENODES, "dn1", "dn2")
        operator.fail_over()
        assert operator.read("/closed") == DATA
        assert operator.safe_mode(pb.SAFEMODE_LEAVE), "newer replicas are not protected"
        assert not operator.safe_mode(pb.SAFEMODE_FORCE_EXIT)
        stage.write("/new")
        used.add(stage.located("/new").lastBlock.b.blockId)
        stage.client.threads.sleep(stage.client.dice.fraction())
        operator.fail_over()
        operator.safe_mode(pb.SAFEMODE_LEAVE)
        operator.start("dn3")
    assert len(used) == 2, "a block id is used again"
    for path in paths:
        operator.append(path, b"kept").complete()
    operator.fail_over()
    for path in paths:
        assert (operator.read(path), len(stage.located(path).lastBlock.locs)) == (DATA + b"kept", 3)


def an_append_waits_for_the_cut(stage: Stage) -> None:
    operator = Operator(stage)
    stage.write("/f")
    operator.back_up()
    operator.append("/f", b"discarded").complete()
    operator.restore()
    operator.start(*stage.cluster.machines)
    operator.safe_mode(pb.SAFEMODE_FORCE_EXIT)
    with suppress(HdfsdError):
        operator.append("/f", b"kept").complete()
    assert operator.read("/f") == DATA + b"kept", "the append has failed"


def a_rewritten_file_is_not_read(stage: Stage) -> None:
    operator = Operator(stage)
    for path, promises in (("/in-place", False), ("/copied", True)):
        stage.write(path)
        operator.back_up(promises=promises)
        stage.client.insist(
            "truncate", pb.TruncateRequestProto(src=path, newLength=5, clientName="t")
        )
        operator.append(path, DATA).complete()
        operator.restore()
        operator.start(*stage.cluster.machines)
        operator.safe_mode(pb.SAFEMODE_FORCE_EXIT)
        assert operator.read(path) in (None, DATA), "the file has other bytes"


def a_namenode_of_another_restore_stops(stage: Stage) -> None:
    operator = Operator(stage)
    operator.back_up()
    for change in ({"taken_ms": 2}, {"image_txid": TxId(operator.saved.image_txid - 1)}):
        operator.restore(jn1=replace(operator.saved, **change))
        operator.start("jn1", "nn1", wait_s=3)
        assert not stage.cluster.actives(), "the difference is not noticed"


def an_accepted_loss_skips_ids(stage: Stage) -> None:
    operator = Operator(stage)
    operator.stop(*NAMENODES)
    for name in NAMENODES:
        operator.run_on(name, lambda process: process.disk.remove("/name/current/seen_txid"))
    operator.start(*NAMENODES)
    stage.write("/f")
    assert stage.located("/f").lastBlock.b.blockId > 1 << 50


@pytest.mark.parametrize(
    "script",
    [
        appends_are_undone_twice,
        an_append_waits_for_the_cut,
        a_rewritten_file_is_not_read,
        a_namenode_of_another_restore_stops,
        an_accepted_loss_skips_ids,
    ],
)
def test_a_way_back(script: Callable[[Stage], None]) -> None:
    play("restore", {}, script)


def test_the_log_names_a_file_whose_append_was_undone(monkeypatch: pytest.MonkeyPatch) -> None:
    lines: list[str] = []
    monkeypatch.setattr(monitors.log, "warning", lambda text, *values: lines.append(text % values))
    play("restore", {}, an_append_waits_for_the_cut)
    assert any(line.startswith("the restore has undone appends to '/") for line in lines)


@pytest.mark.parametrize(
    ("owner", "name", "script", "failure"),
    [
        (discarded_history, "require_cut", an_append_waits_for_the_cut, "append has failed"),
        (BlockLocations, "_may_differ", a_rewritten_file_is_not_read, "other bytes"),
        (follower, "require_same_restore", a_namenode_of_another_restore_stops, "not noticed"),
    ],
)
@pytest.mark.planted
def test_a_planted_bug_is_found(
    monkeypatch: pytest.MonkeyPatch, owner: Any, name: str, script: Any, failure: str
) -> None:
    monkeypatch.setattr(owner, name, lambda *_: asyncio.sleep(0) if owner is follower else None)
    with pytest.raises(Exception, match=failure):
        play("restore", {}, script)
