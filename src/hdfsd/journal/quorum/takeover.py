"""Driver. Carries out the steps of `quorum.takeover_machine`, and proposes the special epochs with
which commands mark a rewind or a move of the journal."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Mapping, Set
from typing import Any

from hdfsd.base.errors import LinkError, QuorumLost, RemoteFault
from hdfsd.base.ids import Epoch, NodeId
from hdfsd.journal.contact.tally import Tally, VoteResult
from hdfsd.journal.history import eras
from hdfsd.journal.history.lineage import TOKEN_LIMIT
from hdfsd.journal.history.restore_point import RESTORED_EPOCH, not_restored
from hdfsd.journal.quorum.channel import BuildRequest
from hdfsd.journal.quorum.channel_parts.requests import Replies
from hdfsd.journal.quorum.channels import JournalChannels
from hdfsd.journal.quorum.former_writer import former_writer
from hdfsd.journal.quorum.manifests import LAST_ANSWERS_MS, newest_txid, read_all_manifests
from hdfsd.journal.quorum.member_record import MemberRecord
from hdfsd.journal.quorum.stalls import RETRY_S, StallWatch
from hdfsd.journal.quorum.takeover_machine import Step, Takeover, copies_in, doubts_about
from hdfsd.journal.rules.failures import Stalled
from hdfsd.journal.rules.members import OWN_IDENTITY, SOURCE_PARAMETER, attach
from hdfsd.journal.rules.writer_state import MOVED_EPOCH
from hdfsd.protocol.wire.messages import qjournal
from hdfsd.protocol.wire.storage_info import namespace_message

log = logging.getLogger(__name__)

WITNESS_MS = 500
"""How long a takeover waits for the remaining JournalNodes after a quorum has answered, if that
quorum may have forgotten edits. Those JournalNodes are called witnesses (Q10)."""
SLOW_WITNESS_FACTOR = 4
"""How many times longer it waits for a witness that has answered an earlier step. That journal is
reachable, and probably waits for its disk."""


class TakeoverDriver:
    """The sender of one takeover's requests."""

    def __init__(
        self,
        machine: Takeover,
        channels: JournalChannels,
        members: MemberRecord,
        timeout_ms: int = 0,
    ) -> None:
        """Prepares the takeover. `timeout_ms` is how long a writer that has lost its quorum waits
        for a majority to come back."""
        self._machine, self._channels, self._members = machine, channels, members
        self._settings, self._clock = channels.settings, channels.clock
        self._return_ms, self._attempt_began_ms = timeout_ms, channels.clock.now_ms()
        self._silent_witnesses: set[NodeId] = set()
        """The journals for which this attempt has waited in vain. No further step awaits them."""
        self._reachable: set[NodeId] = set()
        """The journals that have answered an earlier step of this attempt."""

    async def run(self) -> None:
        """Runs the takeover. Raises QuorumLost."""
        machine = self._machine
        while machine.step is not Step.DONE:
            try:
                await self.take_step()
            except QuorumLost as error:
                machine.on_failure(error, has_time=self._left_ms() > 0)
                if machine.step is Step.ASK:
                    log.warning("the takeover is repeated in a new epoch: %s", error)
                    self._attempt_began_ms = self._clock.now_ms()

    async def take_step(self) -> None:
        steps = {
            Step.ASK: self._ask,
            Step.PAUSE: self._pause,
            Step.CHECK_RESTORE: self._check_restore,
            Step.PROPOSE: self._propose,
            Step.STORE_MEMBERS: self._store_members,
            Step.PREPARE: self._prepare,
            Step.ACCEPT: self._accept,
            Step.FINALIZE: self._finalize,
            Step.NOTIFY: self._notify,
            Step.FIND_END: self._find_end,
            Step.CONFIRM: self._confirm,
        }
        await steps[self._machine.step]()
        self._channels.lineage = self._machine.lineage
        self._channels.former_writer = self._machine.former_writer

    # The epoch

    async def _ask(self) -> None:
        if self._machine.own_epoch is None:
            self._channels.nodes.leave_epoch()
        promised = await self._channels.following(self.read_promises)
        self._machine.on_states(promised, Epoch(self._channels.nodes.membership.epoch))

    async def read_promises(self) -> Mapping[NodeId, Epoch]:
        what, channels, machine = "getJournalState", self._channels, self._machine
        timeout_ms = (
            max(self._left_ms(), 1) if machine.own_epoch else self._settings.journal_state_ms
        )
        replies = channels.requests.read_all(
            what, qjournal.GetJournalStateRequestProto(), timeout_ms
        )
        votes = await channels.counter.collect_majority(replies, timeout_ms, what=what)
        heard = {j: Epoch(one.lastPromisedEpoch) for j, one in votes.answers_of_all_eras.items()}
        is_lost = votes.verdict is not VoteResult.WON and machine.own_epoch is None
        if is_lost and MOVED_EPOCH in heard.values() and votes.is_quorum(heard):
            return heard  # No majority refutes the move, which some journals may have missed.
        votes.require(what, timeout_ms)
        self._silent_witnesses.clear()
        self._reachable.clear()
        await self._hear_witnesses(votes, replies)
        if machine.attempt > 1:
            # The last attempt may have stalled because a slower journal has a higher promise.
            await channels.counter.collect_more(votes, replies, LAST_ANSWERS_MS)
        return {j: Epoch(state.lastPromisedEpoch) for j, state in votes.require(what).items()}

    def _left_ms(self) -> int:
        return self._attempt_began_ms + self._return_ms - self._clock.now_ms()

    async def _pause(self) -> None:
        await asyncio.sleep(RETRY_S)
        self._machine.on_done()

    async def _check_restore(self) -> None:
        await _require_restored_alike(self._channels, self._machine.restored[0])
        if (promised := Epoch(self._machine.epoch - 1)) == RESTORED_EPOCH:
            promised = await _begin_era(self._channels, promised, is_rewritten=True)
        self._machine.on_restore_checked(promised)

    async def _propose(self) -> None:
        channels, machine, epoch = self._channels, self._machine, self._machine.epoch
        replies = _send_proposal(channels, epoch)
        votes = await self._quorum(f"newEpoch({epoch})", replies, self._settings.new_epoch_ms)
        await self._hear_witnesses(votes, replies)
        token = channels.dice.below(TOKEN_LIMIT) if channels.keeps_lineage else None
        machine.on_promises(votes, token, self._clock.now_ms())
        self._return_ms = self._settings.journal_state_ms
        newest = machine.first_txid or "(none)"
        log.info("epoch %s established; the newest segment starts at txid %s", epoch, newest)

    async def _store_members(self) -> None:
        await self._members.take_over(self._machine.epoch)
        self._machine.on_members_stored(self._channels.nodes.voters)

    # The recovery

    async def _prepare(self) -> None:
        channels, machine, first = self._channels, self._machine, self._machine.first_txid
        what, timeout_ms = f"prepareRecovery({first})", self._settings.prepare_recovery_ms
        replies = channels.requests.request_all(
            "prepareRecovery",
            lambda info: qjournal.PrepareRecoveryRequestProto(reqInfo=info, segmentTxId=first),
            timeout_ms,
        )
        votes = await channels.counter.collect_majority(replies, timeout_ms, what=what)
        if votes.verdict is VoteResult.WON:
            await self._hear_witnesses(votes, replies)
            stall_ms = min(machine.stall_ms, timeout_ms)
            await channels.counter.collect_more(
                votes, replies, stall_ms, machine.can_avoid_bad_sources
            )
            await channels.counter.collect_more(
                votes, replies, timeout_ms - stall_ms, machine.can_choose
            )
        for copy in (copies := copies_in(votes)):
            log.info("%s: %s", what, copy.describe())
        for journal, doubt in doubts_about(copies).items():
            log.warning("%s: %s: %s", what, journal, doubt)
        machine.on_copies(votes, f"no answer in {timeout_ms} ms")
        log.info(
            "decided the recovery of the segment at txid %s: %s", first, machine.decision.reason
        )

    async def _accept(self) -> None:
        await self._spread(
            "acceptRecovery", await self._acceptance(), self._settings.accept_recovery_ms
        )
        self._machine.on_accepted()

    async def _finalize(self) -> None:
        # A journal that did not accept the recovery checks its own copy before it finalizes.
        await self._spread(
            "finalizeLogSegment", self._finalization, self._settings.finalize_segment_ms
        )
        self._machine.on_done()

    async def _notify(self) -> None:
        finished, notify, settings = (
            self._machine.finished,
            self._channels.requests.notify_others,
            self._settings,
        )
        if finished != self._channels.nodes.voters.all:
            notify(
                finished, "acceptRecovery", await self._acceptance(), settings.accept_recovery_ms
            )
            notify(finished, "finalizeLogSegment", self._finalization, settings.finalize_segment_ms)
        self._machine.on_done()

    async def _find_end(self) -> None:
        self._machine.on_end_found(await newest_txid(self._channels))

    async def _confirm(self) -> None:
        channels, timeout_ms = self._channels, self._settings.prepare_recovery_ms
        await channels.counter.wait_for_majority(
            "heartbeat", channels.requests.heartbeats(timeout_ms), timeout_ms
        )
        self._machine.on_done()

    async def _acceptance(self) -> BuildRequest:
        channels, decision = self._channels, self._machine.decision
        assert decision.source is not None
        assert decision.segment is not None
        source, copy = channels.nodes.by_journal[decision.source], decision.segment
        if source.http_url is None:
            try:
                await channels.requests.journal_state(
                    source, min(self._settings.journal_state_ms, self._machine.stall_ms)
                )
            except (RemoteFault, LinkError) as error:
                what = "getJournalState for the HTTP address of the best copy"
                raise Stalled(what, {source.journal: str(error)}) from error
        url = source.segment_url(copy.first_txid, channels.namespace.storage, in_progress_ok=True)
        if decision.seen_epoch is not None:
            url += f"&seenEpoch={decision.seen_epoch}"
        if OWN_IDENTITY.fullmatch(source.identity):
            # For the other JournalNodes, the source's name may still lead to its old address (N3).
            url += f"&{SOURCE_PARAMETER}={source.identity}"
        state = qjournal.SegmentStateProto(
            startTxId=copy.first_txid, endTxId=copy.last_txid, isInProgress=not copy.finalized
        )
        return lambda info: qjournal.AcceptRecoveryRequestProto(
            reqInfo=info, stateToAccept=state, fromURL=url
        )

    @property
    def _finalization(self) -> BuildRequest:
        first, last = self._machine.first_txid, self._machine.last_txid
        return lambda info: qjournal.FinalizeLogSegmentRequestProto(
            reqInfo=info, startTxId=first, endTxId=last
        )

    # Replies

    async def _spread(self, method: str, build: BuildRequest, timeout_ms: int) -> None:
        what = f"{method}({self._machine.first_txid}-{self._machine.last_txid})"
        await self._quorum(
            what, self._channels.requests.request_all(method, build, timeout_ms), timeout_ms
        )

    async def _quorum(self, what: str, replies: Replies, timeout_ms: int) -> Tally[Any]:
        machine = self._machine
        watch = StallWatch(self._channels, what, machine.stall_ms, machine.usable_in_new_epoch)
        return await watch.require_quorum(
            replies,
            timeout_ms,
            may_heal=lambda votes: self._left_ms() > 0 and machine.may_heal(votes),
        )

    async def _hear_witnesses(self, votes: Tally[Any], replies: Replies) -> None:
        restarted = {j for j, one in self._channels.nodes.by_journal.items() if one.may_be_outdated}
        if self._machine.needs_witnesses(votes, restarted):
            awaited = replies.keys() - self._silent_witnesses
            wait_ms = min(WITNESS_MS, self._settings.write_ms // 4)
            await self._await_results(votes, replies, awaited, wait_ms)
            further_ms = (SLOW_WITNESS_FACTOR - 1) * wait_ms
            await self._await_results(votes, replies, awaited & self._reachable, further_ms)
            self._silent_witnesses.update(one for one in awaited if not votes.has_result(one))
        self._reachable.update(votes.answers)

    async def _await_results(
        self, votes: Tally[Any], replies: Replies, awaited: Set[NodeId], wait_ms: int
    ) -> None:
        # `collect_more` would ask failed journals again if it got a `Repeatable`, so it gets a
        # plain copy.
        await self._channels.counter.collect_more(
            votes, dict(replies), wait_ms, until=lambda votes: all(map(votes.has_result, awaited))
        )


async def begin_era(channels: JournalChannels, *, is_rewritten: bool) -> None:
    """Moves the journals to a new era after a rewind, which also deposes the writer (Q8).
    Pass `is_rewritten` if their directories were written anew, so that they no longer know which
    eras were used before. Raises QuorumLost."""
    promised = await _highest_promise(channels)
    await _begin_era(channels, promised, is_rewritten=is_rewritten)


async def continue_epochs(channels: JournalChannels, epoch: Epoch) -> None:
    """Makes freshly formatted journals promise the last epoch of the journal that they replace. New
    epochs are then higher than those of any JournalNode that has missed the move (Q11)."""
    replies, timeout_ms = _send_proposal(channels, epoch), channels.settings.new_epoch_ms
    await channels.counter.wait_for_majority(f"newEpoch({epoch})", replies, timeout_ms)


async def _begin_era(channels: JournalChannels, promised: Epoch, *, is_rewritten: bool) -> Epoch:
    skipped = channels.dice.below(eras.SKIPPED_ERAS_MAX) if is_rewritten else 0
    epoch, timeout_ms = eras.first_epoch(promised, skipped), channels.settings.new_epoch_ms
    request = _proposal(channels, epoch)
    attach(request, channels.nodes.membership, {eras.ERA: eras.era_at(promised)})
    # A journal that misses this request must be replaced, so the slow ones are awaited too.
    votes = await channels.counter.collect(
        channels.requests.read_all("newEpoch", request, timeout_ms), timeout_ms
    )
    if not channels.nodes.voters.is_quorum(votes.answers):
        raise QuorumLost(f"newEpoch({epoch})", votes.reasons(f"no answer in {timeout_ms} ms"))
    return epoch


async def _require_restored_alike(channels: JournalChannels, restored: NodeId) -> None:
    """Raises QuorumLost if a journal may have missed the restore that another one has (P24). The
    first writer checks this even if its own directories were not restored."""
    manifests, silent = await read_all_manifests(channels)
    if restored not in manifests:
        raise QuorumLost("the first start after a restore needs every JournalNode", silent)
    txid = max((one.first_txid for one in manifests[restored]), default=1) - 1
    if found := not_restored(txid, manifests, silent):
        raise QuorumLost(
            f"{restored} was restored to transaction {txid}, but other JournalNodes were not. Stop"
            " all of them, and restore each from the same backup",
            {journal: f"it ends at transaction {end}" for journal, end in found.items()},
        )


async def mark_moved(channels: JournalChannels) -> None:
    """Proposes the highest epoch, so that no writer can get a later one until the journal is
    formatted."""
    replies, timeout_ms = _send_proposal(channels, MOVED_EPOCH), channels.settings.new_epoch_ms
    promises = await channels.counter.wait_for_majority(
        f"newEpoch({MOVED_EPOCH})", replies, timeout_ms
    )
    channels.former_writer = former_writer(promises.values(), channels.clock.now_ms())


async def is_moved(channels: JournalChannels) -> bool:
    return await _highest_promise(channels) >= MOVED_EPOCH


async def _highest_promise(channels: JournalChannels) -> Epoch:
    driver = TakeoverDriver(Takeover(), channels, MemberRecord(channels))
    return max((await channels.following(driver.read_promises)).values())


def _proposal(channels: JournalChannels, epoch: Epoch) -> qjournal.NewEpochRequestProto:
    return qjournal.NewEpochRequestProto(nsInfo=namespace_message(channels.namespace), epoch=epoch)


def _send_proposal(channels: JournalChannels, epoch: Epoch) -> Replies:
    request = attach(
        channels.requests.for_journal(_proposal(channels, epoch)), channels.nodes.membership
    )
    channels.nodes.begin_epoch(epoch)
    return channels.requests.request_all(
        "newEpoch", lambda _: request, channels.settings.new_epoch_ms
    )
