"""Core. Keeps the names of users, groups and xattrs few enough for an image, which numbers each
kind with 24 bits. As in Hadoop, a name that is no longer used counts until the next start."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from hdfsd.base.errors import IOFault
from hdfsd.journal.editlog import ops

NAMES_MAX = (1 << 24) - 1000
"""The number of names of one kind from which new ones are refused. The rest is a reserve for an ACL
with several new names, and for the NameNode's own xattrs."""
USER, GROUP, XATTR = "users", "groups", "extended attributes"

Name = tuple[str, str]
"""A kind and a name."""


class StoredNames:
    def __init__(self) -> None:
        self._known: dict[str, dict[str, None]] = {USER: {}, GROUP: {}, XATTR: {}}
        """The names by kind. Unlike sets, dicts of strings cost the garbage collector no time."""
        self.is_any_full = False

    def add(self, names: Iterable[Name]) -> None:
        for kind, name in names:
            if name not in (known := self._known[kind]):
                known[name] = None
                self.is_any_full |= len(known) >= NAMES_MAX

    def check(self, op: ops.EditOp) -> None:
        """Raises IOFault if an op has a new name for which there is no room."""
        for kind, name in _names_in(op):
            if name not in (known := self._known[kind]) and len(known) >= NAMES_MAX:
                raise IOFault(
                    f"The serial number map is full: an image holds {NAMES_MAX} different names of"
                    f" {kind}. Remove some, save a checkpoint, and restart the NameNodes."
                )


def names_in_acl(entries: Iterable[ops.AclEntry]) -> list[Name]:
    return [(GROUP if one.type == ops.ACL_GROUP else USER, one.name) for one in entries if one.name]


def _names_in(op: ops.EditOp) -> Iterator[Name]:
    """Yields the names that a client has chosen. A new inode inherits its group and its ACL."""
    match op:
        case ops.AddOp() | ops.MkdirOp():
            yield USER, op.permissions.user
        case ops.SetOwnerOp():
            yield from (one for one in ((USER, op.username), (GROUP, op.groupname)) if one[1])
        case ops.SetAclOp():
            yield from names_in_acl(op.entries)
        case ops.SetXAttrOp():
            yield from ((XATTR, one.name) for one in op.xattrs if one.namespace != ops.XATTR_SYSTEM)
