"""A BackupNode and a CheckpointNode copy a NameNode, in the simulator."""

from __future__ import annotations

from dataclasses import replace

import pytest

from hdfsd.journal.editlog import files
from hdfsd.namenode.background.loader import replay_local
from hdfsd.namenode.backupnode.checkpoint_node import CheckpointNode
from hdfsd.namenode.backupnode.registration import Rejected
from hdfsd.namenode.backupnode.stream_position import Phase
from hdfsd.namenode.blocks.manager import BlockManager
from hdfsd.namenode.edits.local_edits import LocalEdits
from hdfsd.namenode.state.state import NameNodeState, new_namespace
from hdfsd.namenode.storage.name_directories import NameStorage
from simulator.ports.world import Process
from tests.support.fakes.namenode_copies import Copies
from tests.support.fakes.single_namenode import SingleNameNode, images
from tests.support.waiting import until
from tests.support.whole_steps import load_image

MINUTES = 600


def test_a_backup_node_has_what_was_there_before_and_every_change() -> None:
    cluster = SingleNameNode()
    copies = Copies(cluster)

    async def story() -> None:
        await cluster.mkdirs("/early")
        copies.start()
        await until(lambda: copies.has("/early"), MINUTES)
        await cluster.mkdirs("/now")
        await until(lambda: copies.has("/now"), MINUTES)
        assert copies.node.follower.phase is Phase.IN_SYNC

    cluster.play(story)


def test_a_killed_one_goes_on_from_its_own_files() -> None:
    cluster = SingleNameNode()
    copies = Copies(cluster)

    async def story() -> None:
        process = copies.start()
        await until(lambda: copies.has("/up"), MINUTES)
        await cluster.mkdirs("/a")
        await until(lambda: copies.has("/a"), MINUTES)
        process.kill()
        await cluster.mkdirs("/b")
        copies.start()
        await until(lambda: copies.has("/b"), MINUTES)
        assert copies.has("/a")
        assert copies.loads == 2, "no image had to be fetched again"

    cluster.play(story)


def test_it_follows_a_name_node_that_was_restarted() -> None:
    cluster = SingleNameNode()
    copies = Copies(cluster)

    async def story() -> None:
        copies.start()
        await until(lambda: copies.has("/up"), MINUTES)
        assert cluster.namenode is not None
        cluster.namenode.kill()
        await cluster.start()
        await cluster.mkdirs("/again")
        await until(lambda: copies.has("/again"), MINUTES)
        names = cluster.snn.platter.directory("/name/current").entries
        assert sum("inprogress" in name for name in names) == 1, "torn segments are closed"

    cluster.play(story)


def test_it_loads_a_new_image_when_the_edits_are_gone() -> None:
    cluster = SingleNameNode()
    copies = Copies(cluster)

    async def save_and_purge(process: Process) -> None:
        assert cluster.server is not None
        await cluster.server.lifecycle.images.save_namespace()
        for name in cluster.names():
            segment = files.parse_segment(name)
            if segment is not None and not segment.in_progress:
                await process.disk.remove(f"/name/current/{name}")

    async def story() -> None:
        process = copies.start()
        await until(lambda: copies.has("/up"), MINUTES)
        process.kill()
        await cluster.mkdirs("/missed")
        await cluster.run(cluster.nn.start("save", save_and_purge))
        copies.start()
        await until(lambda: copies.has("/missed") and copies.loads == 3, MINUTES)

    cluster.play(story)


@pytest.mark.slow
def test_its_checkpoints_end_with_a_segment_and_are_taken() -> None:
    cluster = SingleNameNode()
    copies = Copies(cluster)

    async def story() -> None:
        copies.start()
        await until(lambda: copies.has("/up"), MINUTES)
        await cluster.mkdirs("/image")
        await until(lambda: images(cluster.names())[-1] > 0, MINUTES)
        txid = images(cluster.names())[-1]
        assert any(name.endswith(f"-{txid:019d}") for name in cluster.names())
        await until(lambda: copies.node.follower.phase is Phase.IN_SYNC, MINUTES)
        await cluster.mkdirs("/after")
        await until(lambda: copies.has("/after"), MINUTES)

    cluster.play(story)


def test_a_checkpoint_node_makes_its_first_checkpoint_at_once() -> None:
    cluster = SingleNameNode()
    copies = Copies(cluster)

    async def story() -> None:
        copies.start(CheckpointNode)
        await until(lambda: images(cluster.names())[-1] > 0, 60)
        await until(lambda: copies.node.checkpointer.last_save is not None, 60)

    cluster.play(story)


def test_a_name_node_that_has_lost_edits_is_not_followed() -> None:
    cluster = SingleNameNode()
    copies = Copies(cluster)

    async def story() -> None:
        process = copies.start()
        await until(lambda: copies.has("/up"), MINUTES)
        copies.node.follower._position.written_txid += 1000
        await process.ended
        assert isinstance(process.outcome, Rejected)
        assert "has lost edits" in str(process.outcome)

    cluster.play(story)


def test_a_name_node_can_start_on_its_files() -> None:
    cluster = SingleNameNode()
    copies = Copies(cluster)
    loaded: list[NameNodeState] = []

    async def load(process: Process) -> None:
        own = copies.settings.own
        storage = NameStorage(disk=process.disk, image_dirs=["/name"], edits_dirs=["/name"])
        info = storage.read_info()
        state = load_image(
            storage,
            info=info,
            make_namespace=lambda: new_namespace(own, "hdfs", 0),
            blocks=BlockManager(replace(own.blocks), process.dice, info),
            retry_life_ms=1,
        )
        local = LocalEdits(disk=process.disk, storage=storage, directories_min=1)
        await replay_local(state, local, seen_txid=storage.read_seen_txid(), now_ms=0)
        loaded.append(state)

    async def story() -> None:
        process = copies.start()
        await until(lambda: copies.has("/up"), MINUTES)
        await cluster.mkdirs("/last")
        await until(lambda: copies.has("/last"), MINUTES)
        process.kill()
        await cluster.run(cluster.snn.start("load", load))
        assert loaded[0].namespace.lookup("/last") > 0

    cluster.play(story)


def test_the_files_of_another_cluster_are_left_alone() -> None:
    cluster = SingleNameNode()
    copies = Copies(cluster)

    async def story() -> None:
        process = copies.start()
        await until(lambda: copies.has("/up"), MINUTES)
        process.kill()
        version = cluster.snn.platter.file("/name/current/VERSION")
        version.data[:] = bytes(version.data).replace(b"namespaceID=77", b"namespaceID=78")
        process = copies.start()
        await process.ended
        assert "set another dfs.namenode.name.dir" in str(process.outcome)

    cluster.play(story)
