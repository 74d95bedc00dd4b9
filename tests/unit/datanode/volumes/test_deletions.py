"""Deletions that wait for a slow disk hold up nothing else, and take no replica that counts."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import pytest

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
