"""The execution of plans on real volumes."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from hdfsd.base.config.replicas.volumes import DiskBalancerSettings
from hdfsd.datanode.disk_balancer import executor
from hdfsd.datanode.disk_balancer.executor import DiskBalancer
from hdfsd.datanode.disk_balancer.plan_files import (
    DiskBalancerError,
    StepOptions,
    plan_id,
    plan_text,
)
from hdfsd.datanode.disk_balancer.planner import Disk, Move, Node
from hdfsd.datanode.disk_balancer.progress import Result
from hdfsd.datanode.transfer.limits import Throttle
from hdfsd.datanode.transfer.peers import wall_ms
from hdfsd.protocol.wire.messages import client_datanode
from tests.support.waiting import wait_for

ID = 1073741825
DATA = bytes(range(256)) * 4


@pytest.fixture
def node(lab: Any) -> Any:
    """A DataNode with four blocks on each of two volumes."""
    node = lab.start("DISK", "DISK")
    for number in range(8):
        lab.write([node], lab.block(ID + number), DATA)
    return node


def request_for(node: Any, size: int, uuid: str = "", age_ms: int = 0, **fields: Any) -> Any:
    disks = [Disk(volume.storage_id, "DISK", 100, 0) for volume in node.volumes]
    planned = Node(uuid or node.store.datanode_uuid, "localhost", "127.0.0.1", 1, disks)
    text = plan_text(planned, [Move(*disks, size, 0)], StepOptions(), wall_ms() - age_ms)
    fields = {"planID": plan_id(text), "plan": text, "planFile": "/p"} | fields
    return client_datanode.SubmitDiskBalancerPlanRequestProto(**fields)


def finished(balancer: DiskBalancer, request: Any) -> Any:
    balancer.submit(request)
    wait_for("the end", lambda: balancer.status().result is Result.PLAN_DONE)
    return balancer.status().works[0]


def counts(node: Any) -> list[int]:
    return [usage.replicas for usage in node.store.usage()]


@pytest.mark.parametrize(
    ("size", "moved", "message"), [(2000, 2, ""), (9000, 4, "No source blocks found to move.")]
)
def test_a_plan_moves_its_bytes(lab: Any, node: Any, size: int, moved: int, message: str) -> None:
    request = request_for(node, size, age_ms=10**9, ignoreDateCheck=True)
    work = finished(DiskBalancer(node.store, DiskBalancerSettings()), request)
    assert (work.moved_blocks, work.moved_bytes, work.message) == (moved, moved * 1024, message)
    assert counts(node) == [4 - moved, 4 + moved]
    assert all(lab.read(node, lab.block(ID + n), 0, 1024).data == DATA for n in range(8))


@pytest.mark.parametrize(
    ("changes", "reason"),
    [
        ({"uuid": "another"}, "generated for another node"),
        ({"age_ms": 86_500_000}, "generated more than 1d ago"),
        ({"planID": "0" * 40}, "mis-matched hash"),
        ({"planVersion": 2}, "Invalid plan version"),
    ],
)
def test_a_wrong_plan_moves_nothing(node: Any, changes: Any, reason: str) -> None:
    balancer = DiskBalancer(node.store, DiskBalancerSettings())
    with pytest.raises(DiskBalancerError, match=reason):
        balancer.submit(request_for(node, 2000, **changes))
    assert (balancer.status().result, counts(node)) == (Result.NO_PLAN, [4, 4])
    balancer.settings = replace(balancer.settings, enabled=False)
    with pytest.raises(DiskBalancerError, match="not enabled"):
        balancer.submit(request_for(node, 2000))


def test_too_many_errors_end_a_step(node: Any) -> None:
    for path in node.root.glob("volume0/**/blk_*[0-9]"):
        path.write_bytes(DATA[::-1])
    balancer = DiskBalancer(node.store, DiskBalancerSettings(errors_max=1))
    work = finished(balancer, request_for(node, 4000))
    assert (work.errors, work.message, counts(node)) == (2, "Error count exceeded.", [4, 4])


def test_a_running_plan_excludes_another_until_it_is_cancelled(
    node: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    balancer, request = DiskBalancer(node.store, DiskBalancerSettings()), request_for(node, 2000)
    with monkeypatch.context() as patch:
        patch.setattr(executor, "Throttle", lambda rate: Throttle(lambda: 1))
        balancer.submit(request)
        wait_for("a draft", lambda: node.files("tmp/*"))
    with pytest.raises(DiskBalancerError, match="Executing another plan"):
        balancer.submit(request)
    with pytest.raises(DiskBalancerError, match="No such plan"):
        balancer.cancel("0" * 40)
    balancer.cancel(request.planID)
    assert (balancer.status().result, counts(node)) == (Result.PLAN_CANCELLED, [4, 4])
    assert node.files("tmp/*") == []
    assert finished(balancer, request).moved_blocks == 2
