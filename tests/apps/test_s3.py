"""Clients of S3 work behind a load balancer while daemons die, and S3A keeps its contract."""

from __future__ import annotations

import json
import re
import sys
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

import pytest

from tests.apps.harness import PATIENCE_S, Application, Program
from tests.apps.test_spark import ROWS, each_row_once, starter_of
from tests.conftest import ROOT
from tests.support.real.mini_cluster import StartCluster
from tests.support.real.ports import HOST, free_ports
from tests.support.real.processes import Process
from tests.support.real.s3 import further_gateway

pytestmark = [pytest.mark.apps, pytest.mark.timeout(3600)]

HERE = Path(__file__).parent / "s3"
CLIENTS = ("boto3", "aws", "s3fs", "rclone", "polars", "duckdb", "delta", "pyiceberg")
S3A_JARS = ("delta", "../s3/hadoop-aws", "../s3/bundle", "../s3/analyticsaccelerator")
NGINX = """load_module {}/lib/nginx/modules/ngx_stream_module.so;
daemon off; master_process off; user nobody nogroup;
error_log stderr; pid nginx.pid; events {{}}
stream {{
  upstream gateways {{ server {}; server {}; }}
  server {{ listen {}; proxy_pass gateways; }}
}}"""
BROKEN_CONTRACTS = {
    *("testBulkDeleteParentDirectoryWithFiles", "testBulkDeleteParentDirectoryWithDirectories"),
    *("testRenameDirIntoExistingDir", "testRmNonEmptyRootDirNonRecursive", "validatePageSize"),
}
"""S3A itself deviates from these tests, so they fail with MinIO as well."""


@pytest.fixture(scope="module")
def cluster(start_cluster: StartCluster) -> Any:
    cluster = start_cluster("--s3", "--datanodes=4")
    for bucket in ("/lake", "/contract"):
        cluster.api.fs.mkdir(bucket)
    return cluster


def variables_of(cluster: Any) -> dict[str, str]:
    """Returns the cluster's variables for S3, and one that keeps clients from looking for EC2."""
    own = {name: value for name, value in cluster.api.env.items() if name.startswith("AWS_")}
    return own | {"AWS_EC2_METADATA_DISABLED": "true"}


@contextmanager
def balanced(application: Application, tools: Path) -> Iterator[tuple[Process, dict[str, str]]]:
    """Runs nginx in front of two gateways. Yields one of them, and the variables for clients."""
    cluster, directory, [port] = application.cluster, application.directory, free_ports(1)
    variables = variables_of(cluster)
    with further_gateway(cluster.conf_dir, directory / "gateway.log") as (gateway, url):
        servers = [one.removeprefix("http://") for one in (url, variables["AWS_ENDPOINT_URL"])]
        settings = directory / "nginx.conf"
        settings.write_text(NGINX.format(tools, *servers, f"{HOST}:{port}"))
        command = [tools / "sbin/nginx", "-e", "stderr", "-p", directory, "-c", settings]
        with Process(command, directory / "nginx.log") as nginx:
            nginx.wait_for_port(port)
            yield gateway, variables | {"AWS_ENDPOINT_URL": f"http://{HOST}:{port}"}


def work_through_three_kills(cluster: Any, job: Program, gateway: Process) -> None:
    job.wait_for("round", 1)
    gateway.kill()
    with cluster.api.active.kill(), cluster.api.datanodes[0].kill():
        job.wait_for_more("round", 2)
    job.finish()
    cluster.api.wait_until_healthy()


@pytest.fixture
def application(cluster: Any, tmp_path: Path) -> Iterator[Application]:
    with closing(Application(cluster, tmp_path)) as started:
        yield started


@pytest.mark.parametrize("client", CLIENTS)
def test_a_client_works_on(application: Application, downloads: Path, client: str) -> None:
    tools = downloads / "s3-tools"
    with balanced(application, tools) as (gateway, variables):
        command = [sys.executable, str(HERE / "rounds.py"), client, str(tools / "bin")]
        job = application.start(client, command, PYTHONPATH=str(ROOT), **variables)
        work_through_three_kills(application.cluster, job, gateway)


@pytest.mark.parametrize("url", ["s3a://lake/by-s3a", "hdfs://hdfsd/lake/by-hdfs"])
def test_polars_reads_the_table_of_spark(
    application: Application, downloads: Path, url: str
) -> None:
    spark = starter_of(application, downloads, jars=S3A_JARS)
    with balanced(application, downloads / "s3-tools") as (gateway, variables):
        job = spark("spark", "parquet", url, **variables)
        work_through_three_kills(application.cluster, job, gateway)
        rounds = len(job.reports("round"))
        assert json.loads(job.wait_for("table")) == each_row_once(rounds)
        table = f"polars.read_parquet('s3://lake/{url.rpartition('/')[2]}/*.parquet')"
        program = f"import polars; print('ids', {table}['id'].n_unique())"
        reader = application.start("polars", [sys.executable, "-c", program], **variables)
        reader.finish()
    assert reader.reports("ids") == [str(rounds * ROWS)]


def test_s3a_keeps_the_contract_of_a_file_system(application: Application, downloads: Path) -> None:
    libraries = [downloads / "s3"]
    application.compile(HERE / "S3AContract.java", libraries)
    arguments = ("org.junit.runner.JUnitCore", "S3AContract")
    tests = application.java("contract", libraries, *arguments, **variables_of(application.cluster))
    tests.process.wait(PATIENCE_S)
    report = (application.directory / "contract.out").read_text()
    assert int(re.findall(r"^(?:Tests run: |OK \()(\d+)", report, re.MULTILINE)[0]) > 150
    assert set(re.findall(r"^\d+\) (\w+)", report, re.MULTILINE)) == BROKEN_CONTRACTS
