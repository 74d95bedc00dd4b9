"""States of a writer: every cell of the transition table, and the order of acknowledged batches."""

from __future__ import annotations

import itertools

import pytest

from hdfsd.base.errors import InvariantBroken
from hdfsd.base.ids import Epoch, TxId
from hdfsd.journal.rules.writer_state import (
    TRANSITIONS,
    Phase,
    WriterState,
    WriterStep,
    next_epoch,
    segment_to_recover,
)


def in_segment() -> WriterState[str]:
    state: WriterState[str] = WriterState()
    state.begin_recovery()
    state.recovered(Epoch(3), TxId(10))
    state.start(TxId(11))
    return state


def take(state: WriterState[str], step: WriterStep) -> None:
    match step:
        case WriterStep.RECOVER:
            state.begin_recovery()
        case WriterStep.RECOVERED:
            state.recovered(Epoch(1), TxId(0))
        case WriterStep.START:
            state.start(TxId(11))
        case WriterStep.WRITE:
            state.batch(TxId(11), 1, "a")
        case WriterStep.FINALIZE:
            state.finalize(TxId(11), TxId(10))
        case WriterStep.LOSE:
            state.lose()


@pytest.mark.parametrize(("phase", "step"), list(itertools.product(Phase, WriterStep)))
def test_every_cell(phase: Phase, step: WriterStep) -> None:
    state = in_segment()
    state.phase = phase
    target = TRANSITIONS.get((phase, step))
    if target is None:
        with pytest.raises(InvariantBroken, match="Q4"):
            take(state, step)
        assert state.phase is phase
    else:
        take(state, step)
        assert state.phase is target


def test_batches_are_released_in_order_when_a_majority_has_them() -> None:
    state = in_segment()
    for first, waiter in ((11, "a"), (13, "b"), (15, "c")):
        state.batch(TxId(first), 2, waiter)
    assert state.commit(TxId(11)) == []
    assert state.commit(TxId(14)) == ["a", "b"]
    assert (state.committed, state.next_txid) == (14, 17)
    assert state.commit(TxId(13)) == []
    assert state.oldest is state.newest
    assert state.commit(TxId(16)) == ["c"]
    assert state.oldest is None
    state.finalize(TxId(11), TxId(16))
    state.start(TxId(17))


def test_a_gap_between_batches_is_refused() -> None:
    state = in_segment()
    for first, count in ((12, 1), (10, 1), (11, 0), (11, -1)):
        with pytest.raises(InvariantBroken, match="Q4"):
            state.batch(TxId(first), count, "a")


def test_nothing_is_finalized_while_batches_wait() -> None:
    state = in_segment()
    state.batch(TxId(11), 2, "a")
    with pytest.raises(InvariantBroken, match="wait"):
        state.finalize(TxId(11), TxId(12))
    state.commit(TxId(12))
    with pytest.raises(InvariantBroken, match="Q4"):
        state.finalize(TxId(11), TxId(13))
    assert "in a segment, epoch 3, segment 11, next 13, committed 12, 0 waiting" in state.describe()


def test_a_segment_never_starts_below_what_is_committed() -> None:
    state: WriterState[str] = WriterState()
    state.begin_recovery()
    state.recovered(Epoch(3), TxId(10))
    with pytest.raises(InvariantBroken, match="Q4"):
        state.start(TxId(10))


def test_a_loss_notifies_every_waiter_once() -> None:
    state = in_segment()
    state.batch(TxId(11), 2, "a")
    state.batch(TxId(13), 1, "b")
    assert state.lose() == ["a", "b"]
    assert state.lose() == []


def test_epochs_and_segments() -> None:
    assert next_epoch([Epoch(2), Epoch(7), Epoch(0)]) == 8
    assert segment_to_recover([None, TxId(5), TxId(9), None]) == 9
    assert segment_to_recover([None, None]) is None


@pytest.mark.parametrize("last", [300, 301])
def test_a_writer_continues_after_the_recovered_end(last: int) -> None:
    state: WriterState[str] = WriterState()
    assert state.describe() == "new, epoch 0, segment 0, next 0, committed 0, 0 waiting"
    state.begin_recovery()
    state.recovered(Epoch(3), TxId(last))
    assert f"next {last + 1}, committed {last}," in state.describe()
    with pytest.raises(InvariantBroken, match="Q4"):
        state.start(TxId(last - 1))
    state.start(TxId(last + 1))
    for more, waiter in enumerate("abc", 1):
        state.batch(TxId(last + more), 1, waiter)
    assert (state.oldest.waiter, state.newest.waiter) == ("a", "c")
    state.commit(TxId(last + 3))
    with pytest.raises(InvariantBroken, match="Q4"):
        state.finalize(TxId(last + 1), TxId(last + 2))
