"""Driver. Changes the set of JournalNodes while their writer goes on. Enforces M5 and M7.

A change goes from the present members to the target set, through the states `copying` and `joint`
of docs/contributors/journal-membership.md. A new JournalNode has 10 seconds for its first answer,
or a twelfth of `dfs.qjournal.get-journal-state.timeout.ms` if that is longer.

After the NameNode has stored the record `copying`, it formats the joining JournalNodes. The target
set fetches the finalized segments, and the log is rolled until the open segment is short. If the
last fetch takes too long, the next segment starts on the old set, and the copying continues.

No edits are lost, because the target set has every finalized segment when it takes over (M5). Some
old members may hold an unfinished copy of an older segment, with edits that were never
acknowledged. They are a minority of the old set, but may be a majority of the target set, so the
finalized copy must replace theirs before the switch.

A late request to join never erases a member. A writer that was frozen may send that request long
after it was replaced. If the JournalNode has become a member since, it has promised a higher epoch
and refuses. If it has lost its disk and that promise, it runs in another process than the one that
the request names, and refuses too (M7).
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Mapping, Sequence
from functools import partial
from typing import Any

from hdfsd.base.errors import (
    IOFault,
    LinkError,
    NoSuchMethod,
    OtherCluster,
    QuorumLost,
    RemoteFault,
)
from hdfsd.base.futures import ignore_failure, shielded
from hdfsd.base.ids import Address, TxId
from hdfsd.journal.contact.tally import Tally
from hdfsd.journal.quorum import member_plan
from hdfsd.journal.quorum.channel_parts.requests import Repeatable, Replies
from hdfsd.journal.quorum.member_plan import Span, Surveyed
from hdfsd.journal.quorum.writer import QuorumWriter
from hdfsd.journal.rules.members import Membership, NodeStatus, attach
from hdfsd.protocol.wire.attachments import details_in
from hdfsd.protocol.wire.messages import qjournal
from hdfsd.protocol.wire.storage_info import namespace_message

log = logging.getLogger(__name__)

COMMANDS = ("add", "remove", "replace", "resume", "undo")
PAUSES_MS = (0, 0, 100, 100, 100, 100, 200, 400, 800, 1600, 3200)
"""How long writes may be held up in each roll of the log, while the target set copies the segment
that has just ended. A roll with 0 attempts no switch, and only makes the open segment short."""
LEAVING_MS = 1_000
"""How long a change waits for a JournalNode that leaves and may be down."""
JOINING_MS = 10_000
"""How long a change waits for the first answer of a new JournalNode, which may not run at all."""
JOINING_DIVISOR = 12
"""A new JournalNode gets `dfs.qjournal.get-journal-state.timeout.ms` divided by this number for its
first answer, if that is longer than JOINING_MS."""
Roll = Callable[[], Awaitable[object]]


class MemberChanges:
    """The commands of operators to one NameNode, of which one runs at a time."""

    def __init__(self) -> None:
        self._running: asyncio.Task[Membership] | None = None
        self._change: _Change | None = None

    async def run(
        self, writer: QuorumWriter, roll: Roll, command: str, nodes: Sequence[Address] = ()
    ) -> Membership:
        """Runs one of COMMANDS and returns the stable membership. Raises IOFault. The work
        continues if the caller is cancelled."""
        if command == "undo" and self._running is not None and self._change is not None:
            change, running = self._change, self._running
            was_running = not running.done()
            change.stop()
            await asyncio.wait([running])
            if was_running and change.has_left_nothing:
                return writer.members.current
        if self._running is not None and not self._running.done():
            raise IOFault("another change is running: wait for it, or run `hdfsd journal undo`")
        self._change = _Change(writer, roll)
        self._running = asyncio.ensure_future(self._change.run(command, nodes))
        self._running.add_done_callback(ignore_failure)
        return await shielded(self._running)


class _Change:
    def __init__(self, writer: QuorumWriter, roll: Roll) -> None:
        self.is_stopped = False
        self._writer = writer
        self._roll = roll
        self._channels = writer.channels
        self._storage = writer.channels.namespace.storage
        self._record = writer.members.current
        self._wait: asyncio.Future[Any] | None = None
        self.has_left_nothing = False
        """Whether the change was stopped before it stored a record."""

    def stop(self) -> None:
        """Ends the change at its next step, and interrupts its wait for any JournalNode."""
        self.is_stopped = True
        if self._wait is not None:
            self._wait.cancel()

    async def _unless_stopped[T](self, work: Awaitable[T]) -> T:
        """Awaits `work`, which must be safe to abandon. Raises IOFault if `stop` is called before
        it ends."""
        self._wait = wait = asyncio.ensure_future(work)
        if self.is_stopped:
            wait.cancel()
        try:
            return await wait
        except asyncio.CancelledError:
            task = asyncio.current_task()
            if not self.is_stopped or (task is not None and task.cancelling()):
                raise
            members = self._writer.members
            self.has_left_nothing = members.is_settled and not members.current.target
            raise IOFault(_STOPPED) from None

    async def run(self, command: str, nodes: Sequence[Address]) -> Membership:
        members, before = self._writer.members, self._record
        try:
            if not members.is_settled:
                raise IOFault("the NameNode is recovering the journal: try again")
            if command in ("resume", "undo") and not self._record.target:
                raise IOFault(f"no change is unfinished: the members are {self._record.describe()}")
            if command == "undo":
                await self._writer.store_members(self._record.ended())
            else:
                await self._begin(command, nodes)
                await self._copy_and_switch()
        except (QuorumLost, RemoteFault, LinkError) as error:
            is_own = members.current.target and (command == "resume" or members.current != before)
            advice = _UNFINISHED if is_own and not self.is_stopped else ""
            raise IOFault(f"{getattr(error, 'message', error)}{advice}") from error
        await self._channels.counter.collect(members.farewells, LEAVING_MS)
        return members.current

    async def _begin(self, command: str, nodes: Sequence[Address]) -> None:
        if self._channels.nodes.has_seats:
            member_plan.check_named(self._record)
        if command != "resume":
            self._record = self._record.begun(member_plan.target_of(self._record, command, nodes))
        found = await self._unless_stopped(self._survey(is_first=True))
        # A quorum confirms this writer after the survey, and before any node is formatted (M7).
        if command == "resume":
            await self._writer.confirm()
        else:
            await self._writer.store_members(self._record)
        namespace = namespace_message(self._channels.namespace)
        for node in self._record.joining:
            request = qjournal.NewEpochRequestProto(nsInfo=namespace, epoch=self._record.epoch)
            details = {"name": str(node), "process": found[node].status.process}
            attach(self._channels.requests.for_journal(request), self._record, details)
            try:
                await self._unless_stopped(
                    self._channels.nodes.channel_to(node).read(
                        "joinJournal", request, self._channels.settings.operations_ms
                    )
                )
            except (RemoteFault, LinkError) as error:
                raise IOFault(f"{node} can't join: {error}") from error

    async def _survey(self, *, is_first: bool = False) -> Mapping[Address, Surveyed]:
        """Asks the members and the target set for their state and their finalized segments. All of
        the target set and a majority of the members must answer."""
        channels, record = self._channels, self._record
        timeout_ms = channels.settings.journal_state_ms
        request = channels.requests.for_journal(qjournal.IsFormattedRequestProto())
        asked = [channels.nodes.channel_to(node) for node in record.members + record.joining]
        joining_ms = min(timeout_ms, max(JOINING_MS, timeout_ms // JOINING_DIVISOR))
        limits_ms = dict.fromkeys(record.joining if is_first else (), joining_ms)
        replies = Repeatable(
            {one.journal: one for one in asked},
            lambda one: asyncio.ensure_future(
                one.read("surveyJournal", request, limits_ms.get(one.address, timeout_ms))
            ),
        )

        def found_in(votes: Tally[Any]) -> dict[Address, Surveyed]:
            answers = votes.answers
            return {c.address: _surveyed(answers[c.journal]) for c in asked if c.journal in answers}

        def is_enough(votes: Tally[Any]) -> bool:
            needed = [c.journal for c in asked if c.address in record.target]
            if not all(map(votes.has_result, needed)):
                return False
            has_failed = any(name in votes.failures for name in needed)
            history = member_plan.history(record, found_in(votes), self._storage)
            return has_failed or history is not None

        votes = await channels.counter.collect(replies, timeout_ms, until=is_enough)
        if is_first:
            await channels.counter.collect_more(votes, replies, LEAVING_MS)
        for name, why in votes.failures.items():
            error = replies[name].exception()
            if isinstance(error, OtherCluster) and name in map(str, record.target):
                raise IOFault(f"{name} can't join: {why}")
            if isinstance(error, NoSuchMethod):
                raise IOFault(
                    f"{name} is a JournalNode of Hadoop or of an older hdfsd, which can't store the"
                    " membership: run this release there first"
                )
        found, reasons = found_in(votes), votes.reasons("no answer")
        for node in record.target:
            if node not in found:
                raise IOFault(
                    f"{node} of the new set does not answer: {reasons[str(node)]}; check the"
                    " address, and start `hdfsd journalnode` there first"
                )
        member_plan.check_fit(record, found, self._storage)
        if member_plan.history(record, found, self._storage) is None:
            raise QuorumLost("surveyJournal", reasons)
        return found

    async def _copy_and_switch(self) -> None:
        writer, problem = self._writer, "the last segment was not copied in time"
        for pause_ms in PAUSES_MS:
            found = await self._unless_stopped(self._survey())
            try:
                copied_txid = await self._unless_stopped(self._copy_history(found))
            except IOFault as error:  # A purge may have removed a segment since the survey.
                problem, pause_ms = str(error), 0
            if self.is_stopped:
                raise IOFault(_STOPPED)
            if pause_ms:
                writer.may_switch = partial(self._copy_last, copied_txid, pause_ms)
            try:
                await self._roll()
            finally:
                writer.may_switch = None
            if not writer.members.current.target and writer.members.is_settled:
                return
            await writer.confirm()
        raise IOFault(problem)

    async def _copy_history(self, found: Mapping[Address, Surveyed]) -> TxId:
        """Copies the finalized segments to the target set, and returns the last txid in them."""
        history = member_plan.history(self._record, found, self._storage) or {}
        for span, sources in history.items():
            for node in self._record.target:
                if span not in found[node].segments:
                    await self._fetch(node, span, sources)
        return max((last for _, last in history), default=TxId(0))

    async def _copy_last(
        self, copied_txid: TxId, pause_ms: int, span: Span, finalized: Replies
    ) -> bool:
        """Copies the segment that was just finalized, while writes wait. Returns whether the
        target set now has everything (M5)."""
        if span[0] != copied_txid + 1:
            return False
        by_node = {
            self._channels.nodes.by_journal[name].address: f for name, f in finalized.items()
        }
        sources = [node for node, f in by_node.items() if f.done() and not f.exception()]

        async def complete(node: Address) -> None:
            if node in by_node:
                await asyncio.wait([by_node[node]])
            if node not in by_node or by_node[node].exception():
                await self._fetch(node, span, sources)

        copies = [asyncio.ensure_future(complete(node)) for node in self._record.target]
        try:
            async with asyncio.timeout(pause_ms / 1000):
                await asyncio.gather(*copies)
        except (TimeoutError, IOFault) as error:
            log.info("the JournalNodes do not change in this roll: %r", error)
            return False
        finally:
            for copy in copies:
                copy.cancel()
        return self._writer.members.current == self._record and not self.is_stopped

    async def _fetch(self, node: Address, span: Span, sources: Sequence[Address]) -> None:
        channels, reason = self._channels, "no source is known"
        channel = channels.nodes.channel_to(node)
        request = qjournal.AcceptRecoveryRequestProto(
            stateToAccept={"startTxId": span[0], "endTxId": span[1], "isInProgress": False},
            reqInfo={
                "journalId": {"identifier": channel.journal_id},
                "epoch": self._record.epoch,
                "ipcSerialNumber": 0,
            },
        )
        for source in map(channels.nodes.channel_to, sources):
            if source.http_url is not None:
                request.fromURL = source.segment_url(span[0], self._storage, in_progress_ok=False)
                try:
                    await channel.read(
                        "fetchSegment", request, channels.settings.accept_recovery_ms
                    )
                except (RemoteFault, LinkError) as error:
                    reason = str(error)
                else:
                    return
        raise IOFault(f"{node} can't copy txids {span[0]} to {span[1]}: {reason}")


_STOPPED = "`hdfsd journal undo` has stopped the change"
_UNFINISHED = "; the change is unfinished: run `hdfsd journal resume` or `hdfsd journal undo`"


def _surveyed(answer: qjournal.GetEditLogManifestResponseProto) -> Surveyed:
    spans = frozenset((TxId(row.startTxId), TxId(row.endTxId)) for row in answer.manifest.logs)
    details = details_in(answer)
    known = {key: details[key] for key in NodeStatus.__dataclass_fields__ if key in details}
    return Surveyed(NodeStatus(**known), spans)
