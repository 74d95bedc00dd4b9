"""Core. Builds the rows and versions of snapshots from the places and states in an image.

Each place that a snapshot shows gets a row, and the row gets a version for each state that is shown
there. The result satisfies S1 to S3 by construction, whatever else the image contains. States and
inodes that no snapshot shows are dropped.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Sequence
from itertools import pairwise
from typing import TYPE_CHECKING

from pyroaring import BitMap

from hdfsd.base.containers.name_column import copy_names
from hdfsd.base.ids import Block
from hdfsd.base.twins import restated_in
from hdfsd.namenode.image.places import Place, Places
from hdfsd.namenode.image.repairs import Repairs
from hdfsd.namenode.image.visibility import Visibility
from hdfsd.namenode.namespace.state import growing_copies, snapshot_copies
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, FILE, NO_ROW
from hdfsd.namenode.namespace.state.tables.snapshot import NO_SNAPSHOT, Spans, Version
from hdfsd.namenode.namespace.state.tree import Namespace

if TYPE_CHECKING:
    from hdfsd.namenode.image.columns.load_tree import FileStates

_Member = tuple[int, Spans]
"""One of the rows of an inode, and the snapshots that show it."""


class SnapshotRows:
    def __init__(self, namespace: Namespace, places: Places, repairs: Repairs) -> None:
        self._namespace = namespace
        self._places = places
        self._repairs = repairs
        self._shown = Visibility(namespace, places)
        self.states: dict[int, tuple[Version, ...]] = {}
        """The diffs of each inode, oldest first. Each is a snapshot id and a row with the inode's
        state at that time. The rows of directories get their children later."""
        self.batches: list[FileStates] = []
        self.batched = BitMap()
        """The rows of the files whose diffs are in `batches`, and not in `states`."""
        self.older_blocks: dict[int, tuple[Block, ...]] = {}
        """The blocks that only the diffs of each file have, as DataNodes have them."""
        self._renamed: dict[int, list[_Member]] = {}
        """The rows of each renamed directory, one for each of its places, oldest first."""
        self._holders: dict[tuple[int, int], int] = {}

    def build(self) -> None:
        ns, places = self._namespace, self._places
        self._shown.cut_cycles()
        while self.batches:
            self.states |= self.batches.pop().adopt(ns, places, self._shown)
        inodes = list(
            dict.fromkeys((*self.states, *places.former, *places.changes, *places.absent))
        )
        for row in inodes:
            members = self._members(row)
            is_kept_whole = members and row not in self.states and row not in ns.open_files
            self._add_versions(row, members)
            if row in self.older_blocks or (
                not is_kept_whole and ns.kinds[row] == FILE and row in places.absent
            ):
                self._count_blocks(row)
        for row in inodes:
            if ns.kinds[row] == DIRECTORY:
                self._add_children(row)
        for row in places.absent:
            self._delete(row)
        for former in places.former.values():
            for place in former:
                if place.row != NO_ROW:
                    self._attach(place)

    @restated_in("namenode.image.columns.load_tree.FileStates.adopt")
    def _members(self, row: int) -> list[_Member]:
        """Gives a row to each place at which a snapshot or the present tree shows an inode, and
        returns these rows, oldest first. If /a was renamed to /b after a snapshot, /a gets a new
        row, and /b keeps the inode's own."""
        ns, shown, is_absent = self._namespace, self._shown, row in self._places.absent
        if not is_absent and row not in self._places.former:
            return [(row, shown.of_present(row))]
        found = [
            (one, spans) for one in self._places.former.get(row, ()) if (spans := shown.of(one))
        ]
        if len(found) > 1:
            found.sort(
                key=lambda one: (shown.newest(one[1]), ns.ids[one[0].directory], one[0].name)
            )
        members = []
        for place, spans in found:
            is_last = is_absent and place is found[-1][0]
            place.row = row if is_last else snapshot_copies.copy_identity(ns, row)
            ns.names[place.row] = place.name
            members.append((place.row, spans))
        if not is_absent:
            members.append((row, shown.of_present(row)))
        if len(members) > 1:
            for (older, _), (newer, _) in pairwise(members):
                ns.snapshots.renamed_from[newer] = older
                ns.snapshots.renamed_to[older] = newer
            if ns.kinds[row] == DIRECTORY:
                self._renamed[row] = members
        return members

    @restated_in("namenode.image.columns.load_tree.FileStates.adopt")
    def _add_versions(self, row: int, members: Sequence[_Member]) -> None:
        ns, shown = self._namespace, self._shown
        states = self.states.pop(row, ())
        unused, changes = set(), [NO_SNAPSHOT]
        for snapshot_id, copy in states:
            unused.add(copy)
            changes.append(snapshot_id)
        if row in self._places.changes:
            changes = sorted((*changes, *self._places.changes[row]))
        for member, spans in members:
            # The snapshots after the last change share the present row.
            is_present = member == row and row not in self._places.absent
            snapshot_id = shown.newest(spans, changes[-1]) if is_present else shown.newest(spans)
            versions = []
            while snapshot_id != NO_SNAPSHOT:
                at = bisect_left(states, (snapshot_id,))
                copy = states[at][1] if at < len(states) else row
                if copy in unused:
                    unused.remove(copy)
                else:
                    copy = snapshot_copies.copy_inode(ns, copy)
                copy_names(ns.names, (member,), (copy,))
                versions.append((snapshot_id, copy))
                ns.snapshots.index_version(member, snapshot_id)
                before = changes[bisect_left(changes, snapshot_id) - 1]
                snapshot_id = before if before == NO_SNAPSHOT else shown.newest(spans, before)
            if versions:
                ns.snapshots.versions[member] = tuple(reversed(versions))
                if versions[0][0] > changes[-1]:
                    changes.append(versions[0][0])
        for copy in unused:
            snapshot_copies.free(ns, copy)

    def _count_blocks(self, row: int) -> None:
        """Corrects the total of blocks for a deleted or truncated file, whose former blocks count
        only if a snapshot has them. If a snapshot has 50 bytes of such a block, which later grew to
        70, the block is also recorded in `grown_blocks` as the DataNodes have it."""
        ns, snapshots = self._namespace, self._namespace.snapshots
        last, is_absent = ns.blocks.of(row), row in self._places.absent
        if is_absent and row in ns.open_files:
            growing_copies.keep_last_block(ns, row)
        others = (*self.older_blocks.pop(row, ()), *(last if is_absent else ()))
        real, kept = {block.block_id: block for block in others}, set()
        for member in snapshots.earlier_rows(row):
            for _, copy in snapshots.versions.get(member, ()):
                for block in ns.blocks.of(copy):
                    if block.block_id in real:
                        kept.add(block.block_id)
                        if real[block.block_id] != block:
                            snapshots.grown_blocks[block.block_id] = real[block.block_id]
        ns.blocks.total += len(kept) - (len(last) if is_absent else 0)
        if is_absent and last and last[-1].block_id in kept:
            snapshot_copies.note_unfinished_block(ns, row)
        if len(kept) < len(real):
            problem = f"no path leads to {len(real) - len(kept)} block(s) of inode {ns.ids[row]}"
            self._repairs.note(problem, "they are released", self._places.path(row))

    def _add_children(self, row: int) -> None:
        ns = self._namespace
        versions = [
            (snapshot_id, copy, member)
            for member in ns.snapshots.earlier_rows(row)
            for snapshot_id, copy in ns.snapshots.versions.get(member, ())
        ]
        versions.sort(reverse=True)
        steps = self._places.going_back(row, [snapshot_id for snapshot_id, _, _ in versions])
        newer = row
        neighbours: dict[int, int] = {}
        for (_, copy, member), changes in zip(versions, steps, strict=True):
            ns.children.clear(copy)
            ns.children.copy_changed(newer, copy, changes)
            if member in neighbours:
                ns.children.share_if_equal(copy, neighbours[member])
            newer = neighbours[member] = copy

    def _delete(self, row: int) -> None:
        ns = self._namespace
        snapshot_copies.empty(ns, row)
        if row in ns.snapshots.versions:
            ns.snapshots.deleted_inodes[ns.ids[row]] = row
        else:
            ns.free_row(row)

    def _attach(self, place: Place) -> None:
        """Makes a deleted inode a former child of its directory (S3).

        A renamed directory has a row for each place. If /a/f was deleted, and /a was later renamed
        to /b, then f goes to the row /a, because the newest snapshot with f shows it there.
        """
        ns = self._namespace
        versions = ns.snapshots.versions[place.row]
        holder = self._holder(place.directory, versions[-1][0])
        ns.parents[place.row] = holder
        for _, copy in versions:
            ns.parents[copy] = holder
        ns.snapshots.add_deleted_child(holder, place.row)

    def _holder(self, directory: int, snapshot_id: int) -> int:
        if directory not in self._renamed:
            return directory
        if (directory, snapshot_id) not in self._holders:
            members, newest = self._renamed[directory], self._shown.newest
            # All rows but the last are sorted by their newest snapshots.
            at = bisect_left(members, snapshot_id, hi=len(members) - 1, key=lambda m: newest(m[1]))
            while newest(members[at][1], snapshot_id) != snapshot_id:
                at += 1
            self._holders[directory, snapshot_id] = members[at][0]
        return self._holders[directory, snapshot_id]
