"""Core. Lists the files that have blocks without any good replica, page by page.

It serves ClientProtocol's listCorruptFileBlocks, the page /jmx and `fsck -list-corruptfileblocks`.
The cookie is the number of missing blocks that earlier pages have covered
(FSNamesystem.listCorruptFileBlocks).
"""

from __future__ import annotations

from collections.abc import Generator
from typing import NamedTuple

from hdfsd.base import paths
from hdfsd.base.errors import IOFault
from hdfsd.base.ids import BlockId
from hdfsd.namenode.blocks.blockmap import NO_ROW
from hdfsd.namenode.blocks.manager import BlockManager
from hdfsd.namenode.namespace.query.status import file_status
from hdfsd.namenode.namespace.state.former_paths import cost_of, last_path, search_below
from hdfsd.namenode.namespace.state.tree import Namespace

INT_MAX = (1 << 31) - 1


class CorruptBlock(NamedTuple):
    block_id: BlockId
    replication: int
    path: str
    ec_policy: str = ""

    def __str__(self) -> str:
        return f"blk_{self.block_id}\t{self.ec_policy or self.replication}\t{self.path}"


class Page(NamedTuple):
    blocks: list[CorruptBlock]
    cookie: str
    """The cookie with which to request the next page."""


def list_corrupt_blocks(
    ns: Namespace, manager: BlockManager, path: str, cookie: str | None
) -> Generator[None, None, Page]:
    """Finds the next missing blocks of the files at and below a path, in steps."""
    redundancy = manager.redundancy
    if not redundancy.needed.missing_count:
        return Page([], "0" if cookie is None else cookie)
    if not redundancy.populating:
        raise IOFault(
            "Cannot run listCorruptFileBlocks because replication queues have not been initialized."
        )
    position = _number(cookie)
    found: list[CorruptBlock] = []
    below, cost = search_below(ns, path), 0
    for block_id in redundancy.needed.missing(position):
        position += 1
        cost += 1
        row = manager.blocks.row(block_id)
        is_wanted = row != NO_ROW and below.covers(ns.newest_row(manager.blocks.inode_id(row)))
        if is_wanted and (block := _find(ns, manager, block_id)) is not None:
            found.append(block)
            cost += cost_of(block.path)
        if len(found) >= ns.limits.corrupt_files_max:
            break
        if cost >= ns.sizes.checked_blocks_step:
            cost = 0
            yield
    return Page(found, str(position))


def first_corrupt_blocks(ns: Namespace, manager: BlockManager) -> list[CorruptBlock]:
    """Returns the first page of missing blocks without yielding to the event loop."""
    blocks = manager.redundancy.needed.missing(0, ns.limits.corrupt_files_max)
    found = [_find(ns, manager, block_id) for block_id in blocks]
    return [block for block in found if block is not None]


def _find(ns: Namespace, manager: BlockManager, block_id: BlockId) -> CorruptBlock | None:
    """Describes a missing block. Returns None if its file is being deleted."""
    row = manager.blocks.row(block_id)
    path = None if row == NO_ROW else last_path(ns, manager.blocks.inode_id(row))
    if path is None:
        return None
    layout = manager.blocks.layout(row)
    policy = "" if layout is None else layout.name
    return CorruptBlock(block_id, manager.blocks.replication(row), path, policy)


def _number(cookie: str | None) -> int:
    """Returns the number in a cookie, or 0 for an invalid cookie, as in Hadoop."""
    text = cookie or ""
    digits = text[1:] if text[:1] == "+" else text
    return min(int(digits), INT_MAX) if digits.isascii() and digits.isdigit() else 0


def lines_with_snapshots(
    ns: Namespace, blocks: list[CorruptBlock]
) -> Generator[None, None, list[str]]:
    """Returns a line for each path of the blocks: the current path and those in snapshots."""
    lines = []
    for block in blocks:
        if file_status(ns, None, block.path) is not None:
            lines.append(str(block))
        for directory, record in ns.snapshots.snapshottable():
            if ns.snapshots.directories.get(directory) is not record:
                continue  # The directory was deleted during a pause.
            root = ns.path_of_row(directory).rstrip("/")
            if not block.path.startswith(f"{root}/"):
                continue
            rest = block.path[len(root) :]
            for snapshot in list(record.snapshots):
                inside = f"{root}/{paths.SNAPSHOT_DIRECTORY}/{snapshot.name}{rest}"
                if file_status(ns, None, inside) is not None:
                    lines.append(f"blk_{block.block_id}\t{inside}")
                yield
        yield
    return lines
