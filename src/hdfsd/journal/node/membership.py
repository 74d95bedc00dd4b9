"""Core. Handles the requests about a journal's set of JournalNodes. Enforces M1, M2, M7, M8."""

from __future__ import annotations

from dataclasses import asdict, dataclass, replace

from hdfsd.base.errors import IllegalArgument, IOFault
from hdfsd.base.ids import Epoch
from hdfsd.journal.history.eras import era_at
from hdfsd.journal.history.lineage import with_lineage
from hdfsd.journal.node.acceptor import Acceptor
from hdfsd.journal.node.effects import Effect, Format, PersistPlace, PersistPromise
from hdfsd.journal.node.state import JournalState, Place
from hdfsd.journal.rules import members as members
from hdfsd.journal.rules.members import Membership, NodeStatus
from hdfsd.protocol.wire.attachments import details_in
from hdfsd.protocol.wire.messages import Message, qjournal
from hdfsd.protocol.wire.storage_info import from_storage_message


@dataclass(frozen=True, slots=True)
class Survey:
    """A request for the state of a journal. It is queued, so that it reports only durable state."""

    process: str
    http_port: int
    http_url: str


def survey(acceptor: Acceptor, request: Survey, effects: list[Effect]) -> Message:
    reply = qjournal.GetEditLogManifestResponseProto(
        httpPort=request.http_port, fromURL=request.http_url
    )
    reply.manifest.SetInParent()
    for segment in acceptor.in_order():
        if segment.finalized and not segment.damage:
            reply.manifest.logs.add(startTxId=segment.first_txid, endTxId=segment.last_txid)
    with_lineage(reply, acceptor.state.lineage)
    status = replace(_status(acceptor.state), process=request.process)
    return members.attach(reply, acceptor.state.membership, asdict(status))


def store_membership(
    acceptor: Acceptor, request: qjournal.HeartbeatRequestProto, effects: list[Effect]
) -> Message:
    place, state = _place_in(request, request.reqInfo.epoch), acceptor.state
    if not place.is_voter and (state.place is None or state.place.name != place.name):
        # The address may belong to another journal by now, whose writer must not be fenced.
        raise IOFault(f"this JournalNode has never been {place.name}")
    reply = acceptor.heartbeat(request, effects)
    if state.place is None or place.record.rank > state.place.record.rank:
        effects.append(PersistPlace(place))
        state.place = place
    return reply


def join_journal(
    acceptor: Acceptor, request: qjournal.NewEpochRequestProto, effects: list[Effect]
) -> Message:
    place, state = _place_in(request, request.epoch), acceptor.state
    storage, epoch = from_storage_message(request.nsInfo.storageInfo), Epoch(request.epoch)
    if storage.namespace_id == 0 or place.name not in map(str, place.record.joining):
        raise IllegalArgument(f"{place.name} does not join {place.record.describe()}")
    _check_current(state, place.record)
    if refusal := members.join_refusal(_status(state), place.record, storage):
        raise IOFault(refusal)
    if state.place == Place(replace(place.record, epoch=_epoch_of(state)), place.name):
        # The same change is resumed, so the segments that were copied stay.
        effects += [PersistPromise(epoch), PersistPlace(place)]
        if epoch > state.promised:
            acceptor.abort_segment(effects)
            acceptor.reset(state)
        state.promised, state.place = epoch, place
    else:
        acceptor.abort_segment(effects)
        effects.append(Format(storage, epoch, place=place))
        acceptor.reset(
            JournalState(storage, has_data=True, has_current=True, promised=epoch, place=place)
        )
    return qjournal.NewEpochResponseProto()


def _epoch_of(state: JournalState) -> int:
    return 0 if state.membership is None else state.membership.epoch


def _check_current(state: JournalState, record: Membership) -> None:
    own = state.membership
    if record.epoch < state.promised or (own is not None and record.rank < own.rank):
        raise IOFault(f"the request to join is outdated: epoch {state.promised} is promised")


def _place_in(request: Message, epoch: int) -> Place:
    record, name = members.record_in(request), details_in(request).get("name")
    if record is None or record.epoch != epoch or not isinstance(name, str):
        raise IllegalArgument(f"the request has no membership of epoch {epoch}")
    return Place(record, name)


def _status(state: JournalState) -> NodeStatus:
    return NodeStatus(
        name="" if state.place is None else state.place.name,
        namespace="" if state.storage is None else members.namespace_of(state.storage),
        has_edits=state.has_edits,
        is_learning=state.learn_until is not None,
        is_upgraded=bool(state.siblings),
        journal_era=era_at(state.promised),
    )
