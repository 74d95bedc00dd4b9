"""Core. Keeps the paths of open files short enough for the edit log.

Every edit of an open file, its close included, names the file by its whole path, and Hadoop's
format has room for 65,535 bytes. A rename of an ancestor can make that path longer than any that a
client has sent, so such a rename is refused while the file is open.
"""

from __future__ import annotations

from collections.abc import Iterable

from hdfsd.base.errors import IOFault
from hdfsd.base.twins import restated_in
from hdfsd.journal.editlog.fields import UTF8_BYTES_MAX, legacy_utf8
from hdfsd.namenode.namespace.checks.resolve import Resolved
from hdfsd.namenode.namespace.state import usage
from hdfsd.namenode.namespace.state.tables.inode import NO_ROW
from hdfsd.namenode.namespace.state.tree import Namespace

_BYTES_PER_CHAR_MAX = 6


@restated_in("edits::string")
def fits_into_edit(path: str) -> bool:
    return (
        len(path) * _BYTES_PER_CHAR_MAX <= UTF8_BYTES_MAX
        or len(legacy_utf8(path)) <= UTF8_BYTES_MAX
    )


@restated_in("edits::string")
def path_for_edit(ns: Namespace, row: int) -> str:
    """Returns the path of an open file. Raises IOFault if an earlier version or Hadoop has allowed
    a rename that made it too long."""
    path = ns.path_of_row(row)
    if not fits_into_edit(path):
        raise IOFault(
            f"The path of the open file with inode id {ns.ids[row]} is longer than the"
            f" {UTF8_BYTES_MAX} bytes that an edit can hold. Rename one of its directories to a"
            f" shorter path, and the file can be written and closed again: {path[:200]}…"
        )
    return path


@restated_in("writes::check_move")
def check_rename(ns: Namespace, source: Resolved, target: Resolved) -> None:
    """Raises IOFault if a rename lengthens the path of an open file beyond the limit."""
    if not ns.open_files or source.row not in ns.children.rows:
        return
    target_bytes = len(legacy_utf8(target.path))
    if target_bytes <= len(legacy_utf8(source.path)):
        return
    rows: Iterable[int] = ns.open_files
    if usage.below(ns, source.row).inodes < len(ns.open_files):
        rows = (row for row in ns.subtree(source.row) if row in ns.open_files)
    sizes: dict[int, int | None] = {source.row: target_bytes, NO_ROW: None}
    for row in rows:
        size = _size_after(ns, row, sizes)
        if size is not None and size > UTF8_BYTES_MAX:
            raise IOFault(
                f"rename: Pathname too long.  A file below {source.path} is open for writing, and"
                f" its path would have {size} bytes. Limit {UTF8_BYTES_MAX} bytes until the file"
                " is closed."
            )


@restated_in("writes::check_move")
def _size_after(ns: Namespace, file: int, sizes: dict[int, int | None]) -> int | None:
    """Returns the length in bytes of a file's path after the rename, or None if the rename does not
    move it. `sizes` holds the same for directories, so that each is visited once."""
    unknown = []
    row = ns.parents[file]
    while row not in sizes:
        unknown.append(row)
        row = NO_ROW if row in ns.detached else ns.parents[row]
    size = sizes[row]
    for row in reversed(unknown):
        size = sizes[row] = None if size is None else size + _size_of_name(ns, row)
    return None if size is None else size + _size_of_name(ns, file)


def _size_of_name(ns: Namespace, row: int) -> int:
    """Returns the length of a name in bytes, including the slash before it."""
    return 1 + len(legacy_utf8(ns.names[row].decode()))
