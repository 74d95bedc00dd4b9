"""Core. Refuses a new edit that hdfsd or Hadoop could not load again. Enforces P9.

The encoder refuses most values that do not fit their fields. This module adds the limits that only
the readers have, which docs/reference/counters.md lists. Replayed edits are not checked.
"""

from __future__ import annotations

from hdfsd.base.errors import CorruptData, IllegalArgument
from hdfsd.base.twins import restated_in
from hdfsd.journal.editlog import codec, ops

BLOCK_BYTES_MAX = (1 << 48) - 1
"""Hadoop has 48 bits for the block size of a file, and for a length in a block report."""
REPLICATION_MAX = (1 << 11) - 1
FILE_BLOCKS_MAX = 1 << 20
"""The most blocks that Hadoop reads from the edit that closes a file."""
OWNER_BYTES_MAX = 1 << 20

_FREQUENT = frozenset(
    (
        *(ops.AddOp, ops.CloseOp, ops.MkdirOp, ops.DeleteOp, ops.RenameOp, ops.RenameOldOp),
        *(ops.AllocateBlockIdOp, ops.SetGenstampV2Op, ops.AddBlockOp, ops.UpdateBlocksOp),
        *(ops.TimesOp, ops.SetPermissionsOp, ops.SetOwnerOp, ops.SetReplicationOp),
    )
)
"""The ops that are not read back, to save time. Their encoders check every field."""


@restated_in("creation::create")
def check_loadable(op: ops.EditOp, frame: bytes) -> None:
    """Raises IllegalArgument unless every NameNode can load this op from its encoded frame."""
    if type(op) not in _FREQUENT:
        try:
            codec.decode_frame(frame, 0)
        except CorruptData as error:
            problem = f"{op.NAME} does not fit into the edit log: {error.cause}"
            raise IllegalArgument(problem) from error
    elif type(op) is ops.AddOp:
        check_range("block size", op.block_size, BLOCK_BYTES_MAX)
        check_range("replication", op.replication, REPLICATION_MAX)
    elif type(op) is ops.SetReplicationOp:
        check_range("replication", op.replication, REPLICATION_MAX)
    if len(frame) > OWNER_BYTES_MAX and isinstance(op, (ops.AddOp, ops.MkdirOp)):
        check_range("length of a user's name", len(op.permissions.user.encode()), OWNER_BYTES_MAX)


def check_block_length(length: int) -> None:
    """Raises IllegalArgument for a length from a peer that no block can have."""
    check_range("block length", length, BLOCK_BYTES_MAX)


def check_range(what: str, value: int, most: int) -> None:
    if not 0 <= value <= most:
        raise IllegalArgument(f"invalid {what}: {value} (expected 0 to {most})")
