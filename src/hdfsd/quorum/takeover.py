"""Driver. Makes this process the only writer of the journal.

A majority first promises to refuse all earlier epochs (P2). The last segment of the former writer
is then made equal on a majority, and finalized (P3). `quorum.recovery` chooses the copy.
A journal whose answer turns out to be wrong is left out of that majority (R5).

Each step asks failed journals again while it waits. Where that can't help, although a majority
answers, the step ends with `Stalled`, and the writer begins again with a new epoch (Q7).
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Collection, Mapping, Sequence
from typing import Any

from hdfsd.base.errors import LinkError, QuorumLost, RemoteFault
from hdfsd.base.ids import Epoch, NodeId, TxId
from hdfsd.ports.journal_content import refusal_after_move
from hdfsd.quorum import eras, recovery, writer_state
from hdfsd.quorum.channels import JournalChannels, Repeatable, Replies
from hdfsd.quorum.failures import Refusal, refusers
from hdfsd.quorum.former_writer import former_writer
from hdfsd.quorum.manifests import LAST_ANSWERS_MS, newest_txid, read_all_manifests
from hdfsd.quorum.restore_point import RESTORED_EPOCH, strays
from hdfsd.quorum.tally import Tally, VoteResult
from hdfsd.storage.journal_members import attach
from hdfsd.storage.lineage import TOKEN_LIMIT, Timeline
from hdfsd.wire.messages import qjournal
from hdfsd.wire.storage_info import namespace_message

log = logging.getLogger(__name__)

OUTDATED_RETRIES = 4
"""How often a takeover is repeated because the membership has changed meanwhile."""
RETRY_S = 0.1
"""The pause before an unreachable journal or majority is tried again."""
PATIENCE_MS = 1_000
"""How long a writer waits for a silent journal if a new epoch could do without it. The time doubles
with each new epoch, so that a journal that is only slow gets through."""
WITNESS_MS = 500
"""How long a takeover waits for the other journals if one of its majority has restarted."""


class Stalled(QuorumLost):
    """A step gave up on silent journals, because the others may form a majority in a new epoch."""


class ShortRecovery(QuorumLost):
    """A recovery would drop durable edits, which a journal outside its majority may still have."""


class UnusableSource(QuorumLost):
    """A recovery has failed because the journals could not fetch the chosen copy."""

    def __init__(self, lost: QuorumLost, source: NodeId) -> None:
        super().__init__(lost.what, lost.reasons)
        self.source = source


async def new_epoch(
    channels: JournalChannels,
    successor_of: Epoch | None,
    timeout_ms: int,
    patience_ms: int = PATIENCE_MS,
) -> tuple[Epoch, TxId | None]:
    """Establishes a new epoch. Returns it and the first txid of the newest segment of a majority.
    The parameters are those of QuorumWriter.recover."""
    for _ in range(OUTDATED_RETRIES if successor_of is None else 0):
        try:
            return await _new_epoch(channels, successor_of, timeout_ms, patience_ms)
        except QuorumLost as lost:
            # The former writer may have changed the set of JournalNodes since they were asked (M2).
            if not refusers(lost.reasons, Refusal.OUTDATED_MEMBERS):
                raise
    return await _new_epoch(channels, successor_of, timeout_ms, patience_ms)


async def _new_epoch(
    channels: JournalChannels, successor_of: Epoch | None, timeout_ms: int, patience_ms: int
) -> tuple[Epoch, TxId | None]:
    settings = channels.settings
    if successor_of is None:
        channels.is_pinned = False  # Until it has an epoch, a writer follows changes of the set.
    # The last attempt may have stalled because a slower journal has promised a higher epoch.
    rest_ms = LAST_ANSWERS_MS if patience_ms > PATIENCE_MS else 0
    if successor_of is None:
        promised = await _promises(channels, settings.journal_state_ms, rest_ms)
    else:
        promised = await _promises_after(channels, successor_of, timeout_ms, rest_ms)
    moved = {journal: p for journal, p in promised.items() if p >= writer_state.MOVED_EPOCH}
    if moved:
        raise QuorumLost("newEpoch", dict.fromkeys(moved, refusal_after_move("")))
    if restored := [journal for journal, p in promised.items() if p == RESTORED_EPOCH]:
        await _require_restored_alike(channels, restored[0])
    highest = max(*promised.values(), Epoch(channels.membership.epoch))
    if highest == RESTORED_EPOCH:
        highest = await _begin_era(channels, highest, is_rewritten=True)
    epoch = writer_state.next_epoch([highest])
    return epoch, await _propose(channels, epoch, patience_ms)


async def begin_era(channels: JournalChannels, *, is_rewritten: bool) -> None:
    """Moves the journals to a new era after a way back in time, which also deposes the writer (Q8).
    Pass `is_rewritten` if their directories were written anew, so that they no longer know which
    eras were used before. Raises QuorumLost."""
    promised = await _promises(channels, channels.settings.journal_state_ms)
    await _begin_era(channels, max(promised.values()), is_rewritten=is_rewritten)


async def _begin_era(channels: JournalChannels, promised: Epoch, *, is_rewritten: bool) -> Epoch:
    skipped = channels.dice.below(eras.SKIPPED_ERAS_MAX) if is_rewritten else 0
    epoch, timeout_ms = eras.first_epoch(promised, skipped), channels.settings.new_epoch_ms
    request = qjournal.NewEpochRequestProto(
        nsInfo=namespace_message(channels.namespace), epoch=epoch
    )
    attach(request, channels.membership, {eras.ERA: eras.era_at(promised)})
    # A journal that misses this request must be replaced, so the slow ones are awaited too.
    votes = await channels.collect(channels.read_all("newEpoch", request, timeout_ms), timeout_ms)
    if len(votes.answers) < channels.majority:
        raise QuorumLost(f"newEpoch({epoch})", votes.reasons(f"no answer in {timeout_ms} ms"))
    return epoch


async def _require_restored_alike(channels: JournalChannels, restored: NodeId) -> None:
    """Raises QuorumLost if a journal may have missed the restore that another one has (P24). The
    first writer checks this even if its own directories were not restored."""
    manifests, silent = await read_all_manifests(channels)
    if restored not in manifests:
        raise QuorumLost("the first start after a restore needs every JournalNode", silent)
    txid = max((one.first_txid for one in manifests[restored]), default=1) - 1
    if found := strays(txid, manifests, silent):
        raise QuorumLost(
            f"{restored} was restored to transaction {txid}, but other JournalNodes were not. Stop"
            " all of them, and restore each from the same backup",
            {journal: f"it ends at transaction {end}" for journal, end in found.items()},
        )


async def mark_moved(channels: JournalChannels) -> None:
    """Proposes the highest epoch, so that no writer can get a later one until the journal is
    formatted."""
    await _propose(channels, writer_state.MOVED_EPOCH, channels.settings.new_epoch_ms)


async def is_moved(channels: JournalChannels) -> bool:
    promised = await _promises(channels, channels.settings.journal_state_ms)
    return max(promised.values()) >= writer_state.MOVED_EPOCH


async def _propose(channels: JournalChannels, epoch: Epoch, patience_ms: int) -> TxId | None:
    """Makes a majority promise the epoch, and returns the first txid of their newest segment."""
    settings = channels.settings
    request = channels.for_journal(
        qjournal.NewEpochRequestProto(nsInfo=namespace_message(channels.namespace), epoch=epoch)
    )
    attach(request, channels.membership)
    channels.is_pinned = True
    for channel in channels.by_journal.values():
        channel.begin_epoch(epoch)

    def needs_later_epoch(votes: Tally[Any]) -> bool:
        # A journal never grants an epoch twice, not even if its first answer was lost.
        spent = refusers(votes.failures, Refusal.EPOCH_SPENT, Refusal.OUTDATED_MEMBERS)
        return votes.is_quorum([*votes.answers, *spent])

    replies = channels.request_all("newEpoch", lambda _: request, settings.new_epoch_ms)
    votes = await _majority_unless(
        channels,
        f"newEpoch({epoch})",
        replies,
        settings.new_epoch_ms,
        needs_later_epoch,
        patience_ms,
    )
    await _hear_witnesses(channels, votes, replies)
    answers, (known, is_complete) = votes.answers, votes.lineage()
    if channels.keeps_lineage:
        timeline = Timeline(epoch, channels.dice.below(TOKEN_LIMIT))
        channels.lineage = known.followed_by(timeline, is_complete=is_complete)
    channels.former_writer = former_writer(answers.values(), channels.clock.now_ms())
    return writer_state.segment_to_recover(
        TxId(answer.lastSegmentTxId) if answer.HasField("lastSegmentTxId") else None
        for answer in answers.values()
    )


async def _promises(
    channels: JournalChannels, timeout_ms: int, rest_ms: int = 0
) -> Mapping[NodeId, Epoch]:
    """Returns the promised epochs of a majority, and of the others that answer within `rest_ms`."""
    request = qjournal.GetJournalStateRequestProto()

    async def ask() -> Mapping[NodeId, Any]:
        replies = channels.read_all("getJournalState", request, timeout_ms)
        votes = await channels.collect_majority(replies, timeout_ms, what="getJournalState")
        if votes.verdict is not VoteResult.WON:
            raise QuorumLost("getJournalState", votes.reasons(f"no answer in {timeout_ms} ms"))
        channels.silent_witnesses.clear()
        await _hear_witnesses(channels, votes, replies)
        if rest_ms:
            await channels.collect_more(votes, replies, rest_ms)
        return votes.answers

    states = await channels.following(ask)
    return {journal: Epoch(state.lastPromisedEpoch) for journal, state in states.items()}


async def _hear_witnesses(
    channels: JournalChannels, votes: Tally[Any], replies: Replies, *, is_short: bool = False
) -> None:
    """Waits briefly for the journals outside the majority if that may have forgotten edits (Q10).
    `is_short` says that it certainly lacks some. A silent journal is awaited only in one step."""
    voters = (one for journal, one in channels.by_journal.items() if journal in votes.answers)
    if not is_short and not (channels.needs_witnesses and any(v.may_be_outdated for v in voters)):
        return
    awaited = {j: reply for j, reply in replies.items() if j not in channels.silent_witnesses}
    wait_ms = min(WITNESS_MS, channels.settings.write_ms // 4)
    await channels.collect_more(
        votes, awaited, wait_ms, until=lambda votes: all(map(votes.has_result, awaited))
    )
    channels.silent_witnesses.update(one for one in awaited if not votes.has_result(one))


async def _promises_after(
    channels: JournalChannels, epoch: Epoch, timeout_ms: int, rest_ms: int
) -> Mapping[NodeId, Epoch]:
    """Waits for a majority to come back. Raises QuorumLost if it promised a later epoch."""
    clock = channels.clock
    end_ms = clock.now_ms() + timeout_ms
    while True:
        try:
            promised = await _promises(channels, max(end_ms - clock.now_ms(), 1), rest_ms)
        except QuorumLost:
            if clock.now_ms() >= end_ms:
                raise
            await asyncio.sleep(RETRY_S)
            continue
        later: dict[str, str] = {
            journal: f"promised epoch {p}" for journal, p in promised.items() if p > epoch
        }
        if later:
            raise QuorumLost(f"another writer took over after epoch {epoch}", later)
        return promised


async def recover_segment(
    channels: JournalChannels,
    first_txid: TxId,
    without: Collection[NodeId] = (),
    patience_ms: int = PATIENCE_MS,
    reached_txid: int = 0,
) -> TxId:
    """Finalizes the segment on a majority and returns its last txid. The answers of the journals in
    `without` count for the choice of the copy only if too many others stay silent."""
    prepared = await _prepare(channels, first_txid, without, patience_ms, reached_txid)
    decision = recovery.decide(prepared)
    log.info("decided the recovery of the segment at txid %s: %s", first_txid, decision.reason)
    if decision.segment is None or decision.source is None:
        # A segment is started only after the previous one, which these journals may have lost.
        last = max(await newest_txid(channels), TxId(first_txid - 1))
        await confirm_epoch(channels)  # The manifests may have shown the edits of a successor.
        return last
    first, last = decision.segment.first_txid, decision.segment.last_txid
    if last < reached_txid and len(prepared) < len(channels.by_journal):
        absent = channels.by_journal.keys() - {answer.journal for answer in prepared}
        raise ShortRecovery(
            f"the JournalNodes that answer end at transaction {last}, but this NameNode has seen"
            f" transaction {reached_txid}",
            dict.fromkeys(sorted(absent), "it takes no part, and may have the only copy"),
        )
    if recovery.is_finalized_everywhere(prepared, len(channels.by_journal)):
        return last
    url = await _url_of(channels, decision.source, first, patience_ms)
    if decision.seen_epoch is not None:
        url += f"&seenEpoch={decision.seen_epoch}"
    state = qjournal.SegmentStateProto(
        startTxId=first, endTxId=last, isInProgress=not decision.segment.finalized
    )
    await _propagate(channels, prepared, decision.source, url, state, patience_ms)
    return last


async def confirm_epoch(channels: JournalChannels) -> None:
    """Returns when a majority has stored the writer's lineage, and has promised no later epoch."""
    timeout_ms = channels.settings.prepare_recovery_ms
    replies = channels.request_all(
        "heartbeat", lambda info: qjournal.HeartbeatRequestProto(reqInfo=info), timeout_ms
    )
    await channels.wait_for_majority("heartbeat", replies, timeout_ms)


async def _propagate(
    channels: JournalChannels,
    prepared: Sequence[recovery.PrepareAnswer],
    source: NodeId,
    url: str,
    state: qjournal.SegmentStateProto,
    patience_ms: int,
) -> None:
    """Makes a majority accept the copy of `source`, and then finalize it."""
    first, last, settings = state.startTxId, state.endTxId, channels.settings
    accept_ms, finalize_ms = settings.accept_recovery_ms, settings.finalize_segment_ms

    def accept(info: qjournal.RequestInfoProto) -> qjournal.AcceptRecoveryRequestProto:
        return qjournal.AcceptRecoveryRequestProto(reqInfo=info, stateToAccept=state, fromURL=url)

    def finalize(info: qjournal.RequestInfoProto) -> qjournal.FinalizeLogSegmentRequestProto:
        return qjournal.FinalizeLogSegmentRequestProto(reqInfo=info, startTxId=first, endTxId=last)

    finished = recovery.finalized_on(prepared)
    if len(finished) >= channels.majority:
        # A majority has finalized the segment already, so every later recovery will find it (Q2).
        # Only the remaining journals need the requests, and nothing waits for them.
        channels.notify_others(finished, "acceptRecovery", accept, accept_ms)
        channels.notify_others(finished, "finalizeLogSegment", finalize, finalize_ms)
        return

    def lacks_source(votes: Tally[Any]) -> bool:
        # The source downloads nothing, so it answers quickly unless it is gone. Another source
        # helps if the journals that wait for this one, or failed to fetch from it, are a majority.
        unserved = refusers(votes.failures, Refusal.FETCH_FAILED)
        others = [j for j in channels.by_journal if j != source and j not in votes.failures]
        is_lacking = unserved or source not in votes.answers
        return gone.done() or (bool(is_lacking) and votes.is_quorum(others + unserved))

    def has_refusers(votes: Tally[Any]) -> bool:
        # A journal that has missed acceptRecovery can finalize the segment only in a new epoch.
        return gone.done() or votes.is_quorum([*votes.answers, *refusers(votes.failures, *Refusal)])

    gone = asyncio.ensure_future(_until_gone(channels, source, patience_ms))
    accepts = channels.request_all("acceptRecovery", accept, accept_ms)
    try:
        what = f"acceptRecovery({first}-{last})"
        await _majority_unless(channels, what, accepts, accept_ms, lacks_source, patience_ms)
        channels.lineage = channels.lineage.begun_at(last + 1)
        # A journal that did not accept the recovery checks its own copy before it finalizes.
        finalizes = channels.request_all("finalizeLogSegment", finalize, finalize_ms)
        what = f"finalizeLogSegment({first}-{last})"
        await _majority_unless(channels, what, finalizes, finalize_ms, has_refusers, patience_ms)
    except QuorumLost as lost:
        if refusers(lost.reasons, Refusal.FETCH_FAILED):
            raise UnusableSource(lost, source) from None
        raise
    finally:
        gone.cancel()


async def _until_gone(channels: JournalChannels, source: NodeId, patience_ms: int) -> None:
    """Polls all journals, and returns once a majority answers but `source` does not."""
    request, timeout_ms = qjournal.IsFormattedRequestProto(), channels.settings.journal_state_ms
    while True:
        await asyncio.sleep(patience_ms / 2000)
        replies = channels.read_all("isFormatted", request, timeout_ms)
        votes = await channels.collect(replies, patience_ms // 2)
        if source not in votes.answers and len(votes.answers) >= channels.majority:
            return


async def _majority_unless(
    channels: JournalChannels,
    what: str,
    replies: Replies,
    timeout_ms: int,
    is_stalled: Callable[[Tally[Any]], bool],
    patience_ms: int,
) -> Tally[Any]:
    """Returns the replies of a majority. Raises Stalled if `is_stalled` holds after `patience_ms`,
    and otherwise QuorumLost."""
    end_ms = channels.clock.now_ms() + patience_ms

    def gives_up(votes: Tally[Any]) -> bool:
        return channels.clock.now_ms() >= end_ms and is_stalled(votes)

    votes = await channels.collect_majority(replies, timeout_ms, what=what, gives_up=gives_up)
    if votes.verdict is VoteResult.WON:
        return votes
    if votes.verdict is VoteResult.PENDING and patience_ms < timeout_ms and gives_up(votes):
        raise Stalled(what, votes.reasons(f"no answer in {patience_ms} ms"))
    raise QuorumLost(what, votes.reasons(f"no answer in {timeout_ms} ms"))


async def _prepare(
    channels: JournalChannels,
    first_txid: TxId,
    without: Collection[NodeId],
    patience_ms: int,
    reached_txid: int,
) -> Sequence[recovery.PrepareAnswer]:
    """Returns the answers of a majority, and waits for more while they contradict each other."""
    what, timeout_ms = f"prepareRecovery({first_txid})", channels.settings.prepare_recovery_ms

    def build(info: qjournal.RequestInfoProto) -> qjournal.PrepareRecoveryRequestProto:
        return qjournal.PrepareRecoveryRequestProto(reqInfo=info, segmentTxId=first_txid)

    replies = Repeatable(
        {journal: one for journal, one in channels.by_journal.items() if journal not in without},
        lambda channel: channel.request("prepareRecovery", build, timeout_ms),
    )
    # The journals that are left out get the request too, because it makes them check their copy.
    channels.notify_others(replies, "prepareRecovery", build, timeout_ms)
    wait_ms = min(timeout_ms, patience_ms) if without else timeout_ms
    votes = await channels.collect_majority(replies, wait_ms, what=what)

    def answers() -> list[recovery.PrepareAnswer]:
        return [_prepare_answer(journal, answer) for journal, answer in votes.answers.items()]

    def is_settled(votes: Tally[Any]) -> bool:
        return votes.is_won_without(recovery.overclaiming(answers()))

    if votes.verdict is VoteResult.WON:
        ends = (one.segment.last_txid for one in answers() if one.segment is not None)
        is_short = max(ends, default=first_txid - 1) < reached_txid
        await _hear_witnesses(channels, votes, replies, is_short=is_short)
        await channels.collect_more(votes, replies, wait_ms, until=is_settled)
    if wait_ms < timeout_ms and not is_settled(votes) and not votes.complete:
        return await _prepare(channels, first_txid, (), patience_ms, reached_txid)
    prepared, doubts = answers(), dict.fromkeys(map(str, without), "its copy can't be fetched")
    for answer in prepared:
        log.info("%s: %s", what, answer.describe())
        if answer.journal in recovery.overclaiming(prepared):
            doubts[answer.journal] = f"no copy reaches its committed txid {answer.committed_txid}"
            log.warning("%s: %s: %s", what, answer.journal, doubts[answer.journal])
    if is_settled(votes):
        return recovery.outvote(prepared, needed=0)
    if len(prepared) < len(channels.by_journal):
        silent = votes.reasons(f"no answer in {timeout_ms} ms")
        reasons = votes.failures if votes.verdict is VoteResult.LOST else silent
        raise QuorumLost(what, doubts | {str(journal): why for journal, why in reasons.items()})
    return prepared  # A majority has lost committed edits, which `decide` reports (Q1).


async def _url_of(
    channels: JournalChannels, journal: NodeId, first_txid: TxId, patience_ms: int
) -> str:
    channel = channels.by_journal[journal]
    if channel.http_url is None:
        try:
            await channels.journal_state(
                channel, min(channels.settings.journal_state_ms, patience_ms)
            )
        except (RemoteFault, LinkError) as error:
            raise Stalled(
                "getJournalState for the HTTP address of the best copy", {journal: str(error)}
            ) from error
    return channel.segment_url(first_txid, channels.namespace.storage, in_progress_ok=True)


def _prepare_answer(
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
