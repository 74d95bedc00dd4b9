"""Data. Changes to the block map that follow from an applied edit, in order.

`apply` returns them; the namespace never calls the block map itself. Block lengths are in bytes.
"""

from __future__ import annotations

from dataclasses import dataclass

from hdfsd.base.ids import Block, BlockId, InodeId
from hdfsd.protocol.erasure.layout import Layout


@dataclass(frozen=True, slots=True)
class BlocksAdded:
    """Blocks appended to a file. With `under_construction`, the last of them is being written; all
    others are complete."""

    inode_id: InodeId
    replication: int
    blocks: tuple[Block, ...]
    under_construction: bool
    striping: Layout | None = None
    """The layout of the blocks, if they are groups."""


@dataclass(frozen=True, slots=True)
class BlockUpdated:
    """A block has a new generation stamp or length; `old` and `new` share the id.

    `complete` means that no writer will change it. A standby may take it as complete; the active
    NameNode commits it and waits for the minimum of replicas (FSEditLogLoader.updateBlocks,
    addNewBlock).
    """

    inode_id: InodeId
    old: Block
    new: Block
    complete: bool


@dataclass(frozen=True, slots=True)
class BlockReopened:
    """The last, complete block of a file is written again (append, truncate)."""

    inode_id: InodeId
    block: Block
    truncate_to: int | None = None
    """Length in bytes to which block recovery must cut the block. Standbys keep it as well, because
    one of them may be active by then."""


@dataclass(frozen=True, slots=True)
class BlockCopied:
    """Block recovery has to create the new last block of a file from the first bytes of another one
    (copy on truncate). `block` has the final length."""

    inode_id: InodeId
    replication: int
    block: Block
    source: BlockId
    keeps_source: bool = True
    """Whether snapshots still hold the source. If not, it is removed when the copy is complete."""


@dataclass(frozen=True, slots=True)
class BlockGivenUp:
    """A block that only snapshots hold will not be written or recovered any more. It is complete as
    it is, even without replicas."""

    block_id: BlockId


@dataclass(frozen=True, slots=True)
class BlocksRemoved:
    """Blocks that no longer belong to any file; their replicas must be invalidated."""

    blocks: tuple[BlockId, ...]


@dataclass(frozen=True, slots=True)
class BlocksMoved:
    """Blocks that now belong to another file (concat); `replication` is that file's."""

    inode_id: InodeId
    blocks: tuple[BlockId, ...]
    replication: int


@dataclass(frozen=True, slots=True)
class ReplicationChanged:
    """The expected number of replicas of a file's blocks is now `replication`."""

    inode_id: InodeId
    blocks: tuple[BlockId, ...]
    replication: int


@dataclass(frozen=True, slots=True)
class EditSkipped:
    """An edit that does not fit the tree, and that Hadoop's replay skips too."""

    op_name: str
    reason: str


@dataclass(frozen=True, slots=True)
class SnapshotsChanged:
    """An edit that has taken bytes of a file from its snapshots."""

    op_name: str
    path: str


Effect = (
    BlocksAdded
    | BlockUpdated
    | BlockReopened
    | BlockCopied
    | BlockGivenUp
    | BlocksRemoved
    | BlocksMoved
    | ReplicationChanged
    | EditSkipped
    | SnapshotsChanged
)
