"""A journal changes its era only by a way back in time, and a quorum has one era (Q8)."""

from __future__ import annotations

import pytest

from hdfsd.base.ids import Epoch, NodeId, next_era
from hdfsd.journal.contact.tally import Tally, VoteResult
from hdfsd.journal.history import eras
from hdfsd.journal.history.restore_point import RESTORED_EPOCH
from hdfsd.journal.rules.members import attach
from hdfsd.journal.rules.writer_state import MOVED_EPOCH
from hdfsd.protocol.wire.messages import qjournal

A, B, C = map(NodeId, "abc")


def epoch(era: int, number: int) -> Epoch:
    return Epoch((era << 32) + number)


@pytest.mark.parametrize(
    ("promised", "higher", "by_proposal", "by_other_request"),
    [
        (epoch(0, 7), epoch(0, 9), True, True),
        (epoch(0, 7), epoch(1, 1), True, False),
        (epoch(0, 7), epoch(1, 2), False, False),
        (epoch(0, 7), epoch(2, 1), False, False),
        (epoch(0, 7), MOVED_EPOCH, True, True),
        (epoch(0, 2**32 - 1), epoch(1, 0), True, True),
        (Epoch(0), epoch(9, 4), True, True),
        (next_era(Epoch(7)), epoch(1, 4), True, True),
        (RESTORED_EPOCH, Epoch(RESTORED_EPOCH + 1), True, True),
        (RESTORED_EPOCH, epoch(900, 1), False, False),
    ],
)
def test_which_epochs_a_journal_accepts(
    promised: Epoch, higher: Epoch, by_proposal: bool, by_other_request: bool
) -> None:
    assert eras.may_promise(promised, higher, qjournal.NewEpochRequestProto()) == by_proposal
    assert eras.may_promise(promised, higher) == by_other_request


def test_a_jump_moves_only_the_journals_of_the_named_era() -> None:
    proposal = attach(
        qjournal.NewEpochRequestProto(), None, {eras.ERA: eras.era_at(RESTORED_EPOCH)}
    )
    first = eras.first_epoch(RESTORED_EPOCH, eras.SKIPPED_ERAS_MAX)
    assert first < 2**53
    assert eras.may_promise(RESTORED_EPOCH, first, proposal)
    assert not eras.may_promise(Epoch(RESTORED_EPOCH + 5), first, proposal)


def test_a_second_salvage_announces_the_same_era() -> None:
    assert next_era(next_era(Epoch(7))) == epoch(1, 0)
    assert eras.first_epoch(MOVED_EPOCH) == MOVED_EPOCH


@pytest.mark.parametrize("old_era", [0, 5])
def test_a_quorum_waits_for_two_journals_of_one_era(old_era: int) -> None:
    votes: Tally[str] = Tally([A, B, C])
    votes.answer(A, "old", old_era)
    votes.answer(B, "new", 1)
    assert votes.verdict is VoteResult.PENDING
    votes.answer(C, "new", 1)
    assert votes.verdict is VoteResult.WON
    assert (votes.answers, votes.reasons("")) == ({B: "new", C: "new"}, {A: eras.OTHER_ERA})


def test_two_eras_and_a_failure_lose_the_vote() -> None:
    votes: Tally[str] = Tally([A, B, C])
    votes.answer(A, "old", 0)
    votes.answer(B, "new", 1)
    votes.fail(C, "down")
    assert votes.verdict is VoteResult.LOST


def test_the_first_epoch_of_an_era_follows_its_announcement() -> None:
    promises = [0, 1, 2, epoch(3, -1), epoch(3, 0), epoch(3, 1), MOVED_EPOCH, MOVED_EPOCH + 1]
    assert list(map(eras.era_at, promises)) == [None, 0, 0, 2, 2, 3, None, None]
    for skipped in range(4):
        assert eras.first_epoch(epoch(2, 7), skipped) == epoch(3 + skipped, 1)


def test_a_proposal_must_end_the_era_that_the_journal_is_in() -> None:
    for era in range(299, 302):
        proposal = attach(qjournal.NewEpochRequestProto(), None, {eras.ERA: era})
        assert eras.may_promise(epoch(300, 7), epoch(900, 1), proposal) == (era == 300)
