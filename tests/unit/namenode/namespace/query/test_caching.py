"""Filters; tests/unit/namenode/services/test_client_caching.py has pages and permissions."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import InvalidRequest
from hdfsd.journal.editlog.ops import CacheDirective, CachePool
from hdfsd.namenode.namespace.checks.permission import Principal
from hdfsd.namenode.namespace.query import caching as query_caching
from hdfsd.namenode.namespace.query.cache_statistics import CacheStatistics
from hdfsd.protocol.wire.messages import client_namenode
from tests.support.fakes.small_namenode import new_state, settings

c = client_namenode
ROOT = Principal("root", is_superuser=True)


def test_filters() -> None:
    namespace = new_state(settings()).namespace
    for name in "pq":
        namespace.retained.cache_pools[name] = CachePool(name, "o", "g", None, None, None, None)
    for number, path, pool in ((1, "/a", "p"), (2, "/a", "q"), (3, "/b", "p")):
        directive = CacheDirective(number, path, 1, pool, 9)
        namespace.retained.cache_directives[number] = directive

    def found(**wanted: object) -> list[int]:
        info = c.CacheDirectiveInfoProto(**wanted)  # type: ignore[arg-type]
        request = c.ListCacheDirectivesRequestProto(prevId=0, filter=info)
        answer = query_caching.directives(
            namespace, ROOT, request, CacheStatistics(), now_ms=10, page=9
        )
        assert all(entry.stats.hasExpired for entry in answer.elements)
        return [entry.info.id for entry in answer.elements]

    assert found() == [1, 2, 3]
    assert found(path="/a") == [1, 2]
    assert found(path="/a", pool="q") == [2]
    assert found(id=3, pool="q") == []
    with pytest.raises(InvalidRequest, match="Filtering by replication is unsupported"):
        found(replication=1)
