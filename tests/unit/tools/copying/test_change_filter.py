"""Which renames and deletions a copy with filters repeats."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterator

from hdfsd.tools.copying.change_filter import ChangeFilter
from hdfsd.tools.copying.changes import Changes, upwards

RENAME = Changes({"a": "b"}, modified=frozenset({"b/f"}))


class Files:
    def __init__(self, paths: str) -> None:
        self._kinds = {above: above != path for path in paths.split() for above in upwards(path)}

    def is_directory(self, path: str) -> bool | None:
        return self._kinds.get(path)

    def children(self, path: str) -> Iterator[tuple[str, bool]]:
        for child, kind in self._kinds.items():
            if posixpath.dirname(child) == path:
                yield posixpath.basename(child), kind


def plan(pattern: str, source: str, target: str, changes: Changes = RENAME) -> list[str]:
    made = ChangeFilter(lambda p: bool(re.fullmatch(pattern, p)), Files(source), Files(target))
    return list(made.plan(changes).lines())


def test_a_rename_that_changes_no_verdict_is_repeated() -> None:
    assert plan(".*/x", "b/f b/x", "a/f a/x") == list(RENAME.lines())


def test_what_leaves_the_excluded_paths_is_copied() -> None:
    assert plan("a.*", "b/f", "a/own") == ["created b"]
    assert plan("a/x", "b/f b/x", "a/f") == ["created b", "deleted a"]


def test_an_excluded_entry_is_not_moved_out_of_its_protection() -> None:
    assert plan("a/x", "b/f", "a/f a/x") == ["created b", "deleted a/f"]


def test_a_spared_directory_is_filled_instead_of_replaced() -> None:
    changes = Changes({"a": "b"}, deleted=frozenset("b"))
    assert plan(".*/x", "b/f", "a/f b/g", changes) == list(changes.lines())
    assert plan(".*/x", "b/f", "a/f b/g b/x", changes) == ["created b", "deleted a", "deleted b/g"]
