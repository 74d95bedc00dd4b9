"""usage_by_type: a policy decides only what no policy below it has decided."""

from __future__ import annotations

from hdfsd.namenode.namespace.state.tables.storage_policy import DISK, HOT_ID, LAZY_PERSIST_ID, SSD
from hdfsd.namenode.namespace.state.tables.usage_by_type import add_decided, decide

ONE_SSD = 10


def test_the_nearest_policy_decides() -> None:
    below = decide(ONE_SSD, 10, 30, ())
    size, space, *types = decide(HOT_ID, 15, 40, below)
    assert (size, space, types[SSD], types[DISK]) == (15, 40, 10, 30)


def test_nothing_is_the_empty_tuple() -> None:
    some = decide(HOT_ID, 1, 3, ())
    assert add_decided(some, some, -1) == ()
    assert add_decided((), some) == add_decided(some, ()) == some


def test_replicas_in_memory_count_for_the_disk() -> None:
    types = decide(LAZY_PERSIST_ID, 10, 30, ())[2:]
    assert (types[DISK], sum(types)) == (30, 30)
