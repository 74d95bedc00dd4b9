"""Adapter. The former fields of `InodeColumns` and `PlainInodes`, from when these held only files
with at most one block. For a longer file they show the last block. They can't be assigned."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

import numpy as np

_BLOCK = ("block_ids", "stamps", "lengths")
_COLUMNS = ("kinds", "names", "ids", "permissions", "layouts", "mtimes", "atimes", *_BLOCK, "acls")
_PLAIN = (
    *("kinds", "ids", "name_starts", "name_ends", "acl_starts", "acl_ends", "permissions"),
    *("mtimes", "atimes", "replications", "block_sizes", "policies", *_BLOCK),
)


def _block_field(index: int, self: Any) -> Any:
    column = np.zeros(len(self.ids), self.ids.dtype)
    owners = getattr(self, "block_owners", None)
    if owners is None:
        owners = np.arange(len(column)).repeat(self.block_counts)
    column[owners] = self.blocks[:, index]
    column.flags.writeable = False
    return column


block_ids, stamps, lengths = (property(partial(_block_field, index)) for index in range(3))


def _take_blocks(named: dict[str, Any]) -> Any:
    """Replaces the former fields by `blocks`, and returns the number of blocks of each inode."""
    table = np.column_stack([np.asarray(named.pop(name)).astype(np.int64) for name in _BLOCK])
    named["blocks"] = table[table[:, 0] != 0]
    return (table[:, 0] != 0).astype(np.int64)


def inode_columns(present: Callable[..., None], self: Any, /, *values: Any, **named: Any) -> None:
    former = dict(zip(_COLUMNS, values, strict=False), **named)
    if np.ndim(former.get("stamps", 0)) != 1:  # The table `blocks` has this position now.
        present(self, *values, **named)
        return
    former["block_counts"] = _take_blocks(former)
    present(self, **former)


def plain_inodes(present: Callable[..., None], self: Any, /, *values: Any, **named: Any) -> None:
    if len(values) + len(named) != len(_PLAIN):
        present(self, *values, **named)
        return
    former = dict(zip(_PLAIN, values, strict=False), **named)
    self.block_owners = np.flatnonzero(_take_blocks(former))
    vars(self).update(former)
