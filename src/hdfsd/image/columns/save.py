"""Adapter. Leaves every inode to the caller's own code. The present code is in `save_inodes`.

A running NameNode of 0.4.0 or 0.5.0 imports this file after an upgrade in place, and may have read
the tables of `compat` before. The file may use only names that those releases have.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from itertools import islice

import numpy as np
from numpy.typing import NDArray

from hdfsd.image.saved_snapshots import all_rows
from hdfsd.namespace.state.inode import DIRECTORY
from hdfsd.namespace.state.tree import Namespace


def saved_rows(ns: Namespace) -> Iterator[NDArray[np.int64]]:
    rows = all_rows(ns)
    # The size is fixed, because a namespace of 0.4.0 or 0.5.0 has no `sizes`.
    while (batch := np.fromiter(islice(rows, 8192), np.int64)).size:
        yield batch


def saved_directories(ns: Namespace) -> Iterator[int]:
    return (row for row in all_rows(ns) if ns.kinds[row] == DIRECTORY)


class InodeEncoder:
    def __init__(
        self, namespace: Namespace, packer: object, encode: Callable[[int], bytes]
    ) -> None:
        self._namespace, self._encode = namespace, encode

    def records(self) -> Iterator[bytes]:
        return map(self._encode, all_rows(self._namespace))
