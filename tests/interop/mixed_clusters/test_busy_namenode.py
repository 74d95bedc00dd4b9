"""Back-off with Hadoop's client, and the lifeline port with Hadoop's daemons."""

from __future__ import annotations

import asyncio
from contextlib import AsyncExitStack
from typing import Any

import pytest

from hdfsd.base.ids import Address
from hdfsd.protocol.rpc.scheduling.settings import FAIR_QUEUE
from hdfsd.testing.faults import LinkProxy
from tests.interop.clusters import MixedCluster
from tests.interop.hadoop import HADOOP, HDFSD, HOST, NAMESERVICE, Hadoop
from tests.support.real.ports import free_ports
from tests.support.waiting import wait_for

pytestmark = [pytest.mark.interop, pytest.mark.timeout(600)]
FILES = 40


def test_the_client_retries_after_a_back_off(hadoop: Hadoop) -> None:
    keys = {
        "ipc.callqueue.impl": FAIR_QUEUE,
        "ipc.backoff.enable": "true",
        "dfs.namenode.handler.count": "1",
        "ipc.server.handler.queue.size": "1",
        "dfs.client.failover.sleep.base.millis": "1",
        "dfs.client.failover.sleep.max.millis": "20",
        "dfs.client.retry.max.attempts": "1000",
    }
    with MixedCluster(hadoop, {"jn0": HDFSD, "nn1": HDFSD}, keys) as cluster:
        cluster.create()
        tree, shell = cluster.root / "tree", cluster.shell
        tree.mkdir()
        for number in range(FILES):
            (tree / str(number)).touch()

        def has_backed_off() -> bool:
            shell.must("dfs", "-rm", "-r", "-f", "-skipTrash", "/tree")
            shell.must("dfs", "-put", "-t", "16", str(tree), "/tree")
            assert shell.must("dfs", "-count", "/tree").split()[:2] == ["1", str(FILES)]
            activity = cluster.bean("nn1", f"RpcActivityForPort{cluster.ports['nn1']['rpc']}")
            return bool(activity["RpcClientBackoff"])

        wait_for("a back-off", has_backed_off)


@pytest.mark.soak
@pytest.mark.parametrize(("namenode", "others"), [(HDFSD, HADOOP), (HADOOP, HDFSD)])
def test_lifelines_and_health_checks(hadoop: Hadoop, namenode: str, others: str) -> None:
    (port,) = free_ports(1)
    kinds = {"jn0": HDFSD, "nn1": namenode, "zkfc-nn1": others, "dn0": others}
    keys = {f"dfs.namenode.lifeline.rpc-address.{NAMESERVICE}.nn1": f"{HOST}:{port}"}

    def count(cluster: MixedCluster, method: str) -> int:
        return int(
            cluster.bean("nn1", f"RpcDetailedActivityForPort{port}").get(f"{method}NumOps", 0)
        )

    async def play(cluster: MixedCluster) -> None:
        async def until(what: str, holds: Any) -> None:
            await asyncio.to_thread(wait_for, what, holds, 300)

        link = LinkProxy(Address.parse(cluster.at("nn1")))
        async with AsyncExitStack() as stack:
            stack.push_async_callback(link.close)
            key = f"dfs.namenode.rpc-address.{NAMESERVICE}.nn1"
            cluster.own_settings["dn0"][key] = str(await link.start())
            await asyncio.to_thread(cluster.launch_all, HDFSD)
            await until("a health check", lambda: count(cluster, "MonitorHealth"))
            await until(
                "a DataNode", lambda: cluster.bean("nn1", "FSNamesystemState")["NumLiveDataNodes"]
            )
            calls = f"RpcDetailedActivityForPort{cluster.ports['nn1']['rpc']}"
            # Hadoop publishes a method's counter only after its first call.
            await until(
                "its first report", lambda: cluster.bean("nn1", calls).get("BlockReportNumOps")
            )
            before = count(cluster, "SendLifeline")
            link.stall()
            # Five lifelines take longer than the 12 seconds after which a silent node is dead.
            await until("lifelines", lambda: count(cluster, "SendLifeline") >= before + 5)
            assert cluster.bean("nn1", "FSNamesystemState")["NumLiveDataNodes"] == 1

    with MixedCluster(hadoop, kinds, keys) as cluster:
        asyncio.run(play(cluster))
