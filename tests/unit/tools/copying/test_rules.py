"""Where sources land, and what `-update` does with an existing file."""

from __future__ import annotations

import re
from dataclasses import replace

import pytest

from hdfsd.client.fs.filesystem_types import FileStatus
from hdfsd.tools.copying.rules import Action, Kept, Rules, attributes_to_set

FILE = FileStatus("/f", False, 10, 0o644, "u", "g", 0, 0, 3, 512, False, "", file_id=1)
DIRECTORY = replace(FILE, is_directory=True)


@pytest.mark.parametrize(
    ("update", "source", "target", "is_alone", "keeps_name"),
    [
        (False, DIRECTORY, None, True, False),
        (False, DIRECTORY, None, False, True),
        (False, DIRECTORY, DIRECTORY, True, True),
        (False, replace(DIRECTORY, path="/"), DIRECTORY, True, False),
        (True, DIRECTORY, DIRECTORY, False, False),
        (True, FILE, DIRECTORY, True, True),
        (False, FILE, FILE, True, False),
    ],
)
def test_where_a_source_lands(
    update: bool, source: FileStatus, target: FileStatus | None, is_alone: bool, keeps_name: bool
) -> None:
    assert Rules(update=update).keeps_name(source, target, is_alone=is_alone) is keeps_name


@pytest.mark.parametrize(
    ("rules", "target", "action"),
    [
        (Rules(), replace(FILE, block_size=1024), Action.SKIP),
        (Rules(kept=frozenset(Kept)), replace(FILE, block_size=1024), Action.SKIP),
        (Rules(update=True, kept=frozenset(Kept)), replace(FILE, block_size=1024), Action.COPY),
        (Rules(), replace(FILE, length=5), Action.COPY),
        (Rules(append=True), replace(FILE, length=5), Action.APPEND),
        (Rules(append=True), replace(FILE, length=11), Action.COPY),
        (Rules(append=True), replace(FILE, length=5, erasure_coding="XOR-2-1-1024k"), Action.COPY),
    ],
)
def test_what_happens_to_a_matching_target(
    rules: Rules, target: FileStatus, action: Action
) -> None:
    assert rules.action_if_equal(FILE, target) is action


def test_a_filter_must_match_the_whole_uri() -> None:
    rules = Rules(filters=(re.compile(r".*\.tmp"),))
    assert rules.excludes("hdfs://a/b.tmp")
    assert not rules.excludes("hdfs://a/b.tmp2")


def test_only_attributes_that_may_differ_are_set() -> None:
    every, other = frozenset(Kept), replace(FILE, mode=0o600, replication=1, has_acl=True)
    assert attributes_to_set(every, FILE, FILE) == set()
    assert attributes_to_set(every, FILE, other) == {Kept.MODE, Kept.REPLICATION, Kept.ACL}
    assert attributes_to_set(every, DIRECTORY, None) == set(map(Kept, "tugp"))
    assert attributes_to_set(frozenset({Kept.ACL}), FILE, None) == {Kept.MODE}
