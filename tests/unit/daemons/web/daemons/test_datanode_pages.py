"""/jmx and /metrics of a DataNode: Hadoop's names for failed volumes."""

from __future__ import annotations

import asyncio
import json
from collections.abc import AsyncIterator
from dataclasses import replace
from typing import Any, cast

import pytest

from hdfsd.base.ports.http import HttpRequest
from hdfsd.daemons.web.daemons.datanode_pages import DataNodePages
from hdfsd.datanode.data_port.xceiver import XceiverServer
from hdfsd.datanode.namenodes.messages import DataNodeAddresses
from hdfsd.datanode.namenodes.nameservice import Nameservice
from hdfsd.datanode.namenodes.recoverer import Recoverer
from hdfsd.datanode.replicas.dataset import Dataset, ScanCounts, StorageUsage
from hdfsd.datanode.replicas.volume_health import VolumeFailure
from tests.support.fakes.clocks import ManualClock


class Volumes:
    """One volume in use, one that failed."""

    datanode_uuid = "uuid"
    namespace = None

    def usage(self) -> list[StorageUsage]:
        return [StorageUsage("DS-1", "SSD", "/d", 100, 5, 90, 0, replicas=1)]

    def failures(self) -> list[VolumeFailure]:
        return [VolumeFailure("/e f", "it broke", 7, "DS-2", 50)]


class Transfers:
    """Two, beside the thread that accepts connections."""

    transfers_running = 3
    copies_running = 1


@pytest.fixture
def pages() -> DataNodePages:
    volumes = cast(Dataset, Volumes())
    ports = DataNodeAddresses("10.0.0.1", "host", 9866, 9864, 9867)
    unused = cast(Any, None)
    return DataNodePages(
        volumes,
        Nameservice(volumes, cast(XceiverServer, Transfers()), cast(Recoverer, unused), ports),
        lambda: ScanCounts(verified=3, failures=2),
        clock=ManualClock(),
    )


def get(pages: DataNodePages, path: str, method: str = "GET", **query: str) -> tuple[int, bytes]:
    async def nothing() -> AsyncIterator[bytes]:
        return
        yield b""

    answer = asyncio.run(pages.handle(HttpRequest(method, path, query, {}, nothing())))
    assert isinstance(answer.body, bytes)
    return answer.status, answer.body


def test_failed_volumes_have_hadoops_names(pages: DataNodePages) -> None:
    status, body = get(pages, "/jmx", qry="Hadoop:service=DataNode,name=FSDatasetState*")
    assert status == 200
    plain, named = json.loads(body)["beans"]
    assert named["name"].endswith("FSDatasetState-uuid")
    assert named["FailedStorageLocations"] == ["file:/e%20f"]
    for bean in (plain, named):
        assert (bean["Capacity"], bean["DfsUsed"], bean["Remaining"]) == (100, 5, 90)
        assert bean["NumFailedVolumes"] == 1
        assert bean["LastVolumeFailureDate"] == 7
        assert bean["EstimatedCapacityLostTotal"] == 50


def test_volumes_in_use(pages: DataNodePages) -> None:
    (info,) = json.loads(get(pages, "/jmx", qry="*=DataNodeInfo")[1])["beans"]
    volume = json.loads(info["VolumeInfo"])["/d"]
    assert (volume["freeSpace"], volume["numBlocks"], volume["storageType"]) == (90, 1, "SSD")
    assert b"hdfsd_datanode_failed_volumes 1.0" in get(pages, "/metrics")[1]


def test_what_the_block_scanner_found(pages: DataNodePages) -> None:
    (bean,) = json.loads(get(pages, "/jmx", qry="*=DataNodeActivity-host-9866")[1])["beans"]
    assert (bean["BlocksVerified"], bean["BlockVerificationFailures"]) == (3, 2)
    assert b"hdfsd_datanode_blocks_verified_total 3.0" in get(pages, "/metrics")[1]


def test_other_requests_are_refused(pages: DataNodePages) -> None:
    assert get(pages, "/nothing")[0] == 404
    assert get(pages, "/jmx", "POST")[0] == 405


def test_why_a_volume_failed(pages: DataNodePages) -> None:
    (health,) = json.loads(get(pages, "/jmx", qry="hdfsd:service=DataNode,name=Health")[1])["beans"]
    volume = {"Path": "/e f", "Reason": "it broke", "Time": 7, "Capacity": 50}
    assert health["FailedVolumes"] == [volume]
    assert (health["NameNodes"], health["BlockPoolId"]) == ([], "")
    assert get(pages, "/datanode.html")[0] == 200


def test_a_hanging_volume_is_named(pages: DataNodePages, monkeypatch: pytest.MonkeyPatch) -> None:
    usage = replace(pages._dataset.usage()[0], hung_ms=3_000)
    monkeypatch.setattr(pages._dataset, "usage", lambda: [usage])
    (health,) = json.loads(get(pages, "/jmx", qry="hdfsd:service=DataNode,name=Health")[1])["beans"]
    assert health["HangingVolumes"] == [{"Path": usage.path, "Millis": 3_000}]
    assert b"hdfsd_datanode_hanging_volumes 1.0" in get(pages, "/metrics")[1]


def test_activity() -> None:
    nameservice = Nameservice(
        cast(Dataset, Volumes()),
        cast(XceiverServer, Transfers()),
        cast(Recoverer, None),
        DataNodeAddresses("10.0.0.1", "host", 9866, 9864, 9867),
    )
    pages = DataNodePages(cast(Dataset, Volumes()), nameservice, clock=ManualClock())
    activity = nameservice.activity
    activity.read(7, local=True)
    activity.wrote(5, local=False)
    with activity.timed("ReadBlockOp"):
        pass
    _, body = get(pages, "/jmx", qry="Hadoop:service=DataNode,name=DataNodeActivity-*")
    (bean,) = json.loads(body)["beans"]
    assert (bean["BytesRead"], bean["BytesWritten"], bean["RemoteBytesWritten"]) == (7, 5, 5)
    assert (bean["ReadBlockOpNumOps"], bean["WriteBlockOpNumOps"]) == (1, 0)
    assert bean["ReadBlockOpAvgTime"] > 0
    assert bean["DataNodeActiveXceiversCount"] == 2
    assert b"hdfsd_datanode_read_bytes_total 7.0" in get(pages, "/metrics")[1]
    assert b'datanode_bytes_read{sessionid="null",context="dfs"} 7' in get(pages, "/prom")[1]
