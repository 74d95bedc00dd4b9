"""Core. The three codecs as matrices over GF(2^8), and the sums that give one unit from others.

Byte n of every unit is a weighted sum of byte n of the data units. Sources: Hadoop's RSUtil,
RSLegacyRawEncoder and XORRawEncoder.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import cache, lru_cache

from hdfsd.base.errors import IllegalArgument, IOFault
from hdfsd.protocol.erasure.layout import Layout

Matrix = tuple[bytes, ...]
"""One row for each output, with one weight for each input."""

CODECS = ("rs", "rs-legacy", "xor")
_POLYNOMIAL = 0x11D


def product(left: int, right: int) -> int:
    result = 0
    while right:
        if right & 1:
            result ^= left
        left = left << 1 ^ (_POLYNOMIAL if left & 0x80 else 0)
        right >>= 1
    return result


@cache
def multiples(weight: int) -> bytes:
    """Returns the products of a weight with every byte, as a table for `bytes.translate`."""
    return bytes(product(weight, value) for value in range(256))


def _inverse(value: int) -> int:
    return multiples(value).index(1)


def _add_multiple(row: bytes, weight: int, other: bytes) -> bytes:
    return bytes(a ^ b for a, b in zip(row, other.translate(multiples(weight)), strict=True))


def _one_at(position: int, length: int) -> bytes:
    return bytes(column == position for column in range(length))


def _legacy_rows(data_units: int, parity_units: int) -> Matrix:
    """Returns rows whose column j is x^(m+j) modulo the polynomial with the roots 2^0 to 2^(m-1).
    Coefficients are listed from the lowest power."""
    divisor = b"\1"
    for power in range(parity_units):
        divisor = _add_multiple(b"\0" + divisor, _power_of_two(power), divisor + b"\0")
    columns = [divisor[:-1]]
    while len(columns) < data_units:
        columns.append(_add_multiple(b"\0" + columns[-1], columns[-1][-1], divisor)[:-1])
    return tuple(bytes(row) for row in zip(*columns))


def _power_of_two(power: int) -> int:
    return product(2, _power_of_two(power - 1)) if power else 1


def parity_rows(layout: Layout) -> Matrix:
    """Returns the weights of the data units in each parity unit. Raises IllegalArgument."""
    count = layout.data_units
    match layout.codec.lower():
        case "rs":
            parities = range(count, layout.units)
            return tuple(bytes(_inverse(row ^ j) for j in range(count)) for row in parities)
        case "rs-legacy":
            return _legacy_rows(count, layout.parity_units)
        case "xor":
            # Hadoop accepts further parity units for XOR, and fills them with zeros.
            return (b"\1" * count, *[bytes(count)] * (layout.parity_units - 1))
    raise IllegalArgument(f"Unknown erasure codec {layout.codec!r}: expected one of {CODECS}")


def depends_on_data(layout: Layout, index: int) -> bool:
    """Returns False for the further parity units of XOR, which are of no use for decoding."""
    return index <= layout.data_units or layout.codec.lower() != "xor"


@lru_cache(maxsize=256)
def combination(layout: Layout, sources: tuple[int, ...], targets: tuple[int, ...]) -> Matrix:
    """Returns the weights that give the units `targets` from the units `sources`.

    A source that follows from earlier ones, such as a repeated index, gets the weight 0. Raises
    IOFault if the sources don't determine a target.
    """
    count = layout.data_units
    rows = (*(_one_at(index, count) for index in range(count)), *parity_rows(layout))
    # Gaussian elimination. Each row is followed by the weights of the sources that it is a sum of.
    basis: list[tuple[int, bytes]] = []
    for position, index in enumerate(sources):
        row = _reduced(rows[index] + _one_at(position, len(sources)), basis)
        pivot = next((column for column in range(count) if row[column]), None)
        if pivot is not None:
            basis.append((pivot, row.translate(multiples(_inverse(row[pivot])))))
    solved = [_reduced(rows[index] + bytes(len(sources)), basis) for index in targets]
    if any(any(row[:count]) for row in solved):
        raise IOFault(
            f"Units {list(sources)} of {layout.name} are not enough to decode {list(targets)}"
        )
    return tuple(row[count:] for row in solved)


def _reduced(row: bytes, basis: Sequence[tuple[int, bytes]]) -> bytes:
    for pivot, other in basis:
        row = _add_multiple(row, row[pivot], other)
    return row
