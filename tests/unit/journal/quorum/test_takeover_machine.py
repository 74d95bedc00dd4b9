"""The decisions of a takeover, for answers that are hard to arrange with running JournalNodes."""

from __future__ import annotations

from typing import Any

import pytest

from hdfsd.base.errors import QuorumLost
from hdfsd.base.ids import Epoch, TxId
from hdfsd.journal.contact.tally import Progress, Tally
from hdfsd.journal.history.lineage import Lineage, Proposal, Timeline, with_lineage
from hdfsd.journal.quorum.takeover_machine import Step, Takeover
from hdfsd.journal.rules.failures import Refused, ShortRecovery, Stalled
from hdfsd.journal.rules.members import OUTDATED
from hdfsd.journal.rules.voters import Voters
from hdfsd.protocol.wire.messages import qjournal


def votes_of(journals: str, answer: object) -> Tally[Any]:
    votes: Tally[Any] = Tally(list("abc"))
    for journal in journals:
        votes.answer(journal, answer)
    return votes


def promises(journals: str, newest: int = 4) -> Tally[Any]:
    return votes_of(journals, qjournal.NewEpochResponseProto(lastSegmentTxId=newest or None))


def copies(journals: str, last: int = 0) -> Tally[Any]:
    state = {"startTxId": 4, "endTxId": last, "isInProgress": True} if last else None
    return votes_of(journals, qjournal.PrepareRecoveryResponseProto(segmentState=state))


def ask(machine: Takeover) -> Takeover:
    machine.on_states(dict.fromkeys("ab", machine.epoch), Epoch(0))
    return machine


def get_epoch(machine: Takeover, journals: str, newest: int = 4) -> Takeover:
    ask(machine).on_promises(promises(journals, newest), token=7, now_ms=0)
    machine.on_members_stored(Voters(["abc"]))
    return machine


def test_a_witness_can_end_the_quorum_of_the_promises() -> None:
    votes: Tally[Any] = Tally(list("abcde"), groups=["abc", "cde"])
    one, other = (Lineage((Timeline(1, token, 1),)) for token in (1, 2))
    for journal, lineage in zip("acde", (one, Lineage(), Lineage(), other), strict=True):
        assert votes.is_won_without(()) == (journal == "e")
        votes.answer(journal, qjournal.NewEpochResponseProto(), lineage=lineage)
    with pytest.raises(QuorumLost, match="another history"):
        ask(Takeover()).on_promises(votes, token=7, now_ms=0)


def test_an_empty_quorum_does_not_refute_a_seen_transaction() -> None:
    assert ask(Takeover(reached_txid=1)).needs_witnesses(promises("ab", 0), set())
    assert not ask(Takeover(reached_txid=1)).needs_witnesses(promises("ab"), set())
    assert not ask(Takeover()).needs_witnesses(promises("ab", 0), set("c"))
    with pytest.raises(ShortRecovery, match="c: it takes no part"):
        get_epoch(Takeover(reached_txid=1), "ab", 0)
    assert get_epoch(Takeover(reached_txid=1), "abc", 0).step is Step.CONFIRM


@pytest.mark.parametrize("reached", [3, 4])
def test_a_quorum_without_the_segment_does_not_refute_it_either(reached: int) -> None:
    machine = get_epoch(Takeover(reached_txid=reached), "abc")
    assert machine.needs_witnesses(copies("ab"), set()) == (reached == 4)
    machine.on_copies(copies("ab"), "")
    if reached == 4:
        with pytest.raises(ShortRecovery, match="end at transaction 3"):
            machine.on_end_found(TxId(0))
    else:
        machine.on_end_found(TxId(0))
        assert (machine.step, machine.last_txid) == (Step.CONFIRM, 3)


@pytest.mark.parametrize("second", ["ab", "abc"])
def test_a_short_recovery_needs_the_newest_segment_of_every_journal(second: str) -> None:
    machine = get_epoch(Takeover(reached_txid=9), "ab")
    with pytest.raises(Stalled) as stalled:
        machine.on_copies(copies("abc", 5), "")
    machine.on_failure(stalled.value, has_time=False)
    assert machine.needs_witnesses(promises("ab"), set())
    get_epoch(machine, second)
    if second == "ab":
        with pytest.raises(ShortRecovery):
            machine.on_copies(copies("abc", 5), "")
    else:
        machine.on_copies(copies("abc", 5), "")
        assert (machine.step, machine.epoch, machine.last_txid) == (Step.ACCEPT, 2, 5)


def test_the_lineage_records_the_chosen_copy_and_its_origin() -> None:
    machine, votes = Takeover(), promises("a")
    known, origin = Lineage((Timeline(1, 1, 1), Timeline(2, 2))), Proposal(2, 4, 5, 1)
    machine.on_states({"a": Epoch(2)}, Epoch(0))
    votes.answer("b", qjournal.NewEpochResponseProto(), lineage=known)
    machine.on_promises(votes, token=7, now_ms=0)
    machine.on_members_stored(Voters(["abc"]))
    answer = with_lineage(copies("c", 5).answers["c"], known.with_proposals([origin]))
    answer.acceptedInEpoch = 2
    machine.on_copies(votes_of("bc", answer), "")
    assert machine.lineage.proposals == (origin, Proposal(3, 4, 5, 2))


def test_a_replaced_writer_does_not_wait_for_another_quorum() -> None:
    machine = Takeover(successor_of=Epoch(3))
    with pytest.raises(QuorumLost, match="another writer") as lost:
        machine.on_states({"a": Epoch(3), "b": Epoch(4)}, Epoch(0))
    with pytest.raises(QuorumLost):
        machine.on_failure(lost.value, has_time=True)


@pytest.mark.parametrize(("promised", "words"), [(4, "may have taken over"), (5, "took over")])
def test_a_stalled_proposal_is_not_blamed_on_another_writer(promised: int, words: str) -> None:
    machine = Takeover(successor_of=Epoch(3))
    machine.on_states(dict.fromkeys("ab", Epoch(3)), Epoch(0))
    machine.on_failure(Stalled("newEpoch(4)", {}), has_time=True)
    with pytest.raises(QuorumLost, match=f"another writer {words} after epoch 3"):
        machine.on_states({"a": Epoch(4), "b": Epoch(promised)}, Epoch(0))


def test_only_a_new_writer_follows_changed_members_and_not_for_ever() -> None:
    outdated, machine = QuorumLost("newEpoch", {"a": Refused(OUTDATED)}), Takeover()
    for _ in range(7):
        ask(machine).on_failure(outdated, has_time=False)
    assert machine.stall_ms == 128_000
    for last in machine, Takeover(successor_of=Epoch(1)):
        with pytest.raises(QuorumLost):
            ask(last).on_failure(outdated, has_time=True)


@pytest.mark.parametrize(
    ("served", "alive", "usable"),
    [("a", "abc", "a"), ("a", "bc", "bc"), ("a", "b", "a"), ("", "abc", "bc")],
)
def test_a_source_is_replaced_if_it_is_silent(served: str, alive: str, usable: str) -> None:
    machine = get_epoch(Takeover(), "ab")
    machine.on_copies(copies("ab", 5), "")
    assert machine.usable_in_new_epoch(Progress(set(served), {}, set(alive))) == set(usable)


@pytest.mark.parametrize("last", [5, 6])
def test_a_timeline_begins_once_a_quorum_has_accepted_the_copy(last: int) -> None:
    machine = get_epoch(Takeover(), "ab")
    machine.on_copies(copies("ab", last), "")
    assert machine.lineage.timelines == (Timeline(1, 7, 0),)
    machine.on_accepted()
    assert machine.lineage.timelines == (Timeline(1, 7, last + 1),)


@pytest.mark.parametrize(("failed", "named"), [("a", "abc"), ("ab", "ab")])
def test_silent_journals_are_blamed_only_if_they_could_have_helped(failed: str, named: str) -> None:
    votes = copies("")
    for journal in failed:
        votes.fail(journal, "damaged")
    with pytest.raises(QuorumLost) as lost:
        get_epoch(Takeover(), "ab").on_copies(votes, "silent")
    assert "".join(lost.value.reasons) == named
