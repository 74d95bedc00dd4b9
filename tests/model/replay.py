"""Driver. Repeats a path of the model with the product's cores, and compares the states.

Only the choices come from the model: who acts, and which messages arrive. The product's
`Takeover` decides everything up to the first segment. The order of the later requests is restated
here, because the product has it in asynchronous drivers.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass
from itertools import combinations, count, product
from typing import Any

from hdfsd.base.errors import InvariantBroken, QuorumLost
from hdfsd.base.ids import Epoch, NodeId, TxId
from hdfsd.journal.contact.tally import Tally, VoteResult
from hdfsd.journal.editlog.codec import encode
from hdfsd.journal.editlog.ops import StartLogSegmentOp
from hdfsd.journal.history.lineage import (
    UNKNOWN,
    Lineage,
    contradiction,
    foreign_timeline,
    lineage_in,
    with_lineage,
)
from hdfsd.journal.node.state import JournalState
from hdfsd.journal.quorum.takeover_machine import Step as Stage
from hdfsd.journal.quorum.takeover_machine import Takeover
from hdfsd.journal.rules.members import Membership, attach
from hdfsd.journal.rules.voters import Voters
from hdfsd.protocol.wire.messages import Message, qjournal
from tests.model.real_node import ADDRESSES, STORAGE, Log, Node, describe_lineage, describe_log
from tests.model.spin import Bounds, Rule, Step, Witness, describe

NAMES = [NodeId(str(address)) for address in ADDRESSES]
PHASES = {
    Stage.PROPOSE: "NEW_EPOCH",
    Stage.STORE_MEMBERS: "STORE_FOUND",
    Stage.PREPARE: "PREPARE",
    Stage.ACCEPT: "ACCEPT",
    Stage.NOTIFY: "ACCEPT",
    Stage.FINALIZE: "FINALIZE_RECOVERED",
    Stage.CONFIRM: "HEARTBEAT",
}
"""The model's name for the first request of each step of a takeover."""


@dataclass
class Writer:
    """The state of one writer. Its phase names the next request, and is empty once it has ended."""

    token: int
    record: Membership
    takeover: Takeover
    phase: str = ""
    lineage: Lineage = UNKNOWN
    log: Log = ()
    first: int = 0
    committed: int = 0
    source: Node | None = None
    finished: Collection[Node] = ()
    in_sync: Collection[Node] = ()

    @property
    def last(self) -> int:
        return len(self.log)

    @property
    def epoch(self) -> Epoch:
        return self.takeover.epoch

    def begin(self, action: str) -> None:
        """Makes the changes that precede a request."""
        if action == "START":
            self.first = self.last + 1
            self.lineage = self.lineage.begun_at(self.first)
        elif action == "JOURNAL":
            self.log += (self.token,)
        elif action in ("STORE_FOUND", "STORE_CHANGE"):
            record = self.record if self.record.version else self.record.begun(ADDRESSES[1:])
            self.record = record.in_epoch(self.epoch)

    def proposal(self) -> Message:
        request = qjournal.NewEpochRequestProto(epoch=self.epoch)
        storage = request.nsInfo.storageInfo
        storage.namespceID, storage.clusterID = STORAGE.namespace_id, STORAGE.cluster_id
        return attach(request, self.record)

    def request(self, action: str, name: NodeId, serial: int) -> tuple[str, Message]:
        """Returns the name of the request's handler, and its message."""
        first, last = self.first, self.last
        info = qjournal.RequestInfoProto(
            epoch=self.epoch, ipcSerialNumber=serial, committedTxId=self.committed or None
        )
        with_lineage(info, UNKNOWN if action == "JOURNAL" else self.lineage)
        match action:
            case "NEW_EPOCH":
                return "new_epoch", self.proposal()
            case "HEARTBEAT":
                return "heartbeat", qjournal.HeartbeatRequestProto(reqInfo=info)
            case "PREPARE":
                return "prepare_recovery", qjournal.PrepareRecoveryRequestProto(
                    reqInfo=info, segmentTxId=first
                )
            case "ACCEPT":
                seen_epoch = self.takeover.decision.seen_epoch
                seen = "" if seen_epoch is None else f"&seenEpoch={seen_epoch}"
                state = qjournal.SegmentStateProto(
                    startTxId=first, endTxId=last, isInProgress=bool(seen)
                )
                return "accept_recovery", qjournal.AcceptRecoveryRequestProto(
                    reqInfo=info, stateToAccept=state, fromURL=f"/getJournal?jid=ns{seen}"
                )
            case "FINALIZE" | "FINALIZE_RECOVERED":
                return "finalize_log_segment", qjournal.FinalizeLogSegmentRequestProto(
                    reqInfo=info, startTxId=first, endTxId=last
                )
            case "START":
                return "start_log_segment", qjournal.StartLogSegmentRequestProto(
                    reqInfo=info, txid=first, layoutVersion=STORAGE.layout_version
                )
            case "JOURNAL":
                edit = encode(StartLogSegmentOp(), last)
                return "journal", qjournal.JournalRequestProto(
                    reqInfo=info, firstTxnId=last, numTxns=1, records=edit, segmentTxnId=first
                )
        heartbeat = qjournal.HeartbeatRequestProto(reqInfo=info)
        return "store_membership", attach(heartbeat, self.record, {"name": name})

    def describe(self) -> str:
        return (
            f"{self.phase} epoch={self.epoch} {self.first}-{self.last} {describe_log(self.log)}"
            f" {describe_lineage(self.lineage)}"
        )


class Cluster:
    """The JournalNodes and the writers of one path."""

    def __init__(self, bounds: Bounds) -> None:
        self.nodes = {NAMES[n]: Node(is_formatted=n < 3) for n in range(bounds.nodes)}
        self.writers: dict[int, Writer] = {}
        self.acknowledged: Log = ()
        """The log at the latest acknowledgement."""
        self._bounds = bounds
        self._applied = UNKNOWN
        self._reaches_witnesses = False
        self._snapshots: dict[Node, tuple[JournalState, dict[int, Log]]] = {}
        self._tokens, self._serials = count(1), count()

    def describe(self) -> list[str]:
        writers = [writer for _, writer in sorted(self.writers.items()) if writer.phase]
        lines = [one.describe() for one in self.nodes.values()] + [w.describe() for w in writers]
        pairs = combinations((node.state.lineage for node in self.nodes.values()), 2)
        return [*lines, f"contradictions={sum(bool(contradiction(*pair)) for pair in pairs)}"]

    def reorder(self, step: Step) -> None:
        for left, right in (NAMES[n : n + 2] for n in step.swaps):
            self.nodes[left], self.nodes[right] = self.nodes[right], self.nodes[left]

    def take(self, step: Step) -> None:
        reached = {ADDRESSES[n]: self.nodes[NAMES[n]] for n in step.reached}
        match step.action:
            case "SYNC":
                self.nodes[NAMES[step.actor]].sync(reached)
            case "SNAPSHOT":
                self._snapshots |= {node: node.directory() for node in reached.values()}
            case "RESTART" | "DAMAGE" | "PUT_BACK":
                for node in reached.values():
                    self._restart(node, step)
            case "FILL_TARGET":
                self._fill_target(self.writers[step.actor])
            case _:
                votes = self._take_over(step) if step.action == "TAKE_OVER" else self._send(step)
                writer, is_won = self.writers[step.actor], votes.verdict is VoteResult.WON
                writer.phase = self._advance(writer, step.action, votes) if is_won else ""

    def _restart(self, node: Node, step: Step) -> None:
        if step.action == "DAMAGE":
            node.damage(TxId(step.actor))
        elif step.action == "PUT_BACK":
            node.acceptor.state, node.logs = self._snapshots.pop(node)
            self._reaches_witnesses = self._bounds.witness is Witness.JOURNALNODE
            if not self._bounds.writers_survive:
                self.writers.clear()
        node.restart()

    def _take_over(self, step: Step) -> Tally[Any]:
        heard = {n: self.nodes[NAMES[n]] for n in step.heard}
        record = max((node.record for node in heard.values()), key=lambda one: one.rank)
        takeover = Takeover(reached_txid=self._applied.decided.txid)
        self.writers[step.actor] = Writer(next(self._tokens), record, takeover)
        votes = _tally(record)
        for n, node in heard.items():
            if ADDRESSES[n] in record.voters:
                votes.answer(NAMES[n], node.state.promised, lineage=node.state.lineage)
        return votes

    def _send(self, step: Step) -> Tally[Any]:
        writer, action = self.writers[step.actor], step.action
        writer.begin(action)
        votes, late = _tally(writer.record), {}
        for n in map(ADDRESSES.index, writer.record.voters):
            name, node = NAMES[n], self.nodes[NAMES[n]]
            is_out_of_sync = action in ("JOURNAL", "FINALIZE") and node not in writer.in_sync
            if node in writer.finished:
                votes.answer(name, None)
            elif n in step.reached and not is_out_of_sync:
                method, request = writer.request(action, name, next(self._serials))
                answer = node.perform(method, request, writer.source)
                if answer is not None and action == "JOURNAL":
                    earlier = node.logs[writer.first] or writer.log[:-1]
                    node.logs[writer.first] = (*earlier, writer.token)
                if answer is not None and n in step.heard:
                    votes.answer(name, answer, lineage=lineage_in(answer))
                elif answer is not None:
                    late[name] = answer
        restarted = {name for name, node in self.nodes.items() if node.is_restarted}
        if self._reaches_witnesses and writer.takeover.needs_witnesses(votes, restarted):
            for name, answer in late.items():
                votes.answer(name, answer, lineage=lineage_in(answer))
        return votes

    def _advance(self, writer: Writer, action: str, votes: Tally[Any]) -> str:
        """Returns the next phase of a writer whose request has got a quorum."""
        if writer.record.is_joint and action.startswith("STORE"):
            writer.record = writer.record.ended()
            return action
        match action:
            case "START" | "JOURNAL":
                writer.in_sync = [self.nodes[name] for name in votes.answers]
                if action == "JOURNAL":
                    self._acknowledge(writer)
                return "JOURNAL"
            case "FINALIZE":
                return "FILL_TARGET" if writer.record.target else "START"
            case "STORE_CHANGE":
                return "JOURNAL" if writer.record.target else "START"
            case "ACCEPT" if writer.takeover.step is Stage.NOTIFY:
                return "FINALIZE_RECOVERED"
        try:
            self._report(writer, votes)
        except QuorumLost, InvariantBroken:
            return ""  # In the model, a further attempt is a new takeover.
        stage, writer.lineage = writer.takeover.step, writer.takeover.lineage
        if stage is Stage.FIND_END or (stage is Stage.STORE_MEMBERS and not writer.record.version):
            return self._advance(writer, "", votes)  # These steps change no JournalNode.
        return self._end_recovery(writer) if stage is Stage.DONE else PHASES[stage]

    def _report(self, writer: Writer, votes: Tally[Any]) -> None:
        """Passes the result of its step to the takeover, and notes the log that it has chosen."""
        takeover = writer.takeover
        match takeover.step:
            case Stage.ASK:
                takeover.on_states(votes.answers, Epoch(writer.record.epoch))
            case Stage.PROPOSE:
                token = None if self._bounds.rules == Rule.NO_LINEAGE else writer.token
                takeover.on_promises(votes, token, now_ms=0)
                if first := takeover.first_txid:
                    holder = next(n for n, a in votes.answers.items() if a.lastSegmentTxId == first)
                    writer.first, writer.log = first, self.nodes[holder].logs[first][: first - 1]
            case Stage.STORE_MEMBERS:
                takeover.on_members_stored(Voters(writer.record.quorums))
            case Stage.PREPARE:
                takeover.on_copies(votes, "no answer")
                if takeover.decision.source:
                    writer.source = self.nodes[takeover.decision.source]
                    writer.log = writer.source.logs[writer.first]
                if writer.takeover.step is Stage.NOTIFY:
                    writer.finished = [self.nodes[name] for name in takeover.finished]
            case Stage.ACCEPT:
                takeover.on_accepted()
            case Stage.FIND_END:
                takeover.on_end_found(TxId(0))  # The model has no lists of segments.
            case _:
                takeover.on_done()

    def _end_recovery(self, writer: Writer) -> str:
        writer.committed, writer.finished = writer.takeover.last_txid, ()
        seen_txid, journal = self._applied.decided.txid, writer.lineage.with_decided(writer.last)
        foreign = foreign_timeline(self._applied, journal, is_continued=writer.last > seen_txid)
        return "" if foreign or writer.last < seen_txid else "START"

    def _acknowledge(self, writer: Writer) -> None:
        self.acknowledged, writer.committed = writer.log, writer.last
        if self._bounds.witness is Witness.NAMENODE:
            self._applied = writer.lineage.with_decided(writer.last)

    def _fill_target(self, writer: Writer) -> None:
        nodes, writer.phase = list(self.nodes.values()), ""
        if any(node.state.promised > writer.epoch for node in nodes[1:]):
            return
        nodes[3].perform("join_journal", attach(writer.proposal(), None, {"name": NAMES[3]}))
        pairs = product(nodes[1:], nodes[:3])
        copies = [node.install(one, source) for node, source in pairs for one in source.finalized]
        if all(copies):
            writer.record, writer.phase = writer.record.joint(), "STORE_CHANGE"


def _tally(record: Membership) -> Tally[Any]:
    groups = [[str(node) for node in one] for one in record.quorums] if record.is_joint else []
    return Tally([NodeId(str(node)) for node in record.voters], groups=groups)


def replay(path: list[Step], bounds: Bounds) -> Cluster:
    """Returns the cluster after the path, and fails at the first state that differs."""
    cluster = Cluster(bounds)
    for taken, step in enumerate(path, 1):
        cluster.take(step)
        real = cluster.describe()
        assert real == step.state, "\n".join([describe(path[:taken]), "The cores have:", *real])
        cluster.reorder(step)
    return cluster
