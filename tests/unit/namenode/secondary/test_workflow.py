"""A checkpoint of a NameNode: what is fetched, merged and sent."""

from __future__ import annotations

from copy import deepcopy
from dataclasses import replace

import pytest

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.namenode.image.load import load
from hdfsd.namenode.namespace.state.tables.inode import Permission
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.namenode.secondary.signature import WrongNameNode
from hdfsd.namenode.secondary.workflow import MergeFailed, Report, Step
from hdfsd.namenode.standby.checkpoints import Outcome
from simulator.ports.world import Process
from tests.support.fakes.single_namenode import CURRENT, SingleNameNode, images


def noted(steps: list[Step]) -> Report:
    """Appends each new step."""

    def report(step: Step, done: int, total: int) -> None:
        if step not in steps[-1:]:
            steps.append(step)

    return report


def test_the_new_image_is_here_and_there() -> None:
    cluster = SingleNameNode()
    steps: list[Step] = []

    async def story() -> None:
        for number in range(10):
            await cluster.mkdirs(f"/a{number}")
        await cluster.run(cluster.snn.start("checkpoint", cluster.checkpoint(noted(steps))))
        here, there = images(cluster.checkpoint_names()), images(cluster.names())
        assert len(here) == 2
        assert here == there
        assert here[0] == 0
        platter = cluster.snn.platter
        data = bytes(platter.file(f"{CURRENT}/fsimage_{here[1]:019d}").data)
        namespace = Namespace(Limits(), Permission("", "", 0), 0)
        assert load(data, namespace, "image").txid == here[1]
        assert namespace.lookup("/a9") > 0
        assert namespace.inode_count == 12

    cluster.play(story)
    assert steps == [Step.FETCH_IMAGE, Step.FETCH_EDITS, Step.MERGE, Step.SEND]


def test_only_what_is_missing_is_fetched() -> None:
    cluster = SingleNameNode()
    steps: list[Step] = []

    async def story() -> None:
        await cluster.run(cluster.snn.start("checkpoint", cluster.checkpoint()))
        await cluster.mkdirs("/more")
        await cluster.run(cluster.snn.start("checkpoint", cluster.checkpoint(noted(steps))))
        assert images(cluster.checkpoint_names())[-1] == images(cluster.names())[-1]

    cluster.play(story)
    assert Step.FETCH_IMAGE not in steps


def test_a_damaged_image_is_fetched_again_after_the_failed_merge() -> None:
    cluster = SingleNameNode()
    steps: list[Step] = []

    async def twice(process: Process) -> None:
        primary, workflow = await cluster.workflow(process, noted(steps))
        with pytest.raises(MergeFailed, match="MD5"):
            await workflow.make_image(await primary.roll_edits())
        steps.clear()
        image = await workflow.make_image(await primary.roll_edits())
        assert (await workflow.send(image)).outcome is Outcome.TAKEN

    async def story() -> None:
        await cluster.run(cluster.snn.start("checkpoint", cluster.checkpoint()))
        newest = images(cluster.checkpoint_names())[-1]
        cluster.snn.platter.corrupt(f"{CURRENT}/fsimage_{newest:019d}", 100)
        await cluster.run(cluster.snn.start("checkpoint", twice))

    cluster.play(story)
    assert Step.FETCH_IMAGE in steps


def test_after_an_upgrade_of_the_namenode_checkpoints_start_anew() -> None:
    """The directory is of an older state of the same namespace."""
    cluster = SingleNameNode()

    async def story() -> None:
        await cluster.run(cluster.snn.start("checkpoint", cluster.checkpoint()))
        version = cluster.snn.platter.file(f"{CURRENT}/VERSION")
        before, newest = bytes(version.data), images(cluster.checkpoint_names())[-1]
        version.data[:] = before.replace(b"cTime=1", b"cTime=").replace(b"-67", b"-63")
        await cluster.run(cluster.snn.start("checkpoint", cluster.checkpoint()))
        after = cluster.snn.platter.file(f"{CURRENT}/VERSION").data
        assert after.splitlines()[1:] == before.splitlines()[1:]
        # The older image is gone, and this one was fetched again.
        assert images(cluster.checkpoint_names())[0] == newest

    cluster.play(story)


def test_the_directory_of_another_namespace_is_left_alone() -> None:
    cluster = SingleNameNode()

    async def story() -> None:
        await cluster.run(cluster.snn.start("checkpoint", cluster.checkpoint()))
        version = cluster.snn.platter.file(f"{CURRENT}/VERSION")
        version.data[:] = version.data.replace(b"CID-x", b"CID-y")
        before = cluster.checkpoint_names()
        with pytest.raises(WrongNameNode, match="Inconsistent checkpoint fields"):
            await cluster.run(cluster.snn.start("checkpoint", cluster.checkpoint()))
        assert cluster.checkpoint_names() == before

    cluster.play(story)


def test_checkpoints_stay_when_the_namenode_is_of_another_release() -> None:
    cluster = SingleNameNode()

    async def main(process: Process) -> None:
        primary, workflow = await cluster.workflow(process)
        signature = await primary.roll_edits()
        storage = replace(signature.namespace.storage, layout_version=-68)
        newer = replace(signature, namespace=replace(signature.namespace, storage=storage))
        with pytest.raises(WrongNameNode, match="run the same release on both machines"):
            await workflow.make_image(newer)

    async def story() -> None:
        await cluster.run(cluster.snn.start("checkpoint", cluster.checkpoint()))
        before = cluster.checkpoint_names()
        await cluster.run(cluster.snn.start("checkpoint", main))
        assert cluster.checkpoint_names() == before

    cluster.play(story)


def test_newer_checkpoints_than_a_restored_namenode_are_kept() -> None:
    cluster = SingleNameNode()

    async def story() -> None:
        copy = deepcopy(cluster.nn.platter.directory("/name/current").entries)
        for number in range(9):
            await cluster.mkdirs(f"/{number}")
        await cluster.run(cluster.snn.start("checkpoint", cluster.checkpoint()))
        assert cluster.namenode is not None
        cluster.namenode.kill()
        cluster.nn.platter.directory("/name/current").entries = copy
        await cluster.start()
        before = cluster.checkpoint_names()
        with pytest.raises(WrongNameNode, match="it was restored from an older copy"):
            await cluster.run(cluster.snn.start("checkpoint", cluster.checkpoint()))
        assert cluster.checkpoint_names() == before

    cluster.play(story)


def test_after_an_upgrade_the_checkpoints_begin_again() -> None:
    cluster = SingleNameNode()
    steps: list[Step] = []

    async def story() -> None:
        await cluster.run(cluster.snn.start("checkpoint", cluster.checkpoint()))
        assert cluster.namenode is not None
        cluster.namenode.kill()
        version = cluster.nn.platter.file("/name/current/VERSION")
        version.data[:] = version.data.replace(b"cTime=1234", b"cTime=9999")
        await cluster.start()
        await cluster.run(cluster.snn.start("checkpoint", cluster.checkpoint(noted(steps))))
        assert b"cTime=9999" in cluster.snn.platter.file(f"{CURRENT}/VERSION").data

    cluster.play(story)
    assert Step.FETCH_IMAGE in steps
