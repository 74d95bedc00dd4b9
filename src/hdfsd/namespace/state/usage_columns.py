"""Adapter. Leaves every inode to the caller's own code. The present code is in `settled_files`.

A running NameNode of 0.4.0 or 0.5.0 imports this file after an upgrade in place, and may have read
the tables of `compat` before. The file may use only names that those releases have.
"""

from __future__ import annotations

from collections.abc import Iterator

from hdfsd.namespace.state.inode import FREE
from hdfsd.namespace.state.tree import Namespace


def count_ordinary(ns: Namespace) -> tuple[Iterator[tuple[int, int, int, int]], list[int]]:
    return iter(()), [row for row, kind in enumerate(ns.kinds) if kind != FREE]
