"""The states of a membership, its form on the wire, and the journals that may be formatted."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import IllegalArgument
from hdfsd.base.ids import Address, Epoch, StorageInfo
from hdfsd.journal.rules import members as members
from hdfsd.journal.rules.members import Membership, NodeStatus
from hdfsd.protocol.wire.attachments import details_in
from hdfsd.protocol.wire.messages import qjournal

A, B, C, D = (Address(name, 1) for name in "abcd")
COPYING = Membership((A, B, C)).in_epoch(Epoch(2)).begun((A, B, D))
STORAGE = StorageInfo(-67, 7, 0, "c")


def test_only_a_joint_change_ends_with_other_members() -> None:
    assert COPYING.voters == COPYING.ended().members == (A, B, C)
    assert COPYING.joint().quorums == ((A, B, C), (A, B, D))
    assert COPYING.joint().ended() == Membership((A, B, D), version=3, epoch=2)


def test_a_later_epoch_outranks_a_higher_version() -> None:
    later = COPYING.in_epoch(Epoch(3))
    assert members.newest(COPYING.joint(), None, later) == later


def test_only_a_stored_record_is_sent() -> None:
    kind = qjournal.HeartbeatResponseProto
    sent = kind.FromString(members.attach(kind(), COPYING, {"name": "a:1"}).SerializeToString())
    assert (members.record_in(sent), details_in(sent)) == (COPYING, {"name": "a:1"})
    assert members.attach(kind(), Membership((A,))).SerializeToString() == b""


def test_the_bytes_of_the_own_fields() -> None:
    message = members.with_identity(qjournal.IsFormattedResponseProto(isFormatted=True), "ab")
    members.attach(members.attach(message, None, {}), None, {"a": 1})
    assert message.SerializeToString() == b'\x08\x01\xda>\x02ab\xd2>\x02{}\xd2>\x08{"a": 1}'
    assert (members.identity_in(message), details_in(message)) == ("ab", {})


@pytest.mark.parametrize("wrong", [{"members": []}, {"members": [1]}, {"epoch": "1"}])
def test_an_invalid_record_is_refused(wrong: dict[str, object]) -> None:
    with pytest.raises(IllegalArgument):
        Membership.from_json(COPYING.as_json() | wrong)


def test_only_empty_and_retired_journals_may_join() -> None:
    ours = members.namespace_of(STORAGE)
    for status in (NodeStatus(), NodeStatus(name="d:1", namespace=ours)):
        assert members.join_refusal(status, COPYING, STORAGE) == ""
    for status, reason in (
        (NodeStatus(name="d:1", namespace="8 of cluster c"), "belongs to namespace 8"),
        (NodeStatus(name="a:1", namespace=ours), "is the member a:1"),
        (NodeStatus(namespace=ours), "not empty"),
        (NodeStatus(has_edits=True), "not empty"),
    ):
        assert reason in members.join_refusal(status, COPYING, STORAGE)
