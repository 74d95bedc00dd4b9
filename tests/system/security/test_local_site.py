"""A site that names only localhost, with every daemon at its default ports."""

from __future__ import annotations

import os
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from hdfsd.testing.minicluster.site_files import site_xml
from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.listeners import listeners
from tests.system.machines import Machines

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="network namespaces need root")

PORTS = {
    ("journalnode",): {8480, 8485},
    ("namenode",): {9000, 9870},
    ("datanode",): {9864, 9866, 9867},
    ("secondarynamenode",): {9868},
    ("namenode", "-checkpoint"): {50105},
    ("httpfs",): {14000},
    ("kms",): {9600},
}


@pytest.fixture
def machines(tmp_path: Path) -> Iterator[Machines]:
    made = Machines(tmp_path, "laptop")
    try:
        made.make()
        yield made
    finally:
        made.stop()


def test_every_daemon_listens_only_on_loopback(machines: Machines, tmp_path: Path) -> None:
    values = {
        "fs.defaultFS": "hdfs://localhost:9000",
        "hadoop.tmp.dir": str(tmp_path / "data"),
        "dfs.journalnode.edits.dir": str(tmp_path / "journal"),
        "hadoop.kms.key.provider.uri": f"jceks://file@{tmp_path}/keys",
        "dfs.replication": "1",
    }
    (tmp_path / "core-site.xml").write_text(site_xml(values))
    network, site = machines.network("laptop"), ("--config", str(tmp_path))
    output_of(run_hdfsd(*site, "namenode", "-format", network=network))
    for words, ports in PORTS.items():
        own = ["-D", f"hadoop.tmp.dir={tmp_path}/copy"] if words[1:] else []
        daemon = machines.processes.hdfsd("".join(words), *site, *words, *own, network=network)
        daemon.wait_for(
            f"the ports {ports}",
            lambda pid=daemon.pid, ports=ports: ports <= {port for _, port in listeners(pid)},  # type: ignore[misc]
        )
        assert [host for host, _ in listeners(daemon.pid) if not host.is_loopback] == []

    output_of(run_hdfsd(*site, "dfs", "-put", "-", "/diary", stdin=b"words", network=network))
    # The redirect must not lead to the machine's own name.
    curl = ["curl", "-sSL", "--noproxy", "*", "-w", " %{url_effective}"]
    url = "http://localhost:9870/webhdfs/v1/diary?op=OPEN"
    answer = subprocess.check_output(machines.on("laptop", [*curl, url]), text=True)
    assert answer.startswith("words http://localhost:9864/")
