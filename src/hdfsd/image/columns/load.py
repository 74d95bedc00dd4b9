"""Adapter. Leaves every inode to the caller's own code. The present code is in `load_inodes`.

A running NameNode of 0.4.0 or 0.5.0 imports this file after an upgrade in place, and may have read
the tables of `compat` before. The file may use only names that those releases have.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import repeat

from hdfsd.namespace.state.tree import Namespace


def restore_ordinary(
    records: object, count: int, namespace: Namespace, unpacker: object, last_id: int
) -> Iterator[None]:
    return repeat(None, count)
