"""A client takes a DataNode back into its pipeline, which still has a replica of the block."""

from __future__ import annotations

import os
from contextlib import closing
from dataclasses import replace
from typing import Any

import pytest

from hdfsd.base.ids import Block
from hdfsd.datanode.volumes.replica_loader import replicas_in
from hdfsd.wire.messages import data_transfer
from hdfsd.wire.packets import Stage, Status
from hdfsd.wire.replica_state import ReplicaState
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
    broken, opened = lab.Writing([node], block, stage=Stage.TRANSFER_RBW), node.store.open_replicas
    with closing(broken.stream):
        broken.send(0, DATA[:100])
        wait_for("the copy", lambda: (one := opened.get(block.block_id)) and one.replica.on_disk)
        during = lab.read(node, block, 0, 700)
        assert (during.data, during.crcs) == (DATA[:700], broken.checksum.crcs(DATA[:700]))
    wait_for("the copy's end", lambda: not opened.writers())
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


def test_a_repeated_creation_gives_all_replicas_its_new_stamp(lab: Any) -> None:
    nodes, block = [lab.start(), lab.start()], lab.block()
    lab.Writing(nodes[:1], block).stream.close()
    lab.write(nodes, block, DATA, new_stamp=block.gen_stamp + 1)
    assert {node.store.find(block.block_id).gen_stamp for node in nodes} == {block.gen_stamp + 1}
