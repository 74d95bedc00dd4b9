"""The members whose segments count for a change, and those that prevent it (M5)."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from hdfsd.base.errors import IOFault
from hdfsd.base.ids import Address
from hdfsd.journal.quorum.member_plan import Surveyed, check_fit, check_named, history, target_of
from hdfsd.journal.rules.members import Membership, NodeStatus, namespace_of
from simulator.journals import INFO
from tests.support.fakes.simulated_quorum import nodes

RECORD = Membership(nodes("123"), nodes("234"))


def survey(digits: str, *spans: tuple[int, int], **status: Any) -> dict[Address, Surveyed]:
    sound = NodeStatus(namespace=namespace_of(INFO.storage), journal_era=1)
    return {
        node: Surveyed(replace(sound, process=node.host, **status), frozenset(spans))
        for node in nodes(digits)
    }


@pytest.mark.parametrize(
    "flaw", [{"namespace": ""}, {"namespace": "other"}, {"is_learning": True}, {"journal_era": 0}]
)
def test_an_unsound_member_may_leave_but_neither_stays_nor_counts(flaw: dict[str, Any]) -> None:
    leaving = survey("1", (1, 9), **flaw)
    check_fit(RECORD, leaving | survey("23"), INFO.storage)
    assert history(RECORD, leaving | survey("23", (1, 5)), INFO.storage) == {(1, 5): [*nodes("23")]}
    assert history(RECORD, leaving | survey("2"), INFO.storage) is None
    with pytest.raises(IOFault, match="jn3"):
        check_fit(RECORD, survey("12") | survey("3", **flaw), INFO.storage)


@pytest.mark.parametrize(
    ("found", "text"),
    [
        (survey("1", is_upgraded=True), "not finalized"),
        (survey("4"), "not empty"),
        *((dict.fromkeys(nodes(pair), *survey("1").values()), "the same") for pair in ("12", "21")),
    ],
)
def test_a_journalnode_prevents_the_change(found: dict[Address, Surveyed], text: str) -> None:
    with pytest.raises(IOFault, match=text):
        check_fit(RECORD, found, INFO.storage)


@pytest.mark.parametrize("first", [1, 4, 5])
def test_overlapping_segments_are_not_copied(first: int) -> None:
    with pytest.raises(IOFault, match=f"copies of txid {first} differ"):
        history(RECORD, survey("1", (1, 5)) | survey("2", (first, 9)), INFO.storage)


@pytest.mark.parametrize("host", ["10.0.0.1", "fd00::1"])
def test_members_need_names(host: str) -> None:
    check_named(RECORD)
    with pytest.raises(IOFault, match="is unknown"):
        check_named(Membership((*nodes("12"), Address(host, 1))))


def test_a_journal_may_grow_to_nine_members() -> None:
    for old, new in [("1", "2"), ("123", "456789")]:
        assert target_of(Membership(nodes(old)), "add", nodes(new)) == nodes(old + new)
    with pytest.raises(IOFault, match="would have 10"):
        target_of(Membership(nodes("123")), "add", nodes("4567890"))


@pytest.mark.parametrize(
    ("command", "named"), [("add", ""), ("add", "66"), ("replace", "1"), ("replace", "162")]
)
def test_a_command_names_each_journalnode_once_and_replaces_in_pairs(
    command: str, named: str
) -> None:
    record = Membership(nodes("1234"))
    assert target_of(record, "remove", nodes("4")) == nodes("123")
    with pytest.raises(IOFault, match="name each JournalNode once"):
        target_of(record, command, nodes(named))


def test_a_diverged_member_is_named_only_if_a_majority_contradicts_it() -> None:
    record, diverged = Membership(nodes("12345"), nodes("345")), survey("5", journal_era=0)
    check_fit(record, survey("12") | diverged, INFO.storage)
    for sound in ("123", "1234"):
        with pytest.raises(IOFault, match="another history"):
            check_fit(record, survey(sound) | diverged, INFO.storage)
