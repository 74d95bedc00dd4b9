"""Core. The report of one fsck: what the NameNode's /fsck page answers, in Hadoop's form.

The client finds its exit code in the last line. Source: NamenodeFsck.fsck and check.
"""

from __future__ import annotations

import re
from collections.abc import Generator, Iterator

from hdfsd.base.ids import NamespaceInfo
from hdfsd.base.java.formats import date_text
from hdfsd.namenode.blocks.blockmap import NO_ROW
from hdfsd.namenode.blocks.datanodes import Storage
from hdfsd.namenode.blocks.manager import BlockManager
from hdfsd.namenode.fsck.corrupt_files import lines_with_snapshots, list_corrupt_blocks
from hdfsd.namenode.fsck.file_check import FILE_WORK, FileCheck
from hdfsd.namenode.fsck.options import SHOW_PROGRESS, FsckOptions
from hdfsd.namenode.fsck.replicas import Replicas, leaving_state
from hdfsd.namenode.fsck.totals import erasure_coded_summary, replicated_summary
from hdfsd.namenode.fsck.tree_walk import ENTERED, Found, TreeWalk
from hdfsd.namenode.namespace.checks.permission import Principal, check_superuser
from hdfsd.namenode.namespace.query.status import file_status
from hdfsd.namenode.namespace.state.former_paths import last_path
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, SYMLINK
from hdfsd.namenode.namespace.state.tree import Namespace

INODES_PER_LINE = 1000


Steps = Generator[str | None]
"""The steps of a report, between which other calls are answered. A step may yield the path of a
damaged file, which is to be repaired before the next step."""


class Report:
    """One fsck report. The caller writes the text of each step of `body`, then `end`. If a step
    raises an error, it writes `failure` instead of the rest."""

    def __init__(
        self,
        ns: Namespace,
        manager: BlockManager,
        info: NamespaceInfo,
        options: FsckOptions,
        now_ms: int,
    ) -> None:
        self._ns = ns
        self._manager = manager
        self._options = options
        self._replicas = Replicas(manager, now_ms)
        self._check = FileCheck(ns, manager, self._replicas, options, info.block_pool_id)
        self._directories = self._symlinks = 0
        self._text = self._check.text
        self._verdict: str | None = None
        self.checked_id: int | None = None
        """The inode id of the file that was checked last, or None if that file is in a snapshot."""

    def take_text(self) -> str:
        """Returns the text that was written since the last call."""
        text = "".join(self._text)
        self._text.clear()
        return text

    def first_line(self, caller: str, address: str, wall_ms: int) -> str:
        """Returns the line that `body` begins with. `caller` is the user as Java prints it."""
        options = self._options
        about = "" if options.block_ids is not None else f" for path {options.path}"
        progress = f"{SHOW_PROGRESS}\n" if options.show_progress else ""
        date = date_text(wall_ms)
        return f"{progress}FSCK started by {caller} from /{address}{about} at {date}\n"

    def body(self, who: Principal, first_line: str) -> Steps:
        """Runs the check in steps. Raises RemoteFault, such as AccessControl for a directory that
        the caller can't read."""
        options = self._options
        if options.block_ids is not None:
            _require_superuser(who, "fsck")
        self._text.append(first_line)
        yield None
        if options.block_ids is not None:
            lookup = BlockLookup(
                self._ns, self._manager, self._replicas, maintenance=options.maintenance
            )
            for name in options.block_ids:
                self._text.append(lookup.text(name))
                yield None
        elif file_status(self._ns, who, options.path) is None:
            self._text.append(f"\n\nPath '{options.path}' does not exist")
        elif options.corrupt_file_blocks:
            _require_superuser(who, "listCorruptFileBlocks")
            yield from self._list_corrupt_blocks()
        else:
            yield from self._check_tree(who)
            self._summarise()

    def end(self, wall_ms: int, took_ms: int, *, repairs_failed: bool) -> str:
        """Returns the last lines. The very last one says whether files are damaged."""
        if self._verdict is None:
            return ""
        if repairs_failed:
            error = "fsck encountered internal errors!"
            return f"{_ended(wall_ms, took_ms)}{self.failure(wall_ms, took_ms, error)}"
        return f"{_ended(wall_ms, took_ms)}{self._verdict}"

    def failure(self, wall_ms: int, took_ms: int, message: str) -> str:
        """Returns the last lines of a report that ends with an error."""
        return (
            f"{_ended(wall_ms, took_ms)}{message}\n\n\nFsck on path '{self._options.path}' FAILED"
        )

    # ---- files with missing blocks

    def _list_corrupt_blocks(self) -> Steps:
        options = self._options
        page = yield from list_corrupt_blocks(
            self._ns,
            self._manager,
            options.path,
            options.start_block_after,
        )
        lines = [str(block) for block in page.blocks]
        if options.include_snapshots:
            lines = yield from lines_with_snapshots(self._ns, page.blocks)
        count = str(len(lines)) if lines else "no" if page.cookie == "0" else "no more"
        self._text += [f"Cookie:\t{page.cookie}\n", *(f"{line}\n" for line in lines)]
        self._text.append(
            f"\n\nThe filesystem under path '{options.path}' has {count} CORRUPT files\n\n"
        )

    # ---- the tree

    def _check_tree(self, who: Principal) -> Steps:
        check, repairs = self._check, self._options.move or self._options.delete
        walk = TreeWalk(
            self._ns, who, self._options.path, with_snapshots=self._options.include_snapshots
        )

        def take_break() -> None:
            walk.took_break()
            check.work = 0

        for found in walk.run():
            if found.kind != DIRECTORY and self._count_inodes() % INODES_PER_LINE == 0:
                self._text.append("\n")
            if found.kind in (DIRECTORY, SYMLINK, ENTERED):
                self._note(found)
            elif not check.passes(found):
                self.checked_id = None if found.in_snapshot else self._ns.ids[found.row]
                for _ in check.run(found):
                    yield None
                    take_break()
                if check.is_damaged and repairs:
                    yield found.path
                    take_break()
            check.work += FILE_WORK
            if check.work >= check.step:
                yield None
                take_break()

    def _count_inodes(self) -> int:
        files = self._check.totals.files + self._check.striped_totals.files
        return self._directories + self._symlinks + files

    def _note(self, found: Found) -> None:
        if found.kind == ENTERED:
            return
        is_directory = found.kind == DIRECTORY
        self._directories += is_directory
        self._symlinks += not is_directory
        if self._options.files:
            path = self._check.path_of(found)
            self._text.append(f"{path} <{'dir' if is_directory else 'symlink'}>\n")

    def _summarise(self) -> None:
        totals, settings = self._check.totals, self._manager.settings
        striped = self._check.striped_totals
        healthy = totals.is_healthy and striped.is_healthy
        replicated = replicated_summary(
            totals,
            default_replication=settings.default_replication,
            replication_min=settings.replication_min,
        )
        self._text.append(
            f"\nStatus: {'HEALTHY' if healthy else 'CORRUPT'}\n"
            f" Number of data-nodes:\t{self._replicas.live_nodes}\n"
            f" Number of racks:\t\t{self._replicas.racks}\n"
            f" Total dirs:\t\t\t{self._directories}\n"
            f" Total symlinks:\t\t{self._symlinks}\n"
            f"\nReplicated Blocks:\n{replicated}\n"
            f"\nErasure Coded Block Groups:\n{erasure_coded_summary(striped)}\n"
        )
        if self._check.storage is not None:
            self._text.append(self._check.storage.text())
        state = "HEALTHY" if healthy else "CORRUPT"
        self._verdict = f"\n\nThe filesystem under path '{self._options.path}' is {state}"


def _require_superuser(who: Principal, operation: str) -> None:
    if not who.is_unrestricted:
        check_superuser(who, operation)


def _ended(wall_ms: int, took_ms: int) -> str:
    return f"FSCK ended at {date_text(wall_ms)} in {took_ms} milliseconds\n"


# --- single blocks, for `fsck -blockId` (NamenodeFsck.blockIdCK) ---

_BLOCK = re.compile(r"blk_(-?\d+)(_\d+\.meta)?", re.ASCII)
"""The name of a block or of its checksum file (Block.getBlockId)."""


class BlockLookup:
    def __init__(
        self, ns: Namespace, manager: BlockManager, replicas: Replicas, *, maintenance: bool
    ) -> None:
        """Prepares look-ups. With `maintenance`, the text also shows which DataNodes are in
        maintenance."""
        self._ns = ns
        self._blocks = manager.blocks
        self._replicas = replicas
        self._maintenance = maintenance

    def text(self, name: str) -> str:
        """Returns the lines about a block, given its name as the user typed it. The name of a
        unit stands for its whole group."""
        if "blk_" not in name:
            return f"Incorrect blockId format: {name}\n"
        match = _BLOCK.fullmatch(name)
        row = self._blocks.replica_row(int(match[1])) if match is not None else NO_ROW
        row = row if row == NO_ROW else self._blocks.owner(row)
        path = None if row == NO_ROW else last_path(self._ns, self._blocks.inode_id(row))
        if path is None:
            return f"\nBlock {name} does not exist\n"
        places = [
            f"Block replica on datanode/rack: {storage.node.host}{storage.node.location}"
            f" is {self._state_of(part, storage)}\n"
            for part in reversed(self._blocks.parts(row))
            for storage in reversed(self._blocks.holders(part))
        ]
        return "".join([f"\nBlock Id: {name}\n", *self._numbers(row, path), *places])

    def _numbers(self, row: int, path: str) -> Iterator[str]:
        states = self._replicas.states(row)
        yield f"Block belongs to: {path}\n"
        yield f"No. of Expected Replica: {self._blocks.replication(row)}\n"
        yield f"No. of live Replica: {states.live}\n"
        yield f"No. of excess Replica: {states.excess}\n"
        yield f"No. of stale Replica: {states.stale}\n"
        yield f"No. of decommissioned Replica: {states.decommissioned}\n"
        yield f"No. of decommissioning Replica: {states.decommissioning}\n"
        if self._maintenance:
            yield f"No. of entering maintenance Replica: {states.entering_maintenance}\n"
            yield f"No. of in maintenance Replica: {states.in_maintenance}\n"
        yield f"No. of corrupted Replica: {states.corrupt}\n"
        if states.units is not None:
            yield f"No. of redundant Replica: {states.redundant}\n"

    def _state_of(self, row: int, storage: Storage) -> str:
        mark = self._blocks.corrupt_mark(row, storage)
        if mark is not None:
            return f"CORRUPT\t ReasonCode: {mark.reason.value}"
        leaving = leaving_state(storage.node, maintenance=self._maintenance)
        if leaving is not None:
            return leaving
        if self._replicas.is_stale(storage.node):
            return "STALE"
        return "EXCESS" if self._replicas.is_excess(row, storage) else "HEALTHY"
