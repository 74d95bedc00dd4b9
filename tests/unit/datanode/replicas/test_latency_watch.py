"""Measurements of a DataNode, and what it reports of them in heartbeats."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.replicas.outliers import OutlierSettings
from hdfsd.datanode.disk.replica_files import ReplicaFiles
from hdfsd.datanode.replicas import latency_watch
from hdfsd.datanode.replicas.latency_watch import LatencyWatch, OutlierReports
from hdfsd.protocol.wire.checksum import ChunkChecksum
from hdfsd.protocol.wire.messages import datanode, hdfs

INTERVAL_MS = 1_800_000


def watch(**keys: str) -> LatencyWatch:
    values = {
        "peer.stats.enabled": "true",
        "min.outlier.detection.nodes": "3",
        "min.outlier.detection.disks": "3",
        "peer.metrics.min.outlier.detection.samples": "2",
        "fileio.profiling.sampling.percentage": "100",
    } | {key.replace("_", "."): value for key, value in keys.items()}
    conf = Configuration.parse([], {f"dfs.datanode.{key}": v for key, v in values.items()})
    return LatencyWatch(OutlierSettings.from_configuration(conf))


def send(to: LatencyWatch, host: int, *seconds: float) -> None:
    timer = to.timer_to(hdfs.DatanodeIDProto(ipAddr=f"10.0.0.{host}", infoPort=9864))
    assert timer is not None
    for duration_s in seconds:
        timer(duration_s)


def test_a_slow_datanode_is_reported_from_time_to_time() -> None:
    made = watch()
    for host in (1, 2, 3):
        send(made, host, 0.01, 0.01)
    send(made, 4, 0.2, 0.4)
    send(made, 5, 9)
    assert made.sending_ms()["10.0.0.4:9864"] == pytest.approx(300)
    reports = OutlierReports(made)

    def heartbeat(now_ms: int) -> list[str]:
        request = datanode.HeartbeatRequestProto()
        reports.add_to(request, now_ms)
        return [peer.dataNodeId for peer in request.slowPeers]

    assert heartbeat(0) == ["10.0.0.4:9864"]
    assert heartbeat(1) == []
    reports.failed()
    assert heartbeat(2) == ["10.0.0.4:9864"]
    assert heartbeat(INTERVAL_MS + 1) == []
    assert heartbeat(INTERVAL_MS + 2) == ["10.0.0.4:9864"]


def test_a_slow_disk_is_reported_by_the_kind_of_access() -> None:
    made = watch()
    for volume, seconds in (("/1", 0.001), ("/2", 0.001), ("/3", 0.001), ("/4", 0.5)):
        timer = made.timer_of(volume)
        assert timer is not None
        timer("write", seconds)
        timer("read", 0.001)
        timer("send", 100)
    (report,) = made.slow_disks()
    assert report == datanode.SlowDiskReportProto(basePath="/4", meanWriteIoLatency=500)


def test_accesses_to_files_are_timed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    made = watch()
    files = ReplicaFiles.create(
        str(tmp_path / "data"), str(tmp_path / "meta"), ChunkChecksum.checked(2, 512)
    )
    timed: list[Any] = []
    files.on_timed = lambda method, seconds: timed.append((method, seconds >= 0))
    files.write(0, [b"abc"], b"1234")
    files.sync()
    files.close()
    assert timed == [("write", True), ("sync", True)]
    monkeypatch.setattr(latency_watch.random, "random", lambda: 0.5)
    assert made.timer_of("/1") is not None
    assert watch(fileio_profiling_sampling_percentage="50").timer_of("/1") is None
    assert watch(fileio_profiling_sampling_percentage="51").timer_of("/1") is not None


def test_nothing_is_measured_unless_it_is_wanted() -> None:
    made = watch(peer_stats_enabled="false", fileio_profiling_sampling_percentage="0")
    assert made.timer_to(hdfs.DatanodeIDProto(ipAddr="10.0.0.1")) is None
    assert made.timer_of("/1") is None
