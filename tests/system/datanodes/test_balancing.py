"""`hdfsd balancer` and `hdfsd mover` on a running cluster."""

from __future__ import annotations

import json
import random
import signal
import subprocess
from collections.abc import Iterator
from contextlib import closing, contextmanager
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

import pytest

from hdfsd.base.config.protection.token_signing import ALGORITHM_KEY
from hdfsd.testing import Cluster
from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.mini_cluster import PATIENT
from tests.support.real.ports import HOST, free_ports
from tests.support.real.processes import Processes
from tests.support.real.small_volumes import BY_POOL, small_volumes
from tests.support.waiting import PATIENCE_S, wait_for
from tests.system.witnesses import record_of

pytestmark = pytest.mark.system

BLOCK_BYTES, BLOCKS = 128 << 10, 18
DATA = random.Random(1).randbytes(BLOCKS * BLOCK_BYTES)
BALANCE = ("balancer", *BY_POOL, "-threshold", "5")
BALANCED = "The cluster is balanced."
MOVED = "Successfully moved"
SETTINGS = {
    "dfs.blocksize": BLOCK_BYTES,
    "dfs.namenode.fs-limits.min-block-size": 0,
    "dfs.balancer.getBlocks.min-block-size": 1024,
    "dfs.datanode.block-pinning.enabled": "true",
    "dfs.heartbeat.interval": "250ms",
    "dfs.namenode.redundancy.interval.seconds": "250ms",
}


@contextmanager
def uneven_cluster(
    directory: Path, keys: dict[str, str] | None = None, **options: Any
) -> Iterator[Cluster]:
    """Runs a cluster in which dn1 and dn2 have both replicas of /data, and dn3 has nothing."""
    settings = PATIENT | SETTINGS | small_volumes(directory, 2 * len(DATA)) | (keys or {})
    with Cluster(
        directory=directory / "cluster",
        journalnodes=1,
        storage_types=["DISK", "ARCHIVE"],
        settings=settings,
        timeout=PATIENCE_S,
        **options,
    ) as cluster:
        cluster["dn3"].stop()
        with cluster.fs.open("/data", "wb", replication=2) as file:
            file.write(DATA)
        cluster.heal()
        wait_for("the usage is reported", lambda: "Would move" in said(cluster, *BALANCE, "--plan"))
        yield cluster


def run(cluster: Cluster, *words: str) -> subprocess.CompletedProcess[bytes]:
    return run_hdfsd(*words, env=cluster.env)


def said(cluster: Cluster, *words: str) -> str:
    return output_of(run(cluster, *words))


def places(cluster: Cluster, path: str) -> str:
    return said(cluster, "fsck", path, "-files", "-blocks", "-locations")


def replicas(cluster: Cluster, name: str) -> int:
    """Counts the full blocks on the DISK volume of a DataNode."""
    files = Path(cluster[name].dirs[0]).glob("current/BP-*/current/finalized/**/blk_*.meta")
    return sum(file.stat().st_size > BLOCK_BYTES // 128 for file in files)


def must_be_intact(cluster: Cluster) -> None:
    wait_for("two replicas each", lambda: places(cluster, "/data").count("Live_repl=2") == BLOCKS)
    assert cluster.fs.cat_file("/data") == DATA


def test_balancer_and_mover(tmp_path: Path) -> None:
    with uneven_cluster(tmp_path) as cluster:
        planned = said(cluster, *BALANCE, "--plan")
        assert "at 100 MB/s for each DataNode. Nothing was moved." in planned
        assert "also counts blocks below 1 KB, open blocks and pinned replicas" in planned
        with cluster.fs.open("/system/balancer.id", "wb"):
            second = run(cluster, *BALANCE)
        assert second.returncode == 252
        assert b"java.io.IOException: Another Balancer is running..  Exiting ..." in second.stdout
        for option in ("-include", "-blockpools"):
            wrong = run(cluster, *BALANCE, option, "nothing")
            assert (wrong.returncode, b"nothing" in wrong.stderr) == (255, True)
        assert replicas(cluster, "dn3") == 0

        assert f"{BALANCED} Exiting...\n" in said(cluster, *BALANCE)
        assert 10 <= replicas(cluster, "dn3") <= 14
        assert BALANCED in said(cluster, *BALANCE, "--plan")
        assert not cluster.fs.exists("/system/balancer.id")
        must_be_intact(cluster)

        cluster.fs.makedirs("/cold/below")
        cluster.fs.mv("/data", "/cold/below/data")
        said(cluster, "dfsadmin", "-allowSnapshot", "/cold")
        said(cluster, "storagepolicies", "-setStoragePolicy", "-path", "/cold", "-policy", "COLD")
        said(cluster, "dfs", "-createSnapshot", "/cold", "s")
        cluster.fs.rm("/cold/below/data")
        assert f"Moved {2 * BLOCKS} replicas" in said(cluster, "mover")
        kept = "/cold/.snapshot/s/below/data"
        wait_for("ARCHIVE only", lambda: places(cluster, kept).count(",ARCHIVE]") == 2 * BLOCKS)
        assert cluster.fs.cat_file(kept) == DATA

        cluster.fs.pipe_file("/fast", b"x")
        said(
            cluster, "storagepolicies", "-setStoragePolicy", "-path", "/fast", "-policy", "ALL_SSD"
        )
        stuck = run(cluster, "mover", "-p", "/fast")
        assert (stuck.returncode, b"/fast" in stuck.stderr) == (254, True)
        assert run(cluster, "mover", "-p", "/missing").returncode == 251


@pytest.mark.soak
def test_kills_and_a_failover_during_moves_lose_nothing(
    tmp_path: Path, processes: Processes
) -> None:
    with uneven_cluster(tmp_path, {"dfs.datanode.balance.bandwidthPerSec": "128k"}) as cluster:
        # A kill can leave surplus replicas for a while, so that a block has to move twice.
        short = ("-Ddfs.balancer.movedWinWidth=2000", "-idleiterations", "-1")
        balancer = processes.hdfsd(
            "balancer", "--loglevel", "INFO", "balancer", *short, *BALANCE[1:], env=cluster.env
        )
        for victim in (cluster["dn3"], cluster["dn1"], cluster.active):
            moves = balancer.output().count(MOVED)
            balancer.wait_for("a move", lambda moves=moves: balancer.output().count(MOVED) > moves)
            assert all(cluster.holders("/data", block)[1:] for block in range(BLOCKS))
            victim.kill()
            cluster.wait_for_active()
            cluster.heal()
        assert "Failed to move" in balancer.output()
        said(cluster, "dfsadmin", "-setBalancerBandwidth", "100m")
        assert balancer.wait() == 0, balancer.output()
        assert replicas(cluster, "dn3") >= 10
        must_be_intact(cluster)


@pytest.mark.soak
def test_pinned_replicas_stay(tmp_path: Path) -> None:
    with uneven_cluster(tmp_path) as cluster:
        first = places(cluster, "/data").partition("DatanodeInfoWithStorage[")[2].partition(",")[0]
        cluster.fs.rm("/data")
        wait_for("room", lambda: replicas(cluster, "dn1") + replicas(cluster, "dn2") == 0)
        with cluster.fs.open("/pinned", "wb", replication=1, favored_nodes=[first]) as file:
            file.write(DATA)
        wait_for(
            "one source", lambda: said(cluster, *BALANCE, "--plan").count(f"from {first}") == 2
        )
        done = run(cluster, *BALANCE, "-idleiterations", "2")
        assert done.returncode == 253
        assert b"No block has been moved for 2 iterations. Exiting..." in done.stdout
        assert places(cluster, "/pinned").count(first) == BLOCKS


@pytest.mark.soak
def test_lists_of_targets_and_the_web_server(
    tmp_path: Path, processes: Processes, page: Any
) -> None:
    signing = {"dfs.block.access.token.enable": "true", ALGORITHM_KEY: "HmacSHA256"}
    with uneven_cluster(tmp_path, signing) as cluster:
        empty = str(record_of(cluster).plan.find("dn3").address("data"))
        assert "No block can be moved" in said(cluster, *BALANCE, "--plan", "-excludeTarget", empty)
        (port,) = free_ports(1)
        words = (*BALANCE, "-asService", "-target", empty, "-limitOverUtilizedNum", "1")
        service = processes.hdfsd("balancer", *words, *web_server(port), env=cluster.env)
        service.wait_for("a round", lambda: BALANCED in service.output())
        moved = replicas(cluster, "dn3")
        assert moved >= 10

        found = beans_at(port)
        assert found["BytesMovedInCurrentRun"] == moved * BLOCK_BYTES
        assert (found["IterateRunning"], found["BytesLeftToMove"]) == (0, 0)
        assert f'hdfsd_balancer_bytes_left{{pool="{found["tag.BlockPoolID"]}"}} 0' in text_at(
            port, "/metrics"
        )
        page.goto(f"http://{HOST}:{port}/")
        page.get_by_text(found["tag.BlockPoolID"]).wait_for()
        second = run(cluster, *BALANCE, *web_server(port))
        assert (second.returncode, str(port).encode() in second.stderr) == (255, True)
        service.signal(signal.SIGTERM)
        assert service.wait() == 128 + signal.SIGTERM


def web_server(port: int) -> tuple[str, ...]:
    return "-Ddfs.balancer.httpserver.enabled=true", f"-Ddfs.balancer.http-address={HOST}:{port}"


def text_at(port: int, path: str) -> str:
    with closing(HTTPConnection(HOST, port, timeout=PATIENCE_S)) as connection:
        connection.request("GET", path)
        return connection.getresponse().read().decode()


def beans_at(port: int) -> dict[str, Any]:
    """Returns the balancer's figures of the only block pool."""
    (bean,) = json.loads(text_at(port, "/jmx?qry=Hadoop:service=Balancer,name=Balancer-*"))["beans"]
    return dict(bean)


@pytest.mark.soak
@pytest.mark.usefixtures("kerberos")
def test_a_service_with_a_keytab_in_secure_mode(tmp_path: Path, processes: Processes) -> None:
    with uneven_cluster(tmp_path, secure=True) as cluster:
        superuser = cluster.user("hdfs")
        keys = {
            "dfs.balancer.keytab.enabled": "true",
            "dfs.balancer.keytab.file": superuser.keytab,
            "dfs.balancer.kerberos.principal": superuser.principal,
            "dfs.balancer.service.interval": "100ms",
            "dfs.namenode.get-blocks.check.operation": "false",
        }
        words = (*BALANCE, "-asService", *(f"-D{key}={value}" for key, value in keys.items()))
        without_ticket = {**cluster.env, "KRB5CCNAME": f"FILE:{tmp_path}/none"}
        (port,) = free_ports(1)
        web = (*web_server(port), "-Ddfs.http.policy=HTTP_ONLY")
        service = processes.hdfsd("balancer", *words, *web, env=without_ticket)
        service.wait_for("two rounds", lambda: service.output().count(BALANCED) >= 2)
        assert "Authentication required" in text_at(port, "/metrics")
        curl = ["curl", "-sS", "--negotiate", "-u:", f"http://localhost:{port}/metrics"]
        shown = subprocess.run(curl, env=cluster.env, capture_output=True, check=False)
        assert "hdfsd_balancer_bytes_moved" in output_of(shown)
        service.signal(signal.SIGTERM)
        assert service.wait() == 128 + signal.SIGTERM
        assert replicas(cluster, "dn3") >= 10
        must_be_intact(cluster)
        assert run_hdfsd(*BALANCE, env=cluster.user("alice").env).returncode == 252

        said(cluster, "storagepolicies", "-setStoragePolicy", "-path", "/data", "-policy", "COLD")
        assert run_hdfsd("mover", env=cluster.user("alice").env).returncode == 252
        login = [f"-D{key.replace('balancer', 'mover')}={keys[key]}" for key in list(keys)[:3]]
        moved = output_of(run_hdfsd("mover", *login, "-p", "/data", env=without_ticket))
        assert f"Moved {2 * BLOCKS} replicas" in moved
        wait_for("ARCHIVE only", lambda: places(cluster, "/data").count(",ARCHIVE]") == 2 * BLOCKS)
        must_be_intact(cluster)


@pytest.mark.soak
def test_an_upgrade_an_interruption_and_the_background(
    tmp_path: Path, processes: Processes
) -> None:
    with uneven_cluster(tmp_path) as cluster:
        said(cluster, "dfsadmin", "-rollingUpgrade", "prepare")
        refused = run(cluster, *BALANCE)
        assert (refused.returncode, b"upgrade is not finalized" in refused.stderr) == (249, True)
        assert replicas(cluster, "dn3") == 0

        said(cluster, "dfsadmin", "-setBalancerBandwidth", "128k")
        words = ("--loglevel", "INFO", *BALANCE, "-runDuringUpgrade")
        balancer = processes.hdfsd("balancer", *words, env=cluster.env)
        balancer.wait_for_output(MOVED)
        balancer.signal(signal.SIGINT)
        assert balancer.wait() == 250, balancer.output()
        assert not cluster.fs.exists("/system/balancer.id")

        said(cluster, "dfsadmin", "-setBalancerBandwidth", "100m")
        env = cluster.env | dict.fromkeys(("HADOOP_PID_DIR", "HADOOP_LOG_DIR"), str(tmp_path))
        service = (*BALANCE, "-runDuringUpgrade", "-asService")
        try:
            output_of(run_hdfsd("--daemon", "start", *service, env=env))
            (output,) = tmp_path.glob("hadoop-*-balancer-*.out")
            wait_for("the first round", lambda: BALANCED in output.read_text())
            assert run_hdfsd("--daemon", "status", "balancer", env=env).returncode == 0
        finally:
            output_of(run_hdfsd("--daemon", "stop", "balancer", env=env))
        assert run_hdfsd("--daemon", "status", "balancer", env=env).returncode == 3
        assert replicas(cluster, "dn3") >= 10
        must_be_intact(cluster)


@pytest.mark.soak
def test_two_nameservices(tmp_path: Path) -> None:
    (tmp_path / "a").mkdir()
    (tmp_path / "b").mkdir()
    with uneven_cluster(tmp_path / "a") as one, uneven_cluster(tmp_path / "b") as two:
        both = ["-Ddfs.nameservices=a,b", "-Ddfs.internal.nameservices=a,b"]
        for name, cluster in (("a", one), ("b", two)):
            both.append(f"-Ddfs.ha.namenodes.{name}=nn1,nn2")
            both += [
                f"-Ddfs.namenode.rpc-address.{name}.{node}={cluster[node].address}"
                for node in ("nn1", "nn2")
            ]
        assert said(one, *BALANCE, *both, "--plan").count("Would move") == 2
        pool = next(Path(two["dn1"].dirs[0]).glob("current/BP-*")).name
        said(one, *BALANCE, *both, "-blockpools", pool)
        assert (replicas(one, "dn3"), replicas(two, "dn3") >= 10) == (0, True)
        table = said(one, *BALANCE, *both)
        assert ("hdfs://a\n" in table, "hdfs://b\n" in table) == (True, True)
        assert replicas(one, "dn3") >= 10

        said(two, "storagepolicies", "-setStoragePolicy", "-path", "/data", "-policy", "COLD")
        assert run(one, "mover", *both, "-p", "/data").returncode == 251
        assert f"Moved {2 * BLOCKS} replicas" in said(one, "mover", *both, "-p", "hdfs://b/data")
        for cluster in (one, two):
            must_be_intact(cluster)


@pytest.mark.soak
def test_only_the_named_block_pools_are_balanced(tmp_path: Path) -> None:
    data = {"ns1": DATA, "ns2": DATA[::-1]}
    settings = PATIENT | SETTINGS | small_volumes(tmp_path, 4 * len(DATA)) | {"dfs.replication": 1}
    with Cluster(
        directory=tmp_path / "cluster",
        nameservices=2,
        journalnodes=1,
        datanodes=2,
        settings=settings,
        timeout=PATIENCE_S,
    ) as cluster:
        cluster["dn2"].stop()
        for name, content in data.items():
            cluster.fs.pipe_file(f"/{name}/data", content)
        cluster.heal()
        wait_for("the usage", lambda: said(cluster, *BALANCE, "--plan").count("Would move") == 2)

        def pool_of(name: str) -> str:
            namenode = cluster.wait_for_active(nameservice=name)
            version = (namenode.dirs[0] / "current/VERSION").read_text()
            return version.partition("blockpoolID=")[2].split()[0]

        def moved(name: str) -> int:
            return len(list(cluster["dn2"].dirs[0].glob(f"current/{pool_of(name)}/**/blk_*.meta")))

        assert "hdfs://ns1" not in said(cluster, *BALANCE, "-blockpools", pool_of("ns2"))
        assert (moved("ns1"), moved("ns2") >= BLOCKS // 4) == (0, True)
        assert BALANCED in said(cluster, *BALANCE, "-blockpools", ",".join(map(pool_of, data)))
        assert moved("ns1") >= BLOCKS // 4
        assert {name: cluster.fs.cat_file(f"/{name}/data") for name in data} == data
