"""Compares what NameNodes show to clients, which must not depend on the progress of their
cleanup."""

from __future__ import annotations

from typing import NamedTuple

from hdfsd.journal.editlog.ops import XAttr
from hdfsd.namenode.namespace.state.growing_copies import visible_xattrs
from hdfsd.namenode.namespace.state.tables.inode import FILE, ROOT, FileLayout
from hdfsd.namenode.namespace.state.tables.snapshot import CURRENT
from hdfsd.namenode.namespace.state.tree import Namespace
from tests.campaigns.calls.namenode import NameNode


class Inode(NamedTuple):
    inode_id: int
    permission: object
    acl: object
    xattrs: tuple[XAttr, ...]
    mtime_ms: int
    atime_ms: int
    layout: FileLayout | None
    blocks: tuple[tuple[int, int], ...]
    """The id and the length of each block."""


View = dict[bytes, Inode]
"""The inodes of a tree, by their relative paths."""


def views_of(ns: Namespace) -> dict[int, View]:
    """Returns the current tree and each snapshot, by the snapshot's id."""
    found = {CURRENT: view_of(ns, ROOT, CURRENT)}
    for row, record in ns.snapshots.snapshottable():
        for snapshot in record.snapshots:
            found[snapshot.snapshot_id] = view_of(ns, row, snapshot.snapshot_id)
    return found


def view_of(ns: Namespace, top: int, snapshot_id: int) -> View:
    found, stack = {}, [(b"", top)]
    while stack:
        path, row = stack.pop()
        state = ns.snapshots.version_at(row, snapshot_id)
        is_file = ns.kinds[state] == FILE
        found[path] = Inode(
            ns.ids[state],
            (ns.kinds[state], ns.permissions[ns.perms[state]]),
            ns.acls.get(state),
            visible_xattrs(ns, state),
            ns.mtimes[state],
            ns.atimes[state] * is_file,  # Images have no access times of directories.
            ns.layouts[ns.layout_of[state]] if is_file else None,
            _blocks(ns, state, snapshot_id) if is_file else (),
        )
        stack += [(path + b"/" + ns.names[one], one) for one in ns.children.rows.get(state, ())]
    return found


def _blocks(ns: Namespace, state: int, snapshot_id: int) -> tuple[tuple[int, int], ...]:
    """Returns the id and length of each block. A snapshot's view omits the bytes that a pending
    truncation will cut off. Without `capture.openfiles`, the snapshot shares those bytes only until
    the NameNode gives it its own version of the file, for example when it cleans up after the
    deletion of the file's directory."""
    blocks = [(one.block_id, one.num_bytes) for one in ns.blocks.of(state)]
    is_shared = snapshot_id != CURRENT and not ns.limits.capture_open_files
    recovery = ns.open_files[state].recovery if is_shared and state in ns.open_files else None
    if blocks and recovery is not None and recovery.truncate_to is not None:
        blocks[-1] = blocks[-1][0], recovery.truncate_to
    return tuple(blocks)


def growing_files(ns: Namespace) -> set[int]:
    """Returns the ids of the files whose further writes snapshots share."""
    if ns.limits.capture_open_files:
        return set()
    deleted = {one.inode_id for one in ns.snapshots.unfinished_blocks.values()}
    return deleted | {ns.ids[row] for row in ns.open_files}


def fixed_part(ns: Namespace, view: View, growing: set[int]) -> View:
    """Returns a snapshot's view without what later writes and reads may change."""
    fixed = {}
    for path, inode in view.items():
        if inode.inode_id in growing:
            fixed[path] = inode._replace(mtime_ms=0, atime_ms=0, blocks=())
        else:
            fixed[path] = inode._replace(atime_ms=0) if ns.limits.skip_access_times else inode
    return fixed


def require_equal(what: str, found: View, expected: View) -> None:
    for path in found | expected if found != expected else ():
        mine, theirs = (_without_empty_block(view.get(path)) for view in (found, expected))
        assert None not in (mine, theirs), f"{what} has {mine} at {path!r}, instead of {theirs}"
        for name, value, right in zip(Inode._fields, mine, theirs, strict=True):
            assert value == right, f"{what} has the {name} {value} at {path!r}, instead of {right}"


def _without_empty_block(inode: Inode | None) -> Inode | None:
    """Leaves out a block without bytes. A snapshot shares that with an open file only until the
    file is copied."""
    return inode and inode._replace(blocks=tuple(one for one in inode.blocks if one[1]))


def require_same_views(namenode: NameNode, expected: dict[int, View]) -> None:
    found = views_of(namenode.ns)
    assert found.keys() == expected.keys()
    for snapshot_id, view in found.items():
        require_equal(f"the state {snapshot_id}", view, expected[snapshot_id])


def require_no_lost_block(namenode: NameNode, views: dict[int, View]) -> None:
    """Checks that the block map has every block that a path leads to, and keeps enough replicas."""
    blocks, unowned = namenode.state.blocks.blocks, set(namenode.state.blocks.edits.unowned)
    for snapshot_id, view in views.items():
        for path, inode in view.items():
            for block_id, length in inode.blocks:
                if not length and snapshot_id != CURRENT:
                    continue
                row, what = blocks.row(block_id), f"blk_{block_id} of {path!r} in {snapshot_id}"
                assert row >= 0, f"{what} is lost"
                assert block_id not in unowned, f"{what} is about to be removed"
                assert blocks.inode_id(row) == inode.inode_id, f"{what} has another owner"
                if block_id > 0:
                    assert blocks.replication(row) >= inode.layout.replication, what
                if blocks.is_complete(row):
                    assert blocks.length(row) >= length, f"{what} is too short"


def require_nothing_leaked(namenode: NameNode, views: dict[int, View]) -> None:
    """Checks that a NameNode which has finished its cleanup keeps only what a path leads to."""
    ns, blocks = namenode.ns, namenode.state.blocks.blocks
    inodes = [inode for view in views.values() for inode in view.values()]
    used = {block_id for inode in inodes for block_id, _ in inode.blocks}
    # The source of a copy-on-truncate stays until the copy is made.
    sources = {one.copy_of for one in blocks.open.values()}
    leaked = {blocks.block_id(row) for row in blocks.rows()} - used - sources
    assert not leaked, f"no path leads to the blocks {leaked}"
    assert ns.blocks.total == len(used), f"{ns.blocks.total} blocks are counted, not {len(used)}"
    ids = {inode.inode_id for inode in inodes}
    assert ns.inode_count == len(ids), f"{ns.inode_count} inodes are counted, not {len(ids)}"
    assert not ns.watches, "a walk that has ended still watches the tree"
