"""Core. Finds the rows that the paths of an edit refer to.

Hadoop logs the paths of snapshots, quotas, concatenations, re-encryptions and requests to the
storage policy satisfier as the client spelled them: with extra slashes, below /.reserved/raw, or
by inode id. Its own replay resolves reserved paths only for snapshots (HDFS-15446). hdfsd resolves
them in every edit. No edit has a path through a symlink or into a snapshot, because Hadoop refuses
such calls.
"""

from __future__ import annotations

import re

from hdfsd.base import paths
from hdfsd.base.errors import InvariantBroken
from hdfsd.base.twins import restated_in
from hdfsd.journal.editlog.ops import EditOp
from hdfsd.namenode.namespace.state.former_paths import last_path
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, FILE
from hdfsd.namenode.namespace.state.tree import Namespace

_BY_ID = re.compile(rf"{re.escape(paths.RESERVED_INODES)}/\+?0*(\d{{1,19}})(/.*|)", re.DOTALL)


@restated_in("tree::plain")
def plain(ns: Namespace, path: str) -> str:
    """Returns a logged path without extra slashes and reserved prefixes. A path with an unknown
    inode id keeps its prefix, so it leads nowhere."""
    if "//" in path or path[-1:] == "/":
        path = "/" + "/".join(filter(None, path.split("/")))
    if paths.RESERVED not in path:
        return path
    if f"{path}/".startswith(f"{paths.RESERVED_RAW}/"):
        return path.removeprefix(paths.RESERVED_RAW) or "/"
    # Hadoop also accepts the id of an inode that only snapshots have, and uses its last path.
    if (found := _BY_ID.fullmatch(path)) and (base := last_path(ns, int(found[1]))):
        if f"{found[2]}/".startswith("/../"):
            return base.rpartition("/")[0] or "/"
        return base.rstrip("/") + found[2] or "/"
    return path


def mismatch(op: EditOp, why: str) -> InvariantBroken:
    return InvariantBroken(f"P4: {op.NAME} does not fit the namespace: {why}: {op}")


@restated_in("tree::file_at")
def row_at(ns: Namespace, op: EditOp, path: str) -> int:
    row = ns.lookup(plain(ns, path))
    if row < 0:
        raise mismatch(op, f"{path} does not exist")
    return row


@restated_in("tree::file_at")
def file_at(ns: Namespace, op: EditOp, path: str) -> int:
    row = row_at(ns, op, path)
    if ns.kinds[row] != FILE:
        raise mismatch(op, f"{path} is not a file")
    return row


def directory_at(ns: Namespace, op: EditOp, path: str) -> int:
    row = row_at(ns, op, path)
    if ns.kinds[row] != DIRECTORY:
        raise mismatch(op, f"{path} is not a directory")
    return row


@restated_in("tree::place")
def place_of(ns: Namespace, op: EditOp, path: str) -> tuple[int, bytes]:
    """Returns the parent's row and the last name of a path that may not exist yet."""
    parent, _, name = plain(ns, path).rpartition("/")
    directory = ns.directory_row(parent)
    if directory < 0 or not name:
        raise mismatch(op, f"{path} has no parent directory")
    return directory, name.encode()
