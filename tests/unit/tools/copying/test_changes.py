"""The translation of a NameNode's report into the paths of the later state."""

from __future__ import annotations

from hdfsd.client.snapshot_diff import Difference
from hdfsd.tools.copying.changes import Changes

CHANGES = Changes.of(
    [
        Difference("M", b""),
        Difference("R", b"a", b"b"),
        Difference("+", b"a"),
        Difference("+", b"a/new"),
        Difference("-", b"a/old"),
        Difference("R", b"a/inner", b"a/moved"),
        Difference("M", b"a/inner/file"),
        Difference("M", b"ab"),
    ]
)


def test_entries_follow_the_innermost_rename() -> None:
    assert CHANGES.created == {"a", "b/new"}
    assert CHANGES.modified == {"", "a/moved/file", "ab"}
    assert CHANGES.deleted == {"a/old"}


def test_reversed_changes_have_the_earlier_paths() -> None:
    back = CHANGES.reversed()
    assert back.moves == {"b": "a", "a/moved": "a/inner"}
    assert (back.created, back.deleted) == ({"a/old"}, {"a", "b/new"})
    assert back.modified == {"", "a/inner/file", "ab"}
    assert back.reversed() == CHANGES


def test_an_empty_report_is_no_change() -> None:
    assert not Changes.of([])
    assert list(Changes.of([Difference("M", b"")]).lines()) == ["modified ."]
