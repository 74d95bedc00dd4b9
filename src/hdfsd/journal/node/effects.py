"""Data. The effects of a journal's decisions.

journal.node.acceptor returns them; journal.node.store executes them in order and stops at the first
failure.
"""

from __future__ import annotations

from dataclasses import dataclass

from hdfsd.base.errors import RemoteFault
from hdfsd.base.ids import Epoch, StorageInfo, TxId
from hdfsd.journal.history.lineage import Lineage
from hdfsd.journal.node.state import NO_EPOCH, Accepted, Place, Segment
from hdfsd.protocol.wire.messages import Message


@dataclass(frozen=True, slots=True)
class PersistPromise:
    epoch: Epoch


@dataclass(frozen=True, slots=True)
class PersistPlace:
    place: Place


@dataclass(frozen=True, slots=True)
class PersistLineage:
    lineage: Lineage


@dataclass(frozen=True, slots=True)
class PersistSize:
    size: int


@dataclass(frozen=True, slots=True)
class PersistWriterEpoch:
    epoch: Epoch


@dataclass(frozen=True, slots=True)
class NoteCommitted:
    """An effect that stores the committed txid. It is not synced, because the value is only a lower
    bound."""

    txid: TxId


@dataclass(frozen=True, slots=True)
class OpenSegment:
    """An effect that creates or empties the in-progress file and writes its header."""

    first_txid: TxId
    layout_version: int


@dataclass(frozen=True, slots=True)
class Append:
    """Complete op frames for the open segment. They are durable before the Reply that follows."""

    first_txid: TxId
    last_txid: TxId
    data: bytes


@dataclass(frozen=True, slots=True)
class CloseSegment:
    """An effect that closes the open file; `trim` removes its padding (for a normal end, not an
    abort)."""

    first_txid: TxId
    trim: bool


@dataclass(frozen=True, slots=True)
class FinalizeSegment:
    """An effect that renames the in-progress file to its finalized name."""

    first_txid: TxId
    last_txid: TxId


@dataclass(frozen=True, slots=True)
class SetAside:
    """An effect that renames a segment's file by adding a suffix: ".empty", ".stale" or
    ".trash"."""

    segment: Segment
    suffix: str


@dataclass(frozen=True, slots=True)
class KeepDamaged:
    """An effect that keeps a damaged, unfinished file under a second name before it is replaced."""

    first_txid: TxId


@dataclass(frozen=True, slots=True)
class KeepVerified:
    """An effect that replaces a damaged, unfinished file with its verified transactions."""

    first_txid: TxId


@dataclass(frozen=True, slots=True)
class FetchSegment:
    """An effect that downloads a peer's segment into a separate file. It fails unless the segment
    ends at `last_txid`."""

    first_txid: TxId
    last_txid: TxId
    epoch: Epoch
    url: str


@dataclass(frozen=True, slots=True)
class PersistAccepted:
    accepted: Accepted


@dataclass(frozen=True, slots=True)
class InstallFetched:
    """An effect that replaces the in-progress file with the fetched file."""

    first_txid: TxId
    epoch: Epoch


@dataclass(frozen=True, slots=True)
class DropAccepted:
    first_txid: TxId


@dataclass(frozen=True, slots=True)
class PurgeBelow:
    """An effect that removes the segments that end below `min_txid`, except the open segment."""

    min_txid: TxId
    open_first: TxId | None


@dataclass(frozen=True, slots=True)
class Format:
    """An effect that clears `current/`, stores the optional fields, and then writes a new
    VERSION."""

    storage: StorageInfo
    promised: Epoch = NO_EPOCH
    learn_until: TxId | None = None
    place: Place | None = None
    keeps_edits: bool = False
    """Whether `current/` is set aside instead, because it may be the only copy of some edits."""


@dataclass(frozen=True, slots=True)
class InstallSynced:
    """An effect that moves a fetched finalized segment from `edits.sync` to `current`."""

    first_txid: TxId
    last_txid: TxId


@dataclass(frozen=True, slots=True)
class EndLearning:
    """An effect that removes the file `learning-until`, so that a journal which was formatted from
    its peers takes part in recoveries from now on."""


@dataclass(frozen=True, slots=True)
class PreUpgrade:
    """An effect that renames `current` to `previous.tmp`; a new `current` shares its segments."""


@dataclass(frozen=True, slots=True)
class Upgrade:
    """An effect that completes the new `current` with this VERSION, then renames `previous.tmp` to
    `previous`."""

    storage: StorageInfo


@dataclass(frozen=True, slots=True)
class FinalizeUpgrade:
    """An effect that removes `previous` after renaming it to `finalized.tmp`."""


@dataclass(frozen=True, slots=True)
class Rollback:
    """An effect that makes `previous` the new `current`, with this promise, and removes the old
    `current`."""

    promised: Epoch


@dataclass(frozen=True, slots=True)
class Reply:
    message: Message


@dataclass(frozen=True, slots=True)
class Refuse:
    fault: RemoteFault


Effect = (
    PersistPromise
    | PersistWriterEpoch
    | PersistPlace
    | PersistSize
    | PersistLineage
    | NoteCommitted
    | OpenSegment
    | Append
    | CloseSegment
    | FinalizeSegment
    | SetAside
    | KeepDamaged
    | KeepVerified
    | FetchSegment
    | PersistAccepted
    | InstallFetched
    | DropAccepted
    | PurgeBelow
    | Format
    | InstallSynced
    | EndLearning
    | PreUpgrade
    | Upgrade
    | FinalizeUpgrade
    | Rollback
    | Reply
    | Refuse
)
