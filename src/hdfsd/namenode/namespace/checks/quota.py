"""Core. Quotas, and the check before an op is created. `usage` counts what trees use of them."""

from __future__ import annotations

from hdfsd.base.errors import DSQuotaExceeded, NSQuotaExceeded, TypeQuotaExceeded
from hdfsd.base.twins import restated_in
from hdfsd.base.units import human_size
from hdfsd.namenode.namespace.state import removal, usage
from hdfsd.namenode.namespace.state.attributes import effective_policy
from hdfsd.namenode.namespace.state.containing_snapshots import newest_snapshot
from hdfsd.namenode.namespace.state.tables.inode import NO_ROW, QUOTA_DONT_SET, ROOT, Quotas
from hdfsd.namenode.namespace.state.tables.snapshot import NO_SNAPSHOT
from hdfsd.namenode.namespace.state.tables.storage_policy import STORAGE_TYPE_NAMES
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.namenode.namespace.state.usage import Use
from hdfsd.namenode.namespace.state.usage_of_files import Planned


def is_unlimited(ns: Namespace) -> bool:
    """Returns whether there is no quota except the root's default, so that nothing needs
    checking."""
    if len(ns.quotas) > 1:
        return False
    root = ns.quotas[ROOT]
    return root.namespace == QUOTA_DONT_SET and root.space < 0 and not root.is_by_type


@restated_in("usage::has_ample_room")
def verify(ns: Namespace, directory: int, more: Use, common_ancestor: int = NO_ROW) -> None:
    """Raises a quota error when adding `more` under `directory` exceeds a quota, checking the
    nearest directory first. The error has `awaits_removal` set while it is not known yet which
    deleted inodes snapshots still contain.

    Directories from `common_ancestor` upward are skipped.
    """
    types: tuple[int, ...] = ()
    row = directory
    while row not in (NO_ROW, common_ancestor):
        quotas = ns.quotas.get(row)
        if quotas is not None and not _has_ample_room(ns, row, quotas, more):
            ns.totals.update()  # This also makes the next estimates exact.
            if quotas.is_by_type:
                types = types or usage.types_at(ns, directory, more)
            try:
                _verify_one(ns, row, quotas, more, types)
            except (NSQuotaExceeded, DSQuotaExceeded, TypeQuotaExceeded) as exceeded:
                exceeded.awaits_removal = removal.is_snapshot_cleanup_waiting(ns)
                raise
        row = ns.parents[row]


@restated_in("usage::has_ample_room")
def verify_change(ns: Namespace, row: int, planned: Planned) -> None:
    """Raises a quota error when the charge for a change of a file exceeds a quota."""
    if not is_unlimited(ns):
        verify(ns, ns.parents[row], usage.of_change(ns, row, planned))


@restated_in("writes::check_move")
def verify_move(ns: Namespace, row: int, directory: int, replaced: int) -> None:
    """Raises a quota error when the charge for a rename exceeds a quota. `replaced` is the row at
    the destination, or negative."""
    source = ns.parents[row]
    if is_unlimited(ns):
        return
    common, left = _common_ancestor(ns, source, directory), usage.of_departure(ns, row)
    changes_all = left.inodes or (
        source != directory and effective_policy(ns, source) != effective_policy(ns, directory)
    )
    if common == directory and not changes_all:
        return
    moved = usage.of_tree(ns, row)
    arriving = usage.add(moved, usage.of_removal(ns, replaced)) if replaced >= 0 else moved
    verify(ns, directory, arriving, common)
    # Hadoop checks the directories above both places only in a snapshot (FSDirectory.verifyQuota).
    if changes_all and newest_snapshot(ns, common) != NO_SNAPSHOT:
        leaving = usage.decided_at(ns, source, usage.add(moved, left, -1))
        verify(ns, common, usage.add(usage.decided_at(ns, directory, arriving), leaving, -1))


@restated_in("writes::check_move")
def _common_ancestor(ns: Namespace, first: int, second: int) -> int:
    if first == second:
        return first
    above = set()
    row = first
    while row != NO_ROW:
        above.add(row)
        row = ns.parents[row]
    row = second
    while row not in above:
        row = ns.parents[row]
    return row


@restated_in("usage::has_ample_room")
def _has_ample_room(ns: Namespace, row: int, quotas: Quotas, more: Use) -> bool:
    """Returns whether `more` fits into a directory's quotas even if all pending growth is there."""
    totals = ns.totals
    space_max = totals.bytes_below(row)[1] + totals.pending_space_max
    return not (
        _violated(quotas.namespace, totals.inodes[row] + totals.pending_inodes_max + 1, more.inodes)
        or _violated(quotas.space, space_max, more.space)
        or quotas.is_by_type
    )


@restated_in("usage::has_ample_room")
def _violated(quota: int, used: int, more: int) -> bool:
    return quota >= 0 and more > 0 and used > quota - more


@restated_in("usage::has_ample_room")
def _verify_one(
    ns: Namespace, row: int, quotas: Quotas, more: Use, more_by_type: tuple[int, ...]
) -> None:
    used = usage.below(ns, row)
    inodes, space = used.inodes + 1, usage.charged_space(ns, row, used)
    if _violated(quotas.namespace, inodes, more.inodes):
        raise NSQuotaExceeded(
            "The NameSpace quota (directories and files) of directory "
            f"{ns.path_of_row(row)} is exceeded: "
            f"quota={quotas.namespace} file count={inodes + more.inodes}"
        )
    if _violated(quotas.space, space, more.space):
        count = space + more.space
        raise DSQuotaExceeded(
            f"The DiskSpace quota of {ns.path_of_row(row)} is exceeded: "
            f"quota = {quotas.space} B = {binary_prefix(quotas.space)}"
            f" but diskspace consumed = {count} B = {binary_prefix(count)}"
        )
    if not quotas.is_by_type:
        return
    used_by_type = usage.types_at(ns, row, used)
    for ordinal, limit in enumerate(quotas.types):
        if _violated(limit, used_by_type[ordinal], more_by_type[ordinal]):
            count = used_by_type[ordinal] + more_by_type[ordinal]
            raise TypeQuotaExceeded(
                f"Quota by storage type : {STORAGE_TYPE_NAMES[ordinal]}"
                f" on path : {ns.path_of_row(row)} is exceeded."
                f" quota = {binary_prefix(limit)} but space consumed = {binary_prefix(count)}"
            )


def binary_prefix(size: int) -> str:
    """Formats a size like StringUtils.TraditionalBinaryPrefix.long2String(size, "B", 2)."""
    text = human_size(size, 2)
    return f"{text}B" if " " in text else f"{text} B"
