"""Columns that refuse negative indexes.

Python and numpy take NO_ROW (-1) for the last row, which is harmless for almost every last row. A
guarded column fails at the first such use, so a seed need not hit the rare row that does harm.
"""

from __future__ import annotations

from array import array
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from typing import Any
from unittest.mock import patch

import numpy as np

_as_array = np.asarray


class _Column(array):
    def __getitem__(self, index: Any) -> Any:
        if type(index) is int and index < 0:
            raise IndexError(f"the index {index} names no row")
        return array.__getitem__(self, index)

    def __setitem__(self, index: Any, value: Any) -> None:
        if type(index) is int and index < 0:
            raise IndexError(f"the index {index} names no row")
        array.__setitem__(self, index, value)


class _View(np.ndarray):
    """A numpy view of a guarded column. What is computed from it is an ordinary array."""

    def __getitem__(self, index: Any) -> Any:
        return _as_array(self)[_checked(index)]

    def __setitem__(self, index: Any, value: Any) -> None:
        _as_array(self)[_checked(index)] = value

    def take(self, index: Any, *others: Any, **options: Any) -> Any:
        return _as_array(self).take(_checked(index), *others, **options)

    def reshape(self, *shape: Any) -> Any:
        return _as_array(self).reshape(*shape)

    def __array_ufunc__(self, function: Any, method: str, *inputs: Any, **options: Any) -> Any:
        if method == "at":
            _checked(inputs[1])
        plain = [_as_array(one) if isinstance(one, _View) else one for one in inputs]
        return getattr(function, method)(*plain, **options)


def _checked(index: Any) -> Any:
    if not isinstance(index, slice | tuple) and (_as_array(index) < 0).any():
        raise IndexError("a negative index names no row")
    return index


def _view_of(values: Any, *others: Any, **options: Any) -> Any:
    found = _as_array(values, *others, **options)
    return found.view(_View) if type(values) is _Column else found


@contextmanager
def guarding(is_wanted: bool) -> Iterator[None]:
    """Gives guarded columns to a namespace that the enclosed code creates."""
    with ExitStack() as stack:
        for module in ("tree", "tables.file_blocks") if is_wanted else ():
            stack.enter_context(patch(f"hdfsd.namenode.namespace.state.{module}.array", _Column))
        yield


@contextmanager
def guarded_views() -> Iterator[None]:
    """Extends the guard to numpy's views of the columns."""
    with patch.object(np, "asarray", _view_of):
        yield
