"""Hosts whose names have addresses of both versions of IP, or only of IPv6."""

from __future__ import annotations

import json
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.support.waiting import wait_for
from tests.system.named_site import NamedSite
from tests.system.page_commands import ROOT

pytestmark = pytest.mark.system

BOTH = ("::1 localhost both", "127.0.0.1 both")
DATANODE_PORTS = {"address": 9866, "ipc.address": 9867, "http.address": 9864}
FETCH = """import sys, urllib.request as web
print(web.build_opener(web.ProxyHandler({})).open(sys.argv[1]).read().decode(), end="")"""


@pytest.fixture
def site(tmp_path: Path, network_namespaces: None) -> Iterator[NamedSite]:
    with NamedSite(tmp_path) as made:
        made.resolve(*BOTH, "::1 six")
        yield made


@pytest.mark.parametrize(
    ("namenode", "datanode", "announced"),
    [
        ("localhost", "0.0.0.0", "127.0.0.1"),
        pytest.param("both", "both", "127.0.0.1", marks=pytest.mark.soak),
        pytest.param("both", "[::]", "::1", marks=pytest.mark.soak),
        pytest.param("both", "six", "::1", marks=pytest.mark.soak),
        pytest.param("six", "[::]", "::1", marks=pytest.mark.soak),
        pytest.param("[::1]", "[::1]", "::1", marks=pytest.mark.soak),
    ],
)
def test_a_datanode_is_announced_where_it_listens(
    site: NamedSite, namenode: str, datanode: str, announced: str
) -> None:
    site.keys = {
        "fs.defaultFS": f"hdfs://{namenode}:9000",
        "dfs.namenode.http-address": f"{namenode}:9870",
        "dfs.datanode.hostname": namenode.strip("[]"),
        "hadoop.tmp.dir": site.root / "tmp",
        "dfs.replication": 1,
    }
    site.configure({f"dfs.datanode.{key}": f"{datanode}:{n}" for key, n in DATANODE_PORTS.items()})
    site.must("namenode", "-format")
    site.spawn("namenode", "namenode")
    site.spawn("datanode", "datanode")

    def fetch(path: str) -> str:
        command = site.inside([sys.executable, "-c", FETCH, f"http://{namenode}:9870{path}"])
        return subprocess.run(command, capture_output=True, text=True, check=False).stdout

    def live() -> list[str]:
        answer = fetch("/jmx?qry=Hadoop:service=NameNode,name=NameNodeInfo")
        # A NameNode has no beans while it loads its image.
        beans = json.loads(answer)["beans"] if answer else []
        nodes = json.loads(beans[0]["LiveNodes"]) if beans else {}
        return [node["xferaddr"] for node in nodes.values() if node["capacity"]]

    site.wait_for_listener("datanode", ":9866")
    assert wait_for("the DataNode", live) == [f"{announced}:9866"]
    site.must("dfs", "-put", "-", "/file", stdin=b"content")
    assert site.must("dfs", "-cat", "/file") == "content"
    assert fetch("/webhdfs/v1/file?op=OPEN&user.name=root") == "content"


@pytest.mark.soak
def test_the_demo_runs_where_localhost_has_both(site: NamedSite) -> None:
    command = site.inside([sys.executable, ROOT / "scripts" / "demo.py"])
    done = subprocess.run(command, capture_output=True, text=True, cwd=site.root, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
