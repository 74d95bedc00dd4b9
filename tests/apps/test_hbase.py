"""HBase keeps every acknowledged row while daemons of HDFS and its own servers are killed."""

from __future__ import annotations

import re
from collections.abc import Sequence
from pathlib import Path

import pytest

from tests.apps.harness import Application, Program
from tests.interop.hadoop import HOST, site_xml
from tests.support.real.ports import free_ports

pytestmark = [pytest.mark.apps, pytest.mark.timeout(3600)]

ROWS = 1500
"""The rows between two faults. They fill more than one memstore, so HBase writes HFiles too."""
WALS = "/hbase/WALs"
POLICIES = "org.apache.hadoop.hbase.regionserver"


def configure(directory: Path, ports: Sequence[int], split_policy: str) -> None:
    """Writes hbase-site.xml."""
    zookeeper, master, regionserver = ports
    values = {
        "hbase.rootdir": "hdfs://hdfsd/hbase",
        "hbase.cluster.distributed": "true",
        "hbase.tmp.dir": str(directory),
        "hbase.zookeeper.quorum": HOST,
        "hbase.zookeeper.property.clientPort": str(zookeeper),
        "hbase.zookeeper.property.clientPortAddress": HOST,
        "hbase.zookeeper.property.admin.enableServer": "false",
        # A new master waits until the session of the killed one has expired.
        "zookeeper.session.timeout": "30000",
        "hbase.master.hostname": "localhost",
        "hbase.master.ipc.address": HOST,
        "hbase.master.port": str(master),
        "hbase.master.info.port": "-1",
        "hbase.unsafe.regionserver.hostname": "localhost",
        "hbase.regionserver.ipc.address": HOST,
        "hbase.regionserver.port": str(regionserver),
        "hbase.regionserver.info.port": "-1",
        "hbase.hregion.memstore.flush.size": str(1 << 20),
        "hbase.regionserver.region.split.policy": f"{POLICIES}.{split_policy}",
        "hbase.client.retries.number": "100",
    }
    (directory / "hbase-site.xml").write_text(site_xml(values))


def test_no_acknowledged_row_is_lost(application: Application, downloads: Path) -> None:
    jars = [downloads / "hbase"]

    def server(name: str, main_class: str) -> Program:
        return application.java(name, jars, f"org.apache.hadoop.hbase.{main_class}", "start")

    def servers(run: int) -> tuple[Program, Program]:
        return (
            server(f"master{run}", "master.HMaster"),
            server(f"regionserver{run}", "regionserver.HRegionServer"),
        )

    # A split flushes all rows, so a kill during it would leave nothing to replay.
    configure(application.directory, ports := free_ports(3), "DisabledRegionSplitPolicy")
    application.compile(Path(__file__).parent / "hbase/Rows.java", jars)
    server("zookeeper", "zookeeper.HQuorumPeer").process.wait_for_port(ports[0])
    master, regionserver = servers(1)
    writer = application.java("writer", jars, "Rows", "put")
    writer.wait_for("acknowledged", ROWS)
    assert re.search(r"WALProvider of type .*\.AsyncFSWALProvider", regionserver.log())

    with application.outage(WALS):
        writer.wait_for_more("acknowledged", ROWS)

    # The servers die with open WALs, which their successors recover without one of the replicas.
    master.kill()
    regionserver.kill()
    configure(application.directory, ports, "SteppingSplitPolicy")
    abandoned = application.open_files(WALS)
    with application.outage(WALS):
        master, regionserver = servers(2)
        writer.wait_for_more("acknowledged", ROWS)
    writer.finish()

    reader = application.java("reader", jars, "Rows", "scan")
    reader.finish()
    assert reader.reports("row") == [f"{key} {key * 128}" for key in writer.reports("acknowledged")]
    recovered = {Path(path).name for path in application.paths_in_edits("OP_REASSIGN_LEASE")}
    assert {Path(path).name for path in abandoned} & recovered
    assert re.search(r"Replaying edits from .*/default/rows/", regionserver.log())
