"""No time-out counts the time in which the NameNode has kept a peer waiting (P26)."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator
from types import SimpleNamespace

import pytest

from hdfsd.protocol.wire.messages import datanode
from tests.support.fakes.driven_namenode import DrivenNameNode
from tests.support.fakes.small_namenode import call

HOUR_MS = 3_600_000


@pytest.fixture
def node() -> DrivenNameNode:
    made = DrivenNameNode()
    made.add_nodes("a", "b", "c")
    return made


def report(node: DrivenNameNode, meanwhile: Callable[[], object], lease: int = 0) -> None:
    """Sends one of several calls of a's full report, on which the NameNode works for an hour."""

    def slowly(*_: object) -> Iterator[None]:
        for _ in range(600):
            node.wait(HOUR_MS // 600, ["b", "c"])
            meanwhile()
            yield

    node.blocks.reconciler.full_reports = slowly
    request = datanode.BlockReportRequestProto(
        registration=node.nodes["a"],
        reports=[{"storage": {"storageUuid": "a-s0"}}],
        context={"totalRpcs": 3, "leaseId": lease},
    )
    asyncio.run(node.datanode.block_report(request, call("getFileInfo", "hdfs")))


def test_a_datanode_that_awaits_our_answer_is_not_silent(node: DrivenNameNode) -> None:
    blocks, (waiting, *_) = node.blocks, node.blocks.datanodes.nodes()
    blocks.suspicion.listen(waiting.uuid, SimpleNamespace(heard_ms=0, pulse_ms=0, is_lossy=False))
    node.received(node.create("/f"), "a")

    def check() -> None:
        list(blocks.tick(node.clock.ms))
        blocks.suspicion.check(node.clock.ms)
        assert not blocks.datanodes.seems_away(waiting)
        assert not waiting.suspect
        assert not blocks.datanodes.is_stale(waiting, node.clock.ms)
        assert (blocks.redundancy.pending.count, len(waiting.transfers)) == (1, 1)

    report(node, check)
    check()
    assert blocks.datanodes.is_silent(waiting), "its replicas are no reason to delete others"
    node.wait(blocks.settings.dead_after_ms + 1, ["b", "c"])
    list(blocks.tick(node.clock.ms))
    assert not waiting.alive


def test_the_lease_of_a_report_outlasts_our_work_on_it(node: DrivenNameNode) -> None:
    leases, uuid = node.blocks.reports._leases, node.nodes["a"].datanodeID.datanodeUuid
    lease = leases.request(uuid, node.clock.ms)
    report(node, lambda: leases.request("another", node.clock.ms), lease)
    assert leases.valid(uuid, lease, node.clock.ms)
    assert not leases.valid(uuid, lease, node.clock.ms + node.blocks.settings.report_lease_ms)


def test_no_lease_of_a_client_ages_in_a_stall(node: DrivenNameNode) -> None:
    node.create("/f", closes=False)
    leases, stalls, now_ms = node.ns.leases, node.blocks.datanodes.stalls, node.clock.ms
    ((_, holder),) = leases.open_files()
    leases.renew(holder, now_ms)
    stalls.begin(now_ms)
    assert not leases.soft_expired(holder, now_ms + HOUR_MS)
    stalls.end(now_ms + HOUR_MS)
    assert not leases.hard_expired(now_ms + HOUR_MS)
    assert leases.hard_expired(now_ms + 2 * HOUR_MS) == [holder]
