"""Core. Explains what a recovery of these journals would decide and why; changes nothing.

The decision comes from `quorum.recovery.decide`, the epoch and the segment from
`journal.rules.writer_state`: the code that a NameNode runs when it becomes active. The predicted
answers of the journals follow journal.node.acceptor (Hadoop's Journal.prepareRecovery); a test
compares the two.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import combinations

from hdfsd.base.errors import InvariantBroken
from hdfsd.base.ids import Epoch, NodeId, TxId
from hdfsd.journal.quorum import recovery
from hdfsd.journal.rules import writer_state
from hdfsd.journal.rules.voters import majority
from hdfsd.tools.journals.inspect import AcceptedRecovery, JournalContent

ENUMERATED_MAX = 9
"""Up to this number of journals, every majority is tried."""


@dataclass(slots=True)
class Forecast:
    """The predicted course of a recovery. `sentences` are in the order of the steps; the other
    fields are for programs."""

    sentences: list[str] = field(default_factory=list)
    possible: bool = False
    """Whether a recovery would finish."""
    epoch: Epoch | None = None
    first_txid: TxId | None = None
    end_txid: TxId | None = None
    source: NodeId | None = None
    steps: dict[NodeId, str] = field(default_factory=dict)
    """The step that the recovery would take on each journal."""


def newest_with_transactions(content: JournalContent) -> TxId | None:
    """Returns the journal's answer to newEpoch: the first txid of its newest segment that is not
    empty."""
    holding = [first for first, report in content.best().items() if report.end_txid is not None]
    return max([*holding, *_damaged(content)], default=None)


def _damaged(content: JournalContent) -> set[TxId]:
    found = {first for first, report in content.best().items() if report.may_have_lost_edits}
    return found.union(content.damaged)


def prepare_answer(content: JournalContent, first_txid: TxId) -> recovery.PrepareAnswer:
    """Returns the journal's answer to prepareRecovery."""
    report = content.best().get(first_txid)
    end = None if report is None else report.end_txid
    finalized = report is not None and not report.file.in_progress
    accepted = (content.accepted or {}).get(first_txid)
    segment, accepted_epoch = None, Epoch(0)
    if accepted is not None and not finalized:
        segment = recovery.SegmentCopy(first_txid, accepted.last_txid, not accepted.in_progress)
        accepted_epoch = accepted.epoch
    elif end is not None:
        segment = recovery.SegmentCopy(first_txid, end, finalized)
    return recovery.PrepareAnswer(
        content.journal,
        segment,
        accepted_epoch,
        content.writer_epoch or Epoch(0),
        max(content.committed_txid or TxId(0), TxId(0)),
    )


def preview(contents: Sequence[JournalContent]) -> Forecast:
    """Returns the recovery that a NameNode would run now if all readable journals answered."""
    found = Forecast()
    explain = found.sentences.append
    needed = majority(len(contents))
    able = [content for content in contents if refusal(content) is None]
    for content in contents:
        why = refusal(content)
        if why is not None:
            explain(f"{content.journal} would not take part: it {why}.")
            found.steps[content.journal] = "nothing: it does not take part"
    if len(able) < needed:
        explain(
            f"Only {len(able)} of {len(contents)} journals would answer, and a majority is"
            f" {needed}: the NameNode could not become active."
        )
        return found
    explain(f"{len(able)} of {len(contents)} journals would answer; a majority is {needed}.")
    _explain_epoch(found, able)
    first = writer_state.segment_to_recover(newest_with_transactions(content) for content in able)
    if first is None:
        found.possible = True
        explain("None of them holds a transaction: there is nothing to recover, txid 1 is next.")
        for content in able:
            found.steps[content.journal] = "promise the epoch"
        return found
    found.first_txid = first
    explain(f"The newest segment that holds transactions begins at txid {first}: it is recovered.")
    able = _able_to_prepare(found, able, first)
    if len(able) < needed:
        explain(f"Fewer than {needed} journals could answer: the NameNode could not become active.")
        return found
    answers = [prepare_answer(content, first) for content in able]
    for answer in answers:
        explain(f"Answer to prepareRecovery: {answer.describe()}.")
    if any(content.accepted is None for content in able):
        explain(
            "Whether a live JournalNode has accepted an earlier recovery is only visible in its"
            " directory; if it has, its copy has the epoch of that recovery."
        )
    _decide(found, able, recovery.outvote(answers, needed), needed)
    return found


def refusal(content: JournalContent) -> str | None:
    """Returns why the journal would not answer a new writer; None if it would."""
    if content.error is not None:
        return f"can't be read ({content.error})"
    if not content.formatted:
        return "is not formatted"
    if content.learning_until is not None:
        return f"was formatted from its peers and has yet to catch up to {content.learning_until}"
    return None


def _explain_epoch(found: Forecast, able: Sequence[JournalContent]) -> None:
    promises = {content.journal: content.promised or Epoch(0) for content in able}
    found.epoch = writer_state.next_epoch(list(promises.values()))
    highest = max(promises, key=lambda journal: promises[journal])
    found.sentences.append(
        f"The new epoch would be {found.epoch}, one above the highest promise"
        f" ({promises[highest]}, by {highest}); every older writer is fenced."
    )


def _able_to_prepare(
    found: Forecast, able: Sequence[JournalContent], first_txid: TxId
) -> list[JournalContent]:
    """Drops the journals whose copy is damaged or does not match their accepted recovery."""
    kept = []
    for content in able:
        if first_txid in _damaged(content):
            found.sentences.append(f"{content.journal} would refuse: its copy is damaged.")
            found.steps[content.journal] = "replace its damaged copy, once the others have decided"
            continue
        accepted = (content.accepted or {}).get(first_txid)
        report = content.best().get(first_txid)
        in_progress = report is None or report.file.in_progress
        if accepted is not None and in_progress:
            end = None if report is None else report.end_txid
            if end != accepted.last_txid:
                found.sentences.append(
                    f"{content.journal} would refuse: it accepted an end at {accepted.last_txid},"
                    f" its segment ends at {end}."
                )
                found.steps[content.journal] = "nothing: it refuses"
                continue
        kept.append(content)
    return kept


def _decide(
    found: Forecast,
    able: Sequence[JournalContent],
    answers: Sequence[recovery.PrepareAnswer],
    needed: int,
) -> None:
    explain = found.sentences.append
    try:
        decision = recovery.decide(answers)
    except InvariantBroken as broken:
        # A NameNode would stop here; this report explains why.
        explain(f"The NameNode would stop without a decision: {broken}.")
        return
    if decision.segment is None or decision.source is None:
        explain(f"It would decide that {decision.reason}.")
        found.possible = True
        return
    found.possible = True
    found.source, found.end_txid = decision.source, decision.segment.last_txid
    explain(f"It would choose the copy of {decision.reason}.")
    explain(f"The segment would end at txid {found.end_txid}; txid {found.end_txid + 1} is next.")
    for content in able:
        step = _step(content, decision)
        found.steps[content.journal] = step
        explain(f"{content.journal} would {step}.")
    found.sentences.extend(_other_majorities(answers, needed, decision))


def _step(content: JournalContent, decision: recovery.RecoveryDecision) -> str:
    assert decision.segment is not None
    first, last = decision.segment.first_txid, decision.segment.last_txid
    report = content.best().get(first)
    end = None if report is None else report.end_txid
    fetch = f"fetch {first}..{last} from {decision.source}, and finalize it"
    if report is None or end is None:
        return fetch
    if not report.file.in_progress:
        return (
            "do nothing: it has finalized the segment"
            if end == last
            else "refuse: its finalized copy has another end"
        )
    if end != last:
        kept = "drop" if end > last else "complete"
        return f"{kept} its copy, which ends at {end}: {fetch}"
    seen = max(content.writer_epoch or Epoch(0), _accepted_epoch(content, first))
    if content.journal != decision.source and seen != decision.seen_epoch:
        return f"replace its copy, which may differ from the chosen one: {fetch}"
    return f"finalize its own copy, cut off after txid {last}"


def _accepted_epoch(content: JournalContent, first_txid: TxId) -> Epoch:
    accepted: Mapping[TxId, AcceptedRecovery] = content.accepted or {}
    return accepted[first_txid].epoch if first_txid in accepted else Epoch(0)


def _other_majorities(
    answers: Sequence[recovery.PrepareAnswer], needed: int, decision: recovery.RecoveryDecision
) -> Iterator[str]:
    """Yields sentences that say whether another majority would decide otherwise. A recovery uses
    the first majority that answers."""
    if not needed < len(answers) <= ENUMERATED_MAX:
        return
    assert decision.segment is not None
    agree = True
    for group in combinations(answers, needed):
        names = " and ".join(answer.journal for answer in group)
        try:
            other = recovery.decide(group)
        except InvariantBroken as broken:
            agree = False
            yield f"If only {names} answered in time, the NameNode would stop: {broken}."
            continue
        end = None if other.segment is None else other.segment.last_txid
        if end != decision.segment.last_txid:
            agree = False
            ends = "drop the segment" if end is None else f"end it at txid {end}"
            yield (
                f"If only {names} answered in time, it would {ends}: the difference was"
                " never acknowledged."
            )
    if agree:
        yield "Every majority of them would decide on the same end."
