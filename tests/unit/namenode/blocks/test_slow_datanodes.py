"""Which DataNodes and disks count as slow, from the reports in heartbeats."""

from __future__ import annotations

from hdfsd.base.config.replicas.blocks import BlockSettings
from hdfsd.base.config.replicas.outliers import OutlierSettings
from hdfsd.base.ids import NamespaceInfo, StorageInfo
from hdfsd.namenode.blocks.datanodes import DataNodeRegistry
from hdfsd.namenode.blocks.slow_datanodes import SlowDataNodes
from hdfsd.protocol.wire.messages import datanode as d
from tests.support.datanodes import registration

INFO = NamespaceInfo(StorageInfo(-67, 77, 1234, "CID-x"), "BP-1")
HOUR_MS = 3_600_000


class Cluster:
    def __init__(self, *names: str, **settings: bool | int) -> None:
        self.datanodes = DataNodeRegistry(BlockSettings(), INFO)
        self.registrations = {}
        for number, name in enumerate(names, 1):
            reg = registration(name, number)
            self.datanodes.register(reg, reg.datanodeID.ipAddr, 0)
            self.registrations[name] = reg
        self.slow = SlowDataNodes(BlockSettings(**settings), self.datanodes)  # type: ignore[arg-type]

    def address(self, name: str) -> str:
        identity = self.registrations[name].datanodeID
        return f"{identity.ipAddr}:{identity.infoPort}"

    def reporter(self, name: str) -> str:
        identity = self.registrations[name].datanodeID
        return f"{identity.ipAddr}:{identity.ipcPort}"

    def say(self, reporter: str, *slow: str, now_ms: int = 0) -> None:
        peers = [
            d.SlowPeerReportProto(
                dataNodeId=self.address(name),
                aggregateLatency=90,
                median=10,
                mad=2,
                upperLimitLatency=30,
            )
            for name in slow
        ]
        request = d.HeartbeatRequestProto(
            registration=self.registrations[reporter], slowPeers=peers
        )
        self.slow.heartbeat(request, now_ms)

    def names(self, now_ms: int = 0) -> list[str]:
        return [node.uuid for node in self.slow.nodes(now_ms)]


def test_datanodes_that_most_others_call_slow_come_first() -> None:
    cluster = Cluster(
        "a", "b", "c", "d", outliers=OutlierSettings(finds_slow_nodes=True), slow_reported_max=1
    )
    assert cluster.slow.peers_report(0) == []
    cluster.say("a", "b", "c")
    cluster.say("d", "c")
    assert cluster.names() == [cluster.registrations[n].datanodeID.datanodeUuid for n in "cb"]
    measured = {
        "ReportedLatency": 90.0,
        "MedianLatency": 10.0,
        "MadLatency": 2.0,
        "UpperLimitLatency": 30.0,
    }
    assert cluster.slow.peers_report(0) == [
        {
            "SlowNode": cluster.address("c"),
            "SlowPeerLatencyWithReportingNodes": [
                {"ReportingNode": cluster.reporter("a"), **measured},
                {"ReportingNode": cluster.reporter("d"), **measured},
            ],
        }
    ]


def test_old_reports_no_longer_count() -> None:
    cluster = Cluster(
        "a", "b", "c", outliers=OutlierSettings(finds_slow_nodes=True, report_ms=HOUR_MS)
    )
    cluster.say("a", "b")
    cluster.say("c", "b", now_ms=HOUR_MS)
    assert len(cluster.names(3 * HOUR_MS)) == 1
    assert len(cluster.names(4 * HOUR_MS)) == 1
    assert cluster.names(4 * HOUR_MS + 1) == []


def test_slow_disks() -> None:
    cluster = Cluster("a", outliers=OutlierSettings(disk_percentage=100))
    disks = [
        d.SlowDiskReportProto(basePath="/1", meanReadIoLatency=50),
        d.SlowDiskReportProto(basePath="/2", meanWriteIoLatency=70, meanMetadataOpLatency=60),
    ]
    request = d.HeartbeatRequestProto(registration=cluster.registrations["a"], slowDisks=disks)
    cluster.slow.heartbeat(request, 0)
    reporter = cluster.reporter("a")
    assert cluster.slow.disks_report(0) == [
        {"SlowDiskID": f"{reporter}:/2", "Latencies": {"METADATA": 60.0, "WRITE": 70.0}},
        {"SlowDiskID": f"{reporter}:/1", "Latencies": {"READ": 50.0}},
    ]
    assert cluster.slow.disks_report(24 * HOUR_MS) == []


def test_nothing_is_tracked_unless_it_is_wanted() -> None:
    cluster = Cluster("a", "b")
    cluster.say("a", "b")
    assert cluster.names() == []
    assert cluster.slow.peers_report(0) is None
    assert cluster.slow.disks_report(0) is None
