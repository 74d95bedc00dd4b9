"""Core. Decides which changes of an inode its snapshots share instead of keeping the old state.

Hadoop decides this by two keys, so the same edits can give different snapshots. hdfsd stores the
choice in a hidden xattr of the root, just before the first snapshot that it applies to. Every
replay therefore gives the same snapshots, whatever keys the replaying process has, and a snapshot
that is older than the choice never changes.
"""

from __future__ import annotations

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.journal.editlog.ops import XATTR_SYSTEM, EditOp, SetXAttrOp, XAttr
from hdfsd.namenode.namespace.state.containing_snapshots import newest_snapshot
from hdfsd.namenode.namespace.state.tables.inode import ROOT
from hdfsd.namenode.namespace.state.tables.snapshot import NO_SNAPSHOT
from hdfsd.namenode.namespace.state.tree import Namespace

XATTR_NAME = "hdfsd.snapshot.sharing"
"""The xattr's name. Its value has words: the id of the first snapshot, and the kinds of changes."""
WRITES, ACCESS_TIMES = b"writes", b"access-times"


def is_shared(ns: Namespace, row: int, change: bytes) -> bool:
    """Returns whether all snapshots that have the row's present state share this kind of change."""
    if not ns.snapshots.count:
        return False
    stored = _stored(ns)
    if not stored:
        return ns.limits.replays_like_hadoop and change in _configured(ns.limits)
    if change not in stored[1:]:
        return False
    older_id = newest_snapshot(ns, row, int(stored[0]))
    versions = ns.snapshots.versions.get(row)
    return older_id == NO_SNAPSHOT or (versions is not None and versions[-1][0] >= older_id)


def has_stored_sharing(ns: Namespace, row: int) -> bool:
    """Returns whether the row's snapshots share its writes by a choice that hdfsd has stored."""
    return bool(_stored(ns)) and is_shared(ns, row, WRITES)


def captures_open_files(ns: Namespace) -> bool:
    """Returns whether a new snapshot copies its open files at once. A copy at the next write would
    show the same, unless Hadoop loads an image from before that write, and lets the file grow."""
    return ns.limits.capture_open_files and WRITES not in _stored(ns)


def begins_sharing_writes(ns: Namespace) -> bool:
    """Returns whether the next snapshot is the first one to share writes. The older ones must then
    get their own copies of open files, or they would keep these from growing in the new one."""
    stored = _stored(ns)
    return WRITES in stored and int(stored[0]) == ns.snapshots.counter


def ops_before_snapshot(ns: Namespace) -> list[EditOp]:
    """Returns the op that stores the configured choice, unless that is stored already."""
    changes = _configured(ns.limits)
    if changes == _stored(ns)[1:]:
        return []
    value = b" ".join((b"%d" % ns.snapshots.counter, *changes))
    return [SetXAttrOp("/", (XAttr(XATTR_SYSTEM, XATTR_NAME, value),))]


def is_choice_unknown(ns: Namespace) -> bool:
    """Returns whether the keys ask for sharing, but do not apply to the existing snapshots."""
    limits = ns.limits
    is_wanted = bool(_configured(limits)) and not limits.replays_like_hadoop
    return is_wanted and ns.snapshots.count > 0 and not _stored(ns)


def _configured(limits: Limits) -> list[bytes]:
    chosen = {WRITES: not limits.capture_open_files, ACCESS_TIMES: limits.skip_access_times}
    return [change for change, is_chosen in chosen.items() if is_chosen]


def _stored(ns: Namespace) -> list[bytes]:
    for attribute in ns.xattrs.get(ROOT, ()):
        if attribute.namespace == XATTR_SYSTEM and attribute.name == XATTR_NAME:
            return (attribute.value or b"").split()
    return []
