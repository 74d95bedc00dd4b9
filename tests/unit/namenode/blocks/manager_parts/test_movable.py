"""The blocks that a balancer gets from getBlocks."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import HadoopIllegalArgument, IllegalArgument
from hdfsd.namenode.blocks.manager_parts import movable
from hdfsd.protocol.wire.messages import hdfs, namenode


def listing(world, name="a", *, size=1 << 40, least=0, hot=(), **fields):
    """Returns the listed blocks, and the number of pauses."""
    identity = hdfs.DatanodeIDProto(datanodeUuid=f"uuid-{name}")
    request = namenode.GetBlocksRequestProto(
        datanode=identity, size=size, minBlockSize=least, **fields
    )
    work, pauses = world.manager.movable.listing(request, lambda inode: inode - 16386 in hot), 0
    try:
        while True:
            next(work)
            pauses += 1
    except StopIteration as done:
        answer = done.value
    assert answer.IsInitialized()
    return list(answer.blocks.blocks), pauses


def fill(world, count):
    """Gives the DataNode a so many blocks, whose lengths begin at 100."""
    world.add_node("a", storages=2)
    blocks = [world.add_block(n, replication=2, length=100 + n) for n in range(count)]
    for number, block in enumerate(blocks):
        world.received("a", block, storage=number % 2)
    return blocks


def lengths(world, **request):
    return sorted(entry.block.numBytes for entry in listing(world, **request)[0])


def test_complete_blocks_of_the_wanted_size_and_type_are_listed_with_their_holders(world) -> None:
    blocks = fill(world, 4)
    world.add_node("b")
    world.received("b", blocks[3])
    world.received("a", world.add_block(9, length=500, open_=True))
    assert lengths(world) == [100, 101, 102, 103]
    assert lengths(world, storageType=hdfs.SSD) == []
    [entry], _ = listing(world, least=103)
    assert list(zip(entry.datanodeUuids, entry.storageUuids)) == [
        ("uuid-a", "a-s1"),
        ("uuid-b", "b-s0"),
    ]


def test_listings_end_at_their_size_and_begin_at_random_blocks(world) -> None:
    fill(world, 20)
    found = {tuple(lengths(world, size=150)) for _ in range(10)}
    assert {len(one) for one in found} == {2}
    assert len(found) > 1


def test_hot_blocks_only_fill_up(world) -> None:
    fill(world, 4)
    assert lengths(world, size=100, hot={0, 1, 2}) == [103]
    assert len(lengths(world, size=200, hot={0, 1, 2})) == 2


def test_the_reply_and_the_work_are_bounded(world, monkeypatch, set_sizes) -> None:
    fill(world, 50)
    set_sizes(movable_blocks_step=5)
    for name, value in {"LISTED_MAX": 10, "EXAMINED_MAX": 30}.items():
        monkeypatch.setattr(movable, name, value)
    assert len(lengths(world)) == 10
    assert listing(world, least=1000) == ([], 2)
    monkeypatch.setattr(movable, "LISTED_MAX", 50)
    assert len(lengths(world)) == 30


def test_a_stale_storage_is_not_listed_but_asked_for_a_report(world) -> None:
    fill(world, 2)
    world.manager.datanodes.stale_after_failover()
    assert lengths(world) == []
    assert world.manager.datanodes.get("uuid-a").report_wanted


def test_bad_requests(world) -> None:
    fill(world, 1)
    with pytest.raises(HadoopIllegalArgument, match="not found"):
        listing(world, "nobody")
    for wrong in ({"size": 0}, {"least": (1 << 64) - 1}):
        with pytest.raises(IllegalArgument, match="Unexpected not positive size"):
            listing(world, **wrong)
