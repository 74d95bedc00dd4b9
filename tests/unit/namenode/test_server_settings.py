"""The effects of keys on a whole NameNode, in virtual time."""

from __future__ import annotations

import asyncio
import json
from typing import Any

import pytest

from hdfsd.base.ids import Block, BlockId, GenStamp
from hdfsd.namenode.edits.local_edits import EditsLost
from hdfsd.protocol.wire.messages import client_namenode, datanode
from simulator.ports.world import Process
from tests.support.datanodes import registration
from tests.support.fakes.single_namenode import SingleNameNode
from tests.support.fakes.small_namenode import LivingNameNode, call, mkdirs, on_virtual_time

DELAY = "dfs.namenode.startup.delay.block.deletion.sec"


async def download(cluster: SingleNameNode, target: str) -> tuple[bytes, float]:
    """Returns the body of a page, and the virtual seconds that it took."""
    parts: list[bytes] = []

    async def main(process: Process) -> None:
        url = f"http://nn:9870{target}"
        reply = await process.http_client.request("GET", url, connect_ms=5_000, read_ms=5_000)
        assert reply.status == 200
        parts.extend([part async for part in reply.chunks()])
        await reply.close()

    began_s = asyncio.get_running_loop().time()
    await cluster.run(cluster.client.start("download", main))
    return b"".join(parts), asyncio.get_running_loop().time() - began_s


@pytest.mark.parametrize(
    ("keys", "delay_s"),
    [({}, 0), ({DELAY: "60"}, 60), ({DELAY: "60", "hdfsd.unprotected.accepted": DELAY}, 0)],
)
def test_replicas_are_deleted_only_after_the_delay(keys: dict[str, str], delay_s: int) -> None:
    cluster = SingleNameNode(**keys)

    async def story() -> None:
        assert cluster.server is not None
        assert cluster.server.state is not None
        blocks, clock = cluster.server.state.blocks, cluster.nn.clock
        joined = blocks.heartbeats.register(registration("d1", 1), "10.0.0.1", clock.now_ms())
        node = blocks.datanodes.get(joined.datanodeID.datanodeUuid)
        assert node is not None
        blocks.redundancy.removals.invalidate(node, Block(BlockId(1 << 30), 1, GenStamp(1)))
        page, _ = await download(cluster, "/jmx?qry=Hadoop:service=NameNode,name=FSNamesystemState")
        (bean,) = json.loads(page)["beans"]
        assert bean["PendingDeletionBlocks"] == 1
        assert round((bean["BlockDeletionStartTime"] - clock.wall_ms()) / 10_000) * 10 == delay_s
        heartbeat = datanode.HeartbeatRequestProto(registration=joined)
        while not blocks.heartbeats.heartbeat(heartbeat, clock.now_ms(), 0)[0]:  # noqa: ASYNC110
            await asyncio.sleep(1)
        assert 0 <= clock.wall_ms() - bean["BlockDeletionStartTime"] < 5_000
        assert blocks.redundancy.removals.deletion_count == 0

    cluster.play(story)


@pytest.mark.parametrize(
    ("keys", "segments"),
    [
        ({}, [13]),
        ({"dfs.namenode.edit.log.autoroll.multiplier.threshold": "2"}, []),
        ({"dfs.namenode.edit.log.autoroll.multiplier.threshold": "0.5"}, [13]),
        ({"dfs.namenode.edit.log.autoroll.check.interval.ms": "100000"}, [13]),
    ],
)
def test_a_long_segment_is_rolled(keys: dict[str, str], segments: list[int]) -> None:
    async def story(made: LivingNameNode) -> None:
        await made.lifecycle.start()
        await made.lifecycle.become_active()
        for number in range(11):
            mkdirs(made, f"/d{number}")
        await asyncio.sleep(601)
        assert [one.last_txid for one, _ in made.storage.segments()] == [*segments, None]
        await made.lifecycle.become_standby()
        await asyncio.sleep(301)

    quiet = {"dfs.ha.standby.checkpoints": "false", "dfs.ha.tail-edits.period": "100s"}
    on_virtual_time(story, dfs__namenode__checkpoint__txns="20", **quiet, **keys)


def test_downloads_keep_to_their_bandwidths() -> None:
    async def seconds(cluster: SingleNameNode) -> list[tuple[int, float]]:
        assert cluster.server is not None
        await cluster.server.lifecycle.images.roll_edits()
        image = "getimage=1&txid=0"
        queries = (image, f"{image}&bootstrapstandby=true", "getedit=1&startTxId=1&endTxId=4")
        found = [await download(cluster, f"/imagetransfer?{query}") for query in queries]
        assert found[0][0] == found[1][0]
        return [(len(body), taken_s) for body, taken_s in found]

    free = SingleNameNode()
    assert all(taken_s < 1 for _, taken_s in free.play(lambda: seconds(free)))
    limited = SingleNameNode(
        **{
            "dfs.image.transfer.bandwidthPerSec": "10",
            "dfs.image.transfer-bootstrap-standby.bandwidthPerSec": "20",
        }
    )
    rates = [round(size / taken_s) for size, taken_s in limited.play(lambda: seconds(limited))]
    assert rates == [10, 20, 10]


@pytest.mark.parametrize("required", ["", "/first", "/second"])
def test_the_loss_of_a_required_edits_directory_stops_the_namenode(required: str) -> None:
    cluster = SingleNameNode(
        dfs__namenode__name__dir="/first,/second", dfs__namenode__edits__dir__required=required
    )

    async def story() -> None:
        server: Any = cluster.server
        await cluster.run(cluster.nn.start("rm", lambda p: p.disk.remove_tree("/second/current")))
        cluster.nn.start("roll", lambda _: server.lifecycle.images.roll_edits())
        await asyncio.sleep(1)
        assert cluster.namenode is not None
        if required == "/second":
            assert isinstance(cluster.namenode.outcome, EditsLost)
            assert "/second of dfs.namenode.edits.dir.required" in str(cluster.namenode.outcome)
        else:
            await cluster.mkdirs("/later")

    cluster.play(story)


@pytest.mark.parametrize("enabled", [True, False])
def test_without_the_retry_cache_a_repeated_call_is_executed_again(enabled: bool) -> None:
    async def story(made: LivingNameNode) -> list[bool]:
        await made.lifecycle.start()
        mkdirs(made, "/d")
        request = client_namenode.DeleteRequestProto(src="/d", recursive=True)
        replies: Any = [made.client.delete(request, call("delete", call_id=7)) for _ in range(2)]
        return [reply.result for reply in replies]

    keys = {"dfs.namenode.enable.retrycache": str(enabled)}
    assert on_virtual_time(story, ha=False, **keys) == [True, enabled]
