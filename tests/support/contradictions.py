"""Core. Images whose records contradict each other, and a plain model of how Hadoop reads them."""

from __future__ import annotations

import itertools
import random
from collections import defaultdict
from collections.abc import Sequence
from typing import Any

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.ids import ROOT_INODE_ID, TxId
from hdfsd.journal.editlog import ops
from hdfsd.namenode.image import sections
from hdfsd.namenode.image.load import load
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import ImageHeader, ImageReader
from hdfsd.namenode.namespace.apply import apply, free_next
from hdfsd.namenode.namespace.state import removal
from hdfsd.namenode.namespace.state.containing_snapshots import is_in_snapshot
from hdfsd.namenode.namespace.state.effects import BlocksRemoved
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, FILE, ROOT, SYMLINK, Permission
from hdfsd.namenode.namespace.state.tables.snapshot import CURRENT
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.wire.integers import INT64_MAX
from hdfsd.protocol.wire.messages import fsimage as pb
from tests.support.sizes import kinds_of
from tests.support.snapshot_tree import OWNER
from tests.support.usage_from_scratch import check_usage
from tests.support.usage_images import usage_of

View = dict[tuple[int, bytes], tuple[int, int, tuple[tuple[int, int], ...]]]
CHANGING_ROUNDS = 40
"""After this many rounds, `check_goes_on` only deletes snapshots. It would otherwise never end for
a seed whose changes create snapshots faster than it deletes them."""
"""The inode id, the mode, and the id and length of each block, by snapshot id and path."""
_Section = pb.SnapshotDiffSection


def saved(ns: Namespace) -> bytes:
    return b"".join(save(ns, ImageHeader(7, TxId(55))))


def loaded(data: bytes, repairs: list[str] | None = None) -> Namespace:
    ns = Namespace(Limits(), Permission("nobody", "nogroup", 0), 0)
    load(data, ns, "fsimage_55", None if repairs is None else repairs.append)
    return ns


class Records:
    """The messages of an image, which a test may change."""

    def __init__(self, data: bytes) -> None:
        reader = ImageReader(data, "image")
        self.parts: dict[str, list[Any]] = {n: list(reader.messages(n)) for n in reader.sections}
        self.inodes = {inode.id: inode for inode in self.parts["INODE"][1:]}
        self.entries = {entry.parent: entry for entry in self.parts["INODE_DIR"]}
        self.references = self.parts["INODE_REFERENCE"]
        self.diffs: defaultdict[int, list[tuple[Any, list[bytes]]]] = defaultdict(list)
        """The diffs of each inode, newest first, each with its created names."""
        for message in self.parts.get("SNAPSHOT_DIFF", ()):
            if isinstance(message, _Section.DiffEntry):
                own = self.diffs[message.inodeId]
            elif isinstance(message, _Section.CreatedListEntry):
                own[-1][1].append(message.name)
            else:
                own.append((message, []))

    def encoded(self) -> bytes:
        diffs: list[Any] = []
        for inode_id, own in self.diffs.items():
            kind = self.inodes[inode_id].type
            diffs.append(_Section.DiffEntry(type=kind, inodeId=inode_id, numOfDiff=len(own)))
            for diff, created in own:
                if isinstance(diff, _Section.DirectoryDiff):
                    diff.createdListSize = len(created)
                diffs += [diff, *(_Section.CreatedListEntry(name=name) for name in created)]
        parts = self.parts | {"SNAPSHOT_DIFF": diffs, "INODE_DIR": [*self.entries.values()]}
        return b"".join(sections.write((n, map(sections.delimited, parts[n])) for n in parts))

    def forget_changes(self, dice: random.Random) -> None:
        """Drops diffs and entries of their lists, as if Hadoop had not recorded these changes."""
        share = dice.choice((0.1, 0.3, 0.7))
        for inode_id, own in self.diffs.items():
            own[:] = [one for one in own if dice.random() > share / 3]
            if self.inodes[inode_id].HasField("directory"):
                known = set(self._children(inode_id, CURRENT))
                for diff, created in own:
                    # Hadoop refuses a created name that it has not met.
                    created[:] = [n for n in created if n in known and dice.random() > share]
                    for entries in diff.deletedINode, diff.deletedINodeRef:
                        entries[:] = [one for one in entries if dice.random() > share / 4]
                    known.update(self._named(diff.deletedINode, diff.deletedINodeRef))

    def view(self) -> View:
        """Returns all that Hadoop finds by name, except directories inside themselves."""
        roots = {one.snapshotId: one.root for one in self.parts["SNAPSHOT"][1:]}
        roots[CURRENT] = self.inodes[ROOT_INODE_ID]
        waiting = [(snapshot_id, b"", (root.id,)) for snapshot_id, root in roots.items()]
        found: View = {}
        for snapshot_id, path, ids in waiting:
            mode, blocks = self._state(ids[-1], snapshot_id, roots)
            mode = mode if path else roots[snapshot_id].directory.permission
            found[snapshot_id, path] = (ids[-1], mode & 0xFFFF, blocks)
            if self.inodes[ids[-1]].HasField("directory"):
                for name, child in self._children(ids[-1], snapshot_id).items():
                    if child not in ids:
                        waiting.append((snapshot_id, path + b"/" + name, (*ids, child)))
        return found

    def _named(self, ids: list[int], numbers: list[int]) -> dict[bytes, int]:
        found = {self.inodes[one].name: one for one in ids}
        for reference in (self.references[number] for number in numbers):
            found[reference.name or self.inodes[reference.referredId].name] = reference.referredId
        return found

    def _children(self, inode_id: int, snapshot_id: int) -> dict[bytes, int]:
        entry = self.entries.get(inode_id)
        found = self._named(entry.children, entry.refChildren) if entry else {}
        for diff, created in self.diffs.get(inode_id, ()):
            if diff.snapshotId >= snapshot_id:
                found = {name: one for name, one in found.items() if name not in created}
                found |= self._named(diff.deletedINode, diff.deletedINodeRef)
        return found

    def _state(
        self, inode_id: int, snapshot_id: int, roots: dict[int, Any]
    ) -> tuple[int, tuple[tuple[int, int], ...]]:
        inode = self.inodes[inode_id]
        mode = inode.file.permission or inode.directory.permission or inode.symlink.permission
        blocks, left = inode.file.blocks, 1 << 64
        for diff, _ in self.diffs.get(inode_id, ()):
            if diff.snapshotId >= snapshot_id:
                mode = diff.snapshotCopy.permission or mode
                if inode.HasField("file"):
                    blocks, left = diff.blocks or blocks, diff.fileSize
                elif diff.isSnapshotRoot:
                    mode = roots[diff.snapshotId].directory.permission
        lengths = []
        for block in blocks:
            size = inode.file.preferredBlockSize if block.numBytes >> 62 else block.numBytes
            lengths.append((block.blockId, min(size, left)))
            left -= size
        return mode, tuple(one for one in lengths if one[1] > 0)


def view_of(ns: Namespace) -> View:
    """Returns the present tree and all snapshots, and checks that nothing else is kept."""
    waiting = [(CURRENT, b"", ROOT)]
    for row, record in ns.snapshots.directories.items():
        waiting += [(one.snapshot_id, b"", row) for one in record.snapshots]
    found: View = {}
    rows, block_ids = set(), set()
    for snapshot_id, path, row in waiting:
        assert snapshot_id == CURRENT or is_in_snapshot(ns, row, snapshot_id)
        state = ns.snapshots.version_at(row, snapshot_id)
        blocks = ns.blocks.of(state) if ns.kinds[state] == FILE else ()
        lengths = tuple((b.block_id % (1 << 64), b.num_bytes) for b in blocks if b.num_bytes)
        found[snapshot_id, path] = (ns.ids[state], ns.permissions[ns.perms[state]].mode, lengths)
        rows |= {row, state}
        block_ids |= {block.block_id for block in blocks}
        for child in ns.children.rows.get(state, ()):
            waiting.append((snapshot_id, path + b"/" + ns.names[child], child))
    assert len(rows) == len(ns.ids) - len(ns.free_rows)
    assert ns.inode_count == len({ns.ids[row] for row in rows})
    assert ns.blocks.total == len(block_ids)
    return found


def check_usage_report(data: bytes, view: View) -> None:
    """Checks that `hdfsd usage` takes an image, and counts its present tree exactly."""
    usage = usage_of(data)
    root, present = usage.tree.root, [one for key, one in view.items() if key[0] == CURRENT]
    files, directories, size = (
        usage.columns[name][root] - usage.columns[f"snapshot_{name}"][root]
        for name in ("files", "directories", "bytes")
    )
    assert files + directories == len(present)
    if usage.columns["bytes"][root] < INT64_MAX:  # Larger totals are not exact.
        assert size == sum(length for _, _, blocks in present for _, length in blocks)
    assert all(min(sizes) >= 0 for sizes in usage.by_snapshot(root).values())


def check_goes_on(ns: Namespace, dice: random.Random, changes: int = 2) -> None:
    """Changes the tree and deletes all snapshots in a random order. No snapshot may change, exactly
    the unused blocks must be freed, and each image must load without repairs."""
    before, kinds = view_of(ns), kinds_of(dice.random(), dict.fromkeys(range(8), 1))
    for number in itertools.count():
        check_usage(ns)
        data = saved(ns)
        assert view_of(loaded(data)) == before == Records(data).view()
        if not ns.snapshots.count:
            return
        if number == CHANGING_ROUNDS:
            changes = 0
        effects = [e for _ in range(changes) for e in apply(ns, random_change(ns, dice, kinds))]
        directories = ns.snapshots.directories
        row, gone = dice.choice([(r, one) for r in directories for one in directories[r].snapshots])
        effects += apply(ns, ops.DeleteSnapshotOp(ns.path_of_row(row), gone.name, 1))
        while removal.is_waiting(ns):
            effects += free_next(ns)
        after = view_of(ns)
        kept = {key[0] for key in before} - {CURRENT, gone.snapshot_id}
        assert not [key for key, _ in before.items() ^ after.items() if key[0] in kept]
        freed = {n % (1 << 64) for e in effects if isinstance(e, BlocksRemoved) for n in e.blocks}
        assert freed & _block_ids(before) == _block_ids(before) - _block_ids(after)
        before = after


def _block_ids(view: View) -> set[int]:
    return {block_id for _, _, blocks in view.values() for block_id, _ in blocks}


def random_change(
    ns: Namespace, dice: random.Random, kinds: Sequence[int] = range(8)
) -> ops.EditOp:
    rows = list(ns.subtree(ROOT))
    row, kind = dice.choice(rows), dice.choice(kinds)
    directory = dice.choice([one for one in rows if ns.kinds[one] == DIRECTORY])
    path, below = ns.path_of_row(row), set(ns.subtree(row))
    name = f"n{dice.getrandbits(48)}"
    target = f"{ns.path_of_row(directory).rstrip('/')}/{name}"
    if kind == 0:
        root, _ = dice.choice(ns.snapshots.snapshottable())
        return ops.CreateSnapshotOp(ns.path_of_row(root), name, 1)
    if kind == 1:
        return ops.MkdirOp(ns.last_inode_id + 1, target, 1, 1, OWNER)
    # An image has only the last state of a symlink, and clients can't change its mode.
    if (kind == 2 and ns.kinds[row] != SYMLINK) or below & ns.snapshots.directories.keys():
        return ops.SetPermissionsOp(path, dice.randrange(0o1000))
    if kind == 3 or directory in below:
        return ops.DeleteOp(path, 1)
    return ops.RenameOp(path, target, 1, bytes([ops.RENAME_NONE]))
