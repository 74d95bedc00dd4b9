"""Adapter. The libraries that multiply buffers by a matrix: Intel's ISA-L, or else numpy.

Nothing is loaded before the first use.

pyeclib's own interface is of no use, because it divides the data itself, adds headers and lacks
Hadoop's legacy matrix. The `isal` package contains only ISA-L's compression. A Rust crate would be
missing wherever hdfsd is installed without the native extension.
"""

from __future__ import annotations

import importlib.util
import logging
from collections.abc import Sequence
from functools import cache, lru_cache
from pathlib import Path
from typing import Any, Protocol

from hdfsd.protocol.erasure.matrices import Matrix, multiples

log = logging.getLogger(__name__)

Bytes = bytes | bytearray | memoryview

_DECLARATIONS = """
void ec_init_tables(int inputs, int rows, const char *matrix, char *tables);
void ec_encode_data(int length, int inputs, int rows, char *tables, char **data, char **outputs);
"""
_TABLE_BYTES = 32
"""The size of ISA-L's table for one weight."""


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


class NumpyKernel:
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


@cache
def chosen() -> Kernel:
    """Returns the copy of ISA-L in pyeclib's wheel, or numpy on platforms without that wheel."""
    package = importlib.util.find_spec("pyeclib")
    if package is not None and package.origin is not None:
        for path in Path(package.origin).parents[1].glob("pyeclib.libs/libisal*"):
            log.info("Erasure coding uses ISA-L")
            return _Isal(str(path))
    log.info("Erasure coding uses numpy")
    return NumpyKernel()
