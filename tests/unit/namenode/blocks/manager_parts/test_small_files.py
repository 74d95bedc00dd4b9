from __future__ import annotations

from hdfsd.protocol.wire.messages import hdfs
from tests.unit.namenode.blocks.manager_parts.arrange import nodes


def test_a_small_file_gets_the_locations_of_any_block(world):
    nodes(world, "abc")
    block, locations = world.add_block(), world.manager.locations
    for name in "abc":
        world.received(name, block)
    small_files = locations.small_files("c")
    statuses = [hdfs.HdfsFileStatusProto(length=block.num_bytes) for _ in range(30)]
    assert all(small_files.locate(status, block.block_id) for status in statuses)
    expected = {str(locations.located_block(block.block_id, 0, reader="c")) for _ in range(30)}
    assert {str(status.locations.blocks[0]) for status in statuses} == expected
    assert len(expected) == 2


def test_a_block_without_replicas_or_on_a_failed_storage_is_left_alone(world):
    nodes(world, "ab")
    block, status = world.add_block(), hdfs.HdfsFileStatusProto()
    assert not world.manager.locations.small_files("a").locate(status, block.block_id)
    for name in "ab":
        world.received(name, block)
    world.storage("b").failed = True
    assert not world.manager.locations.small_files("a").locate(status, block.block_id)
    assert not status.HasField("locations")
