"""Plausible bugs, one function each, that the simulator must find.

To plant a bug:

1. Write a function here, or in a module `planted_*.py` beside this one, that patches the mistake
   into the product.
2. Add it to a test named `test_a_planted_bug_is_found`, which passes it to the fixture `find_bug`
   with a range of seeds and the failure that you expect.
3. Run that case with `HDFSD_REMEMBER_SEEDS=1`, and commit the new line of `finding_seeds.tsv`.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Any

import pytest

from hdfsd.base.errors import RemoteFault
from hdfsd.base.ids import Epoch, TxId
from hdfsd.base.ports.coordination import LockView
from hdfsd.failover import elector, policy
from hdfsd.failover.candidate import Candidate
from hdfsd.failover.elector import ElectionEffect, ElectionEvent, EventKind
from hdfsd.failover.namenode_control import NameNodeControl
from hdfsd.failover.policy import Policy, PolicyDecision, ServiceState
from hdfsd.journal.editlog.ops import EditOp
from hdfsd.journal.node.acceptor import Acceptor
from hdfsd.journal.node.effects import Append
from hdfsd.journal.node.journal import HostedJournal, Waits
from hdfsd.journal.node.requests import REQUESTS
from hdfsd.journal.node.state import Segment
from hdfsd.journal.node.store import JournalStore
from hdfsd.journal.quorum import recovery
from hdfsd.journal.quorum.takeover_machine import Takeover
from hdfsd.namenode import server
from hdfsd.namenode.background.file_keys import FileKeys
from hdfsd.namenode.edits.committer import Committer
from hdfsd.namenode.ha import transition
from hdfsd.namenode.ha.follower import Follower
from hdfsd.namenode.ha.held_retries import HeldRetries
from hdfsd.namenode.ha.lifecycle import Lifecycle
from hdfsd.namenode.ha.observer_reads import ObserverReads
from hdfsd.namenode.ha.takeover_wait import TakeoverWait, Verdict
from hdfsd.namenode.ha.transition import Step
from hdfsd.namenode.image import load as image_load
from hdfsd.namenode.namespace.state import snapshot_history as history
from hdfsd.namenode.state.allowed_calls import HAState
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.namenode.storage.name_directories import NameStorage
from simulator.ports.coordination import SimCoordination

Plant = Callable[[pytest.MonkeyPatch], None]


def acknowledge_before_fsync(patch: pytest.MonkeyPatch) -> None:
    """A JournalNode acknowledges data that it has written but not synced."""

    patch.setattr(JournalStore, "sync_now", lambda self: True)


def go_on_whoever_wrote_meanwhile(patch: pytest.MonkeyPatch) -> None:
    """A writer that lost its quorum takes it back from its successor."""
    patch.setattr(Takeover, "_require_no_successor", lambda *_: None)


def keep_no_old_state(patch: pytest.MonkeyPatch) -> None:
    """Changes do not preserve the old state for snapshots."""
    patch.setattr(history, "record_modification_for", lambda ns, row, newest_id: None)


def forget_calls_before_the_image(patch: pytest.MonkeyPatch) -> None:
    """As in Hadoop, a NameNode does not recognise retries of calls from before its image."""

    async def recall(self: Follower) -> None:
        pass

    patch.setattr(Follower, "_restore_calls", recall)


def promise_an_epoch_twice(patch: pytest.MonkeyPatch) -> None:
    """A new epoch is compared with the promised one by `<` instead of `<=`."""
    honest = Acceptor.new_epoch

    def new_epoch(self: Acceptor, request: Any, effects: Any) -> Any:
        if request.epoch == self.state.promised:
            self.state.promised = Epoch(request.epoch - 1)
        return honest(self, request, effects)

    patch.setitem(REQUESTS, "new_epoch", new_epoch)  # type: ignore[arg-type]


def forget_the_promise_after_restart(patch: pytest.MonkeyPatch) -> None:
    """After a restart, a JournalNode accepts an epoch that it had refused."""
    honest = JournalStore._read_long

    def read_long(self: JournalStore, name: str) -> int:
        return 0 if name == "last-promised-epoch" else honest(self, name)

    patch.setattr(JournalStore, "_read_long", read_long)


def finalize_whatever_is_there(patch: pytest.MonkeyPatch) -> None:
    """A JournalNode finalizes its copy up to the requested end without having all of it."""
    honest = Acceptor.finalize_log_segment

    def finalize(self: Acceptor, request: Any, effects: Any) -> Any:
        segment = self.state.segments.get(TxId(request.startTxId))
        if segment is not None and not segment.finalized:
            told = Segment(segment.first_txid, TxId(request.endTxId), False)
            self.state.segments[segment.first_txid] = told
            self.next_txid = TxId(request.endTxId + 1)
            self.state.writer_epoch = Epoch(request.reqInfo.epoch)
        return honest(self, request, effects)

    patch.setitem(REQUESTS, "finalize_log_segment", finalize)  # type: ignore[arg-type]


def answer_before_the_quorum(patch: pytest.MonkeyPatch) -> None:
    """The NameNode replies before a quorum has the transaction."""
    patch.setattr(Committer, "hold", lambda self, call, outcome: False)


def answer_reads_as_a_standby(patch: pytest.MonkeyPatch) -> None:
    """A standby answers reads from the transactions that it happens to have."""
    from hdfsd.namenode.state.allowed_calls import RULES, HAState

    patch.setitem(RULES, HAState.STANDBY, RULES[HAState.OBSERVER])


def wait_for_writers_forever(patch: pytest.MonkeyPatch) -> None:
    """A flush waits for further writers without a time limit."""
    patch.setattr(Committer, "_give_up", lambda self: None)


def answer_while_gathering(patch: pytest.MonkeyPatch) -> None:
    """The NameNode replies to the writers whose edits wait for further ones."""
    honest = Committer._gather

    def gather(self: Committer) -> None:
        honest(self)
        durable_txid, self.durable_txid = self.durable_txid, self.last_txid
        self._release()
        self.durable_txid = durable_txid

    patch.setattr(Committer, "_gather", gather)


def forget_retries_of_the_former_active(patch: pytest.MonkeyPatch) -> None:
    """A standby applies transactions without recording the calls that they belong to."""

    def replay(self: NameNodeState, op: EditOp, txid: TxId, now_ms: int) -> None:
        self._apply(op, 0)
        self.applied_txid = txid

    patch.setattr(NameNodeState, "replay", replay)
    patch.setattr(Follower, "_replay_run", lambda self, edits: (edits.offset, 0))


def serve_before_catching_up(patch: pytest.MonkeyPatch) -> None:
    """A NameNode becomes active before it has applied the rest of the journal."""
    from hdfsd.namenode.ha import lifecycle

    async def catch_up(self: lifecycle.Lifecycle) -> None:
        self._state.applied_txid = self._log.recovered_txid

    patch.setattr(lifecycle.Lifecycle, "_catch_up", catch_up)


def refuse_no_old_epoch(patch: pytest.MonkeyPatch) -> None:
    """A JournalNode accepts batches of a writer that was replaced."""
    honest = Acceptor._check_request

    def check(self: Acceptor, info: Any, effects: Any) -> None:
        try:
            honest(self, info, effects)
        except RemoteFault as fault:
            if "last promised epoch" not in str(fault):
                raise

    patch.setattr(Acceptor, "_check_request", check)


def recovery_prefers_length(patch: pytest.MonkeyPatch) -> None:
    """Recovery chooses the longest unfinished copy, whichever epoch wrote it."""

    def rank(
        answer: recovery.PrepareAnswer, segment: recovery.SegmentCopy
    ) -> tuple[bool, int, int]:
        return (segment.finalized, segment.last_txid, answer.seen_epoch)

    patch.setattr(recovery, "_rank", rank)


def forget_accepted_recoveries_after_restart(patch: pytest.MonkeyPatch) -> None:
    """After a restart, a JournalNode has forgotten which recovery it accepted."""
    patch.setattr(JournalStore, "_read_accepted", lambda self: {})


def serve_unsynced_edits(patch: pytest.MonkeyPatch) -> None:
    """A JournalNode serves written edits to a standby before they are synced."""

    def sync(self: HostedJournal, written: list[Append]) -> Waits:
        for batch in written:
            self.acceptor.synced(batch.last_txid)
            if self._cache is not None:
                self._cache.store(batch, self.store.layout_version)
        if written:
            written.clear()
            if not self.store.sync_now():
                yield self.store.sync

    patch.setattr(HostedJournal, "_sync", sync)


def present_what_may_be_lost(patch: pytest.MonkeyPatch) -> None:
    """A restarted JournalNode reports data that a power failure could remove (J6). A former bug."""

    async def leave(self: JournalStore, first_txid: TxId) -> None:
        return

    patch.setattr(JournalStore, "_make_durable", leave)


def start_anew_what_was_written(patch: pytest.MonkeyPatch) -> None:
    """A repeated start request empties a segment of one transaction (J7). A former bug."""
    honest = Acceptor._check_startable

    def check(self: Acceptor, first: TxId, epoch: int) -> None:
        honest(self, first, 0)

    patch.setattr(Acceptor, "_check_startable", check)


# --- failovers ---


def become_active_without_fencing(patch: pytest.MonkeyPatch) -> None:
    """A controller activates its NameNode without fencing the one in the breadcrumb."""

    async def fence(self: Candidate, effect: ElectionEffect) -> ElectionEvent:
        return ElectionEvent(EventKind.FENCED, effect.ticket, "nothing was done")

    patch.setattr(Candidate, "_fence", fence)


def take_a_lost_breadcrumb_for_none(patch: pytest.MonkeyPatch) -> None:
    """The winner of a rebuilt election fences no NameNode, as after `-formatZK`."""

    async def fence(self: NameNodeControl) -> str:
        return "nothing was done"

    patch.setattr(NameNodeControl, "_fence_all_others", fence)


def leave_a_lost_election_lost(patch: pytest.MonkeyPatch) -> None:
    """No controller rebuilds an election that the lock service has forgotten."""

    async def rebuild(self: Candidate) -> None:
        await asyncio.sleep(1)

    patch.setattr(Candidate, "_rebuild", rebuild)


def write_no_breadcrumb(patch: pytest.MonkeyPatch) -> None:
    """A controller writes no breadcrumb, so its successor fences no NameNode."""

    async def write(self: Candidate, effect: ElectionEffect) -> ElectionEvent:
        return ElectionEvent(EventKind.CLAIMED, effect.ticket)

    patch.setattr(Candidate, "_write_breadcrumb", write)


def mistake_the_lock_of_an_old_session_for_the_own(patch: pytest.MonkeyPatch) -> None:
    """A restarted controller treats the lock of its old session as its own."""
    honest_try, honest_read = SimCoordination.try_lock, SimCoordination.read_lock
    tried: dict[SimCoordination, bytes] = {}

    async def try_lock(self: SimCoordination, data: bytes) -> bool:
        tried[self] = data
        return await honest_try(self, data)

    async def read(self: SimCoordination, on_change: Any = None) -> LockView | None:
        view = await honest_read(self, on_change)
        if view is not None and view.data == tried.get(self):
            return LockView(view.data, mine=True)
        return view

    patch.setattr(SimCoordination, "try_lock", try_lock)
    patch.setattr(SimCoordination, "read_lock", read)


def ignore_changes_of_the_lock(patch: pytest.MonkeyPatch) -> None:
    """A standby's controller is not notified when the lock becomes free."""
    honest = SimCoordination.read_lock

    async def read(self: SimCoordination, on_change: Any = None) -> Any:
        return await honest(self)

    patch.setattr(SimCoordination, "read_lock", read)


def leave_the_election_with_the_lock(patch: pytest.MonkeyPatch) -> None:
    """The controller of an unhealthy active leaves the election but keeps its session."""
    patch.setitem(
        elector.TRANSITIONS,  # type: ignore[arg-type]
        (elector.ElectionState.ACTIVE, EventKind.QUIT_FENCED),
        (elector.ElectionState.OUT, ()),
    )


def ignore_the_reported_state(patch: pytest.MonkeyPatch) -> None:
    """A controller does not check that its NameNode has the state that the election decided."""

    def reported(self: Policy, state: ServiceState, now_ms: int) -> PolicyDecision:
        return PolicyDecision(policy.PolicyAction.NOTHING, "its state is not checked")

    patch.setattr(Policy, "state_reported", reported)


def close_the_gate_after_draining(patch: pytest.MonkeyPatch) -> None:
    """A NameNode that becomes standby still accepts calls while it finalizes its segment."""
    late = (Step.STOP_MONITORS, Step.DRAIN, Step.REFUSE, Step.DROP_BLOCK_COMMANDS, Step.TAIL)
    patch.setitem(
        transition.TRANSITIONS,  # type: ignore[arg-type]
        (HAState.ACTIVE, HAState.STANDBY),
        late,
    )


def hold_retries_until_active(patch: pytest.MonkeyPatch) -> None:
    """A standby executes a held call whenever it becomes active, although the client has gone
    on."""

    def decide(self: TakeoverWait, own: HAState, peers: Any, **facts: Any) -> Verdict:
        return Verdict.SERVE if own is HAState.ACTIVE else Verdict.WAIT

    patch.setattr(TakeoverWait, "decide", decide)
    patch.setattr(HeldRetries, "_abandon", lambda self, connection: None)


def follow_only_before_the_first_lead(patch: pytest.MonkeyPatch) -> None:
    """A NameNode that was active before does not read the journal as standby."""
    honest = Follower.tail_journal
    honest_transition = Lifecycle._run_steps
    changed: set[Follower] = set()

    async def run_steps(self: Lifecycle, *arguments: Any) -> None:
        await honest_transition(self, *arguments)
        if len(self.timeline) > 1:
            changed.add(self._follower)

    async def follow(self: Follower) -> None:
        if self in changed:
            await asyncio.Event().wait()
        await honest(self)

    patch.setattr(Lifecycle, "_run_steps", run_steps)
    patch.setattr(Follower, "tail_journal", follow)


def checkpoint_again_and_again(patch: pytest.MonkeyPatch) -> None:
    """A standby forgets that it has already saved an image."""
    patch.setattr(NameStorage, "newest_image_txid", lambda self: None)


def observe_from_the_past(patch: pytest.MonkeyPatch) -> None:
    """An observer replies without waiting for the transactions that its caller has seen."""
    patch.setattr(ObserverReads, "wait_for", lambda self, state_id, applied_txid: None)


def refuse_tokens_while_behind(patch: pytest.MonkeyPatch) -> None:
    """An observer refuses a token as invalid until it has read its edit, as Hadoop's does."""
    honest = server.verify_token  # type: ignore[attr-defined]

    def verify_token(lifecycle: Lifecycle, owner_of: Any, identifier: bytes) -> Any:
        if lifecycle._state.ha_state is HAState.OBSERVER:
            return owner_of(identifier)
        return honest(lifecycle, owner_of, identifier)

    patch.setattr(server, "verify_token", verify_token)


def load_images_without_tokens(patch: pytest.MonkeyPatch) -> None:
    """A NameNode that starts from an image forgets the tokens and keys in it."""
    patch.setattr(image_load, "_load_secrets", lambda reader, namespace: None)


def keep_old_keys_for_new_files(patch: pytest.MonkeyPatch) -> None:
    """A re-encryption leaves keys of the old version in the stock for new files."""
    patch.setattr(FileKeys, "discard", lambda self, name: None)
