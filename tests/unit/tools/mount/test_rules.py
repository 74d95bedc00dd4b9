"""These tests check how a mount carries out changes, and which ones it refuses."""

from __future__ import annotations

import errno
from collections.abc import Callable
from dataclasses import replace

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from hdfsd.client.fs.filesystem_types import FileStatus
from hdfsd.tools.mount import rules
from hdfsd.tools.mount.rules import PAGE_BYTES, Facts, Way

FILE = FileStatus("/f", False, 10, 0o644, "u", "g", 0, 0, 3, 512, False, "")
SMALL = st.integers(0, 8)
FACTS = st.builds(Facts, SMALL, SMALL, st.booleans(), st.none() | SMALL, st.just(False))


def outcome(rule: Callable[..., Way | None], *arguments: object, **named: object) -> object:
    try:
        return rule(*arguments, **named)
    except OSError as error:
        return error.errno


@settings(max_examples=300)
@given(FACTS, SMALL, st.integers(1, 8))
def test_a_write_erases_no_byte_of_another_client(file: Facts, start: int, size: int) -> None:
    erased = set(range(start, start + size)) & set(range(file.length))
    foreign = () if file.foreign_from is None else range(file.foreign_from, file.length)
    way = outcome(rules.way_to_write, file, start, size)
    if erased.intersection(foreign):
        assert way == errno.ESTALE
    elif erased:
        fits = file.has_copy or file.length <= file.rewrite_bytes_max
        assert way == (Way.REWRITE if fits else errno.EOPNOTSUPP)
    else:
        assert way is Way.APPEND or (way is Way.REWRITE and file.has_copy)


@given(st.integers(1, 1 << 33), st.integers(0, 1 << 33), st.integers(1, 256))
def test_the_pages_of_a_mapping_are_never_too_large(length: int, at: int, pages: int) -> None:
    start = at % length // PAGE_BYTES * PAGE_BYTES
    size = min(pages * PAGE_BYTES, length - start)
    assert rules.way_to_write(Facts(length, 1, may_be_mapped=True), start, size) is Way.REWRITE


@pytest.mark.parametrize(
    ("file", "status", "length", "expected"),
    [
        (Facts(10, 4), FILE, 5, Way.TRUNCATE),
        (Facts(10, 4), FILE, 11, Way.APPEND),
        (Facts(10, 4), FILE, 1 << 31, errno.EFBIG),
        (Facts(10, 4, has_copy=True), FILE, 5, Way.REWRITE),
        (Facts(10, 4), replace(FILE, is_encrypted=True), 4, Way.REWRITE),
        (Facts(10, 4), replace(FILE, erasure_coding="XOR"), 5, errno.EOPNOTSUPP),
        (Facts(10, 4, foreign_from=5), FILE, 5, errno.ESTALE),
        (Facts(10, 4, foreign_from=5), FILE, 4, Way.TRUNCATE),
        (Facts(10, 4, foreign_from=0), FILE, 0, Way.TRUNCATE),
    ],
)
def test_truncations(file: Facts, status: FileStatus, length: int, expected: object) -> None:
    assert outcome(rules.way_to_truncate, file, status, length) == expected


def test_an_append_has_one_of_the_known_ends() -> None:
    found = [outcome(rules.require_append, Facts(10, 4), offset, 7) for offset in (7, 10, 0)]
    assert found == [None, None, errno.EOPNOTSUPP]


def test_which_files_can_be_mapped() -> None:
    cases = (0, 0), (1 << 30, 1), (1 << 31, 1), (1 << 31, 1 << 31)
    assert [rules.may_map(*case) for case in cases] == [False, True, False, True]


@pytest.mark.parametrize("field", ["file_id", "length", "modified_ms", "mode"])
def test_only_a_change_of_content_stops_a_rewrite(field: str) -> None:
    found = outcome(rules.require_unchanged, FILE, replace(FILE, **{field: 1}))
    assert found == (None if field == "mode" else errno.ESTALE)


def test_rmdir_deletes_no_file() -> None:
    assert outcome(rules.require_kind, FILE, is_directory=True) == errno.ENOTDIR


def test_snapshots_and_raw_bytes_are_not_found_by_id() -> None:
    paths = "/a.snapshot/f", "/a/.snapshot/s/f", "/.reserved/raw/f"
    assert list(map(rules.has_own_id, paths)) == [True, False, False]


def test_a_status_of_a_growing_file_lies_between_an_earlier_and_a_later_one() -> None:
    middle, last = (replace(FILE, length=10 + step, modified_ms=step) for step in (1, 2))
    assert rules.lies_between(FILE, middle, last)
    assert rules.lies_between(FILE, last, last)
    assert not rules.lies_between(FILE, last, middle)
    assert not rules.lies_between(FILE, middle, FILE)
    assert not rules.lies_between(FILE, replace(middle, owner="other"), last)
    assert not rules.lies_between(FILE, middle, replace(last, file_id=7))
