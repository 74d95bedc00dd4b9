"""hdfsd's clients leave frozen servers and wait for slow ones, in a cluster with Kerberos.

Hadoop's time-outs are longer than the tests may take, so only the client's checks can end a wait.
"""

from __future__ import annotations

import random
from collections.abc import Iterator

import pytest

from hdfsd.testing import Cluster
from tests.support.real.commands import run_hdfsd
from tests.support.real.mini_cluster import FINDS_FROZEN, PATIENT
from tests.support.waiting import PATIENCE_S, wait_for

pytestmark = [pytest.mark.system, pytest.mark.soak]

DATA = random.Random(3).randbytes(400_000)
HOUR_MS = 3_600_000
ONLY_THE_CLIENT_NOTICES = {
    "hdfsd.client.silence.timeout": "2s",
    "hdfsd.client.read.striped.slow.timeout": 0,
    "hdfsd.datanode.pipeline.silence.timeout": 0,
    "dfs.client.socket-timeout": HOUR_MS,
    "dfs.webhdfs.socket.read-timeout": "1h",
    "ipc.client.rpc-timeout.ms": HOUR_MS,
    "dfs.namenode.stale.datanode.interval": HOUR_MS,
}


@pytest.fixture(scope="module")
def cluster(kerberos: None) -> Iterator[Cluster]:
    settings = PATIENT | FINDS_FROZEN | ONLY_THE_CLIENT_NOTICES
    with Cluster(
        secure=True, faults=True, journalnodes=1, settings=settings, timeout=PATIENCE_S
    ) as started:
        started.fs.mkdir("/striped")
        started.set_erasure_coding("/striped", "XOR-2-1-1024k")
        yield started


def shell(cluster: Cluster, *words: str, stdin: bytes = b"") -> bytes:
    done = run_hdfsd("dfs", *words, env=cluster.env, stdin=stdin)
    assert done.returncode == 0, done.stderr.decode()
    return done.stdout


@pytest.mark.parametrize("directory", ["", "/striped"])
def test_a_frozen_datanode_is_left(cluster: Cluster, directory: str) -> None:
    fs, old, stream = cluster.fs, f"{directory}/old", f"{directory}/stream"

    def is_written_to_all() -> bool:
        fs.pipe_file(old, DATA * 6)
        return len(cluster.holders(old)) == len(cluster.datanodes)

    # The client still avoids a DataNode that an earlier test has frozen. A group without that
    # DataNode can't spare another one, so its writer would wait.
    wait_for("a file on all DataNodes", is_written_to_all)
    with fs.open(stream, "wb") as file:
        file.write(DATA * 15)
        file.flush()
        with cluster.holders(old)[0].freeze():
            file.write(DATA)
            file.close()
            shell(cluster, "-put", "-", f"{directory}/new", stdin=DATA)
            assert shell(cluster, "-cat", old, stream, f"{directory}/new") == DATA * 23


def test_a_slow_datanode_stays_in_its_pipeline(cluster: Cluster) -> None:
    with cluster.datanodes[0].delay(4):
        shell(cluster, "-put", "-", "/slow", stdin=DATA[:100])
    assert cluster.datanodes[0] in cluster.holders("/slow")


def test_a_frozen_namenode_is_left(cluster: Cluster) -> None:
    cluster.fs.pipe_file("/before", DATA)
    with cluster.active.freeze():
        cluster.fs.mv("/before", "/after")
        assert shell(cluster, "-cat", "/after") == DATA
        assert shell(cluster, "-cat", f"swebhdfs://{cluster.nameservices[0]}/after") == DATA
