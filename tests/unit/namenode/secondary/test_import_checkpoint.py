"""Lost name directories are restored from the checkpoint directory."""

from __future__ import annotations

from collections.abc import Awaitable, Callable

import pytest

from hdfsd.base.errors import StorageError
from hdfsd.namenode.secondary.import_checkpoint import import_checkpoint
from hdfsd.namenode.secondary.storage import CheckpointStorage
from hdfsd.namenode.storage.name_directories import NameStorage
from simulator.ports.disk import SimDisk
from simulator.ports.world import Process
from tests.support.fakes.single_namenode import CURRENT, SingleNameNode, images


async def move_checkpoints(cluster: SingleNameNode) -> None:
    """Copies the checkpoint directory to the NameNode's machine and deletes its own directory."""
    assert cluster.namenode is not None
    cluster.namenode.kill()
    root, theirs = cluster.nn.platter.root, cluster.snn.platter.root
    del root.entries["name"]
    root.entries["checkpoints"] = root.durable["checkpoints"] = theirs.entries["checkpoints"]


async def restore(process: Process) -> None:
    disk = process.disk
    names = NameStorage(disk=disk, image_dirs=["/name"], edits_dirs=["/name"])
    checkpoints = CheckpointStorage(
        disk=disk, clock=process.clock, image_dirs=["/checkpoints"], edits_dirs=["/checkpoints"]
    )
    await import_checkpoint(names, checkpoints, disk)


def play(story: Callable[[SingleNameNode], Awaitable[None]]) -> None:
    cluster = SingleNameNode()

    async def run() -> None:
        await cluster.mkdirs("/a")
        await cluster.run(cluster.snn.start("checkpoint", cluster.checkpoint()))
        await story(cluster)

    cluster.play(run)


def test_the_namenode_starts_with_the_checkpoint() -> None:
    async def story(cluster: SingleNameNode) -> None:
        await move_checkpoints(cluster)
        await cluster.run(cluster.nn.start("import", restore))
        await cluster.start()
        assert cluster.server is not None
        assert cluster.server.state is not None
        assert cluster.server.state.namespace.lookup("/a") > 0
        assert images(cluster.names()) == images(cluster.checkpoint_names())
        assert "arriving" not in cluster.nn.platter.directory("/name").entries

    play(story)


def test_a_damaged_newest_image_is_left_out() -> None:
    async def story(cluster: SingleNameNode) -> None:
        newest = images(cluster.checkpoint_names())[-1]
        cluster.snn.platter.corrupt(f"{CURRENT}/fsimage_{newest:019d}", 100)
        await move_checkpoints(cluster)
        await cluster.run(cluster.nn.start("import", restore))
        assert images(cluster.names()) == [0]
        await cluster.start()
        assert cluster.server is not None
        assert cluster.server.state is not None
        assert cluster.server.state.namespace.lookup("/a") > 0, "from the edits"

    play(story)


def test_a_namespace_is_never_replaced() -> None:
    async def story(cluster: SingleNameNode) -> None:
        root = cluster.nn.platter.root
        root.entries["checkpoints"] = cluster.snn.platter.root.entries["checkpoints"]
        assert cluster.namenode is not None
        with pytest.raises(StorageError, match="/name is in use"):
            await cluster.run(cluster.nn.start("import", restore))
        cluster.namenode.kill()
        before = cluster.names()
        said = (
            r"Cannot import image from a checkpoint\. NameNode already contains an image in /name"
        )
        with pytest.raises(StorageError, match=said):
            await cluster.run(cluster.nn.start("import", restore))
        assert cluster.names() == before

    play(story)


def test_without_a_checkpoint_it_says_where_it_looked() -> None:
    async def story(cluster: SingleNameNode) -> None:
        await move_checkpoints(cluster)
        del cluster.nn.platter.root.entries["checkpoints"]
        with pytest.raises(StorageError, match="There is none in /checkpoints"):
            await cluster.run(cluster.nn.start("import", restore))

    play(story)


def test_it_can_be_repeated_after_a_crash_at_each_step() -> None:
    counts = [0]

    async def count(cluster: SingleNameNode) -> None:
        await move_checkpoints(cluster)
        cluster.nn.platter.on_operation = lambda moment, _: note(moment)
        await cluster.run(cluster.nn.start("import", restore))

    def note(moment: str) -> None:
        counts[0] += moment == "before"

    play(count)
    assert counts[0] > 5
    for half_done in (0.0, 1.0):
        for number in range(counts[0]):
            play(crashing_at(number, half_done))


def crashing_at(number: int, half_done: float) -> Callable[[SingleNameNode], Awaitable[None]]:
    async def story(cluster: SingleNameNode) -> None:
        await move_checkpoints(cluster)
        platter, loop, seen = cluster.nn.platter, cluster.world.loop, [0]
        platter.half_done = half_done

        def strike(moment: str, _: str) -> None:
            if moment == "before":
                seen[0] += 1
                if seen[0] == number + 1:
                    loop.call_soon(process.kill, context=loop.world.context)

        platter.on_operation = strike
        process = cluster.nn.start("import", restore)
        await process.ended
        platter.on_operation = None
        await cluster.run(cluster.nn.start("import", restore))
        await cluster.start()
        disk = SimDisk(platter, loop.world)
        assert set(disk.list("/name")) - {"hdfsd-went-back"} == {"current", "in_use.lock"}

    return story
