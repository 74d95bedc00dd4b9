"""Core. Inodes as records: what an image saves, and how a new namespace is filled from one.

To load an image, restore the inodes in any order, then the children of directories, then call
`check_restored`.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from hdfsd.base.errors import CorruptData
from hdfsd.base.ids import ROOT_INODE_ID, Block, InodeId
from hdfsd.base.twins import restated_in
from hdfsd.namenode.namespace.state import attributes
from hdfsd.namenode.namespace.state.attributes import set_quotas, set_xattrs
from hdfsd.namenode.namespace.state.stored_names import names_in_acl
from hdfsd.namenode.namespace.state.tables.children import are_sorted
from hdfsd.namenode.namespace.state.tables.inode import (
    DIRECTORY,
    FILE,
    FREE,
    NO_ROW,
    QUOTA_RESET,
    ROOT,
    SYMLINK,
    DirectoryRow,
    FileRow,
    Quotas,
    SymlinkRow,
)
from hdfsd.namenode.namespace.state.tables.pending_recovery import (
    machine_after,
    machine_in_image,
    parse_machine,
    parse_machine_after,
)
from hdfsd.namenode.namespace.state.tables.storage_policy import STORAGE_TYPE_COUNT
from hdfsd.namenode.namespace.state.tree import Namespace, OpenRecord

# ---- saving


def all_records(ns: Namespace) -> Iterator[FileRow | DirectoryRow | SymlinkRow]:
    """Yields the records of the current inodes, by ascending id."""
    for row in ns.rows_by_id():
        yield record_of(ns, row)


@restated_in("namenode.image.columns.save_inodes.ColumnSaver.inodes")
def record_of(ns: Namespace, row: int) -> FileRow | DirectoryRow | SymlinkRow:
    """Returns all attributes of a current row or a snapshot copy."""
    kind = ns.kinds[row]
    if kind == FILE:
        return file_record(ns, row)
    if kind == DIRECTORY:
        return directory_record(ns, row)
    return SymlinkRow(
        InodeId(ns.ids[row]),
        ns.names[row],
        ns.perms[row],
        ns.mtimes[row],
        ns.atimes[row],
        ns.symlinks[row],
    )


@restated_in("namenode.image.columns.save_inodes.ColumnSaver._file")
def file_record(ns: Namespace, row: int) -> FileRow:
    record = ns.open_files.get(row)
    return FileRow(
        InodeId(ns.ids[row]),
        ns.names[row],
        ns.perms[row],
        ns.layout_of[row],
        ns.mtimes[row],
        ns.atimes[row],
        ns.blocks.of(row),
        ns.acls.get(row, ()),
        ns.xattrs.get(row, ()),
        None if record is None else _writer(record, ns.blocks.last(row)),
    )


def _writer(record: OpenRecord, last: Block | None) -> tuple[str, str]:
    machine = record.client_machine
    if last is not None and not record.last_open:
        machine = machine_after(machine, last)
    return record.client_name, machine_in_image(machine, record.recovery)


@restated_in("namenode.image.columns.save_inodes.ColumnSaver._directory")
def directory_record(ns: Namespace, row: int) -> DirectoryRow:
    names, space, types = attributes.quotas_of(ns, row)
    return DirectoryRow(
        InodeId(ns.ids[row]),
        ns.names[row],
        ns.perms[row],
        ns.mtimes[row],
        ns.acls.get(row, ()),
        ns.xattrs.get(row, ()),
        names,
        space,
        tuple((ordinal, q) for ordinal, q in enumerate(types) if q >= 0),
    )


# ---- loading


def restore_root(ns: Namespace, record: DirectoryRow) -> None:
    """Sets the attributes of the root, which already exists."""
    if record.inode_id != ROOT_INODE_ID:
        raise CorruptData("image", None, f"root inode has id {record.inode_id}")
    fill(ns, ROOT, record)
    set_quotas(ns, ROOT, quotas_of(record))


@restated_in("namenode.image.columns.load_inodes._restore_columns")
def restore_file(ns: Namespace, record: FileRow) -> None:
    row = _new_row(ns, record.inode_id, record.name, FILE, record.permission)
    fill(ns, row, record)
    if record.writer is not None:
        machine, recovery = parse_machine(record.writer[1])
        machine, last_open = parse_machine_after(machine, ns.blocks.last(row))
        ns.open_file(row, record.writer[0], machine, last_open, 0)
        if recovery is not None:
            ns.set_recovery(row, recovery)


@restated_in("namenode.image.columns.load_inodes._restore_columns")
def restore_directory(ns: Namespace, record: DirectoryRow) -> None:
    row = _new_row(ns, record.inode_id, record.name, DIRECTORY, record.permission)
    fill(ns, row, record)
    set_quotas(ns, row, quotas_of(record))


def restore_symlink(ns: Namespace, record: SymlinkRow) -> None:
    row = _new_row(ns, record.inode_id, record.name, SYMLINK, record.permission)
    ns.mtimes[row] = record.mtime_ms
    ns.atimes[row] = record.atime_ms
    ns.symlinks[row] = record.target


@restated_in("namenode.image.columns.load_inodes.columns_of")
def fill(ns: Namespace, row: int, record: FileRow | DirectoryRow) -> None:
    """Copies the attributes from a record, except quotas, to a current row or a snapshot copy."""
    ns.perms[row] = record.permission
    ns.mtimes[row] = record.mtime_ms
    if record.acl:
        ns.acls[row] = record.acl
        ns.stored_names.add(names_in_acl(record.acl))
    if record.xattrs:
        set_xattrs(ns, row, record.xattrs)
    if isinstance(record, FileRow):
        ns.atimes[row] = record.atime_ms
        ns.layout_of[row] = record.layout
        if record.blocks:
            ns.blocks.set(row, record.blocks)


def quotas_of(record: DirectoryRow) -> Quotas:
    types = [QUOTA_RESET] * STORAGE_TYPE_COUNT
    for ordinal, quota in record.type_quotas:
        types[ordinal] = quota
    return Quotas(record.namespace_quota, record.space_quota, tuple(types))


@restated_in("namenode.image.columns.load_inodes._restore_columns")
def _new_row(ns: Namespace, inode_id: int, name: bytes, kind: int, permission: int) -> int:
    if ns.row_of(inode_id) >= 0:
        raise CorruptData("image", None, f"inode {inode_id} occurs twice")
    if not name or b"/" in name:
        raise CorruptData("image", None, f"inode {inode_id} has the name {name!r}")
    row = ns.new_row(inode_id, name, kind, permission, 0, 0)
    ns.index.add(inode_id, row)
    return row


@restated_in("namenode.image.columns.load_tree.TreeLoader.children")
def restore_children(ns: Namespace, parent: InodeId, children: Sequence[InodeId]) -> None:
    """Sets the children of a directory, which must be in name order. Raises CorruptData for unknown
    ids, a parent that is not a directory, or a wrong order, and changes nothing then."""
    directory = ns.row_of(parent)
    if directory < 0 or ns.kinds[directory] != DIRECTORY:
        raise CorruptData("image", None, f"inode {parent} has children, but is not a directory")
    rows = ns.index.find_all(children)
    parents = ns.parents
    for row, inode_id in zip(rows, children, strict=True):
        if row <= ROOT or parents[row] != NO_ROW:
            raise CorruptData(
                "image", None, f"child {inode_id} of {parent} is missing or has another parent"
            )
    if not are_sorted([ns.names[row] for row in rows]):
        raise CorruptData("image", None, f"children of {parent} are repeated or not in name order")
    if rows and directory in ns.children.rows:
        raise CorruptData("image", None, f"the children of inode {parent} are listed twice")
    for row in rows:
        parents[row] = directory
    ns.children.set_all(directory, rows)


def unreachable_rows(ns: Namespace) -> Iterator[int]:
    """Yields the rows that are not below the root. Call this before snapshots are restored."""
    yield from _without_parent(ns)
    parents, seen, reached = ns.parents, bytearray(len(ns.ids)), bytearray(len(ns.ids))
    seen[ROOT] = reached[ROOT] = True
    for directory, children in ns.children.rows.items():
        row, path = directory, []
        while row != NO_ROW and not seen[row]:
            seen[row] = True
            path.append(row)
            row = parents[row]
        if row == NO_ROW or not reached[row]:
            yield from children
            continue
        for row in path:
            reached[row] = True


def _without_parent(ns: Namespace) -> Iterator[int]:
    row = ROOT
    while True:
        try:
            row = ns.parents.index(NO_ROW, row + 1)
        except ValueError:
            return
        # The snapshot copies of the root have no parent either.
        if ns.kinds[row] != FREE and ns.ids[row] != ROOT_INODE_ID:
            yield row


def check_restored(ns: Namespace) -> None:
    """Raises CorruptData unless every inode is in a directory. Call `usage.count_all` next."""
    for row in _without_parent(ns):
        raise CorruptData("image", None, f"inode {ns.ids[row]} is in no directory")
