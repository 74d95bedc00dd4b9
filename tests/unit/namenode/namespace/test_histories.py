"""The names of histories, and the edits that carry them."""

from __future__ import annotations

from typing import Any

import pytest

from hdfsd.journal.editlog import codec, ops
from hdfsd.namenode.history import histories
from hdfsd.namenode.history.histories import Fork, History, Mark, OtherHistory, history_of

FIRST, SECOND = Fork(10, "aa"), Fork(30, "bb", era=2)


def test_a_namespace_that_never_went_back_writes_no_mark(world: Any) -> None:
    assert not history_of(world.ns)
    assert histories.ops_to_repeat(history_of(world.ns)) == []


def test_marks_survive_the_edit_log_and_repeating_one_changes_nothing(world: Any) -> None:
    parent, child = History(FIRST), History(FIRST, SECOND)
    world.apply([histories.op_to_originate(FIRST), histories.op_to_branch(parent, SECOND)])
    assert history_of(world.ns) == child
    before = world.dump()
    edits = [world.applied[-1], *histories.ops_to_repeat(child)]
    frames = b"".join(codec.encode(op, txid) for txid, op in enumerate(edits, 1))
    marks = [histories.mark_in(op) for op, _ in codec.iter_ops(frames, -67, 0)]
    assert marks == [Mark(parent, child), Mark(child, child)]
    world.apply(edits[1:])
    assert world.dump() == before


def test_a_real_token_of_that_owner_is_no_mark() -> None:
    (op,) = histories.ops_to_repeat(History(FIRST))
    assert isinstance(op, ops.CancelDelegationTokenOp)
    real = op.token._replace(issue_date=1, renewer="any-text")
    assert histories.mark_in(ops.CancelDelegationTokenOp(real)) is None


def test_only_the_parent_may_follow_a_branch(world: Any) -> None:
    histories.require_fit(world.ns, histories.op_to_branch(History(), FIRST), 10)
    later = histories.op_to_branch(History(None, FIRST), SECOND)
    for op in (later, *histories.ops_to_repeat(History(None, FIRST))):
        with pytest.raises(OtherHistory, match="continues history aa, which began at"):
            histories.require_fit(world.ns, op, 30)


def test_a_recovered_namespace_applies_only_the_segment_that_was_open(world: Any) -> None:
    world.apply([histories.op_to_originate(SECOND)])
    (former,) = histories.ops_to_repeat(History(None, FIRST))
    histories.require_fit(world.ns, former, 31)
    with pytest.raises(OtherHistory):
        histories.require_fit(world.ns, former, 40)
    (rival,) = histories.ops_to_repeat(History(Fork(30, "cc")))
    with pytest.raises(OtherHistory):
        histories.require_fit(world.ns, rival, 31)


def test_a_history_may_follow_only_an_earlier_fork() -> None:
    early, late = History(None, FIRST), History(None, SECOND)
    assert late.may_follow(early)
    assert late.may_follow(History())
    assert not early.may_follow(late)
    assert not History().may_follow(early)
    assert not History(None, Fork(10, "cc")).may_follow(early)
