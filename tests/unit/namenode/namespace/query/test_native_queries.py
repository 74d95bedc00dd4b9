from __future__ import annotations

from typing import Any

from hdfsd.namenode.namespace import mutate
from hdfsd.namenode.namespace.mutate import snapshots
from hdfsd.namenode.namespace.query import native_queries


def test_a_policy_is_found_by_its_name_and_described(world: Any) -> None:
    policy_id = native_queries.ec_policy_id(world.ns, "RS-3-2-1024k")
    assert native_queries.striping(world.ns, policy_id) == (b"\x20\x02", 3, 2, 1 << 20)
    assert native_queries.ec_policy_id(world.ns, "replication") == 0
    assert native_queries.striping(world.ns, 99) is None


def test_deleted_files_are_counted_only_if_that_needs_no_pause(world: Any) -> None:
    world.write("/d/f", 10)
    world.do(snapshots.allow, "/d")
    world.do(snapshots.create, "/d", "s")
    world.do(mutate.delete, "/d/f", False)
    top = world.ns.lookup("/d")
    cost, totals, _ = native_queries.deleted_totals(world.ns, top, [world.ns.ids[top]], 100)
    assert totals == [10, 1, 0, 30]
    assert native_queries.deleted_totals(world.ns, top, [world.ns.ids[top]], cost) is None
