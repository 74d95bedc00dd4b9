"""Data. A recovery that a NameNode has started for an open file, until the file is closed.

Every NameNode learns of it from the edits that truncate a file or reassign its lease, so whichever
is active can repeat it (invariant P12). Hadoop's image has no field for it. hdfsd appends it to the
name of the writer's machine, which Hadoop only uses to place new blocks, and keeps as it is. The
same field says when the last block of an open file is not being written.
"""

from __future__ import annotations

import re
from dataclasses import dataclass

from hdfsd.base.ids import Block, BlockId, GenStamp, InodeId

_SUFFIX = re.compile(
    r" \(recovering(?: to (\d{1,18})(?: from blk_(-?\d{1,19})_(\d{1,18}) of (\d{1,18}))?)?\)\Z"
)
_AFTER = re.compile(r" \(after blk_-?\d+_\d+\)\Z")


@dataclass(frozen=True, slots=True)
class PendingRecovery:
    truncate_to: int | None = None
    """The length to which the last block is cut; None for the recovery of a lease."""
    source: Block | None = None
    """The block from whose first bytes the last block is made, if a truncation must keep it."""


@dataclass(frozen=True, slots=True)
class UnfinishedBlock:
    """The last block of a deleted file, which snapshots hold (`unfinished_blocks`)."""

    inode_id: InodeId
    block: Block
    recovery: PendingRecovery


def machine_after(machine: str, last: Block) -> str:
    """Returns the machine of a writer that does not write the file's last block. The text names the
    block, so that it no longer applies if Hadoop keeps it while the writer continues."""
    return f"{machine} (after blk_{last.block_id}_{last.gen_stamp})"


def parse_machine_after(text: str, last: Block | None) -> tuple[str, bool]:
    """Reverses `machine_after`. Returns the machine, and whether the last block is being
    written."""
    machine = _AFTER.sub("", text)
    return machine, last is not None and text != machine_after(machine, last)


def machine_in_image(machine: str, recovery: PendingRecovery | None) -> str:
    """Returns the text for the field `clientMachine` of an open file."""
    if recovery is None:
        return machine
    details = "" if recovery.truncate_to is None else f" to {recovery.truncate_to}"
    if (source := recovery.source) is not None:
        details += f" from blk_{source.block_id}_{source.gen_stamp} of {source.num_bytes}"
    return f"{machine} (recovering{details})"


def parse_machine(text: str) -> tuple[str, PendingRecovery | None]:
    """Splits the field `clientMachine` of an image into the machine and the recovery, if any."""
    found = _SUFFIX.search(text)
    if found is None:
        return text, None
    length, block_id, stamp, size = (None if part is None else int(part) for part in found.groups())
    source = None if block_id is None else Block(BlockId(block_id), size or 0, GenStamp(stamp or 0))
    return text[: found.start()], PendingRecovery(length, source)
