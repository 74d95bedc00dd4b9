"""Deletions that wait for a slow disk hold up nothing else, and take no replica that counts."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import pytest

from hdfsd.base.errors import IOFault
from hdfsd.datanode.volumes.duplicates import DuplicateCleaner
from hdfsd.datanode.volumes.open_replicas import OpenReplicas
from hdfsd.datanode.volumes.replica_map import ReplicaMap
from tests.unit.datanode.volumes.test_duplicates import FINALIZED, ID, lay
from tests.unit.datanode.volumes.test_store import recover, update

DATA = bytes(range(256)) * 5


def order(node: Any, *blocks: Any) -> None:
    """Orders deletions like an actor that is cancelled afterwards."""

    async def begin() -> None:
        task = asyncio.create_task(node.store.invalidate(blocks))
        await asyncio.sleep(0)
        task.cancel()

    asyncio.run(begin())


@contextmanager
def backlog(node: Any) -> Iterator[None]:
    """Occupies the first volume's thread, and lets it finish its queue at the end."""
    deleter, free = node.volumes[0].deleter, threading.Event()
    deleter.submit(free.wait)
    try:
        yield
    finally:
        free.set()
        deleter.submit(int).result()


def reported(node: Any) -> list[int]:
    return sorted(r.block_id for one in node.store.replicas_by_storage().values() for r in one)


@pytest.fixture
def node(lab: Any) -> Any:
    """A DataNode whose first volume has the blocks 1 and 3."""
    node = lab.start("DISK", "DISK")
    for number in (1, 2, 3):
        lab.write([node], lab.block(number), DATA)
    return node


def test_neither_reports_nor_other_volumes_wait(lab: Any, node: Any) -> None:
    with backlog(node):
        order(node, lab.block(1))
        asyncio.run(node.store.invalidate([lab.block(1), lab.block(2)]))
        assert (reported(node), node.store.find(2)) == ([3], None)
    assert [path.name for path in node.files("**/blk_?")] == ["blk_3"]


def test_a_new_replica_passes_the_queue_and_survives_it(lab: Any, node: Any) -> None:
    with backlog(node):
        order(node, lab.block(1))
        lab.write([node], lab.block(1), DATA[:100])
    assert lab.read(node, lab.block(1), 0, 100).data == DATA[:100]


def test_a_replica_that_is_reported_anew_stays(lab: Any, node: Any) -> None:
    with backlog(node):
        order(node, lab.block(1))
        node.store.moves.move(lab.block(1, size=len(DATA)), "DISK", node.volumes[1].storage_id, int)
    assert reported(node) == [1, 2, 3]


def test_a_stop_drops_the_queue(lab: Any, node: Any) -> None:
    with backlog(node):
        order(node, lab.block(1))
        node.store.deletions.cancel()
    assert reported(node) == [1, 2, 3]


def test_an_order_takes_only_its_own_generation(lab: Any, node: Any) -> None:
    with backlog(node):
        order(node, lab.block(1), lab.block(3), lab.block(2, 1000), lab.block(2, 1002))
        for number in (1, 3):
            update(node, recover(node, lab.block(number), 1003).block, 1003, 100)
        order(node, lab.block(3, 1003))
    assert reported(node) == [1, 2]


@pytest.mark.parametrize("error", [OSError, IOFault])
def test_replicas_that_can_not_be_deleted_are_reported_again(
    lab: Any, node: Any, monkeypatch: pytest.MonkeyPatch, error: type[Exception]
) -> None:
    def fail(*arguments: object, trash: bool) -> None:
        assert trash, "a rolling upgrade must be able to keep the files"
        raise error("from the test")

    monkeypatch.setattr(ReplicaMap, "remove", fail)
    asyncio.run(node.store.invalidate([lab.block(1), lab.block(3)]))
    assert reported(node) == [1, 2, 3]


@pytest.mark.parametrize("stamp", [1000, 1001, 1002])
def test_only_a_newer_duplicate_outlives_its_replica(
    lab: Any, monkeypatch: pytest.MonkeyPatch, stamp: int
) -> None:
    monkeypatch.setattr(DuplicateCleaner, "start", lambda cleaner: None)
    node = lab.start("DISK", "DISK")
    lay(node, 0, FINALIZED, 1001)
    duplicate = lay(node, 1, "rbw", stamp)
    asyncio.run(lab.restart(node).store.invalidate([lab.block(ID)]))
    assert duplicate.exists() == (stamp > 1001)


def test_an_order_that_ends_while_the_writer_is_stopped_deletes_nothing(
    lab: Any, node: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    with monkeypatch.context() as patch:
        patch.setattr(OpenReplicas, "stop_writer", lambda *_, **__: node.store.deletions.cancel())
        asyncio.run(node.store.invalidate([lab.block(1)]))
    assert reported(node) == [1, 2, 3]
