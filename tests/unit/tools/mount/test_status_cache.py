"""A mount's cache of statuses."""

from __future__ import annotations

from hdfsd.client.fs.filesystem_types import FileStatus
from hdfsd.tools.mount.status_cache import ENTRIES_MAX, SCAN_MISSES, StatusCache

FILE = FileStatus("/f", False, 10, 0o644, "u", "g", 0, 0, 3, 512, False, "")


def test_a_status_serves_one_user_for_its_lifetime() -> None:
    cache = StatusCache(1.0)
    cache.put("alice", FILE, 10.0)
    assert cache.get("alice", "/f", 10.9) == FILE
    assert cache.get("alice", "/f", 11.0) is None
    assert cache.get("bob", "/f", 10.0) is None


def test_the_cache_is_bounded() -> None:
    cache = StatusCache(1.0)
    for user in range(ENTRIES_MAX + 1):
        cache.put(user, FILE, 0.0)
    assert (cache.get(0, "/f", 0.0), cache.get(ENTRIES_MAX, "/f", 0.0)) == (None, FILE)


def test_only_misses_in_the_order_of_a_listing_are_a_scan() -> None:
    def listings(lifetime_s: float, names: list[str]) -> list[str]:
        cache = StatusCache(lifetime_s)
        return [name for name in names if cache.note_miss("alice", "/d", name)]

    names = [f"{number:02}" for number in range(2 * SCAN_MISSES)]
    assert listings(1.0, names) == [names[SCAN_MISSES - 1], names[-1]]
    assert listings(1.0, names[::-1]) == listings(1.0, ["f"] * 100) == listings(0.0, names) == []
