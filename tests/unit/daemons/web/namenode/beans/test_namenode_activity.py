"""NameNodeActivity, StartupProgress, and the cluster in /metrics."""

from __future__ import annotations

from collections import Counter
from typing import Any

from prometheus_client import CollectorRegistry, generate_latest

from hdfsd.base.ids import Address
from hdfsd.daemons.web.metrics.beans import Attributes
from hdfsd.daemons.web.namenode.beans.cluster_metrics import ClusterMetrics
from hdfsd.daemons.web.namenode.beans.namenode_activity import NameNodeActivity
from hdfsd.protocol.rpc.call_counts import CallCounts
from hdfsd.protocol.wire.messages import acl, client_namenode
from tests.support.datanodes import registration
from tests.support.fakes.small_namenode import LivingNameNode, call, on_virtual_time
from tests.support.steps import finished


class Server:
    """An RPC server that has answered some calls."""

    address = Address("127.0.0.1", 8020)
    protocols = ()
    call_queue = None

    def __init__(self, **calls: int) -> None:
        self.counts = CallCounts()
        for method, count in calls.items():
            self.counts.of_user("alice")[method].calls = count

    def connections_by_user(self) -> Counter[str]:
        return Counter()

    def unanswered(self) -> tuple[int, int]:
        return 0, 0


def beans(activity: NameNodeActivity) -> dict[str, Any]:
    found: dict[str, Attributes] = {}
    for bean in activity():
        attributes = bean.read()
        assert isinstance(attributes, dict)
        found[bean.name.rpartition("=")[2]] = attributes
    return found


def test_calls_of_all_servers_are_added_up() -> None:
    async def story(made: LivingNameNode) -> None:
        await made.lifecycle.start()
        await made.lifecycle.become_active()
        servers = [Server(create=2, getFileInfo=3), Server(getFileLinkInfo=1, blockReport=4)]
        activity = NameNodeActivity(made.state, servers, made.ports.clock)
        request = client_namenode.MkdirsRequestProto(
            src="/a/b", masked=acl.FsPermissionProto(perm=0o755), createParent=True
        )
        made.client.mkdirs(request, call("mkdirs"))
        found = beans(activity)
        shown = found["NameNodeActivity"]
        assert (shown["CreateFileOps"], shown["FileInfoOps"], shown["TotalFileOps"]) == (2, 4, 6)
        assert shown["StorageBlockReportNumOps"] == 4
        assert (shown["FilesCreated"], shown["FilesDeleted"]) == (2, 0)
        assert found["StartupProgress"]["PercentComplete"] == 1.0
        assert found["RetryCache.NameNodeRetryCache"]["CacheHit"] == 0

    on_virtual_time(story)


def test_the_cluster_in_our_own_names() -> None:
    async def story(made: LivingNameNode) -> None:
        await made.lifecycle.start()
        await made.lifecycle.become_active()
        blocks, now_ms = made.state.blocks, made.ports.clock.now_ms()
        for number in (1, 2):
            blocks.heartbeats.register(
                registration(f"dn{number}", number), f"10.0.0.{number}", now_ms
            )
        blocks.datanodes.nodes()[0].alive = False
        blocks.safe_mode.enter()
        metrics, registry = ClusterMetrics(made.state, made.ports.clock), CollectorRegistry()
        registry.register(metrics)
        finished(metrics.prepare())
        text = generate_latest(registry).decode()
        for line in (
            'state{state="active"} 1.0',
            'state{state="standby"} 0.0',
            'datanodes{state="live"} 1.0',
            'datanodes{state="dead"} 1.0',
            'blocks{state="missing"} 0.0',
            "safe_mode 1.0",
        ):
            assert f"\nhdfsd_namenode_{line}\n" in text, line

    on_virtual_time(story)
