"""The call queue and the lifeline port of real NameNodes."""

from __future__ import annotations

import asyncio
import json
import subprocess
import urllib.request
from collections.abc import Iterator
from contextlib import AsyncExitStack
from typing import Any

import pytest

from hdfsd.base.ids import Address
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.rpc.scheduling.settings import FAIR_QUEUE, PLAIN_QUEUE
from hdfsd.protocol.wire.messages import client_namenode
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL
from hdfsd.testing import Cluster
from tests.support.real.commands import run_hdfsd
from tests.support.real.mini_cluster import PATIENT
from tests.support.real.ports import free_ports
from tests.support.real.rpc_calls import CALL_MS, in_own_loop, rpc_client
from tests.support.waiting import PATIENCE_S, wait_for

pytestmark = pytest.mark.system
CONNECTIONS, CALLS = 20, 100


def new_cluster(*, secure: bool) -> tuple[Cluster, int]:
    """Returns a cluster and the lifeline port of its first NameNode."""
    (port,) = free_ports(1)
    keys = {
        **PATIENT,
        "ipc.callqueue.impl": FAIR_QUEUE,
        "dfs.namenode.lifeline.rpc-address.hdfsd.nn1": f"localhost:{port}",
        "dfs.namenode.lifeline.rpc-bind-host": "127.0.0.1",
        "dfs.heartbeat.interval": "200ms",
        "dfs.permissions.enabled": "false",
    }
    sizes: dict[str, Any] = {"datanodes": 1, "journalnodes": 1}
    return Cluster(**sizes, settings=keys, faults=True, secure=secure, timeout=PATIENCE_S), port


@pytest.fixture(scope="module")
def plain() -> Iterator[tuple[Cluster, int]]:
    cluster, port = new_cluster(secure=False)
    with cluster:
        yield cluster, port


def bean(cluster: Cluster, name: str) -> dict[str, Any]:
    url = f"{cluster.namenodes[0].http_url}/jmx?qry=Hadoop:service={name}"
    words = ["curl", "-sSf", "--noproxy", "*", url]
    if url.startswith("https"):
        words += ["--negotiate", "-u", ":", "--cacert", str(cluster.ca_file)]
    done = subprocess.run(words, env=cluster.env, capture_output=True, check=True)
    return dict(*json.loads(done.stdout)["beans"])


async def busy_calls_before_the_light_ones_end(cluster: Cluster, root: str) -> int:
    """Lets the calls of two users arrive together. Inode ids show the order of their execution."""
    namenode = cluster.active

    async def make(client: RpcClient, path: str) -> None:
        request = client_namenode.MkdirsRequestProto(src=f"{root}/{path}", createParent=True)
        request.masked.perm = 0o755
        await client.call("mkdirs", request, deadline_ms=CALL_MS)

    async def ids(client: RpcClient, path: str) -> list[int]:
        request = client_namenode.GetListingRequestProto(
            src=f"{root}/{path}", startAfter=b"", needLocation=False
        )
        reply = await client.call("getListing", request, deadline_ms=CALL_MS)
        return [entry.fileId for entry in reply.dirList.partialListing]

    async with AsyncExitStack() as stack:
        users, address = ["busy"] * CONNECTIONS + ["light"], Address.parse(str(namenode.address))
        clients = [rpc_client(address, CLIENT_PROTOCOL, user) for user in users]
        for number, client in enumerate(clients):
            stack.push_async_callback(client.close)
            await make(client, str(number))
        with namenode.freeze():
            calls = asyncio.gather(
                *(
                    make(client, f"{number}/{call:03}")
                    for number, client in enumerate(clients)
                    for call in range(CALLS)
                )
            )
            for _ in range(10):
                await asyncio.sleep(0)
        await calls
        *busy, light = [await ids(client, str(number)) for number, client in enumerate(clients)]
    assert all(len(found) == CALLS and found == sorted(found) for found in (*busy, light))
    return sum(inode < light[-1] for found in busy for inode in found)


def test_a_busy_user_does_not_starve_another_until_the_queue_is_removed(
    plain: tuple[Cluster, int],
) -> None:
    cluster = plain[0]
    if cluster.active.id != "nn1":
        cluster.failover(cluster.namenodes[0])
    assert in_own_loop(busy_calls_before_the_light_ones_end(cluster, "/fair")) <= 2 * CALLS
    name = f"ipc.{Address.parse(str(cluster.namenodes[0].address)).port},name=DecayRpcScheduler"
    assert json.loads(bean(cluster, name)["SchedulingDecisionSummary"])["busy"] == 3
    url = f"{cluster.webhdfs_url}/webhdfs/v1/fair?op=LISTSTATUS&user.name=web"
    urllib.request.urlopen(url, timeout=PATIENCE_S).close()
    assert "web" in json.loads(bean(cluster, name)["CallVolumeSummary"])

    for site in cluster.directory.rglob("*-site.xml"):
        site.write_text(site.read_text().replace(FAIR_QUEUE, PLAIN_QUEUE))
    done = run_hdfsd("--config", str(cluster.conf_dir), "dfsadmin", "-refreshCallQueue")
    assert done.returncode == 0, done.stderr
    assert bean(cluster, name) == {}
    assert in_own_loop(busy_calls_before_the_light_ones_end(cluster, "/plain")) > 10 * CALLS


def test_lifelines_and_health_checks_use_their_own_port(plain: tuple[Cluster, int]) -> None:
    cluster, port = plain
    name = f"NameNode,name=RpcDetailedActivityForPort{port}"
    wait_for("a health check", lambda: bean(cluster, name)["MonitorHealthNumOps"])
    assert "GetFileInfoNumOps" not in bean(cluster, name)
    before = bean(cluster, name)["SendLifelineNumOps"]
    with cluster.namenodes[0].fail_calls("sendHeartbeat", "RetriableException", count=10**6):
        wait_for("two lifelines", lambda: bean(cluster, name)["SendLifelineNumOps"] > before + 1)


@pytest.mark.soak
@pytest.mark.usefixtures("kerberos")
def test_both_work_in_secure_mode() -> None:
    cluster, port = new_cluster(secure=True)
    with cluster:
        test_lifelines_and_health_checks_use_their_own_port((cluster, port))
        cluster.user("alice").fs.pipe_file("/user/alice/a", b"hello")
        assert cluster.user("bob").fs.cat_file("/user/alice/a") == b"hello"
