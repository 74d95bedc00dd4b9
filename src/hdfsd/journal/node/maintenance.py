"""Core. Handles the requests that have no epoch: formatting, upgrades, and segments copied from
peers."""

from __future__ import annotations

from dataclasses import dataclass, replace

from hdfsd.base.errors import IllegalState, InconsistentStorage
from hdfsd.base.ids import Epoch, StorageInfo, TxId
from hdfsd.base.storage import upgrade_states as upgrade
from hdfsd.journal.history import eras
from hdfsd.journal.history.lineage import Lineage, contradiction
from hdfsd.journal.node.acceptor import Acceptor
from hdfsd.journal.node.effects import (
    Effect,
    EndLearning,
    FinalizeUpgrade,
    Format,
    InstallSynced,
    NoteCommitted,
    PreUpgrade,
    Rollback,
    SetAside,
    Upgrade,
)
from hdfsd.journal.node.state import NO_EPOCH, JournalState, Place, Segment
from hdfsd.protocol.wire.messages import Message, qjournal
from hdfsd.protocol.wire.storage_info import from_storage_message

_DONE = qjournal.HeartbeatResponseProto()
"""The empty answer to requests of this process."""

# These requests come from journal.node.syncer and journal.node.scanner; they can't arrive over RPC.


@dataclass(frozen=True, slots=True)
class InstallSegment:
    """A request to install a finalized segment that was fetched from a peer."""

    first_txid: TxId
    last_txid: TxId


@dataclass(frozen=True, slots=True)
class AdoptStorage:
    """A request to format an empty journal with the storage information of its peers
    (journal.node.catchup)."""

    storage: StorageInfo
    promised: Epoch
    learn_until: TxId | None
    place: Place | None = None


@dataclass(frozen=True, slots=True)
class CaughtUp:
    """A request that lets the journal vote, once the journal has every transaction up to
    `learn_until`."""


@dataclass(frozen=True, slots=True)
class VerifySegment:
    """A request to read a segment's file again, and to record whether it is damaged."""

    first_txid: TxId


@dataclass(frozen=True, slots=True)
class CorrectCommitted:
    """A request to lower a stored committed txid that the peers have refuted."""

    txid: TxId


@dataclass(frozen=True, slots=True)
class FollowPeer:
    """A request to adopt a peer's lineage and committed txid. It must precede any copy of that
    peer's segments."""

    lineage: Lineage
    confirmed_txid: TxId


@dataclass(frozen=True, slots=True)
class MarkDiverged:
    """A request to record that a majority of the JournalNodes contradicts this journal."""


def format_journal(
    acceptor: Acceptor, request: qjournal.FormatRequestProto, effects: list[Effect]
) -> qjournal.FormatResponseProto:
    storage = from_storage_message(request.nsInfo.storageInfo)
    if storage.namespace_id == 0:
        raise IllegalState(
            f"can't format with uninitialized namespace info: {storage.colon_form()}"
        )
    if acceptor.state.has_data and not request.force:
        raise InconsistentStorage(
            f"Directory {acceptor.root} is in an inconsistent state: Can't format the storage"
            " directory because the current directory is not empty."
        )
    acceptor.check_membership(request)
    acceptor.abort_segment(effects)
    # The membership record and its epoch survive the format. JournalNodes that have left the set
    # still hold old records, and every later record must rank above those (M1).
    place = acceptor.state.place
    promised = NO_EPOCH if place is None else Epoch(place.record.epoch)
    has_edits = acceptor.state.has_edits or bool(acceptor.state.segments)
    effects.append(Format(storage, promised, place=place, keeps_edits=has_edits))
    # The upgrade directories beside `current` stay, as in Hadoop's JNStorage.format.
    acceptor.reset(
        JournalState(
            storage=storage,
            has_data=True,
            has_current=True,
            siblings=acceptor.state.siblings,
            previous=acceptor.state.previous,
            promised=promised,
            place=place,
        )
    )
    acceptor.keep_size(request, effects)
    return qjournal.FormatResponseProto()


# These functions handle the requests of the syncer.


def follow_peer(acceptor: Acceptor, request: FollowPeer, effects: list[Effect]) -> Message:
    acceptor.check_ready()
    state, theirs = acceptor.state, request.lineage
    if why := contradiction(state.lineage, theirs):
        raise IllegalState(f"A peer has another history: {why}")
    # A journal without a lineage may have served writers that the peer has missed. It therefore
    # takes the peer's lineage only if that reaches the epoch which this journal has promised.
    if theirs and (state.lineage or theirs.epoch >= state.promised):
        merged = state.lineage.merged(theirs)
        acceptor.keep_lineage(replace(merged, has_diverged=state.lineage.has_diverged), effects)
    if request.confirmed_txid > state.committed and not acceptor.is_committed_confirmed:
        # This journal may have been put back to an older copy. With the peer's committed txid, it
        # reveals any recovery that would end the log earlier (Q10).
        effects.append(NoteCommitted(request.confirmed_txid))
        state.committed = request.confirmed_txid
    return _DONE


def mark_diverged(acceptor: Acceptor, request: MarkDiverged, effects: list[Effect]) -> Message:
    acceptor.check_ready()
    if acceptor.state.lineage:
        acceptor.keep_lineage(replace(acceptor.state.lineage, has_diverged=True), effects)
    return _DONE


def install_segment(acceptor: Acceptor, request: InstallSegment, effects: list[Effect]) -> Message:
    acceptor.check_ready()
    first, last = request.first_txid, request.last_txid
    if acceptor.open_first is not None and first <= acceptor.open_first <= last:
        raise acceptor.out_of_sync(f"Segment {acceptor.open_first} is being written")
    for other in acceptor.state.since(first):
        if not other.finalized or other.last_txid is None:
            continue
        if (other.first_txid, other.last_txid) == (first, last):
            if other.damage:
                continue
            return _DONE
        if other.first_txid <= last and first <= other.last_txid:
            raise IllegalState(
                f"A peer's segment {first}..{last} overlaps {acceptor.log_file(other)}"
                f" ; journal id: {acceptor.journal_id}"
            )
    effects.append(InstallSynced(first, last))
    twin = acceptor.state.segments.get(first)
    if twin is not None and not twin.finalized:
        effects.append(SetAside(twin, ".stale"))
    acceptor.state.put(Segment(first, last, True))
    # A finalized segment is decided, so an earlier accepted recovery is obsolete (J3).
    acceptor.drop_accepted(first, effects)
    acceptor.durable_txid = max(acceptor.durable_txid, last)
    return _DONE


def adopt_storage(acceptor: Acceptor, request: AdoptStorage, effects: list[Effect]) -> Message:
    state = acceptor.state
    if state.storage is not None or state.has_edits or state.siblings:
        raise InconsistentStorage(
            f"Directory {acceptor.root} is in an inconsistent state: only an empty journal is"
            " formatted from its peers."
        )
    effects.append(Format(request.storage, request.promised, request.learn_until, request.place))
    acceptor.reset(
        JournalState(
            storage=request.storage,
            has_data=True,
            has_current=True,
            promised=request.promised,
            learn_until=request.learn_until,
            place=request.place,
        )
    )
    return _DONE


def caught_up(acceptor: Acceptor, request: CaughtUp, effects: list[Effect]) -> Message:
    if acceptor.state.learn_until is not None:
        effects.append(EndLearning())
        acceptor.state.learn_until = None
    return _DONE


def verify_segment(acceptor: Acceptor, request: VerifySegment, effects: list[Effect]) -> Message:
    """Only answers the request, because the driver has read the file before it calls this."""
    return _DONE


def correct_committed(
    acceptor: Acceptor, request: CorrectCommitted, effects: list[Effect]
) -> Message:
    if not acceptor.is_committed_confirmed:
        effects.append(NoteCommitted(request.txid))
        acceptor.state.committed = request.txid
    return _DONE


# Requests of an upgrade have no epoch, because the NameNode has already recovered the journal.


def do_pre_upgrade(
    acceptor: Acceptor, request: qjournal.DoPreUpgradeRequestProto, effects: list[Effect]
) -> qjournal.DoPreUpgradeResponseProto:
    upgrade.check_pre_upgrade(acceptor.state.has_current, acceptor.state.siblings)
    acceptor.abort_segment(effects)
    effects.append(PreUpgrade())
    acceptor.state.siblings |= {upgrade.PREVIOUS_TMP}
    return qjournal.DoPreUpgradeResponseProto()


def do_upgrade(
    acceptor: Acceptor, request: qjournal.DoUpgradeRequestProto, effects: list[Effect]
) -> qjournal.DoUpgradeResponseProto:
    before = acceptor.check_formatted()
    upgrade.check_upgrade(acceptor.state.siblings)
    asked = from_storage_message(request.sInfo)
    after = replace(before, layout_version=asked.layout_version, ctime_ms=asked.ctime_ms)
    effects.append(Upgrade(after))
    acceptor.state.storage, acceptor.state.previous = after, before
    acceptor.state.siblings = frozenset({upgrade.PREVIOUS})
    return qjournal.DoUpgradeResponseProto()


def do_finalize(
    acceptor: Acceptor, request: qjournal.DoFinalizeRequestProto, effects: list[Effect]
) -> qjournal.DoFinalizeResponseProto:
    if upgrade.PREVIOUS in acceptor.state.siblings:
        upgrade.check_finalize(acceptor.state.has_current)
        effects.append(FinalizeUpgrade())
        acceptor.state.siblings, acceptor.state.previous = frozenset(), None
    return qjournal.DoFinalizeResponseProto()


def do_rollback(
    acceptor: Acceptor, request: qjournal.DoRollbackRequestProto, effects: list[Effect]
) -> qjournal.DoRollbackResponseProto:
    """Rolls an upgrade back. The journal must be loaded again afterwards, because `previous` holds
    another state."""
    if upgrade.PREVIOUS in acceptor.state.siblings:
        upgrade.check_rollback(acceptor.state.has_current, acceptor.state.siblings)
        acceptor.abort_segment(effects)
        effects.append(Rollback(eras.first_epoch(acceptor.state.promised)))
    return qjournal.DoRollbackResponseProto()
