"""Core. The state machine that makes a process the journal's only writer. Enforces Q3, Q6 and Q10.

A quorum first promises to refuse all earlier epochs (P2). The last segment of the former writer is
then made equal on a quorum, and finalized (P3); `quorum.recovery` chooses the copy. A writer that
has lost its quorum reconnects by the same steps, as the successor of its own epoch.

`quorum.takeover` carries out each step, and reports the result to one of the methods `on_...`. If
other JournalNodes could succeed where a step has failed, the takeover begins again (Q7). It needs a
new epoch for that, because one epoch may propose only one copy (Q2).
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Set
from enum import Enum, auto
from typing import Any, NoReturn

from hdfsd.base.errors import QuorumLost
from hdfsd.base.ids import Epoch, NodeId, TxId
from hdfsd.journal.contact.tally import Progress, Tally, VoteResult
from hdfsd.journal.history.lineage import UNKNOWN, Proposal, Timeline, lineage_in
from hdfsd.journal.history.restore_point import RESTORED_EPOCH
from hdfsd.journal.quorum import recovery
from hdfsd.journal.quorum.former_writer import FormerWriter, former_writer
from hdfsd.journal.rules.failures import Refusal, ShortRecovery, Stalled, UnusableSource, refusers
from hdfsd.journal.rules.journal_content import refusal_after_move
from hdfsd.journal.rules.voters import Voters
from hdfsd.journal.rules.writer_state import MOVED_EPOCH, next_epoch, segment_to_recover
from hdfsd.protocol.wire.messages import qjournal

STALL_MS = 1_000
"""How long a writer waits for a silent journal if a new epoch could do without it. The time doubles
with each new epoch, so that a journal that is only slow gets through."""
ATTEMPTS = 8
"""The number of epochs that one takeover may use."""


class Step(Enum):
    ASK = "ask for the promised epochs"
    PAUSE = "wait for a quorum to come back"
    CHECK_RESTORE = "check that all journals were restored alike"
    PROPOSE = "propose the next epoch"
    STORE_MEMBERS = "store the members in that epoch"
    PREPARE = "ask for the copies of the last segment"
    ACCEPT = "make a quorum accept the chosen copy"
    FINALIZE = "make a quorum finalize it"
    NOTIFY = "send it to the journals that lack it, without waiting for them"
    FIND_END = "read the end of the log from the lists of segments"
    CONFIRM = "make a quorum confirm the epoch and store the lineage"
    DONE = "done"
    FAILED = "failed"


class Event(Enum):
    SUCCEEDED = auto()
    RESTORED = auto()
    NO_SEGMENT = auto()
    ALREADY_FINAL = auto()
    NO_QUORUM_YET = auto()
    STALLED = auto()


TRANSITIONS: Mapping[tuple[Step, Event], Step] = {
    (Step.ASK, Event.SUCCEEDED): Step.PROPOSE,
    (Step.ASK, Event.RESTORED): Step.CHECK_RESTORE,
    (Step.ASK, Event.NO_QUORUM_YET): Step.PAUSE,
    (Step.PAUSE, Event.SUCCEEDED): Step.ASK,
    (Step.CHECK_RESTORE, Event.SUCCEEDED): Step.PROPOSE,
    (Step.CHECK_RESTORE, Event.STALLED): Step.ASK,
    (Step.PROPOSE, Event.SUCCEEDED): Step.STORE_MEMBERS,
    (Step.PROPOSE, Event.STALLED): Step.ASK,
    (Step.STORE_MEMBERS, Event.SUCCEEDED): Step.PREPARE,
    (Step.STORE_MEMBERS, Event.NO_SEGMENT): Step.CONFIRM,
    (Step.PREPARE, Event.SUCCEEDED): Step.ACCEPT,
    (Step.PREPARE, Event.ALREADY_FINAL): Step.NOTIFY,
    (Step.PREPARE, Event.NO_SEGMENT): Step.FIND_END,
    (Step.PREPARE, Event.STALLED): Step.ASK,
    (Step.ACCEPT, Event.SUCCEEDED): Step.FINALIZE,
    (Step.ACCEPT, Event.STALLED): Step.ASK,
    (Step.FINALIZE, Event.SUCCEEDED): Step.DONE,
    (Step.FINALIZE, Event.STALLED): Step.ASK,
    (Step.NOTIFY, Event.SUCCEEDED): Step.DONE,
    (Step.NOTIFY, Event.STALLED): Step.ASK,
    (Step.FIND_END, Event.SUCCEEDED): Step.CONFIRM,
    (Step.FIND_END, Event.STALLED): Step.ASK,
    (Step.CONFIRM, Event.SUCCEEDED): Step.DONE,
}
"""The next step for each step and its result. Every step can also end with FAILED, which is
final. STORE_MEMBERS and CONFIRM never stall, because a returned journal can join them in the same
epoch."""


class Takeover:
    """One takeover. If a method raises QuorumLost, the driver passes that to `on_failure`."""

    def __init__(self, successor_of: Epoch | None = None, reached_txid: int = 0) -> None:
        """`successor_of` is the epoch in which a reconnecting writer has lost its quorum, and
        `reached_txid` is a transaction that the writer knows to be durable."""
        self.step = Step.ASK
        self.attempt = 1
        self.stall_ms = STALL_MS
        self.epoch = Epoch(0)
        """The epoch of this attempt."""
        self.own_epoch = successor_of
        """The last epoch that a quorum has promised to this process."""
        self.lineage = UNKNOWN
        self.former_writer: FormerWriter | None = None
        self.restored: list[NodeId] = []
        """The journals that have had no writer since a restore."""
        self.first_txid = self.last_txid = TxId(0)
        """`first_txid` is the start of the newest segment, and `last_txid` the end of the recovered
        log."""
        self.decision = recovery.decide(())
        self.finished: Set[NodeId] = frozenset()
        """The journals that had finalized the newest segment before this takeover."""
        self.bad_sources: set[NodeId] = set()
        """The journals whose copy the others could not fetch in an earlier attempt."""
        self._reached_txid = reached_txid
        self._is_reconnection = successor_of is not None
        self._was_short = False
        self._voters = Voters([()])
        self._promisers: Set[NodeId] = frozenset()
        self._preparers: Set[NodeId] = frozenset()

    # The results of the steps

    def on_states(self, promised: Mapping[NodeId, Epoch], members_epoch: Epoch) -> None:
        self._require_no_successor(promised)
        if moved := [journal for journal, epoch in promised.items() if epoch >= MOVED_EPOCH]:
            self._give_up(QuorumLost("newEpoch", dict.fromkeys(moved, refusal_after_move(""))))
        self.epoch = next_epoch([*promised.values(), members_epoch])
        self.restored = [journal for journal, epoch in promised.items() if epoch == RESTORED_EPOCH]
        self._advance(Event.RESTORED if self.restored else Event.SUCCEEDED)

    def on_restore_checked(self, promised: Epoch) -> None:
        self.epoch = next_epoch([promised])
        self._advance()

    def on_promises(self, votes: Tally[Any], token: int | None, now_ms: int) -> None:
        """Takes the answers to newEpoch. `token` is the random number of this writer's timeline, or
        None for a command that only fills the journal with existing edits."""
        # A late answer may have shown that an earlier voter has diverged, so count again.
        answers = votes.require(f"newEpoch({self.epoch})")
        self.own_epoch, self._promisers = self.epoch, answers.keys()
        if token is not None:
            known, is_complete = votes.lineage()
            self.lineage = known.followed_by(Timeline(self.epoch, token), is_complete=is_complete)
        # Only the first attempt's answers describe the former writer. In a later attempt, the last
        # writer that the JournalNodes have heard is this one.
        self.former_writer = self.former_writer or former_writer(answers.values(), now_ms)
        self.first_txid = _newest_segment(votes)
        self._advance()

    def on_members_stored(self, voters: Voters) -> None:
        self._voters, self._preparers = voters, self._promisers
        if not self.first_txid:
            self._end_at(TxId(0))
        self._advance(Event.SUCCEEDED if self.first_txid else Event.NO_SEGMENT)

    def on_copies(self, votes: Tally[Any], silent: str) -> None:
        """Chooses a copy. `silent` is the reason for the journals that have not responded."""
        left_out = self._left_out(votes)
        copies = copies_in(votes, left_out)
        self._preparers = {copy.journal for copy in copies}
        if self.can_choose(votes):
            copies = list(recovery.outvote(copies, needed=0))
        elif self._preparers != self._voters.all:
            reasons = dict.fromkeys(map(str, left_out), "its copy can't be fetched")
            failed = votes.failures if votes.verdict is VoteResult.LOST else {}
            reasons.update(
                [*doubts_about(copies).items(), *(failed or votes.reasons(silent)).items()]
            )
            self._give_up(QuorumLost(f"prepareRecovery({self.first_txid})", reasons))
        # If all have answered and no choice is possible, `decide` reports the lost edits (Q1).
        self.decision, self.finished = recovery.decide(copies), recovery.finalized_on(copies)
        # A copy that an earlier recovery has chosen carries the epoch of that recovery. Only the
        # recovery's proposal says which epoch wrote the copy, so all known proposals are kept.
        known = {one for answer in votes.answers.values() for one in lineage_in(answer).proposals}
        self.lineage = self.lineage.with_proposals(known)
        if self.decision.segment is None:
            self._advance(Event.NO_SEGMENT)
            return
        self._end_at(self.decision.segment.last_txid)
        own = Proposal(self.epoch, self.first_txid, self.last_txid, self.decision.seen_epoch or 0)
        self.lineage = self.lineage.with_proposals([own])
        is_final = self._voters.is_quorum(self.finished)
        self._advance(Event.ALREADY_FINAL if is_final else Event.SUCCEEDED)

    def on_accepted(self) -> None:
        self.lineage = self.lineage.begun_at(self.last_txid + 1)
        self._advance()

    def on_end_found(self, last_txid: TxId) -> None:
        # A writer starts a segment only when the previous one is final. So the log reaches the txid
        # before the newest segment, even if these journals have lost those edits.
        self._end_at(max(last_txid, TxId(self.first_txid - 1)))
        self._advance()

    def on_done(self) -> None:
        """Ends a step that has no result."""
        self._advance()

    def on_failure(self, error: QuorumLost, *, has_time: bool) -> None:
        """Goes back to the start if that can help, and otherwise raises `error`. `has_time` says
        whether a writer that has had an epoch may still wait for a quorum to come back."""
        if self.step is Step.ASK and self.own_epoch is not None and has_time:
            self._advance(Event.NO_QUORUM_YET)
            return
        can_help = isinstance(error, Stalled)
        if self.decision.source and refusers(error.reasons, Refusal.FETCH_FAILED):
            error = UnusableSource(error, self.decision.source)
            self.bad_sources.add(error.source)
            can_help = self._voters.is_quorum(self._voters.all - self.bad_sources)
        elif self.own_epoch is None and refusers(error.reasons, Refusal.OUTDATED_MEMBERS):
            can_help = True  # The former writer has changed the members since they were asked (M2).
        if (
            not can_help
            or self.attempt == ATTEMPTS
            or (self.step, Event.STALLED) not in TRANSITIONS
        ):
            self._give_up(error)
        self.attempt += 1
        self.stall_ms *= 2
        self._advance(Event.STALLED)

    # What a step waits for

    def needs_witnesses(self, votes: Tally[Any], restarted: Set[NodeId]) -> bool:
        """Returns whether the quorum may have forgotten edits that the other journals, its
        witnesses, still have (Q10). The `restarted` ones have had no writer since their start."""
        if self.step is Step.PROPOSE and self._reached_txid and not _newest_segment(votes):
            return True
        if self.step is Step.PREPARE:
            ends = (copy.segment.last_txid for copy in copies_in(votes) if copy.segment)
            if max(ends, default=self.first_txid - 1) < self._reached_txid:
                return True
        # A writer that reconnects knows which of its edits were committed, so it needs no witnesses
        # merely because a JournalNode has restarted.
        is_doubtful = not self._is_reconnection and not restarted.isdisjoint(votes.answers)
        return is_doubtful or self._was_short

    def may_heal(self, votes: Tally[Any]) -> bool:
        """Returns whether newEpoch is sent again to journals that have refused it for a passing
        reason, such as a full disk. Only a writer that reconnects does this. It can't try a higher
        epoch instead, because it would not notice if another writer had used this one (Q6)."""
        spent = refusers(votes.failures, Refusal.EPOCH_SPENT, Refusal.OUTDATED_MEMBERS)
        return self.step is Step.PROPOSE and self._is_reconnection and not spent

    def can_choose(self, votes: Tally[Any]) -> bool:
        """Returns whether the answers to PREPARE allow the choice of a copy."""
        return _is_consistent_quorum(votes, self._left_out(votes))

    def can_avoid_bad_sources(self, votes: Tally[Any]) -> bool:
        return _is_consistent_quorum(votes, self.bad_sources)

    def usable_in_new_epoch(self, progress: Progress) -> Set[NodeId]:
        """Returns the journals that would get through the waiting step in a further attempt."""
        served, failures, alive = progress
        if self.step is Step.PROPOSE:
            # A journal never grants an epoch twice, not even if its first answer was lost.
            return {*served, *refusers(failures, Refusal.EPOCH_SPENT, Refusal.OUTDATED_MEMBERS)}
        if (source := self.decision.source) not in alive and self._voters.is_quorum(alive):
            return alive
        if self.step is Step.FINALIZE:
            # A journal that has missed ACCEPT can finalize the segment only in a new epoch.
            return {*served, *refusers(failures, *Refusal)}
        # The JournalNode that has the chosen copy need not download it. If even that one has not
        # answered, or others can't fetch from it, a new epoch should choose another source.
        unserved = refusers(failures, Refusal.FETCH_FAILED)
        if unserved or source not in served:
            return self._voters.all.difference(failures, [source]).union(unserved)
        return served

    # Rules

    def _require_no_successor(self, promised: Mapping[NodeId, Epoch]) -> None:
        """Enforces Q6: a writer that was replaced stays replaced."""
        if (own := self.own_epoch) is not None:
            if later := {str(j): f"promised epoch {p}" for j, p in promised.items() if p > own}:
                # A journal does not say to whom it has promised the epoch of a stalled attempt.
                is_certain = max(promised.values()) > self.epoch
                verb = "took" if is_certain else "may have taken"
                self._give_up(QuorumLost(f"another writer {verb} over after epoch {own}", later))

    def _left_out(self, votes: Tally[Any]) -> Set[NodeId]:
        """Returns the journals whose copies must not be chosen, because an earlier attempt could
        not fetch them. While a quorum needs them because other journals are silent, the result is
        empty."""
        have_responded = all(map(votes.has_result, self._voters.all - self.bad_sources))
        return self.bad_sources if have_responded or self.can_avoid_bad_sources(votes) else set()

    def _end_at(self, last_txid: TxId) -> None:
        """Sets the end of the recovered log. It may lie before a transaction that this NameNode
        knows to be durable only if every journal has taken part, and none has that transaction
        (Q10)."""
        absent = self._voters.all - self._preparers
        unheard = absent or self._voters.all - self._promisers
        if last_txid < self._reached_txid and unheard:
            what = (
                f"the JournalNodes that answer end at transaction {last_txid}, but this NameNode"
                f" has seen transaction {self._reached_txid}"
            )
            reasons = {
                str(j): "it takes no part, and may have the only copy" for j in sorted(unheard)
            }
            if absent or self._was_short:
                self._give_up(ShortRecovery(what, reasons))
            # Only a promise names a journal's newest segment, so the next attempt awaits them all.
            self._was_short = True
            raise Stalled(what, reasons)
        self.last_txid = last_txid

    def _advance(self, event: Event = Event.SUCCEEDED) -> None:
        self.step = TRANSITIONS[self.step, event]

    def _give_up(self, error: QuorumLost) -> NoReturn:
        self.step = Step.FAILED
        raise error


def copies_in(votes: Tally[Any], left_out: Collection[NodeId] = ()) -> list[recovery.PrepareAnswer]:
    return [_copy_in(j, answer) for j, answer in votes.answers.items() if j not in left_out]


def doubts_about(copies: list[recovery.PrepareAnswer]) -> dict[NodeId, str]:
    wrong = (copy for copy in copies if copy.journal in recovery.overclaiming(copies))
    return {
        one.journal: f"no copy reaches its committed txid {one.committed_txid}" for one in wrong
    }


def _is_consistent_quorum(votes: Tally[Any], left_out: Set[NodeId]) -> bool:
    """Returns whether the answers are still a quorum without `left_out`, and without the journals
    whose committed txid lies beyond the best copy (R5)."""
    return votes.is_won_without(left_out | recovery.overclaiming(copies_in(votes, left_out)))


def _newest_segment(promises: Tally[Any]) -> TxId:
    return segment_to_recover(one.lastSegmentTxId for one in promises.answers.values()) or TxId(0)


def _copy_in(
    journal: NodeId, answer: qjournal.PrepareRecoveryResponseProto
) -> recovery.PrepareAnswer:
    state = answer.segmentState
    segment = (
        recovery.SegmentCopy(TxId(state.startTxId), TxId(state.endTxId), not state.isInProgress)
        if answer.HasField("segmentState")
        else None
    )
    return recovery.PrepareAnswer(
        journal,
        segment,
        Epoch(answer.acceptedInEpoch),
        Epoch(answer.lastWriterEpoch),
        TxId(answer.lastCommittedTxId),
    )
