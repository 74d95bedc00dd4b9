"""Adapter. Leaves every inode to the caller's own code. The present code is in `loaded_blocks`.

A running NameNode of 0.4.0 or 0.5.0 imports this file after an upgrade in place, and may have read
the tables of `compat` before. The file may use only names that those releases have.
"""

from __future__ import annotations

from hdfsd.namespace.state.inode import FILE
from hdfsd.namespace.state.tree import Namespace


def add_only_blocks(ns: Namespace, blocks: object) -> list[int]:
    return [row for row in ns.rows_by_id() if ns.kinds[row] == FILE]
