"""Other people's clients with their default settings, through failures and with Kerberos."""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from io import BytesIO
from pathlib import Path

import pytest

from hdfsd.testing import Cluster
from tests.support.real.mini_cluster import StartCluster
from tests.support.real.s3 import MIB, content_of, further_gateway, refused, s3_client
from tests.support.waiting import wait_for

pytestmark = pytest.mark.system


@pytest.fixture(scope="module")
def cluster(start_cluster: StartCluster) -> Cluster:
    cluster = start_cluster("--s3").api
    cluster.fs.mkdir("/lake")
    cluster.fs.chown("/lake", "alice")
    return cluster


def tool(name: str, env: Mapping[str, str]) -> str:
    command = [sys.executable, str(Path(__file__).with_name("data_tools.py")), name, "lake"]
    done = subprocess.run(
        command, env=env, capture_output=True, text=True, timeout=240, check=False
    )
    assert done.returncode == 0, done.stderr
    return done.stdout


@pytest.mark.parametrize("name", ["files", "frames", "iceberg"])
def test_a_data_tool_works(cluster: Cluster, name: str) -> None:
    tool(name, cluster.user("alice").env)


def test_two_writers_of_a_delta_table_lose_no_commit_in_a_failover(
    cluster: Cluster, tmp_path: Path
) -> None:
    env = cluster.user("alice").env
    tool("delta", env)
    with (
        further_gateway(cluster.conf_dir, tmp_path / "log") as (_, url),
        ThreadPoolExecutor() as pool,
    ):
        writers = [
            pool.submit(tool, "delta", one) for one in (env, env | {"AWS_ENDPOINT_URL": url})
        ]
        wait_for("further commits", lambda: len(cluster.fs.ls("/lake/delta/_delta_log")) > 13)
        cluster.active.kill()
        cluster.datanodes[0].kill()
        for writer in writers:
            writer.result()
    assert tool("delta_rows", env) == "30\n"


def test_a_secure_cluster_is_served_with_tls(start_cluster: StartCluster, kerberos: None) -> None:
    cluster = start_cluster("--s3", "--secure", "--journalnodes=1", "--datanodes=1").api
    data = os.urandom(9 * MIB)
    with closing(s3_client(cluster.user("alice").env)) as s3:
        assert s3.meta.endpoint_url.startswith("https://")
        s3.put_object(Bucket="user", Key="alice/small", Body=b"with a trailer")
        s3.upload_fileobj(BytesIO(data), "user", "alice/large")
        assert content_of(s3, "user", "alice/large") == data
        assert cluster.fs.cat_file("/user/alice/small") == b"with a trailer"
        with refused("AccessDenied"):
            s3.put_object(Bucket="user", Key="bob/mine", Body=b"x")
