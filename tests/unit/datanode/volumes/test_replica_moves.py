"""A move between two volumes while the replica changes or the DataNode is killed."""

from __future__ import annotations

import asyncio
import itertools
import os
import random
import shutil
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from hdfsd.base.errors import IOFault, RemoteFault
from hdfsd.datanode.upkeep.directory_scanner import DirectoryScanner
from hdfsd.protocol.wire.packets import Stage

DATA = random.Random(2).randbytes(5120)
ID = 1073741825


@pytest.fixture
def node(lab: Any) -> Any:
    node = lab.start("DISK", "SSD")
    lab.write([node], lab.block(), DATA)
    return node


def move(lab: Any, node: Any, during: Any = lambda: None) -> None:
    node.store.moves.move(lab.block(), "SSD", "", lambda count: during())


def append(lab: Any, node: Any) -> None:
    stage = Stage.PIPELINE_SETUP_APPEND
    writing = lab.Writing([node], lab.block(), stage=stage, new_stamp=1002, bytes_min=len(DATA))
    writing.send(len(DATA), b"more")
    writing.finish(len(DATA) + 4)


def test_a_reader_keeps_its_files_and_the_space_follows_the_replica(lab: Any, node: Any) -> None:
    before = [usage.used for usage in node.store.usage()]
    with closing(node.store.open_for_read(lab.block()).files) as files:
        move(lab, node)
        assert files.read_verified(0, len(DATA)) == DATA
    assert [usage.used for usage in node.store.usage()] == before[::-1]
    assert [usage.reserved_for_replicas for usage in node.store.usage()] == [0, 0]
    with pytest.raises(RemoteFault, match="already exists on storage SSD"):
        move(lab, node)


@pytest.mark.parametrize("is_late", [False, True])
@pytest.mark.parametrize("change", ["append", "delete", "scan"])
def test_a_change_of_the_replica_wins_over_its_move(
    lab: Any, node: Any, monkeypatch: pytest.MonkeyPatch, change: str, is_late: bool
) -> None:
    happen = {
        "append": lambda: append(lab, node),
        "delete": lambda: asyncio.run(node.store.invalidate([lab.block()])),
        "scan": DirectoryScanner(node.store, interval_ms=1).scan,
    }[change]
    if is_late:
        sync = node.volumes[1].sync_names
        monkeypatch.setattr(node.volumes[1], "sync_names", lambda new: (happen(), sync(new)))
    during = (lambda: None) if is_late else happen
    if change == "scan":
        move(lab, node, during)
    else:
        with pytest.raises(IOFault, match="has changed meanwhile"):
            move(lab, node, during)
    expected = {"append": [DATA + b"more"], "delete": [], "scan": [DATA]}[change]
    assert [path.read_bytes() for path in node.files(f"**/blk_{ID}")] == expected
    assert len(node.files("**/blk_*")) == 2 * len(expected)
    assert node.listener.corrupted == []


def test_a_kill_at_any_step_leaves_the_replica(
    lab: Any, node: Any, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    steps: list[str] = []

    def recording(name: str, call: Any) -> Any:
        def record(*arguments: Any) -> Any:
            shutil.copytree(node.root, tmp_path / f"step{len(steps)}")
            steps.append(name)
            return call(*arguments)

        return record

    with monkeypatch.context() as patch:
        for name in ("fdatasync", "fsync", "rename", "unlink"):
            patch.setattr(os, name, recording(name, getattr(os, name)))
        move(lab, node)
    order = [name for name, _ in itertools.groupby(steps)]
    assert order == ["fdatasync", "fsync", "rename", "fsync", "unlink"]
    for number in range(len(steps)):
        node.root = tmp_path / f"step{number}"
        node = lab.restart(node)
        assert lab.read(node, lab.block(), 0, len(DATA)).data == DATA
        DirectoryScanner(node.store, interval_ms=1).scan()
        assert [path.read_bytes() for path in node.files(f"**/blk_{ID}")] == [DATA]


@pytest.mark.parametrize("newer", [0, 1])
def test_a_restart_with_two_copies_keeps_the_newer_one(lab: Any, node: Any, newer: int) -> None:
    old = {path.name: path.read_bytes() for path in node.files("**/blk_*")}
    if newer:
        move(lab, node)
    append(lab, node)
    directory = Path(node.volumes[1 - newer].paths_of(node.store.find(ID))[0]).parent
    directory.mkdir(parents=True, exist_ok=True)
    for name, content in old.items():
        (directory / name).write_bytes(content)
    node = lab.restart(node)
    assert lab.read(node, lab.block(stamp=1002), 0, len(DATA) + 4).data == DATA + b"more"


def test_a_replica_never_moves_to_its_own_volume(lab: Any, node: Any) -> None:
    with pytest.raises(RemoteFault, match="already exists on storage DISK"):
        node.store.moves.move(lab.block(), "", node.volumes[0].storage_id, lambda count: None)
