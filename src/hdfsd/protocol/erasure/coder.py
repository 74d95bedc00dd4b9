"""Driver. Encodes and decodes the units of a block group with the fastest back end.

The buffers of one call cover the same range of each unit. A buffer that is shorter than the range
counts as padded with zeros, so an empty data unit is passed as `b""`.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from hdfsd.base.errors import HdfsdError
from hdfsd.protocol.erasure import kernels
from hdfsd.protocol.erasure.kernels import Bytes
from hdfsd.protocol.erasure.layout import Layout
from hdfsd.protocol.erasure.matrices import combination, depends_on_data


class UnitsDisagree(HdfsdError):
    """The units of a group are not an encoding of the same data."""


def encode(layout: Layout, cells: Sequence[Bytes]) -> list[bytearray]:
    """Returns the parity cells of a stripe. Data cells that are left out at its end are empty."""
    data: dict[int, Bytes] = dict.fromkeys(range(layout.data_units), b"")
    data.update(enumerate(cells))
    return decode(layout, data, range(layout.data_units, layout.units))


def decode(layout: Layout, units: Mapping[int, Bytes], wanted: Sequence[int]) -> list[bytearray]:
    """Computes the units `wanted`, data or parity, from the first k of `units` (by index).

    Each result is as long as the longest input. Raises IOFault if the units are too few.
    """
    matrix = combination(layout, tuple(units), tuple(wanted))
    length = max(map(len, units.values()), default=0)
    inputs = list(units.values())
    used = [at for at, each in enumerate(inputs) if len(each) and any(row[at] for row in matrix)]
    if not used:
        return [bytearray(length) for _ in wanted]
    if len(used) < len(inputs):
        matrix = tuple(bytes(row[at] for at in used) for row in matrix)
    return kernels.chosen().multiply(matrix, [_padded(inputs[at], length) for at in used])


def verify(layout: Layout, units: Mapping[int, Bytes], decoded: Mapping[int, Bytes]) -> None:
    """Checks what was decoded from `units`: the last of these must follow from the results and the
    others. Raises UnitsDisagree.

    This finds any wrong result. If there are more than k units, the last one had no part in the
    decoding, so this also finds a unit with wrong bytes or under a wrong index.
    """
    *others, (witness, expected) = units.items()
    results = [each for each in decoded.items() if depends_on_data(layout, each[0])]
    for at in range(0, len(results), layout.data_units):
        (found,) = decode(layout, dict(results[at : at + layout.data_units] + others), [witness])
        length = max(len(found), len(expected))
        if _padded(found, length) != _padded(expected, length):
            raise UnitsDisagree(
                f"The units {sorted(units)} and the decoded units {sorted(decoded)} do not agree,"
                " so at least one of them has wrong bytes; see `hdfsd debug verifyEC`"
            )


def _padded(data: Bytes, length: int) -> Bytes:
    return data if len(data) == length else bytes(data).ljust(length, b"\0")
