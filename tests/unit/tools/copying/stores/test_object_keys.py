"""Keys as a tree, and the sizes of parts."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from hdfsd.base.errors import HdfsdError
from hdfsd.tools.copying.stores.object_keys import ancestors, key_problem, listing_of, part_bytes


@pytest.mark.parametrize("key", ["", "/a", "a//b", "a//", "a/./b", "../", "\udcff", "ü" * 513])
def test_keys_that_are_no_paths(key: str) -> None:
    assert key_problem(key)


@pytest.mark.parametrize("key", ["a/", "a?versionId=1", "[a]*/...", " ", "ü" * 512])
def test_keys_that_are_paths(key: str) -> None:
    assert key_problem(key) is None


def test_each_listed_key_is_an_entry_or_a_stray() -> None:
    sizes = {"d/": 0, "d/file": 0, "d/both": 1, "d/..": 1}
    listing = listing_of("d", sizes, ["d//", "d/both/", "d/sub/"])
    assert (listing.files, listing.directories) == (["d/file"], ["d/both", "d/sub"])
    assert sorted(listing.strays) == ["d/..", "d//", "d/both"]
    assert list(listing_of("d", {"d/": 1}, []).strays) == ["d/"]
    assert list(listing_of("", {}, ["/"]).strays) == ["/"]


def test_ancestors() -> None:
    assert ancestors("a/b/c") == ancestors("a/b/") == ["a", "a/b"]


@given(st.integers(0, 50_000 << 30))
def test_parts_stay_within_the_limits_of_s3(length: int) -> None:
    size = part_bytes(length, 50 << 20)
    assert 50 << 20 <= size <= 5 << 30
    assert size * 10_000 >= length


def test_an_object_beyond_all_parts_is_refused() -> None:
    with pytest.raises(HdfsdError, match="can't store"):
        part_bytes((50_000 << 30) + 1, 50 << 20)
