"""When a SecondaryNameNode makes checkpoints, and when it gives up."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Iterator

import pytest

from hdfsd.base.config.settings.secondary import SecondarySettings
from hdfsd.base.errors import CorruptData
from hdfsd.namenode.secondary import workflow
from hdfsd.namenode.secondary.server import SecondaryNameNode
from hdfsd.namenode.secondary.signature import WrongNameNode
from hdfsd.namenode.secondary.workflow import MergeFailed
from simulator.cluster import InlineSnapshots
from simulator.ports.world import Process
from tests.support.fakes.single_namenode import SingleNameNode

KEYS = {
    "dfs__namenode__checkpoint__dir": "/checkpoints",
    "dfs__namenode__secondary__http_address": "snn:9868",
    "dfs__namenode__checkpoint__period": "1000",
    "dfs__namenode__checkpoint__txns": "50",
    "dfs__namenode__checkpoint__check__period": "10",
}
Story = Callable[[SingleNameNode, SecondaryNameNode], Awaitable[None]]


def play(story: Story) -> None:
    """Runs a story with a NameNode that is up and a SecondaryNameNode that is not open yet."""
    cluster = SingleNameNode(**KEYS)

    async def main(process: Process) -> None:
        secondary = SecondaryNameNode(
            SecondarySettings.from_configuration(cluster.conf, lambda host: True),
            process,
            user="hdfs",
            snapshots=InlineSnapshots(process.disk, lambda: None),
        )
        try:
            await story(cluster, secondary)
        finally:
            await secondary.close()

    async def run() -> None:
        await cluster.run(cluster.snn.start("secondary", main))

    cluster.play(run)


def test_the_first_checkpoint_is_due_at_once_and_the_next_after_a_period() -> None:
    async def story(cluster: SingleNameNode, secondary: SecondaryNameNode) -> None:
        await secondary.open()
        running = asyncio.ensure_future(secondary.run())
        await asyncio.sleep(15)
        assert secondary.made == 1
        await asyncio.sleep(900)
        assert secondary.made == 1
        await asyncio.sleep(120)
        assert secondary.made == 2
        assert secondary.last is not None
        assert "s since the last one" in secondary.last.reason
        running.cancel()

    play(story)


def test_many_transactions_make_it_due() -> None:
    async def story(cluster: SingleNameNode, secondary: SecondaryNameNode) -> None:
        await secondary.open()
        await secondary.check()
        for number in range(50):
            await cluster.mkdirs(f"/{number}")
        await secondary.check()
        assert secondary.made == 2
        assert secondary.last is not None
        assert "transactions since the last image" in secondary.last.reason

    play(story)


def test_after_a_restart_the_age_of_the_image_counts() -> None:
    async def story(cluster: SingleNameNode, secondary: SecondaryNameNode) -> None:
        await secondary.open()
        await secondary.check()
        secondary.storage.unlock()
        await asyncio.sleep(500)
        await secondary.open()
        await secondary.check()
        assert secondary.made == 1
        await asyncio.sleep(500)
        await secondary.check()
        assert secondary.made == 2

    play(story)


def test_a_namenode_that_is_down_is_asked_again(caplog: pytest.LogCaptureFixture) -> None:
    async def story(cluster: SingleNameNode, secondary: SecondaryNameNode) -> None:
        assert cluster.namenode is not None
        cluster.namenode.kill()
        await secondary.open()
        await secondary.check()
        assert (secondary.made, secondary.failed) == (0, 0)
        assert secondary.uncheckpointed_txns is None
        await cluster.start()
        await secondary.check()
        assert secondary.made == 1

    with caplog.at_level(logging.WARNING):
        play(story)
    assert "can't ask the NameNode whether a checkpoint is due" in caplog.text


def test_a_full_disk_delays_the_next_attempt(caplog: pytest.LogCaptureFixture) -> None:
    async def story(cluster: SingleNameNode, secondary: SecondaryNameNode) -> None:
        await secondary.open()
        platter = cluster.snn.platter
        platter.capacity_bytes = platter.used_bytes
        await secondary.check()
        assert (secondary.made, secondary.failed, secondary.merge_failures) == (0, 1, 0)
        assert "No space left" in secondary.failure
        platter.capacity_bytes = 1 << 40
        await secondary.check()
        assert secondary.failed == 1, "too early"
        await asyncio.sleep(11)
        await secondary.check()
        assert (secondary.made, secondary.failure) == (1, "")

    play(story)
    assert "next attempt in 10 s" in caplog.text


def test_too_many_failed_merges_end_it(monkeypatch: pytest.MonkeyPatch) -> None:
    def fail(*_: object) -> Iterator[bytes]:
        raise CorruptData("/edits", 9, "no op")
        yield b""

    async def story(cluster: SingleNameNode, secondary: SecondaryNameNode) -> None:
        await secondary.open()
        monkeypatch.setattr(workflow, "merged", fail)
        with pytest.raises(MergeFailed, match=r"Merging failed 4 times: .*/edits at offset 9"):
            await secondary.run()

    play(story)


def test_a_reformatted_namenode_ends_it() -> None:
    async def story(cluster: SingleNameNode, secondary: SecondaryNameNode) -> None:
        await secondary.open()
        await secondary.check()
        version = cluster.nn.platter.file("/name/current/VERSION")
        version.data[:] = version.data.replace(b"CID-x", b"CID-other")
        assert cluster.namenode is not None
        cluster.namenode.kill()
        await cluster.start()
        await asyncio.sleep(1000)
        with pytest.raises(WrongNameNode, match="Inconsistent checkpoint fields"):
            await secondary.run()
        secondary.storage.unlock()
        with pytest.raises(WrongNameNode, match="Inconsistent checkpoint fields"):
            await secondary.open()
        secondary.storage.unlock()
        await secondary.open(erase=True)
        await secondary.check()
        assert secondary.made == 2

    play(story)
