"""The pages that the kernel may store."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from hdfsd.tools.mount.cached_pages import CachedPages

OFFSETS = st.sampled_from([0, 1, 4095, 4096, 5000, 8192])


def store_all(pages: CachedPages, file: bytes) -> None:
    pages.require_current(0, 1 << 15, lambda at, size: file[at : at + size])


@given(st.lists(st.tuples(OFFSETS, OFFSETS), max_size=10))
def test_own_changes_and_foreign_appends_are_no_conflict(steps: list[tuple[int, int]]) -> None:
    pages, file = CachedPages(0), b""
    for number, (offset, size) in enumerate(steps, 1):
        before, data = file[:offset].ljust(offset, b"\0"), bytes([number]) * size
        if data:
            pages.note(offset, data)
        else:
            pages.truncate(offset)
        file = before + data + file[offset + size :] if data else before
        store_all(pages, file + b"appended")


@pytest.mark.parametrize("now", [b"", b"new", b"newer"])
def test_other_bytes_are_a_conflict(now: bytes) -> None:
    pages = CachedPages(0)
    pages.note(0, b"old")
    with pytest.raises(OSError, match="has rewritten"):
        store_all(pages, now)
