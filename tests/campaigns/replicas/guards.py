"""Makes the block map refuse negative rows, which Python and numpy would count from the end."""

from __future__ import annotations

from array import array
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any
from unittest.mock import patch

from hdfsd.namenode.blocks import blockmap, group_layouts
from hdfsd.namenode.blocks.block_values import BlockValues
from hdfsd.namenode.blocks.columns import table


def _guarded(kind: Any) -> Any:
    class Guarded(kind):
        def __getitem__(self, index: Any) -> Any:
            first = index.start if type(index) is slice else index
            assert first is None or first >= 0, f"the index {index} names no row"
            return kind.__getitem__(self, index)

    return Guarded


_Bytes, _Numbers, _take = _guarded(bytearray), _guarded(array), table.take


def _checked_take(column: Any, rows: table.Numbers) -> Any:
    assert not (rows < 0).any(), "a negative index names no row"
    return _take(column, rows)


def _values() -> BlockValues:
    return BlockValues(offsets=_Bytes(), positions=_Bytes())


@contextmanager
def guarded_rows() -> Iterator[None]:
    """Guards each block map that the enclosed code creates."""
    with (
        patch.multiple(
            blockmap, create=True, array=_Numbers, bytearray=_Bytes, BlockValues=_values
        ),
        patch.object(group_layouts, "bytearray", _Bytes, create=True),
        patch.object(table, "take", _checked_take),
    ):
        yield
