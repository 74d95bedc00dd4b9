"""The driver of Hadoop's Java client performs every row, with one connection for each thread."""

from __future__ import annotations

import subprocess
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from bench.clients.java_client import JavaClient
from bench.report.rows import JAVA_ROWS, JOB_ROWS, UNTUNED_ROWS
from bench.servers.cpu_time import compiler_times
from hdfsd.testing.minicluster.record import ClusterRecord

pytestmark = pytest.mark.interop
THREADS = 3


@pytest.fixture(scope="module")
def client(
    cluster: Any, hadoop_lib: Path, need_program: Any, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[JavaClient]:
    need_program("javac", "default-jdk-headless")
    with closing(JavaClient(cluster.conf_dir, tmp_path_factory.mktemp("java"), THREADS)) as made:
        yield made


@pytest.fixture(scope="module")
def record(cluster: Any) -> ClusterRecord:
    found = ClusterRecord.load(str(cluster.directory))
    assert found is not None
    return found


@pytest.mark.parametrize("key", [row.key for row in (*JAVA_ROWS, *JOB_ROWS, *UNTUNED_ROWS)])
@pytest.mark.soak
def test_each_row_works_the_daemons(client: JavaClient, record: ClusterRecord, key: str) -> None:
    daemons = [entry.process.pid for entry in record.running.values()]
    rate = client.measure(key, daemons, 0, 0)
    assert rate.daemons_us > 0
    assert 0 < rate.p50_ms <= rate.p99_ms


@pytest.mark.soak
def test_each_thread_has_its_own_connection(
    client: JavaClient, record: ClusterRecord, need_program: Any
) -> None:
    client.measure("java_stat", [], 0, 0)
    ports = " or ".join(f"dport = {node.ports['rpc']}" for node in record.plan.of_role("namenode"))
    sockets = subprocess.check_output([need_program("ss", "iproute2"), "-Htnp", ports], text=True)
    # A thread that has tried the standby first keeps that connection for a while.
    assert sockets.count(f"pid={client.pid},") in (THREADS, 2 * THREADS)


@pytest.mark.soak
def test_a_wrong_result_fails_the_row(client: JavaClient, cluster: Any) -> None:
    client.measure("java_summary", [], 0, 0)
    extra = "/bench/java/tree/extra"
    assert cluster.hdfsd("dfs", "-touchz", extra).returncode == 0
    with pytest.raises(RuntimeError, match="expected 400, but found 401"):
        client.measure("java_summary", [], 0, 0)
    assert cluster.hdfsd("dfs", "-rm", extra).returncode == 0


@pytest.mark.soak
def test_the_jit_compilers_of_a_jvm_are_found(client: JavaClient) -> None:
    client.measure("java_stat", [], 0, 0)
    assert sum(compiler_times([client.pid]).values()) > 0
