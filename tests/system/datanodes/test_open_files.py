"""Open files in a real cluster: our writer and all of our ways to read, through restarts."""

from __future__ import annotations

import os
import signal
import urllib.error
import urllib.request
from pathlib import Path

import pytest

from hdfsd.protocol.wire.messages import client_namenode
from tests.support.real.datanode_restarts import DATANODES, restart
from tests.support.real.gateway import CLUSTER_KEYS, USER, Gateway
from tests.support.real.mini_cluster import MiniCluster, StartCluster
from tests.support.real.processes import Process
from tests.support.waiting import wait_for
from tests.system.witnesses import ask_active, located

pytestmark = pytest.mark.system

PIECE = os.urandom(8_000_000)
"""More than a writer sends before it looks at acknowledgements."""


@pytest.fixture(scope="module")
def cluster(start_cluster: StartCluster) -> MiniCluster:
    return start_cluster(
        *(word for pair in CLUSTER_KEYS.items() for word in ("-D", "=".join(pair)))
    )


def put(cluster: MiniCluster, path: str, replication: int) -> Process:
    """Starts `dfs -put`, which writes what its input delivers."""
    words = ("dfs", f"-Ddfs.replication={replication}", "-put", "-d", "-", path)
    return cluster.spawn(path.lstrip("/"), *words, stdin=True)


def send(cluster: MiniCluster, writer: Process, path: str, pieces: int) -> int:
    """Sends one more piece, and returns the length that readers see when some of it is there."""
    writer.stdin.write(PIECE)

    def visible() -> int:
        length = len(cluster.hdfsd("dfs", "-cat", path).stdout)
        return length if length > (pieces - 1) * len(PIECE) else 0

    return int(wait_for(f"piece {pieces} of {path}", visible))


@pytest.mark.soak
def test_our_writer_keeps_its_pipeline_through_a_rolling_restart(cluster: MiniCluster) -> None:
    writers = {f"/rolling-{count}": put(cluster, f"/rolling-{count}", count) for count in (1, 3)}
    for number, name in enumerate(DATANODES, 1):
        for path, writer in writers.items():
            send(cluster, writer, path, number)
        restart(cluster, name)
    for path, writer in writers.items():
        send(cluster, writer, path, 4)
        assert len(located(cluster, path)[0].locs) == int(path[-1])
        writer.stdin.close()
        assert writer.wait() == 0
        assert cluster.hdfsd("dfs", "-cat", path).stdout == PIECE * 4


def fetch(url: str) -> bytes | str:
    """Returns the body, or the text of an error."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with opener.open(url) as reply:
            return bytes(reply.read())
    except urllib.error.HTTPError as error:
        with error:
            return error.read().decode()


def test_no_reader_takes_an_open_file_for_a_shorter_one(
    cluster: MiniCluster, tmp_path: Path
) -> None:
    writer = put(cluster, "/open", 3)
    length = send(cluster, writer, "/open", 1)
    writer.kill()
    for name in DATANODES:
        restart(cluster, name, signal.SIGKILL)
    gateway = Gateway(cluster.conf_dir, tmp_path, {})
    try:
        webhdfs = f"http://{cluster.wait_for_active()['http']}/webhdfs/v1/open?{USER}&op=OPEN"
        urls = (webhdfs, gateway.url("/open", "op=OPEN"))
        shell = cluster.hdfsd("dfs", "-cat", "/open")
        assert shell.returncode == 1
        for answer in (shell.stderr.decode(), *map(fetch, urls)):
            assert "Cannot obtain block length" in str(answer)
        ask_active(
            cluster,
            "recoverLease",
            client_namenode.RecoverLeaseRequestProto(src="/open", clientName="x"),
        )
        request = client_namenode.IsFileClosedRequestProto(src="/open")
        wait_for("the file is closed", lambda: ask_active(cluster, "isFileClosed", request).result)
        for answer in (cluster.hdfsd("dfs", "-cat", "/open").stdout, *map(fetch, urls)):
            assert answer[:length] == PIECE[:length]
    finally:
        gateway.stop()


def test_a_truncation_ends_although_all_daemons_restart_from_an_image(cluster: MiniCluster) -> None:
    def must(*arguments: str, stdin: bytes = b"") -> bytes:
        done = cluster.hdfsd(*arguments, stdin=stdin)
        assert done.returncode == 0, done.stderr
        return bytes(done.stdout)

    must("dfs", "-mkdir", "/d")
    must("dfsadmin", "-allowSnapshot", "/d")
    must("dfs", "-put", "-", "/d/copied", stdin=PIECE[:5000])
    must("dfs", "-createSnapshot", "/d", "s")
    must("dfs", "-put", "-", "/d/in-place", stdin=PIECE[:5000])
    for name in DATANODES:
        cluster[name].kill()
    must("dfs", "-truncate", "100", "/d/copied", "/d/in-place")
    must("dfs", "-deleteSnapshot", "/d", "s")
    must("dfsadmin", "-saveNamespace")
    cluster.down()
    cluster.up()
    for path in ("/d/copied", "/d/in-place"):
        request = client_namenode.IsFileClosedRequestProto(src=path)
        wait_for(path, lambda request=request: ask_active(cluster, "isFileClosed", request).result)
        assert must("dfs", "-cat", path) == PIECE[:100]
