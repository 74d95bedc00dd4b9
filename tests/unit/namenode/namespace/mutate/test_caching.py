"""Times and values of directives; tests/unit/namenode/services/test_client_caching.py has the
rest."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import IllegalArgument, InvalidRequest
from hdfsd.journal.editlog.ops import AddCacheDirectiveInfoOp, CachePool
from hdfsd.namenode.namespace.checks.cache_pools import EXPIRY_MS_MAX
from hdfsd.namenode.namespace.checks.permission import Principal
from hdfsd.namenode.namespace.mutate.caching import (
    Demand,
    add_directive,
    add_pool,
    modify_directive,
    path_of_request,
)
from hdfsd.namenode.namespace.mutate.requests import RequestInfo
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.wire.messages import client_namenode
from tests.support.fakes.small_namenode import new_state, settings

c = client_namenode
NOW_MS = 1_000_000
REQUEST = RequestInfo(Principal("root", is_superuser=True), NOW_MS)


@pytest.fixture
def namespace() -> Namespace:
    made = new_state(settings()).namespace
    made.retained.cache_pools["p"] = CachePool("p", "ann", "g", 0o755, None, None, 3)
    return made


def added(ns: Namespace, **values: object) -> AddCacheDirectiveInfoOp:
    info = c.CacheDirectiveInfoProto(pool="p", path="/f", **values)  # type: ignore[arg-type]
    (op,) = add_directive(ns, REQUEST, info, Demand(0, 0), force=False)
    assert isinstance(op, AddCacheDirectiveInfoOp)
    return op


def expiration(millis: int, relative: bool) -> client_namenode.CacheDirectiveInfoExpirationProto:
    return c.CacheDirectiveInfoExpirationProto(millis=millis, isRelative=relative)


def test_a_directive_gets_the_defaults_of_its_pool(namespace: Namespace) -> None:
    directive = added(namespace).directive
    assert directive.replication == 3
    assert directive.expiration == NOW_MS + EXPIRY_MS_MAX


def test_a_directive_that_never_expires_can_be_modified_with_an_earlier_clock(
    namespace: Namespace,
) -> None:
    namespace.retained.apply(added(namespace))
    info, earlier = c.CacheDirectiveInfoProto(id=1, replication=2), REQUEST._replace(now_ms=0)
    assert len(modify_directive(namespace, earlier, info, Demand(0, 0), force=False)) == 1


@pytest.mark.parametrize(("millis", "relative"), [(5, True), (NOW_MS + 5, False)])
def test_edits_have_the_absolute_time(namespace: Namespace, millis: int, relative: bool) -> None:
    op = added(namespace, expiration=expiration(millis, relative))
    assert op.directive.expiration == NOW_MS + 5


@pytest.mark.parametrize(
    ("millis", "relative", "text"),
    [
        (-1, True, "Cannot set a negative expiration: -1"),
        (EXPIRY_MS_MAX + 1, True, "is too far in the future!"),
        ((1 << 63) - 1, False, "is too far in the future!"),
    ],
)
def test_impossible_times(namespace: Namespace, millis: int, relative: bool, text: str) -> None:
    with pytest.raises(InvalidRequest, match=text):
        added(namespace, expiration=expiration(millis, relative))


def test_replications_are_java_shorts(namespace: Namespace) -> None:
    with pytest.raises(IllegalArgument, match="Out of range: 40000"):
        added(namespace, replication=40_000)
    with pytest.raises(InvalidRequest, match="Invalid replication factor -2 <= 0"):
        added(namespace, replication=(1 << 32) - 2)


@pytest.mark.parametrize(
    ("values", "text"),
    [
        ({"limit": -1}, "Limit is negative"),
        ({"defaultReplication": (1 << 32) - 1}, "Default Replication is negative"),
        ({"maxRelativeExpiry": -1}, "Max relative expiry is negative"),
        ({"maxRelativeExpiry": EXPIRY_MS_MAX + 1}, "Max relative expiry is too big"),
    ],
)
def test_impossible_pools(namespace: Namespace, values: dict[str, int], text: str) -> None:
    info = c.CachePoolInfoProto(poolName="q", **values)  # type: ignore[arg-type]
    with pytest.raises(InvalidRequest, match=text):
        add_pool(namespace, REQUEST, info, "g")


def test_paths_are_read_as_by_hadoop() -> None:
    for text, path in (("/a//b/", "/a/b"), ("/", "/"), ("//", "/")):
        assert path_of_request(c.CacheDirectiveInfoProto(path=text)) == path
    with pytest.raises(IllegalArgument):
        path_of_request(c.CacheDirectiveInfoProto(path=""))
