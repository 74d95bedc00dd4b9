"""Decisions of a client when a DataNode in its pipeline fails."""

from __future__ import annotations

import pytest

from hdfsd.client.pipeline import Targets, failed_node, needs_replacement, refusing_node
from hdfsd.protocol.wire.messages import hdfs
from hdfsd.protocol.wire.packets import Status


def located(*ports: int) -> hdfs.LocatedBlockProto:
    block = hdfs.LocatedBlockProto()
    for port in ports:
        node = block.locs.add()
        node.id.ipAddr, node.id.xferPort, node.id.datanodeUuid = "10.0.0.1", port, f"dn{port}"
        block.storageIDs.append(f"DS-{port}")
        block.storageTypes.append(hdfs.DISK)
    return block


def test_a_node_leaves_with_its_storage() -> None:
    left = Targets.of(located(1, 2, 3)).without(1)
    assert [node.id.xferPort for node in left.nodes] == [1, 3]
    assert left.storage_ids == ("DS-1", "DS-3")
    assert left.storage_types == (hdfs.DISK, hdfs.DISK)


def test_targets_that_the_namenode_added() -> None:
    old = Targets.of(located(1, 3))
    assert Targets.of(located(1, 2, 3)).excluding(old.nodes).storage_ids == ("DS-2",)


def test_a_refusal_is_of_the_bad_link_or_of_the_first_node() -> None:
    nodes = Targets.of(located(1, 2, 3)).nodes
    assert [refusing_node(nodes, link) for link in ("10.0.0.1:3", "", "10.0.0.9:3")] == [2, 0, 0]


@pytest.mark.parametrize(
    ("statuses", "index"),
    [
        ((Status.SUCCESS,) * 3, None),
        ((Status.SUCCESS, Status.ERROR), 1),
        ((Status.ERROR,), 0),
        ((Status.ERROR, Status.SUCCESS, Status.ERROR_CHECKSUM), 2),
    ],
)
def test_the_last_bad_status_is_the_failed_node(statuses: tuple[int, ...], index: int) -> None:
    assert failed_node(statuses) == index


@pytest.mark.parametrize(
    ("policy", "replication", "left", "appended", "expected"),
    [
        # ReplaceDatanodeOnFailure.CONDITION_DEFAULT: r >= 3 and (r/2 >= n or hflushed/appended).
        ("DEFAULT", 3, 2, False, False),
        ("DEFAULT", 3, 1, False, True),
        ("DEFAULT", 3, 2, True, True),
        ("DEFAULT", 2, 1, True, False),
        ("DEFAULT", 4, 2, False, True),
        ("ALWAYS", 2, 1, False, True),
        ("ALWAYS", 2, 2, False, False),
        ("NEVER", 3, 1, True, False),
    ],
)
def test_when_a_failed_datanode_is_replaced(
    policy: str, replication: int, left: int, appended: bool, expected: bool
) -> None:
    assert needs_replacement(policy, replication, left, appended=appended) is expected
