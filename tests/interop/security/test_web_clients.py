"""Java's swebhdfs client, Hadoop's tools and requests-kerberos against a secure cluster and its
gateway."""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest

from tests.conftest import missing
from tests.interop.hadoop import Hadoop
from tests.support.real.commands import output_of
from tests.support.real.mini_cluster import SMALL, MiniCluster, StartCluster
from tests.support.real.ports import free_ports

pytestmark = [pytest.mark.interop, pytest.mark.timeout(600)]

DEBIAN_PYTHON = "/usr/bin/python3"
PROGRAM = Path(__file__).with_name("requests_program.py")
SHELL = "org.apache.hadoop.fs.FsShell"
TOOLS = "org.apache.hadoop.hdfs.tools"


@pytest.fixture(scope="module")
def gateway() -> int:
    return free_ports(1)[0]


@pytest.fixture(scope="module")
def secure(kerberos: None, start_cluster: StartCluster, gateway: int) -> MiniCluster:
    cluster = start_cluster("--secure", *SMALL)
    cluster.spawn("httpfs", "httpfs", "-D", f"httpfs.http.port={gateway}").wait_for_port(gateway)
    return cluster


def test_requests_kerberos_works_through_a_failover(secure: MiniCluster, gateway: int) -> None:
    if subprocess.run([DEBIAN_PYTHON, "-c", "import requests_kerberos"], check=False).returncode:
        missing("no requests-kerberos: apt-get install python3-requests-kerberos")

    def ask(port: int, *words: str) -> str:
        command = [
            DEBIAN_PYTHON,
            PROGRAM,
            f"https://localhost:{port}/webhdfs/v1/user/alice",
            *words,
        ]
        env = secure.env("alice")
        return output_of(subprocess.run(command, env=env, capture_output=True, check=False)).strip()

    old, new = secure.wait_for_active()["id"], secure.wait_for_standby()["id"]
    first, second = (secure.address(name, "http").port for name in (old, new))
    assert ask(first, "write", "direct", "one") == ask(gateway, "write", "passed", "two") == "201"
    secure.make_active(new)
    assert ask(first, "read", "passed") == "403 StandbyException"
    assert ask(second, "read", "passed") == "200 two"
    assert ask(gateway, "read", "direct") == "200 one"


@pytest.mark.soak
def test_one_java_client_works_through_a_failover(
    secure: MiniCluster, gateway: int, hadoop: Hadoop
) -> None:
    """The client prints three files, and the failover happens during the first."""
    home = "swebhdfs://hdfsd/user/alice"
    secure.acting_as("alice").must("dfs", "-put", "-", "big", stdin=bytes(1 << 20))
    secure.acting_as("alice").must("dfs", "-put", "-", "small", stdin=b"text")
    files = (f"{home}/big", f"{home}/small", f"swebhdfs://localhost:{gateway}/user/alice/small")
    env = secure.env("alice")
    java = hadoop.start("cat", secure.conf_dir, SHELL, "-cat", *files, env=env, stdout=True)
    assert java.read(1) == b"\0"  # The client now waits, because the pipe is full.
    secure.make_active(secure.wait_for_standby()["id"])
    assert java.read((1 << 20) + 7).lstrip(b"\0") == b"texttext"
    assert java.wait() == 0


@pytest.mark.soak
def test_hadoops_tools(secure: MiniCluster, gateway: int, hadoop: Hadoop, tmp_path: Path) -> None:
    def java(user: str, main_class: str, *words: object) -> subprocess.CompletedProcess[bytes]:
        command = hadoop.command(secure.conf_dir, main_class, *map(str, words))
        return subprocess.run(command, env=secure.env(user), capture_output=True, check=False)

    (tmp_path / "file").write_text("text")
    token, active = tmp_path / "token", secure.wait_for_active()["id"]
    for port in (secure.address(active, "http").port, gateway):
        path = f"/user/alice/java-{port}"
        output_of(
            java("alice", SHELL, "-put", tmp_path / "file", f"swebhdfs://localhost:{port}{path}")
        )
        assert secure.must("dfs", "-cat", path) == "text"
        fetch = ("--webservice", f"https://localhost:{port}", "--renewer", "alice")
        for options in (fetch, ("--renew",), ("--cancel",)):
            output_of(java("alice", f"{TOOLS}.DelegationTokenFetcher", *options, token))
        assert java("alice", f"{TOOLS}.DelegationTokenFetcher", "--renew", token).returncode
    assert "is HEALTHY" in output_of(java("alice", f"{TOOLS}.DFSck", "/user/alice"))
    output_of(java("hdfs", f"{TOOLS}.DFSAdmin", "-fetchImage", tmp_path))
    assert b"403" in java("alice", f"{TOOLS}.DFSAdmin", "-fetchImage", tmp_path).stderr
    level = ("-getlevel", f"localhost:{secure.address(active, 'http').port}", "root")
    shown = java("hdfs", "org.apache.hadoop.log.LogLevel", *level, "-protocol", "https")
    assert "Effective Level: INFO" in output_of(shown)
