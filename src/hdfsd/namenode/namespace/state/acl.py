"""Core. ACLs of inodes: merging a spec into them, inheriting them, storing them (AclTransformation,
AclStorage).

A *logical* ACL has every entry; the edit log and clients use this form. Only the entries that the
mode bits can't hold are stored: the named ones and the owning group's entry of the access scope,
and all entries of the default scope. With an access ACL, the mode's group bits hold the mask.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from functools import lru_cache

from hdfsd.base.containers.sized_cache import sized_cache
from hdfsd.base.errors import AclFault
from hdfsd.journal.editlog.ops import (
    ACL_ACCESS,
    ACL_DEFAULT,
    ACL_GROUP,
    ACL_MASK,
    ACL_OTHER,
    ACL_USER,
    AclEntry,
)

ENTRIES_MAX = 32
"""Maximum number of entries in one scope."""
_SCOPE_NAMES = ("access", "default")
_TYPE_NAMES = ("user", "group", "mask", "other")
_REQUIRED = (ACL_USER, ACL_GROUP, ACL_OTHER)

Key = tuple[int, int, str]
Change = Callable[..., tuple[AclEntry, ...]]
"""A function that takes a logical ACL, and a spec if it needs one, and returns the new ACL."""


def key_of(entry: AclEntry) -> Key:
    """Returns the sort key in Hadoop's order: scope, type and name, with unnamed entries first.
    Equal keys mean the same entry."""
    return (entry.scope, entry.type, entry.name or "")


def entry_text(entry: AclEntry) -> str:
    """Formats an entry like `default:user:bruce:rwx` (AclEntry.toString)."""
    bits = "".join(
        letter if entry.permission & bit else "-"
        for letter, bit in zip("rwx", (4, 2, 1), strict=True)
    )
    scope = "default:" if entry.scope == ACL_DEFAULT else ""
    return f"{scope}{_TYPE_NAMES[entry.type]}:{entry.name or ''}:{bits}"


def minimal(mode: int) -> tuple[AclEntry, ...]:
    """Returns the logical ACL of an inode that has none."""
    return (
        AclEntry(ACL_USER, ACL_ACCESS, mode >> 6 & 7),
        AclEntry(ACL_GROUP, ACL_ACCESS, mode >> 3 & 7),
        AclEntry(ACL_OTHER, ACL_ACCESS, mode & 7),
    )


def logical(stored: Sequence[AclEntry], mode: int) -> tuple[AclEntry, ...]:
    """Builds the logical ACL from the stored entries and the mode
    (AclStorage.readINodeLogicalAcl)."""
    return _logical(tuple(stored), mode)


@sized_cache
def _logical(stored: tuple[AclEntry, ...], mode: int) -> tuple[AclEntry, ...]:
    access = tuple(e for e in stored if e.scope == ACL_ACCESS)
    default = tuple(e for e in stored if e.scope == ACL_DEFAULT)
    if not access:
        return minimal(mode) + default
    owner, mask, other = (
        AclEntry(kind, ACL_ACCESS, mode >> shift & 7)
        for kind, shift in ((ACL_USER, 6), (ACL_MASK, 3), (ACL_OTHER, 0))
    )
    return (owner, *access, mask, other, *default)


def split(full: Sequence[AclEntry], mode: int) -> tuple[tuple[AclEntry, ...], int]:
    """Splits a logical ACL into the stored entries and the mode. Keeps the sticky bit
    (AclStorage.updateINodeAcl)."""
    return _split(tuple(full), mode)


@sized_cache
def _split(full: tuple[AclEntry, ...], mode: int) -> tuple[tuple[AclEntry, ...], int]:
    entries = sorted(full, key=key_of)
    access = [e for e in entries if e.scope == ACL_ACCESS]
    default = tuple(e for e in entries if e.scope == ACL_DEFAULT)
    if len(access) <= 3:
        stored: tuple[AclEntry, ...] = default
        group = access[1].permission
    else:
        stored = (*access[1:-2], *default)
        group = access[-2].permission
    mode = mode & ~0o777 | access[0].permission << 6 | group << 3 | access[-1].permission
    return _shared(stored), mode


@lru_cache(maxsize=10_000)
def _shared(stored: tuple[AclEntry, ...]) -> tuple[AclEntry, ...]:
    """Returns one object for equal ACLs. That saves memory, and the extension recognises an ACL by
    its address."""
    return stored


def removed(stored: Sequence[AclEntry], mode: int) -> int:
    """Returns the mode of an inode after its ACL is removed: the group entry fills the group bits
    again."""
    for entry in stored:
        if entry.scope == ACL_ACCESS and entry.type == ACL_GROUP and not entry.name:
            return mode & ~0o070 | entry.permission << 3
    return mode


def inherit(
    parent: Sequence[AclEntry], mode: int, *, is_directory: bool
) -> tuple[tuple[AclEntry, ...], int] | None:
    """Returns the ACL that a new inode inherits from its parent's default ACL: (stored entries,
    mode).

    Returns None when the parent has no default ACL. `mode` masks the inherited entries. If the
    client sent the mode before its umask, pass that one (HDFS-6962): a default ACL replaces the
    umask.
    """
    return _inherit(tuple(parent), mode, is_directory)


@sized_cache
def _inherit(
    parent: tuple[AclEntry, ...], mode: int, is_directory: bool
) -> tuple[tuple[AclEntry, ...], int] | None:
    default = [e for e in parent if e.scope == ACL_DEFAULT]
    if not default:
        return None
    is_minimal = len(default) == 3
    access = [
        e._replace(scope=ACL_ACCESS, permission=_filtered(e, mode, is_minimal)) for e in default
    ]
    stored, mode = split(access, mode)
    return (*stored, *(default if is_directory else ())), mode


def _filtered(entry: AclEntry, mode: int, is_minimal: bool) -> int:
    if entry.type == ACL_USER and not entry.name:
        return entry.permission & mode >> 6
    if entry.type == ACL_MASK or (entry.type == ACL_GROUP and is_minimal):
        return entry.permission & mode >> 3
    if entry.type == ACL_OTHER:
        return entry.permission & mode
    return entry.permission


class _Builder:
    """Entries of a new ACL. Masks are kept apart and computed at the end (calculateMasks)."""

    def __init__(self) -> None:
        self.entries: list[AclEntry] = []
        self.masks: dict[int, AclEntry] = {}
        self.mask_dirty: set[int] = set()
        self.scope_dirty: set[int] = set()

    def keep(self, entry: AclEntry) -> None:
        if entry.type == ACL_MASK:
            self.masks[entry.scope] = entry
        else:
            self.entries.append(entry)

    def change(self, entry: AclEntry) -> None:
        self.scope_dirty.add(entry.scope)
        if entry.type == ACL_MASK:
            self.mask_dirty.add(entry.scope)
        self.keep(entry)

    def drop(self, entry: AclEntry) -> None:
        self.scope_dirty.add(entry.scope)
        if entry.type == ACL_MASK:
            self.mask_dirty.add(entry.scope)

    def build(self) -> tuple[AclEntry, ...]:
        self._copy_defaults()
        self._add_masks()
        return _validated(self.entries)

    def _copy_defaults(self) -> None:
        """Copies the required default entries from the access entries when they are missing."""
        have = {key_of(e): e for e in self.entries}
        if not any(e.scope == ACL_DEFAULT for e in self.entries):
            return
        for kind in _REQUIRED:
            source = have.get((ACL_ACCESS, kind, ""))
            if (ACL_DEFAULT, kind, "") not in have and source is not None:
                self.entries.append(source._replace(scope=ACL_DEFAULT))

    def _add_masks(self) -> None:
        for scope in sorted({e.scope for e in self.entries}):
            entries = [e for e in self.entries if e.scope == scope]
            needed = any(e.name for e in entries)
            given = self.masks.get(scope)
            if given is None and needed and scope in self.mask_dirty:
                raise AclFault("Invalid ACL: mask is required and cannot be deleted.")
            if given is not None and (scope not in self.scope_dirty or scope in self.mask_dirty):
                self.entries.append(given)
            elif needed or given is not None:
                union = 0
                for entry in entries:
                    if entry.type == ACL_GROUP or entry.name:
                        union |= entry.permission
                self.entries.append(AclEntry(ACL_MASK, scope, union))


def _checked(spec: Iterable[AclEntry]) -> dict[Key, AclEntry]:
    """Returns a client's spec by key, sorted. Raises AclFault for duplicates and for too many
    entries."""
    entries = [e._replace(name=None) if e.name == "" else e for e in spec]
    for scope in (ACL_ACCESS, ACL_DEFAULT):
        _check_count(entries, scope)
    by_key: dict[Key, AclEntry] = {}
    for entry in sorted(entries, key=key_of):
        if key_of(entry) in by_key:
            raise AclFault("Invalid ACL: multiple entries with same scope, type and name.")
        by_key[key_of(entry)] = entry
    return by_key


def _check_count(entries: Sequence[AclEntry], scope: int) -> None:
    count = sum(1 for e in entries if e.scope == scope)
    if count > ENTRIES_MAX:
        raise AclFault(
            f"Invalid ACL: ACL has {count} {_SCOPE_NAMES[scope]} entries,"
            f" which exceeds maximum of {ENTRIES_MAX}."
        )


def _validated(entries: Sequence[AclEntry]) -> tuple[AclEntry, ...]:
    """Sorts the entries and checks that they form a valid ACL
    (AclTransformation.buildAndValidateAcl)."""
    for scope in (ACL_ACCESS, ACL_DEFAULT):
        _check_count(entries, scope)
    ordered = tuple(sorted(entries, key=key_of))
    keys = set()
    for entry in ordered:
        if key_of(entry) in keys:
            raise AclFault("Invalid ACL: multiple entries with same scope, type and name.")
        keys.add(key_of(entry))
        if entry.name and entry.type in (ACL_MASK, ACL_OTHER):
            raise AclFault(
                f"Invalid ACL: this entry type must not have a name: {entry_text(entry)}."
            )
    scopes = {ACL_ACCESS} | {e.scope for e in ordered}
    for scope in sorted(scopes):
        if any((scope, kind, "") not in keys for kind in _REQUIRED):
            which = "default ACL" if scope == ACL_DEFAULT else "ACL"
            raise AclFault(f"Invalid {which}: the user, group and other entries are required.")
    return ordered


@sized_cache
def changed(
    stored: tuple[AclEntry, ...], mode: int, change: Change, *spec: tuple[AclEntry, ...]
) -> tuple[AclEntry, ...]:
    """Returns the logical ACL of an inode after a change."""
    return change(logical(stored, mode), *spec)


def remove_all(existing: Sequence[AclEntry]) -> tuple[AclEntry, ...]:
    """Removes the whole ACL (removeAcl)."""
    return ()


def merge(existing: Sequence[AclEntry], spec: Iterable[AclEntry]) -> tuple[AclEntry, ...]:
    """Adds the entries of the spec, replacing those with the same key (modifyAclEntries)."""
    wanted = _checked(spec)
    builder = _Builder()
    for entry in existing:
        replacement = wanted.pop(key_of(entry), None)
        if replacement is None:
            builder.keep(entry)
        else:
            builder.change(replacement)
    for entry in wanted.values():
        builder.change(entry)
    return builder.build()


def remove(existing: Sequence[AclEntry], spec: Iterable[AclEntry]) -> tuple[AclEntry, ...]:
    """Removes the entries whose keys are in the spec (removeAclEntries)."""
    unwanted = _checked(spec)
    builder = _Builder()
    for entry in existing:
        if key_of(entry) in unwanted:
            builder.drop(entry)
        else:
            builder.keep(entry)
    return builder.build()


def replace_all(existing: Sequence[AclEntry], spec: Iterable[AclEntry]) -> tuple[AclEntry, ...]:
    """Replaces each scope that occurs in the spec and keeps the other scope (setAcl)."""
    wanted = _checked(spec)
    builder = _Builder()
    for entry in wanted.values():
        builder.change(entry)
    replaced = set(builder.scope_dirty)
    for entry in existing:
        if entry.scope not in replaced:
            builder.keep(entry)
    return builder.build()


def without_default(existing: Sequence[AclEntry]) -> tuple[AclEntry, ...]:
    """Removes the entries of the default scope (removeDefaultAcl)."""
    return _validated([e for e in existing if e.scope == ACL_ACCESS])
