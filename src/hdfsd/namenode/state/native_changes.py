"""Core. Decides the intricate parts of a change for the extension, which calls these functions by
name (D19). None of them may add a row, because the extension has borrowed the columns. None may
raise an error for a client's input, because an error in the middle of a run stops the NameNode."""

from __future__ import annotations

from functools import lru_cache

from hdfsd.base.errors import IllegalArgument
from hdfsd.journal.editlog.fields import read_acl_list, write_acl_list
from hdfsd.journal.editlog.ops import AclEntry, PermissionStatus
from hdfsd.namenode.namespace.checks import zones
from hdfsd.namenode.namespace.mutate.names import Modes, inherit
from hdfsd.namenode.namespace.state import acl
from hdfsd.namenode.namespace.state.containing_snapshots import newest_snapshot
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY
from hdfsd.namenode.namespace.state.tables.snapshot import NO_SNAPSHOT
from hdfsd.namenode.namespace.state.tables.usage_by_type import of_striped
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.namenode.state.write_replies import packed
from hdfsd.protocol.wire.messages import client_namenode

EMPTY_CREATE_REPLY = packed(client_namenode.CreateResponseProto())

_Acl = tuple[AclEntry, ...]
_Inherited = tuple[int, bytes, _Acl]
_CACHED_MAX = 4096
_inherited: dict[tuple[object, ...], tuple[_Inherited, _Acl]] = {}
"""The results of `inherited_acl`. Hashing an ACL is slow, so a key has the id of the parent's ACL,
and the value keeps that ACL alive."""


def inherited_acl(
    ns: Namespace, parent: _Acl, masked: int, unmasked: int | None, is_directory: bool
) -> _Inherited | None:
    """Returns the mode of a new inode, the ACL field of its edit, and the ACL from which its own
    children inherit. Returns None if a name in the ACL is too long for that field."""
    key = id(parent), masked, unmasked, is_directory, ns.limits.posix_acl_inheritance
    if (known := _inherited.get(key)) is None:
        if len(_inherited) >= _CACHED_MAX:
            _inherited.clear()
        status, modes = PermissionStatus("", "", masked), Modes(masked, unmasked)
        status, logical, stored = inherit(ns, status, modes, parent, is_directory=is_directory)
        try:
            field = write_acl_list(logical)
        except IllegalArgument:
            return None
        known = _inherited[key] = (status.mode, field, stored), parent
    return known[0]


@lru_cache(maxsize=_CACHED_MAX)
def stored_acl(field: bytes, mode: int) -> tuple[_Acl, int] | None:
    """Returns the stored entries and the mode for the ACL field of an edit, or None if the field is
    malformed."""
    try:
        return acl.split(read_acl_list(field, 0)[0], mode)
    except IndexError, ValueError:
        return None


def has_history(ns: Namespace, row: int) -> bool:
    """Returns whether a snapshot contains the inode, at this place or an earlier one."""
    return row in ns.snapshots.renamed_from or newest_snapshot(ns, row) != NO_SNAPSHOT


def needs_record(ns: Namespace, row: int) -> bool:
    """Returns whether `snapshot_history.record_modification` may have work to do for the row."""
    if ns.kinds[row] != DIRECTORY:
        return has_history(ns, row)
    return ns.snapshots.last_recorded(row) < newest_snapshot(ns, row)


def charge_striped(ns: Namespace, directory: int, space: int) -> None:
    """Adds the bytes of striped files' units to a directory and its ancestors."""
    ns.totals.add(directory, 0, 0, space, of_striped(space))


def may_move_in_zone(ns: Namespace, source: int, target: int) -> bool:
    """Returns whether `zones.check_rename` allows a move between two directories, of which at least
    one is in an encryption zone."""
    root = zones.zone_above(ns, source)
    return root == zones.zone_above(ns, target) and not zones.is_reencrypting(ns.zones[root])
