"""A move keeps the number of DataNodes and racks."""

from __future__ import annotations

from dataclasses import replace

from hdfsd.base.config.replicas.placement import PlacementPolicy
from hdfsd.protocol.wire.messages import hdfs
from hdfsd.tools.balancing.schedule import is_safe
from tests.support.fakes.uneven_nodes import group, move

POLICY = PlacementPolicy()


def test_the_only_replica_of_a_rack_moves_to_no_rack_that_has_one() -> None:
    a, b, lone = group("a"), group("b"), group("c", rack="/r2")
    assert not is_safe(move(1, lone, group("d"), a, b), POLICY)
    assert is_safe(move(1, lone, group("d", rack="/r3"), a, b), POLICY)
    assert is_safe(move(1, a, group("d", rack="/r2"), b, lone), POLICY)


def test_a_datanode_never_gets_a_second_replica() -> None:
    a, b = group("a"), group("b")
    assert not is_safe(move(1, a, group("b", kind=hdfs.SSD), b), POLICY)
    assert is_safe(move(1, a, group("a", kind=hdfs.SSD), b), POLICY)


def test_the_fullest_rack_of_a_block_group_gets_no_further_unit() -> None:
    first, *others = [group(f"n{n}", rack=f"/r{n // 2}") for n in range(5)]

    def may_go_to(rack: str) -> bool:
        planned = move(1, first, group("new", rack=rack), *others)
        return is_safe(replace(planned, block=replace(planned.block, is_striped=True)), POLICY)

    assert [may_go_to(f"/r{n}") for n in range(4)] == [True, False, True, True]
