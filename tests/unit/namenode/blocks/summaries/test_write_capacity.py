"""The counts of DataNodes for monitoring agree with what a writer gets."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import IOFault
from hdfsd.namenode.blocks.host_lists import HostEntry, HostLists
from hdfsd.namenode.blocks.summaries.write_capacity import required_nodes, writable_nodes
from hdfsd.protocol.wire.messages import hdfs
from tests.support.steps import finished
from tests.unit.namenode.blocks.conftest import World

BLOCK_BYTES = 1 << 20


def writable(world: World) -> int:
    return finished(writable_nodes(world.manager, BLOCK_BYTES))


def test_only_a_datanode_that_gets_a_block_counts() -> None:
    world = World()
    world.add_node("leaving")
    world.add_node("full", remaining=BLOCK_BYTES - 1)
    world.add_node("archive", types=[hdfs.ARCHIVE])
    world.add_node("failed")
    world.heartbeat("failed", failed=[0])
    world.add_node("good", storages=2)
    world.manager.decommission.set_lists(HostLists(excluded=[HostEntry("10.0.0.1")]))
    assert writable(world) == 1
    assert len(world.manager.targets.choose_targets(2, BLOCK_BYTES, writer=None)) == 1


def test_a_silent_datanode_does_not_count_although_it_is_live() -> None:
    world = World()
    node = world.add_node("a")
    world.tick(60_000)
    assert node.alive
    assert writable(world) == 0


def test_other_types_count_in_a_cluster_without_disks() -> None:
    world = World()
    world.add_node("a", types=[hdfs.SSD])
    assert writable(world) == 1


@pytest.mark.parametrize(
    ("replication", "least", "is_required", "expected"),
    [(3, 1, False, 1), (3, 1, True, 2), (2, 1, True, 1), (3, 3, True, 3)],
)
def test_a_write_is_refused_with_fewer_than_the_required_datanodes(
    replication: int, least: int, is_required: bool, expected: int
) -> None:
    world = World(replication_min=least, requires_second_replica=is_required)
    targets = world.manager.targets
    assert required_nodes(world.manager, replication) == expected
    world.tick(3_600_000)  # A NameNode that has just started waits for DataNodes.
    for name in "abc"[:expected]:
        with pytest.raises(IOFault):
            targets.choose_targets(replication, BLOCK_BYTES, writer=None)
        world.add_node(name)
    assert targets.choose_targets(replication, BLOCK_BYTES, writer=None)
    assert targets.refused_count == expected
