from __future__ import annotations

from hdfsd.journal.editlog.ops import CacheDirective
from hdfsd.namenode.namespace.query.cache_statistics import CacheStatistics, CacheUse


def directive(number: int, pool: str, replication: int = 1) -> CacheDirective:
    return CacheDirective(number, f"/{number}", replication, pool, 0)


def test_changes_between_scans_count_at_once() -> None:
    statistics, first = CacheStatistics(), directive(1, "p", 2)
    statistics.replace(None, first, 10)
    assert statistics.of_directive(1).bytes_needed == 20
    assert statistics.of_pool("p").bytes_needed == 20
    statistics.replace(first, directive(1, "q"), 10)
    assert [statistics.of_pool(name).bytes_needed for name in "pq"] == [0, 10]
    statistics.replace(directive(1, "q"), None)
    assert statistics.of_pool("q") == CacheUse()


def test_a_directive_that_a_scan_missed_keeps_what_it_needs() -> None:
    statistics = CacheStatistics()
    directives = {number: directive(number, "p") for number in (1, 2)}
    statistics.replace(None, directives[2], 7)
    statistics.scanned({1: CacheUse(5, 5, 1, 1), 9: CacheUse(100)}, directives)
    assert statistics.of_pool("p") == CacheUse(12, 5, 1, 1)
    assert statistics.of_directive(9) == CacheUse()


def test_a_removed_pool_needs_nothing() -> None:
    statistics = CacheStatistics()
    statistics.replace(None, directive(1, "p"), 7)
    statistics.forget_pool("p")
    assert statistics.of_pool("p") == CacheUse()
