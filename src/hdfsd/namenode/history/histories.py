"""Core. Tells apart the histories that a rewind creates. Enforces P24.

A rewind is a rollback, a restore, or another step that discards edits. Afterwards, the same
transaction ids stand for other edits, so each rewind starts a history with a new name. The name
is stored in hidden xattrs of the root, and thus in every image. From then on, the second edit of
each segment in the shared journal is a mark: an edit that repeats the name. A namespace that was
never rewound has an empty name and no marks. Hadoop can replay marks, but writes none.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field

from hdfsd.base.errors import StorageError
from hdfsd.journal.editlog import ops
from hdfsd.journal.editlog.ops import EditOp, XAttr
from hdfsd.namenode.namespace.state.tables.inode import ROOT
from hdfsd.namenode.namespace.state.tree import Namespace

ORIGIN, BRANCH, PENDING = "hdfsd.history.origin", "hdfsd.history.branch", "hdfsd.way.back"
MARK_OWNER = "hdfsd.history"
"""A mark that repeats the name is the cancellation of a delegation token with this owner. No such
token exists, so the edit changes nothing, and readers of inotify get no event for it."""
TOKEN_BYTES = 8
CURE = (
    "Stop this NameNode, and run `hdfsd namenode -bootstrapStandby -force` here to copy the"
    " namespace of the active one"
)


class OtherHistory(StorageError):
    """Edits or an image belong to another history than the namespace."""


@dataclass(frozen=True, slots=True)
class Fork:
    """The transaction at which a history splits off from the one before it."""

    txid: int
    token: str
    """A random or hashed id, which distinguishes two forks at the same transaction."""
    era: int = 0
    """The era of the shared journal at that time (base.ids.era_of)."""

    def __str__(self) -> str:
        return f"{self.txid}-{self.token}-{self.era}"

    @classmethod
    def parse(cls, text: str) -> Fork | None:
        if not text:
            return None
        txid, token, era = text.split("-")
        return cls(int(txid), token, int(era))


@dataclass(frozen=True, slots=True)
class History:
    """The name of a history."""

    origin: Fork | None = None
    """The last fork that was made in an image and not by an edit: by a rolling rollback or by
    `-recover`. Other NameNodes get it only by copying the image. The marks of segments that begin
    after `origin.txid` must name it."""
    branch: Fork | None = None
    """The last fork that an active NameNode has logged, as the edit at `branch.txid`. A standby
    that is still in the former history enters the new one by replaying that edit."""
    pending: bytes | None = field(default=None, compare=False)
    """The encoded `ways_back.WayBack` of a rewind after which no active NameNode has skipped the
    ids of the discarded edits yet, or None."""

    def __str__(self) -> str:
        return f"{self.origin or ''}/{self.branch or ''}"

    def __bool__(self) -> bool:
        return self.origin is not None or self.branch is not None

    @property
    def awaits_branch(self) -> bool:
        """Whether the origin is the newest fork: no NameNode of hdfsd has been active since."""
        return self.origin is not None and (self.branch or self.origin).txid <= self.origin.txid

    @classmethod
    def parse(cls, text: str) -> History:
        origin, _, branch = text.partition("/")
        return cls(Fork.parse(origin), Fork.parse(branch))

    @classmethod
    def among(cls, xattrs: Iterable[XAttr]) -> History:
        """Returns the history that the xattrs of a root name."""
        own = {one.name: one.value for one in xattrs if one.namespace == ops.XATTR_SYSTEM}
        origin, branch = ((own.get(name) or b"").decode() for name in (ORIGIN, BRANCH))
        return cls(Fork.parse(origin), Fork.parse(branch.partition(" ")[0]), own.get(PENDING))

    @property
    def last_fork(self) -> Fork | None:
        forks = (fork for fork in (self.origin, self.branch) if fork is not None)
        return max(forks, key=lambda fork: fork.txid, default=None)

    def may_follow(self, other: History) -> bool:
        """Returns whether this history is `other` or may descend from it. Names keep no ancestors,
        so any history whose last fork is later counts as a descendant."""
        own, theirs = self.last_fork, other.last_fork
        return self == other or theirs is None or (own is not None and own.txid > theirs.txid)

    def describe(self) -> str:
        if (last := self.last_fork) is None:
            return "the original history"
        return f"history {last.token}, which began at transaction {last.txid}"


@dataclass(frozen=True, slots=True)
class Mark:
    """A mark names the history before an edit and the history after it."""

    before: History
    after: History


def history_of(ns: Namespace) -> History:
    return History.among(ns.xattrs.get(ROOT, ()))


def set_on_root(name: str, value: bytes) -> EditOp:
    return ops.SetXAttrOp("/", (XAttr(ops.XATTR_SYSTEM, name, value),))


def op_to_originate(origin: Fork) -> EditOp:
    """Returns the op that sets the origin. Apply it before saving an image, and never log it."""
    return set_on_root(ORIGIN, str(origin).encode())


def op_to_branch(parent: History, branch: Fork) -> EditOp:
    return set_on_root(BRANCH, f"{branch} {parent}".encode())


def ops_to_repeat(history: History) -> list[EditOp]:
    """Returns the mark that follows the start of each segment, or none for an empty name."""
    token = ops.DelegationTokenIdentifier(MARK_OWNER, str(history), "", 0, 0, 0, 0)
    return [ops.CancelDelegationTokenOp(token)] if history else []


def mark_in(op: EditOp) -> Mark | None:
    """Returns the histories that an edit names, or None for an ordinary edit."""
    if type(op) is ops.CancelDelegationTokenOp:
        # A user of that name can't forge a mark, because every real token has a date of issue.
        if op.token.owner == MARK_OWNER and not op.token.issue_date:
            history = History.parse(op.token.renewer)
            return Mark(history, history)
    elif type(op) is ops.SetXAttrOp and op.src == "/":
        for one in op.xattrs:
            if (one.namespace, one.name) == (ops.XATTR_SYSTEM, BRANCH):
                branch, _, parent = (one.value or b"").decode().partition(" ")
                before = History.parse(parent)
                return Mark(before, History(before.origin, Fork.parse(branch)))
    return None


def _is_before_origin(own: History, named: History, segment_txid: int) -> bool:
    """Returns whether a mark with an older history is acceptable, because its segment began no
    later than the namespace's origin. `-recover` sets the origin but does not replay the journal's
    unfinished segment, so the next start meets that segment's mark."""
    if own.origin is None or segment_txid > own.origin.txid:
        return False
    return named.origin is None or named.origin.txid < own.origin.txid


def require_fit(ns: Namespace, op: EditOp, txid: int) -> None:
    """Raises OtherHistory if the next edit names another history than that of the namespace."""
    if (mark := mark_in(op)) is not None:
        own = history_of(ns)
        if mark.before != own and not _is_before_origin(own, mark.before, txid - 1):
            raise difference(own, f"transaction {txid} continues {mark.before.describe()}")


def difference(own: History, found: str) -> OtherHistory:
    """Returns the error for a mismatch. `found` is a clause that says what contradicts `own`."""
    return OtherHistory(
        f"the namespace has {own.describe()}, but {found}. One of them has missed a way back in"
        " time, such as a rollback or a restore"
    )
