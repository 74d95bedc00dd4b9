"""`hdfsd dfsadmin`: commands for one DataNode."""

from __future__ import annotations

import json

import pytest

from hdfsd.base.errors import AccessControl, ConnectFailed, IOFault
from hdfsd.cli.dfsadmin.command import main
from hdfsd.protocol.wire.messages import client_datanode, client_namenode, hdfs
from tests.support.fakes.daemon_calls import ONE, DaemonCalls, daemon_calls

Capture = pytest.CaptureFixture[str]
d = client_datanode
AT = "127.0.0.1:9867"


@pytest.fixture
def calls(monkeypatch: pytest.MonkeyPatch) -> DaemonCalls:
    with daemon_calls(monkeypatch) as found:
        yield found  # type: ignore[misc]


def test_what_a_datanode_says_of_itself(calls: DaemonCalls, capsys: Capture) -> None:
    info = hdfs.DatanodeLocalInfoProto(softwareVersion="3.4.1", configVersion="core", uptime=7)
    calls.answers["getDatanodeInfo"] = d.GetDatanodeInfoResponseProto(localInfo=info)
    volume = hdfs.DatanodeVolumeInfoProto(
        path="/data",
        storageType=hdfs.SSD,
        usedSpace=2048,
        freeSpace=5,
        reservedSpace=0,
        reservedSpaceForReplicas=0,
        numBlocks=3,
    )
    calls.answers["getVolumeReport"] = d.GetVolumeReportResponseProto(volumeInfo=[volume])
    calls.answers["getBalancerBandwidth"] = d.GetBalancerBandwidthResponseProto(bandwidth=9)
    for command in ("-getDatanodeInfo", "-getVolumeReport", "-getBalancerBandwidth"):
        assert main([command, AT]) == 0
    assert capsys.readouterr().out == (
        "Uptime: 7, Software version: 3.4.1, Config version: core\n"
        "Active Volumes : 1\n"
        "\nDirectory: /data\nStorageType: SSD\nCapacity Used: 2048(2 KB)\nCapacity Left: 5(5 B)\n"
        "Capacity Reserved: 0(0 B)\nReserved Space for Replicas: 0(0 B)\nBlocks: 3\n"
        "Balancer bandwidth is 9 bytes per second.\n"
    )
    assert main(["-getVolumeReport", AT, "--json"]) == 0
    assert json.loads(capsys.readouterr().out)[0]["storageType"] == "SSD"
    assert main(["-getDatanodeInfo", AT, "--json"]) == 0
    assert json.loads(capsys.readouterr().out)["uptimeS"] == 7


def test_a_datanode_that_is_away(calls: DaemonCalls, capsys: Capture) -> None:
    calls.answers["getDatanodeInfo"] = ConnectFailed(f"{AT}: Connection refused")
    assert main(["-getDatanodeInfo", AT]) == 255
    assert main(["-getDatanodeInfo", "nowhere"]) == 255
    assert capsys.readouterr().err.splitlines() == [
        f"getDatanodeInfo: Datanode unreachable. {AT}: Connection refused",
        "getDatanodeInfo: Does not contain a valid host:port authority: nowhere"
        " (write HOST:IPC_PORT)",
        "Usage: hdfs dfsadmin [-getDatanodeInfo <datanode_host:ipc_port>]",
    ]


def test_block_reports(calls: DaemonCalls, capsys: Capture) -> None:
    calls.answers["getDatanodeInfo"] = d.GetDatanodeInfoResponseProto(
        localInfo={"softwareVersion": "3.4.1"}
    )
    assert main(["-triggerBlockReport", AT]) == 0
    assert main(["-triggerBlockReport", "-incremental", AT, "-namenode", "nn:8020"]) == 0
    assert [request for _, _, request in calls.asked] == [
        d.TriggerBlockReportRequestProto(incremental=False),
        d.GetDatanodeInfoRequestProto(),
        d.TriggerBlockReportRequestProto(incremental=True, nnAddress="nn:8020"),
    ]
    assert capsys.readouterr().out.splitlines() == [
        f"Triggering a full block report on {AT}.",
        f"Triggering an incremental block report on {AT} to namenode nn:8020.",
    ]
    calls.answers["triggerBlockReport"] = AccessControl("not you")
    for words in ([AT], ["-incremental"], [AT, "x", "y"]):
        assert main(["-triggerBlockReport", *words]) == 1
    assert capsys.readouterr().err.splitlines() == [
        "triggerBlockReport error: org.apache.hadoop.ipc.RemoteException("
        "org.apache.hadoop.security.AccessControlException): not you",
        "You must specify a host:port pair.",
        "Can't understand arguments: x y",
    ]


def test_orders(calls: DaemonCalls, capsys: Capture) -> None:
    for words in (
        ["-shutdownDatanode", AT, "UPGRADE"],
        ["-evictWriters", AT],
        ["-refreshNamenodes", AT],
        ["-deleteBlockPool", AT, "BP-1", "force"],
    ):
        assert main(words) == 0
    assert [request for _, _, request in calls.asked] == [
        d.ShutdownDatanodeRequestProto(forUpgrade=True),
        d.EvictWritersRequestProto(),
        d.RefreshNamenodesRequestProto(),
        d.DeleteBlockPoolRequestProto(blockPool="BP-1", force=True),
    ]
    assert capsys.readouterr().out == (
        f"Submitted a shutdown request to datanode {AT}\n"
        f"Requested writer eviction to datanode {AT}\n"
    )
    assert main(["-shutdownDatanode", AT, "now"]) == 255
    assert main(["-deleteBlockPool", AT, "BP-1", "please"]) == 255
    assert len(calls.asked) == 4


def test_the_bandwidth_goes_through_the_namenode(calls: DaemonCalls, capsys: Capture) -> None:
    calls.answers["setBalancerBandwidth"] = [None, IOFault("too much")]
    assert main([*ONE, "-setBalancerBandwidth", "10m"]) == 0
    assert calls.asked[0][2] == client_namenode.SetBalancerBandwidthRequestProto(bandwidth=10 << 20)
    assert capsys.readouterr().out == "Balancer bandwidth is set to 10485760\n"
    for text in ("9e", "-1", "x1"):
        assert main([*ONE, "-setBalancerBandwidth", text]) == 255
    assert len(calls.asked) == 1
    assert main([*ONE, "-setBalancerBandwidth", "1p"]) == 255
    assert capsys.readouterr().err.splitlines()[-2:] == [
        "Balancer bandwidth is set failed.",
        "setBalancerBandwidth: too much",
    ]
