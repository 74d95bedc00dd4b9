"""A local federation: our shell, the test API and the tools on two nameservices."""

from __future__ import annotations

import json
import subprocess
import sys
import urllib.request
from collections.abc import Iterator

import pytest

from hdfsd.testing import Cluster, ClusterError
from tests.support.real.commands import IGNORE_SPACE, output_of, run_hdfsd
from tests.support.real.mini_cluster import PATIENT
from tests.support.real.probes import bean_at
from tests.support.waiting import PATIENCE_S, wait_for

pytestmark = [pytest.mark.system, pytest.mark.timeout(300)]

DATA = {"ns1": b"1" * 50_000, "ns2": b"2" * 20_000}


@pytest.fixture(scope="module")
def federation() -> Iterator[Cluster]:
    with Cluster(nameservices=2, journalnodes=1, settings={"dfs.replication": 2}) as cluster:
        for name, data in DATA.items():
            cluster.fs.pipe_file(f"/{name}/f", data)
        yield cluster


def hdfsd(cluster: Cluster, *words: str) -> bytes:
    command = [sys.executable, "-m", "hdfsd", *words]
    done = subprocess.run(command, env=cluster.env, capture_output=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def test_our_shell_follows_the_mount_table(federation: Cluster) -> None:
    assert (federation.url, federation.nameservices) == ("viewfs://hdfsd", ["ns1", "ns2"])
    hdfsd(federation, "dfs", "-cp", "/ns2/f", "/copy")
    read = hdfsd(federation, "dfs", "-cat", "/f", "hdfs://ns2/f", "hdfs://ns1/copy")
    assert read == DATA["ns1"] + DATA["ns2"] + DATA["ns2"]


def test_each_nameservice_fails_over_alone(federation: Cluster) -> None:
    first, second = federation.active, federation.wait_for_active(nameservice="ns2")
    (other,) = (n for n in federation.namenodes if n.nameservice == "ns2" and n is not second)
    assert federation.failover(other) is federation.wait_for_active(nameservice="ns2")
    assert federation.active is first
    federation.wait_until_healthy()
    with pytest.raises(ClusterError, match="no nameservice 'ns3'"):
        federation.wait_for_active(nameservice="ns3")
    url = f"{other.http_url}/webhdfs/v1/f?op=OPEN&user.name=reader"
    with urllib.request.urlopen(url, timeout=PATIENCE_S) as answer:
        assert answer.read() == DATA["ns2"]


def test_copies_stay_in_their_pool(federation: Cluster) -> None:
    hdfsd(federation, "dfs", "-setrep", "3", "/ns2/f")
    wait_for("a third replica", lambda: len(federation.holders("/ns2/f")) == 3)
    assert len(federation.holders("/ns1/f")) == 2
    for node in federation.datanodes:
        pools = bean_at(node.http_url, "hdfsd:service=DataNode,name=Health")["BlockPools"]
        assert [pool["Nameservice"] for pool in pools] == ["ns1", "ns2"]
        assert len(DATA["ns2"]) < pools[1]["Used"] < len(DATA["ns1"])


@pytest.mark.soak
def test_the_doctor_and_the_balancer_see_both(federation: Cluster) -> None:
    federation.wait_until_healthy()
    command = [sys.executable, "-m", "hdfsd", "doctor", "--json", *IGNORE_SPACE]
    report = json.loads(
        subprocess.run(command, env=federation.env, capture_output=True, check=False).stdout
    )
    assert report["asked"] == {"NameNodes": 4, "JournalNodes": 1, "DataNodes": 3}
    assert "critical" not in json.dumps(report["findings"]).lower(), report["findings"]
    balanced = hdfsd(federation, "balancer", "-policy", "blockpool").decode()
    assert all(f"hdfs://{name}" in balanced for name in DATA), balanced


@pytest.mark.soak
def test_units_are_rebuilt_in_their_pool() -> None:
    with Cluster(nameservices=2, datanodes=4, erasure_coding="XOR-2-1-4k") as cluster:
        for name, data in DATA.items():
            cluster.fs.pipe_file(f"/{name}/f", data)
        (lost,) = cluster.holders("/ns2/f", unit=0)
        lost.kill()
        for name, data in DATA.items():
            path = f"/{name}/f"
            wait_for("three units", lambda: len(set(cluster.holders(path)) - {lost}) == 3)  # noqa: B023
            assert cluster.fs.cat_file(path) == data


@pytest.mark.soak
def test_a_secure_federation_starts_again() -> None:
    with Cluster(nameservices=2, journalnodes=1, datanodes=1, secure=True) as cluster:
        for name, data in DATA.items():
            cluster.user("alice").fs.pipe_file(f"/{name}/user/alice/f", data)
        cluster.stop()
        cluster.start()
        assert {name: cluster.fs.cat_file(f"/{name}/user/alice/f") for name in DATA} == DATA


@pytest.mark.soak
@pytest.mark.usefixtures("kerberos")
def test_our_shell_follows_the_mount_table_with_kerberos_through_failovers() -> None:
    with Cluster(
        nameservices=2, journalnodes=1, datanodes=1, secure=True, settings=PATIENT
    ) as cluster:

        def shell(user: str, *words: str, stdin: bytes = b"") -> subprocess.CompletedProcess[bytes]:
            return run_hdfsd("dfs", *words, env=cluster.user(user).env, stdin=stdin)

        first, second = (f"/{name}/user/alice" for name in DATA)
        output_of(shell("alice", "-put", "-", "f", stdin=DATA["ns1"]))
        output_of(shell("alice", "-put", "-", f"{second}/f", stdin=DATA["ns2"]))
        refused = shell("bob", "-touchz", f"{second}/bob")
        assert (refused.returncode, b"Permission denied" in refused.stderr) == (1, True)

        # One command writes to ns2 before and after the crash of its active NameNode.
        command = [sys.executable, "-m", "hdfsd", "dfs", "-put", "-", f"{second}/through"]
        with subprocess.Popen(command, env=cluster.user("alice").env, stdin=subprocess.PIPE) as put:
            assert put.stdin is not None
            put.stdin.write(DATA["ns2"])
            put.stdin.flush()
            wait_for("the open file", lambda: len(cluster.fs.ls(second, refresh=True)) == 2)
            cluster.wait_for_active(nameservice="ns2").kill()
            put.communicate(DATA["ns1"], timeout=PATIENCE_S)
        assert put.returncode == 0

        cluster.failover()
        output_of(shell("alice", "-cp", f"{second}/through", "copy"))
        read = output_of(shell("alice", "-cat", f"{first}/f", f"{second}/f", f"{first}/copy"))
        assert read.encode() == (DATA["ns1"] + DATA["ns2"]) + (DATA["ns2"] + DATA["ns1"])
        owners = output_of(shell("alice", "-stat", "%u", "copy", f"{second}/through"))
        assert owners.split() == ["alice", "alice"]
