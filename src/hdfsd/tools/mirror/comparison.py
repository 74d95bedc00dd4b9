"""Core. Decides from collected facts whether a target fits its source and the plan of its round."""

from __future__ import annotations

import posixpath
from collections.abc import Callable, Iterator
from enum import Enum, auto

from hdfsd.client.fs.filesystem_types import FileStatus
from hdfsd.tools.copying.changes import Changes


class NoKey(Enum):
    """The reason why a KMS has not decrypted the key of a file."""

    LACKING = auto()
    """The KMS lacks the version of the zone's key, or has another key under that name."""
    UNTOLD = auto()
    """The mirror's user may not decrypt, or the KMS does not answer."""


def loses_access(in_source: bytes | NoKey, in_target: bytes | NoKey) -> bool:
    """Returns whether the answers of the two key servers show that a file's copy would be
    unreadable. A file whose key the source has deleted is unreadable on purpose."""
    if in_target is NoKey.LACKING:
        return in_source is not NoKey.LACKING
    return isinstance(in_source, bytes) and isinstance(in_target, bytes) and in_source != in_target


def unplanned_removals(
    plan: Changes, found: Changes, parked_name: Callable[[str], str]
) -> Iterator[str]:
    """Yields the earlier paths of entries that were deleted or moved against the plan."""
    for old in found.deleted:
        # A file that is copied again appears as deleted and created.
        if old not in plan.deleted and old not in plan.moves:
            later = plan.later(old)
            if later not in plan.touched or later not in found.created:
                yield old
    for old, new in found.moves.items():
        if new != plan.moves.get(old) and posixpath.basename(new) != parked_name(old):
            yield old


def have_same_status(one: FileStatus | None, other: FileStatus | None, *, may_grow: bool) -> bool:
    """The copy of a file that `may_grow` has any length. A foreign write still changes its time."""
    if one is None or other is None or not have_same_rights(one, other):
        return False
    has_same_length = may_grow or one.length == other.length
    return one.is_directory or (has_same_length and one.modified_ms == other.modified_ms)


def have_same_rights(one: FileStatus, other: FileStatus) -> bool:
    return _rights(one) == _rights(other)


def _rights(status: FileStatus) -> tuple[object, ...]:
    return status.is_directory, status.mode, status.owner, status.group, status.has_acl
