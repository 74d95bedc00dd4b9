"""Core. Resolves a client's path to its inode, with the checks that every call makes
(FSDirectory.resolvePath): reserved paths, that ancestors are directories, and EXECUTE on each."""

from __future__ import annotations

from typing import NamedTuple, NoReturn

from hdfsd.base import paths
from hdfsd.base.errors import (
    AccessControl,
    FileNotFound,
    InvalidPath,
    ParentNotDirectory,
    PathIsNotDirectory,
    RemoteFault,
    SnapshotReadOnly,
    UnresolvedPath,
)
from hdfsd.base.ids import ROOT_INODE_ID
from hdfsd.base.twins import restated_in
from hdfsd.namenode.namespace.checks import permission
from hdfsd.namenode.namespace.checks.permission import EXECUTE, Principal
from hdfsd.namenode.namespace.state import attributes
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, FILE, NO_ROW, ROOT, SYMLINK
from hdfsd.namenode.namespace.state.tables.snapshot import CURRENT
from hdfsd.namenode.namespace.state.tree import Namespace

_RESERVED_INODES_PREFIX = paths.RESERVED_INODES + "/"
_RESERVED_RAW_PREFIX = paths.RESERVED_RAW + "/"
_LONG_MAX = 2**63 - 1
_DOT_SNAPSHOT = f"/{paths.SNAPSHOT_DIRECTORY}"


def invalid_path(text: str) -> InvalidPath:
    """Returns an InvalidPath with the prefix that InvalidPathException puts before its message."""
    return InvalidPath(f"Invalid path name {text}")


class Resolved(NamedTuple):
    """Where a path leads. `row` is NO_ROW when nothing exists there; `directory` is NO_ROW as well
    when the parent is missing. `ancestor` is always the nearest existing directory."""

    path: str
    row: int
    directory: int
    """Row of the parent; NO_ROW for the root."""
    name: bytes
    ancestor: int
    snapshot_id: int = CURRENT
    """The snapshot that the path leads into; the rows are then snapshot copies."""
    snapshots_of: int = NO_ROW
    """The row of a snapshottable directory if the path is its `.snapshot`, which is not an
    inode."""
    policy_id: int = 0
    """The storage policy that a path in a snapshot shows."""
    zone: int = NO_ROW
    """The root of the encryption zone at the time of the snapshot, for a path in a snapshot."""
    zone_distance: int = 0
    """The number of names of the path below that root, if the root is in the snapshot."""
    ec_policy: str = ""
    """The erasure coding policy of the nearest directory that had one, for a path in a snapshot."""


_AT_ROOT = Resolved("/", ROOT, NO_ROW, b"", ROOT)


@restated_in("summary::ec_policy_of")
def ec_policy_name_at(ns: Namespace, at: Resolved) -> str:
    """Returns the erasure coding policy of the nearest directory on a path that has one, or ""."""
    if at.snapshot_id != CURRENT:
        return at.ec_policy
    return attributes.ec_policy_name_above(ns, at.row if at.row >= 0 else at.ancestor)


@restated_in("tree::plain")
def plain(ns: Namespace, path: str) -> str:
    """Returns the path without reserved prefixes, `//` and trailing `/`. Raises FileNotFound for an
    invalid /.reserved/.inodes path."""
    if not path.startswith("/"):
        raise RemoteFault(f"Absolute path required, but got '{path}'", "java.lang.AssertionError")
    if "//" in path or path.endswith("/"):
        path = "/" + "/".join(part for part in path.split("/") if part)
    if path.startswith(paths.RESERVED):
        path = _without_reserved(ns, path)
    return path


def is_raw_path(path: str) -> bool:
    """Returns whether the path is /.reserved/raw or below it (FSDirectory.isReservedRawName)."""
    return f"{path}/".startswith(_RESERVED_RAW_PREFIX)


@restated_in("tree::plain")
def _without_reserved(ns: Namespace, path: str) -> str:
    if path.startswith(_RESERVED_INODES_PREFIX):
        return _path_of_inode_path(ns, path)
    if path == paths.RESERVED_RAW:
        return "/"
    if path.startswith(_RESERVED_RAW_PREFIX) and path != paths.RESERVED_RAW + paths.RESERVED:
        return path[len(paths.RESERVED_RAW) :]
    return path


def _path_of_inode_path(ns: Namespace, path: str) -> str:
    """Converts a /.reserved/.inodes path to a plain path (FSDirectory.resolveDotInodesPath). A
    single `..` after the id is supported for NFS lookups."""
    number, _, rest = path[len(_RESERVED_INODES_PREFIX) :].partition("/")
    digits = number[1:] if number[:1] in ("-", "+") else number
    if not (digits.isascii() and digits.isdigit()) or abs(int(number)) > _LONG_MAX:
        raise FileNotFound(f"Invalid inode path: {path}")
    inode_id = int(number)
    if inode_id == ROOT_INODE_ID and not rest:
        return "/"
    row = ns.row_of(inode_id) if inode_id > 0 else NO_ROW
    if row < 0:
        raise FileNotFound(f"File for given inode path does not exist: {path}")
    first, _, _ = rest.partition("/")
    if first == "..":
        return ns.path_of_row(max(ns.parents[row], ROOT))
    base = "" if row == ROOT else ns.path_of_row(row)
    return f"{base}/{rest}" if rest else base


@restated_in("reads::resolve")
def resolve(
    ns: Namespace,
    who: Principal | None,
    path: str,
    *,
    creating: bool = False,
    follow: bool = True,
    reading: bool = False,
) -> Resolved:
    """Resolves a path. Permissions are not checked if `who` is None. `reading` allows paths in
    snapshots.

    With `creating`, the path must be a valid name, and an ancestor that is a file raises
    ParentNotDirectory (otherwise AccessControl, as in Hadoop's signatures). With `follow`, a
    symlink at the end of the path raises UnresolvedPath; a symlink in the middle always does.
    """
    parent, _, name = path.rpartition("/")
    special = not name or path[0] != "/" or "/." in path or "//" in path
    if creating and (special or ":" in path) and not paths.is_valid_name(path):
        raise invalid_path(f"Invalid file name: {path}")
    if special:
        if not reading and who is not None and not who.is_unrestricted and is_raw_path(path):
            permission.check_superuser(who)
        path = plain(ns, path)
        if _DOT_SNAPSHOT in path:
            found = _in_snapshot(ns, who, path, creating=creating, follow=follow)
            if found is not None:
                if not reading:
                    raise SnapshotReadOnly("Modification on a read-only snapshot is disallowed")
                return found
        parent, _, name = path.rpartition("/")
        if not name:
            return _AT_ROOT
    directory = ns.directory_row(parent)
    if directory < 0:
        return _unfinished(ns, who, path, creating)
    if who is not None and not who.is_unrestricted:
        permission.check_traverse(ns, who, directory)
    encoded = name.encode()
    row = ns.children.find(directory, encoded)
    if follow and row >= 0 and ns.kinds[row] == SYMLINK:
        raise _unresolved(ns, row, path, "")
    return Resolved(path, row, directory, encoded, directory)


@restated_in("reads::find_in_snapshot")
def _in_snapshot(
    ns: Namespace, who: Principal | None, path: str, *, creating: bool, follow: bool
) -> Resolved | None:
    """Resolves a path through a `.snapshot` directory. Returns None when the path has no such
    directory: `.snapshot` is an ordinary name in a directory that isn't snapshottable."""
    at = path.find(_DOT_SNAPSHOT)
    while at >= 0:
        end = at + len(_DOT_SNAPSHOT)
        if path[end : end + 1] in ("", "/"):
            root = ns.directory_row(path[:at])
            if root == NO_ROW:
                return None
            if root in ns.snapshots.directories:
                if who is not None and not who.is_unrestricted:
                    permission.check_traverse(ns, who, root)
                return _below(ns, who, path, (root, path[end + 1 :]), creating, follow)
        at = path.find(_DOT_SNAPSHOT, end)
    return None


@restated_in("reads::find_in_snapshot")
def _below(
    ns: Namespace,
    who: Principal | None,
    path: str,
    where: tuple[int, str],
    creating: bool,
    follow: bool,
) -> Resolved:
    """Resolves the part of a path inside a snapshot. `where` holds the snapshottable directory and
    the part of the path after `.snapshot/`."""
    root, rest = where
    snapshots = ns.snapshots
    if not rest:
        return Resolved(path, NO_ROW, root, b"", root, snapshots_of=root)
    names = rest.split("/")
    snapshot = snapshots.directories[root].named(names[0])
    if snapshot is None:
        return Resolved(path, NO_ROW, root, names[-1].encode(), root)
    snapshot_id = snapshot.snapshot_id
    directory, row = root, snapshots.version_at(root, snapshot_id)
    if who is not None:
        permission.check(ns, who, row, EXECUTE)
    zone, distance = row, len(names) - 1
    if row not in ns.zones:
        zone = ns.zone_search.nearest(ns.parents[root]) if ns.zones else NO_ROW
    ec_policies = ns.directory_ec_policies
    ec_policy = ec_policies.get(row) or attributes.ec_policy_name_above(ns, ns.parents[root])
    for index, name in enumerate(names[1:], 1):
        if ns.kinds[row] != DIRECTORY:
            _refuse_ancestor(ns, row, "/".join(names[index:]), path, creating)
        if who and not who.is_unrestricted and not permission.allows(ns, who, row, EXECUTE):
            raise permission.deny(ns, who, row, EXECUTE, path.rsplit("/", len(names) - index)[0])
        child = ns.children.find(row, name.encode())
        if child < 0:
            above = row if index == len(names) - 1 else NO_ROW
            last = names[-1].encode()
            return Resolved(path, NO_ROW, above, last, row, snapshot_id, NO_ROW, 0, zone, distance)
        directory, row = row, snapshots.version_at(child, snapshot_id)
        if row in ns.zones:
            zone, distance = row, len(names) - 1 - index
        ec_policy = ec_policies.get(row, ec_policy)
    if follow and ns.kinds[row] == SYMLINK:
        raise _unresolved(ns, row, path, "")
    if len(names) == 1:
        policy = attributes.snapshot_root_policy(ns, root, snapshot_id)
    else:
        policy = attributes.latest_policy(ns, ns.ids[row])
    last = names[-1].encode()
    return Resolved(
        path,
        row,
        directory,
        last,
        directory,
        snapshot_id,
        NO_ROW,
        policy,
        zone,
        distance,
        ec_policy,
    )


@restated_in("creation::first_missing")
def _unfinished(ns: Namespace, who: Principal | None, path: str, creating: bool) -> Resolved:
    """Walks a path whose parent is missing or is not a directory, to find out which is the case."""
    row = ROOT
    names = path[1:].split("/")
    for index, name in enumerate(names):
        if ns.kinds[row] != DIRECTORY:
            if who is not None and not who.is_unrestricted:
                permission.check_traverse(ns, who, ns.parents[row])
            _refuse_ancestor(ns, row, "/".join(names[index:]), path, creating)
        below = ns.children.find(row, name.encode())
        if below < 0:
            break
        row = below
    if who is not None and not who.is_unrestricted:
        permission.check_traverse(ns, who, row)
    return Resolved(path, NO_ROW, NO_ROW, names[-1].encode(), row)


def _refuse_ancestor(
    ns: Namespace, row: int, remainder: str, path: str, creating: bool
) -> NoReturn:
    if ns.kinds[row] == SYMLINK:
        raise _unresolved(ns, row, path, remainder)
    text = f"{ns.path_of_row(row)} (is not a directory)"
    raise ParentNotDirectory(text) if creating else AccessControl(text)


def _unresolved(ns: Namespace, row: int, path: str, remainder: str) -> UnresolvedPath:
    preceding = ns.path_of_row(ns.parents[row])
    target = ns.symlinks[row].decode()
    if not target.startswith("/"):
        target = f"{preceding.rstrip('/')}/{target}"
    resolved = f"{target}/{remainder}" if remainder else target
    return UnresolvedPath(f"Unresolved path {path}: it leads to {resolved}")


def require_any(at: Resolved, text: str = "cannot find ") -> int:
    """Returns the row of the inode, or raises FileNotFound (FSDirectory.resolveLastINode)."""
    if at.row < 0:
        raise FileNotFound(text + at.path)
    return at.row


@restated_in("locations::look_up")
def require_file(ns: Namespace, at: Resolved) -> int:
    """Returns the row of a file, or raises FileNotFound (INodeFile.valueOf)."""
    if at.row < 0:
        raise FileNotFound(f"File does not exist: {at.path}")
    if ns.kinds[at.row] != FILE:
        raise FileNotFound(f"Path is not a file: {at.path}")
    return at.row


def require_directory(ns: Namespace, at: Resolved) -> int:
    """Returns the row of a directory, or raises FileNotFound or PathIsNotDirectory
    (INodeDirectory.valueOf)."""
    if at.row < 0:
        raise FileNotFound(f"Directory does not exist: {at.path}")
    if ns.kinds[at.row] != DIRECTORY:
        raise PathIsNotDirectory(f"`{at.path}': Is not a directory")
    return at.row
