"""Core. The state of one journal on disk: its promises, segments and accepted recoveries."""

from __future__ import annotations

from dataclasses import dataclass, field

from hdfsd.base.ids import INVALID_TXID, Epoch, StorageInfo, TxId
from hdfsd.base.storage import upgrade_states as upgrade
from hdfsd.journal.editlog.files import TXID_MAX
from hdfsd.journal.history.lineage import UNKNOWN, Lineage
from hdfsd.journal.rules.members import Membership

NO_EPOCH = Epoch(0)


@dataclass(frozen=True, slots=True)
class Segment:
    """A segment on this disk; `last_txid` (inclusive) is None when it holds no transaction."""

    first_txid: TxId
    last_txid: TxId | None
    finalized: bool
    damage: str = field(default="", repr=False)
    """The description of the file's damage, if it has any. An unfinished segment may then have held
    transactions after `last_txid` (R4)."""

    @property
    def is_empty(self) -> bool:
        return self.last_txid is None and not self.damage


@dataclass(frozen=True, slots=True)
class Accepted:
    """An accepted recovery: the end that was decided, and the epoch of the decision."""

    first_txid: TxId
    last_txid: TxId
    in_progress: bool
    epoch: Epoch


@dataclass(frozen=True, slots=True)
class Place:
    """A stored membership, and the address that this JournalNode has in it."""

    record: Membership
    name: str

    @property
    def is_voter(self) -> bool:
        return self.name in map(str, self.record.voters)


@dataclass(slots=True)
class JournalState:
    """The state of one journal on disk."""

    storage: StorageInfo | None = None
    """The content of VERSION, or None if the journal is not formatted."""
    has_data: bool = False
    """Whether `current/` has any files, even if the journal is not formatted."""
    promised: Epoch = NO_EPOCH
    writer_epoch: Epoch = NO_EPOCH
    committed: TxId = INVALID_TXID
    segments: dict[TxId, Segment] = field(default_factory=dict)
    """The segments in the order of their first txids, which `put` maintains."""
    accepted: dict[TxId, Accepted] = field(default_factory=dict)
    has_current: bool = False
    siblings: frozenset[str] = frozenset()
    """The directories of an upgrade beside `current/`, by their names in
    base.storage.upgrade_states."""
    previous: StorageInfo | None = None
    """The storage information of `previous/`, the state before an upgrade."""
    has_edits: bool = False
    """Whether there are segments although the journal is not formatted."""
    learn_until: TxId | None = None
    """The txid that a journal formatted from its peers must reach before it votes
    (journal.node.catchup)."""

    place: Place | None = None
    """The stored membership, or None if the set of JournalNodes was never changed."""
    size: int = 0
    """The number of JournalNodes, or 0 if no writer has found them through a shared name."""
    lineage: Lineage = UNKNOWN

    def __post_init__(self) -> None:
        self.segments = dict(sorted(self.segments.items()))

    def put(self, segment: Segment) -> None:
        """Adds or replaces a segment, in time proportional to the number of newer ones."""
        segments, newer = self.segments, []
        while segments and next(reversed(segments)) > segment.first_txid:
            newer.append(segments.popitem())
        segments[segment.first_txid] = segment
        segments.update(reversed(newer))

    def since(self, txid: int) -> list[Segment]:
        """Returns the last finalized segment that ends before `txid`, and all segments after it.
        The older ones are not visited."""
        found = []
        for segment in reversed(self.segments.values()):
            found.append(segment)
            if segment.finalized and (segment.last_txid or 0) < txid:
                break
        return found[::-1]

    @property
    def damaged(self) -> list[Segment]:
        return [segment for segment in self.segments.values() if segment.damage]

    @property
    def membership(self) -> Membership | None:
        return None if self.place is None else self.place.record

    @property
    def upgrading(self) -> bool:
        """Whether the journal is between doPreUpgrade and doUpgrade."""
        return upgrade.PREVIOUS_TMP in self.siblings

    @property
    def ends_finalized(self) -> bool:
        """Whether the highest transaction is the last one of a finalized segment."""
        ends = (one.last_txid for one in reversed(self.segments.values()) if one.finalized)
        return next(ends, None) == self.highest_txid

    @property
    def highest_txid(self) -> TxId:
        """The last transaction of the newest segment that is not empty; 0 if there is none."""
        ends = (s.last_txid for s in self.since(TXID_MAX) if s.last_txid is not None)
        return max(ends, default=TxId(0))
