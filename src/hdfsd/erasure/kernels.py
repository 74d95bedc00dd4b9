"""Adapter. The libraries that multiply buffers by a matrix: Intel's ISA-L, or else numpy.

Nothing is loaded before the first use, and a library must give a known result before it is used.

pyeclib's own interface is of no use, because it divides the data itself, adds headers and lacks
Hadoop's legacy matrix. The `isal` package contains only ISA-L's compression. A Rust crate would be
missing wherever hdfsd is installed without the native extension.
"""

from __future__ import annotations

import importlib.util
import logging
from collections.abc import Callable, Mapping, Sequence
from functools import cache, lru_cache
from pathlib import Path
from types import MappingProxyType
from typing import Any, Protocol

from hdfsd.base.errors import IOFault
from hdfsd.erasure.matrices import Matrix, multiples

log = logging.getLogger(__name__)

Bytes = bytes | bytearray | memoryview

_DECLARATIONS = """
void ec_init_tables(int inputs, int rows, const char *matrix, char *tables);
void ec_encode_data(int length, int inputs, int rows, char *tables, char **data, char **outputs);
"""
_TABLE_BYTES = 32
"""The size of ISA-L's table for one weight."""
_KNOWN_MATRIX = (bytes.fromhex("f48e01"), bytes.fromhex("47a77a"))
_KNOWN_INPUTS = (
    bytes.fromhex("010000ff53"),
    bytes.fromhex("000100ffca"),
    bytes.fromhex("000001ff02"),
)
_KNOWN_OUTPUTS = (bytes.fromhex("f48e015b56"), bytes.fromhex("47a77a61e0"))
_KNOWN_REPEATS = 67
"""The repeats make the known result long enough for the widest vector instructions and a rest."""


class Kernel(Protocol):
    def multiply(self, matrix: Matrix, inputs: Sequence[Bytes]) -> list[bytearray]:
        """Returns one new buffer for each row. All inputs must have the same length."""


class _Isal:
    def __init__(self, path: str) -> None:
        import cffi

        self._ffi = cffi.FFI()
        self._ffi.cdef(_DECLARATIONS)
        self._library = self._ffi.dlopen(path)
        self._tables = lru_cache(maxsize=256)(self._make_tables)

    def _make_tables(self, matrix: Matrix) -> Any:
        weights = b"".join(matrix)
        tables = self._ffi.new("char[]", _TABLE_BYTES * len(weights))
        self._library.ec_init_tables(len(matrix[0]), len(matrix), weights, tables)
        return tables

    def multiply(self, matrix: Matrix, inputs: Sequence[Bytes]) -> list[bytearray]:
        length = _checked_length(matrix, inputs)
        outputs = [bytearray(length) for _ in matrix]
        sources = [self._ffi.from_buffer(each) for each in inputs]
        targets = [self._ffi.from_buffer(each) for each in outputs]
        tables = self._tables(matrix)
        self._library.ec_encode_data(length, len(inputs), len(matrix), tables, sources, targets)
        return outputs


class _Numpy:
    def multiply(self, matrix: Matrix, inputs: Sequence[Bytes]) -> list[bytearray]:
        import numpy

        length = _checked_length(matrix, inputs)
        outputs = [bytearray(length) for _ in matrix]
        sums = [numpy.frombuffer(each, numpy.uint8) for each in outputs]
        for column, each in enumerate(inputs):
            data = bytes(each)
            for row, total in zip(matrix, sums):
                term = data if row[column] == 1 else data.translate(multiples(row[column]))
                total ^= numpy.frombuffer(term, numpy.uint8)
        return outputs


def _checked_length(matrix: Matrix, inputs: Sequence[Bytes]) -> int:
    """Returns the length of the inputs. ISA-L would read past the end of a shorter one."""
    length = len(inputs[0])
    if len(inputs) != len(matrix[0]) or any(len(each) != length for each in inputs):
        raise ValueError("Each column of the matrix needs one input, and all of the same length")
    return length


def _isal_of_pyeclib() -> Kernel:
    """Loads the copy of ISA-L in pyeclib's wheel, without importing pyeclib."""
    package = importlib.util.find_spec("pyeclib")
    if package is not None and package.origin is not None:
        for path in Path(package.origin).parents[1].glob("pyeclib.libs/libisal*"):
            return _Isal(str(path))
    raise OSError("no wheel of pyeclib with a copy of ISA-L is installed")


LOADERS: Mapping[str, Callable[[], Kernel]] = MappingProxyType(
    {
        "ISA-L of pyeclib": _isal_of_pyeclib,
        "ISA-L of the system": lambda: _Isal("libisal.so.2"),
        "numpy": _Numpy,
    }
)
"""The back ends by name, in the order of preference."""


def first_working(loaders: Mapping[str, Callable[[], Kernel]]) -> tuple[str, Kernel]:
    """Returns the first back end that loads and gives the known result. Raises IOFault."""
    inputs = [each * _KNOWN_REPEATS for each in _KNOWN_INPUTS]
    expected = [each * _KNOWN_REPEATS for each in _KNOWN_OUTPUTS]
    for name, load in loaders.items():
        try:
            kernel = load()
            if kernel.multiply(_KNOWN_MATRIX, inputs) == expected:
                log.info("Erasure coding uses %s", name)
                return name, kernel
            log.warning("Erasure coding does not use %s, which computes wrong parity", name)
        except (OSError, ImportError, AttributeError) as error:
            log.info("Erasure coding cannot use %s: %s", name, error)
    raise IOFault(f"No back end for erasure coding works (tried {', '.join(loaders)})")


@cache
def chosen() -> tuple[str, Kernel]:
    """Returns the back end of this process, and its name."""
    return first_working(LOADERS)
