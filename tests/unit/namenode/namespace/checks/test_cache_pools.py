from __future__ import annotations

import pytest

from hdfsd.journal.editlog.ops import CachePool
from hdfsd.namenode.namespace.checks import cache_pools
from hdfsd.namenode.namespace.checks.cache_pools import EXPIRY_MS_MAX, UNLIMITED
from hdfsd.namenode.namespace.checks.permission import READ, WRITE, Principal

BARE = CachePool("p", None, None, None, None, None, None)


def test_missing_attributes_have_hadoops_defaults() -> None:
    assert cache_pools.complete(BARE) == CachePool("p", "", "", 0o755, UNLIMITED, EXPIRY_MS_MAX, 1)


@pytest.mark.parametrize(
    ("who", "mode", "may_read", "may_write"),
    [
        (Principal("ann"), 0o700, True, True),
        (Principal("ann"), 0o077, False, False),
        (Principal("ann", frozenset({"staff"})), 0o070, True, True),
        (Principal("bob", frozenset({"staff"})), 0o740, True, False),
        (Principal("bob", frozenset({"staff"})), 0o707, False, False),
        (Principal("eve"), 0o774, True, False),
        (Principal("root", is_superuser=True), 0, True, True),
        (Principal("eve", permissions_enabled=False), 0, True, True),
    ],
)
def test_owner_and_group_are_no_others(
    who: Principal, mode: int, may_read: bool, may_write: bool
) -> None:
    """An owner who is also in the group may do what either of them may."""
    pool = CachePool("p", "ann", "staff", mode, None, None, None)
    assert cache_pools.allows(who, pool, READ) == may_read
    assert cache_pools.allows(who, pool, WRITE) == may_write


def test_names_have_the_order_of_java() -> None:
    assert cache_pools.sorted_names(["\uffee", "\U0001f600", "b", "a"]) == [
        "a",
        "b",
        "\U0001f600",
        "\uffee",
    ]
