"""Core. The reasons for which `hdfsd distcp` does not begin. Each check raises Refused.

Source of most checks and messages: Hadoop's SimpleCopyListing, CopyListing and DistCpSync.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable

from hdfsd.base.errors import HdfsdError
from hdfsd.tools.copying.overlap import IDENTICAL, Overlap
from hdfsd.tools.copying.rules import Kept

INVALID, DUPLICATE, NO_ACLS, NO_XATTRS, FAILED = 255, 254, 253, 252, 25
"""The exit codes of Hadoop's DistCp, as a shell sees them."""


class Refused(HdfsdError):
    """The copy can't begin, and nothing has been changed."""

    def __init__(self, message: str, code: int = INVALID) -> None:
        super().__init__(message)
        self.code = code


def check_attributes(uri: str, lacking: Collection[Kept]) -> None:
    """Refuses `-pa` and `-px` if they are among `lacking`, the attributes that a file system does
    not have."""
    if Kept.ACL in lacking:
        raise Refused(f"ACLs not supported for file system: {uri}", NO_ACLS)
    if Kept.XATTRS in lacking:
        raise Refused(f"XAttrs not supported for file system: {uri}", NO_XATTRS)


def check_copy_onto_file(source: str, target: str, *, is_alone: bool, is_directory: bool) -> None:
    if not is_alone:
        raise Refused(f"Multiple source being copied to a file: {target}")
    if is_directory:
        raise Refused(f"Cannot copy {source}, which is not a file to {target}")


def check_duplicates(copies: Iterable[tuple[str, str]]) -> None:
    """Refuses two sources for one path. `copies` holds paths in the target, each with the URI of
    its source."""
    seen: dict[str, str] = {}
    for path, uri in copies:
        if path in seen:
            message = f"File {seen[path]} and {uri} would cause duplicates. Aborting"
            raise Refused(message, DUPLICATE)
        seen[path] = uri


def check_overlap(
    source: str, target: str, overlap: Overlap, *, deletes: bool, is_written: bool
) -> None:
    """A source may lie in the target as long as the copy leaves it alone. `is_written` says whether
    anything would be copied to its path there."""
    if overlap.holds_target or is_written:
        raise Refused(f"{source} can't be copied onto or into itself: it overlaps {target}")
    if overlap and deletes:
        raise Refused(f"-delete would delete the source {source}, which is in the target")


def check_diff_overlap(source: str, target: str, overlap: Overlap, *, is_reverse: bool) -> None:
    """Only `-rdiff` may name one directory twice, to take it back to its own snapshot."""
    if overlap and not (is_reverse and overlap == IDENTICAL):
        raise Refused(f"{source} can't be copied onto or into itself: it overlaps {target}", FAILED)


def check_snapshot_order(older: str, newer: str, older_ms: int, newer_ms: int) -> None:
    """Refuses snapshots that are given in the wrong order. The name "" stands for the present
    state."""
    if newer and (not older or older_ms > newer_ms):
        raise Refused(f"Snapshot {newer} should be newer than {older or '.'}", FAILED)
