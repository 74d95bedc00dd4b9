"""What a SecondaryNameNode shows."""

from __future__ import annotations

import json
from typing import Any

from hdfsd.base.config.settings.secondary import SecondarySettings
from hdfsd.base.ports.http import FileBody, HttpRequest, HttpResponse
from hdfsd.daemons.web.daemons.secondary_pages import SecondaryPages
from hdfsd.namenode.secondary.server import SecondaryNameNode
from simulator.cluster import InlineSnapshots
from simulator.ports.world import Process
from tests.support.fakes.single_namenode import SingleNameNode
from tests.support.http_requests import nothing

KEYS = {"dfs__namenode__checkpoint__dir": "/checkpoints"}


async def get(pages: SecondaryPages, path: str, **query: str) -> HttpResponse:
    return await pages.handle(HttpRequest("GET", path, query, {}, nothing()))


async def bean(pages: SecondaryPages, name: str) -> dict[str, Any]:
    body = (await get(pages, "/jmx", qry=f"*{name}")).body
    assert isinstance(body, bytes)
    found: dict[str, Any] = json.loads(body)["beans"][0]
    return found


def test_before_and_after_a_checkpoint() -> None:
    cluster = SingleNameNode(**KEYS)

    async def main(process: Process) -> None:
        secondary = SecondaryNameNode(
            SecondarySettings.from_configuration(cluster.conf, lambda host: True),
            process,
            user="hdfs",
            snapshots=InlineSnapshots(process.disk, lambda: None),
        )
        pages = SecondaryPages(secondary, process.disk, process.clock)
        await secondary.open()
        info = await bean(pages, "SecondaryNameNodeInfo")
        assert info["HostAndPort"] == "nn:8020"
        assert info["CheckpointDirectories"] == ["file:///checkpoints"]
        assert (info["LastCheckpointTime"], info["LastCheckpointDeltaMs"]) == (0, -1)
        assert (await get(pages, "/imagetransfer", getimage="1", txid="latest")).status == 403
        await secondary.check()
        assert secondary.last is not None
        info = await bean(pages, "SecondaryNameNodeInfo")
        assert info["LastCheckpointTime"] == secondary.last.began_wall_ms
        made = await bean(pages, "name=Checkpoints")
        assert made["Checkpoints"] == 1
        assert made["LastCheckpoint"]["Outcome"] == "taken"
        assert made["Running"] is None
        metrics = (await get(pages, "/metrics")).body
        assert isinstance(metrics, bytes)
        assert b"hdfsd_secondary_checkpoints_total 1.0" in metrics
        assert f"hdfsd_secondary_checkpoint_txid {secondary.last.txid}.0".encode() in metrics
        image = await get(pages, "/imagetransfer", getimage="1", txid="latest")
        assert isinstance(image.body, FileBody)
        assert image.body.size == secondary.last.size
        assert (await get(pages, "/")).headers["Location"] == "/status.html"
        assert (await get(pages, "/status.html")).status == 200
        assert (await get(pages, "/imagetransfer", getimage="1", txid="99")).status == 410
        await secondary.close()

    async def run() -> None:
        await cluster.run(cluster.snn.start("secondary", main))

    cluster.play(run)
