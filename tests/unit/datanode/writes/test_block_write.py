"""A client takes a DataNode back into its pipeline, which still has a replica of the block."""

from __future__ import annotations

import asyncio
import os
from contextlib import closing
from dataclasses import replace
from typing import Any

import pytest

from hdfsd.base.ids import Block
from hdfsd.datanode.disk.replica_loader import replicas_in
from hdfsd.protocol.wire.messages import data_transfer
from hdfsd.protocol.wire.packets import Stage, Status
from hdfsd.protocol.wire.replica_state import ReplicaState
from tests.support.waiting import wait_for

DATA = bytes(range(250)) * 4


def leave_behind(lab: Any, node: Any, block: Block, data: bytes) -> None:
    writing = lab.Writing([node], block)
    with closing(writing.stream):
        writing.send(0, data)
        assert writing.ack() == (0, [Status.SUCCESS])
    wait_for("the writer's end", lambda: not node.store.open_replicas.writers())


def transfer(lab: Any, node: Any, block: Block, data: bytes, stage: Stage) -> None:
    copy = lab.Writing([node], block, stage=stage)
    with closing(copy.stream):
        copy.send(0, data)
        copy.send(len(data), b"", last=True)
        assert copy.stream.message(data_transfer.DNTransferAckProto).status == Status.SUCCESS


def test_the_old_replica_stays_until_the_copy_is_complete(lab: Any) -> None:
    node, block = lab.start(), lab.block()
    leave_behind(lab, node, block, DATA[:700])
    broken = lab.Writing([node], block, stage=Stage.TRANSFER_RBW)
    with closing(broken.stream):
        broken.send(0, DATA[:100])
        wait_for("the copy", lambda: (one := node.opened(block)) and one.replica.on_disk)
        during = lab.read(node, block, 0, 700)
        assert (during.data, during.crcs) == (DATA[:700], broken.checksum.crcs(DATA[:700]))
    wait_for("the copy's end", lambda: not node.store.open_replicas.writers())
    assert lab.read(node, block, 0, 700).data == DATA[:700]
    transfer(lab, node, block, DATA, Stage.TRANSFER_RBW)
    assert lab.read(node, block, 0, len(DATA)).data == DATA


@pytest.mark.parametrize("stage", [Stage.TRANSFER_RBW, Stage.TRANSFER_FINALIZED])
@pytest.mark.parametrize("is_finalized", [False, True], ids=["newer", "finalized"])
def test_a_copy_never_replaces_a_later_replica(lab: Any, stage: Stage, is_finalized: bool) -> None:
    node, block = lab.start(), lab.block()
    if is_finalized:
        lab.write([node], block, DATA)
    else:
        leave_behind(lab, node, replace(block, gen_stamp=block.gen_stamp + 1), DATA)
    before = node.store.find(block.block_id)
    transfer(lab, node, block, DATA[:100], stage)
    wait_for("the copy's end", lambda: not node.store.open_replicas.writers())
    assert node.store.find(block.block_id) == before
    assert lab.read(node, block, 0, len(DATA)).data == DATA


@pytest.mark.parametrize("copied", [600, 1000])
def test_a_crash_after_any_rename_keeps_the_acknowledged_bytes(
    lab: Any, monkeypatch: pytest.MonkeyPatch, copied: int
) -> None:
    node, block, rename, kept = lab.start(), lab.block(), os.rename, []
    leave_behind(lab, node, block, DATA[:700])

    def rename_and_load(source: str, target: str) -> None:
        rename(source, target)
        places = (v.directory_of(block.block_id, ReplicaState.RBW) for v in node.store.volumes)
        found = [one for place in places for one in replicas_in(place, "", ReplicaState.RWR)]
        kept.append(max((one.on_disk for one in found), default=0))

    monkeypatch.setattr(os, "rename", rename_and_load)
    transfer(lab, node, block, DATA[:copied], Stage.TRANSFER_RBW)
    assert min(kept) == min(700, copied)


def with_newer_rwr(lab: Any, data: bytes) -> Any:
    """Returns a node that has restarted after it gave its replica the next stamp."""
    node, block = lab.start(), lab.block()
    leave_behind(lab, node, replace(block, gen_stamp=block.gen_stamp + 1), data)
    return lab.restart(node)


def files_of(node: Any) -> list[str]:
    return sorted(f"{path.parent.name}/{path.name}" for path in node.root.rglob("blk_*"))


def set_up(lab: Any, node: Any, block: Block, stage: Stage, new_stamp: int) -> int:
    lengths = {"bytes_min": 700, "bytes_max": 700}
    writing = lab.Writing([node], block, stage=stage, new_stamp=new_stamp, **lengths)
    writing.stream.close()
    wait_for("the writer's end", lambda: not node.store.open_replicas.writers())
    return int(writing.reply.status)


@pytest.mark.parametrize("left", [100, 700, 1000])
@pytest.mark.parametrize(
    ("copied", "stage"),
    [
        (Stage.TRANSFER_RBW, Stage.PIPELINE_SETUP_STREAMING_RECOVERY),
        (Stage.TRANSFER_FINALIZED, Stage.PIPELINE_SETUP_APPEND_RECOVERY),
        (Stage.TRANSFER_FINALIZED, Stage.PIPELINE_CLOSE_RECOVERY),
    ],
)
def test_a_writer_takes_back_a_node_that_restarted_in_a_failed_set_up(
    lab: Any, left: int, copied: Stage, stage: Stage
) -> None:
    node, block = with_newer_rwr(lab, DATA[:left]), lab.block()
    for _ in range(2):
        transfer(lab, node, block, DATA[:700], copied)
    assert set_up(lab, node, block, stage, block.gen_stamp + 2) == Status.SUCCESS
    assert node.store.find(block.block_id).gen_stamp == block.gen_stamp + 2
    assert lab.read(node, block, 0, 700).data == DATA[:700]
    assert len(files_of(node)) == 2


@pytest.mark.parametrize("ending", ["recovery", "deletion"])
def test_a_delayed_copy_leaves_a_newer_rwr_alone(lab: Any, ending: str) -> None:
    """The newer stamp is the block's, so the replica may be the last one with the later bytes."""
    node, block = with_newer_rwr(lab, DATA), lab.block()
    before, files = node.store.find(block.block_id), files_of(node)
    transfer(lab, node, block, DATA[:700], Stage.TRANSFER_RBW)
    stage, stamp = Stage.PIPELINE_SETUP_STREAMING_RECOVERY, before.gen_stamp
    assert set_up(lab, node, block, stage, stamp) == Status.ERROR
    assert set_up(lab, node, before.block, stage, stamp + 1) == Status.ERROR
    assert node.store.find(block.block_id) == before
    if ending == "recovery":
        found = asyncio.run(node.store.start_recovery(before.block, stamp + 1))
        assert (found.on_disk, files_of(node)) == (len(DATA), files)
    else:
        asyncio.run(node.store.invalidate([before.block]))
        assert files_of(node) == []


@pytest.mark.parametrize("newer", [0, 1])
def test_a_writer_takes_back_a_node_whose_replica_is_corrupt(lab: Any, newer: int) -> None:
    node, block = lab.start(), lab.block()
    lab.write([node], replace(block, gen_stamp=block.gen_stamp + newer), bytes(700))
    assert node.store.corrupt_replicas.mark(node.store.find(block.block_id), "it is zeros")
    transfer(lab, node, block, DATA[:700], Stage.TRANSFER_FINALIZED)
    stage = Stage.PIPELINE_SETUP_APPEND_RECOVERY
    assert set_up(lab, node, block, stage, block.gen_stamp + 2) == Status.SUCCESS
    assert (lab.read(node, block, 0, 700).data, len(files_of(node))) == (DATA[:700], 2)


def test_a_transfer_replaces_a_copy_that_has_stalled(lab: Any) -> None:
    node, block = lab.start(), lab.block()
    with closing(lab.Writing([node], block, stage=Stage.TRANSFER_RBW).stream):
        wait_for("the first copy", node.store.open_replicas.writers)
        transfer(lab, node, block, DATA, Stage.TRANSFER_RBW)
    assert lab.read(node, block, 0, len(DATA)).data == DATA


def test_a_repeated_creation_gives_all_replicas_its_new_stamp(lab: Any) -> None:
    nodes, block = [lab.start(), lab.start()], lab.block()
    lab.Writing(nodes[:1], block).stream.close()
    lab.write(nodes, block, DATA, new_stamp=block.gen_stamp + 1)
    assert {node.store.find(block.block_id).gen_stamp for node in nodes} == {block.gen_stamp + 1}
