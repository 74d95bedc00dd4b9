"""Runs the same tests with every back end."""

from __future__ import annotations

import random
from functools import reduce
from itertools import combinations
from operator import xor

import pytest

from hdfsd.protocol.erasure import kernels
from hdfsd.protocol.erasure.coder import UnitsDisagree, decode, encode, verify
from hdfsd.protocol.erasure.layout import BUILT_IN, Layout
from hdfsd.protocol.erasure.matrices import parity_rows, product

LAYOUTS = [*BUILT_IN.values(), Layout("rs-legacy", 3, 10, 1024), Layout("rs", 1, 1, 1024)]
each_layout = pytest.mark.parametrize("layout", LAYOUTS, ids=lambda layout: layout.name)


@pytest.fixture(autouse=True, params=[kernels.chosen, kernels.NumpyKernel])
def back_end(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    loaded = request.param()
    monkeypatch.setattr(kernels, "chosen", lambda: loaded)


def cells_of(layout: Layout, length: int) -> list[bytes]:
    return [random.Random(index).randbytes(length) for index in range(layout.data_units)]


@each_layout
def test_parity_is_the_weighted_sum_of_each_byte(layout: Layout) -> None:
    for length in (0, 1, 15, 16, 31, 33, 64, 131):
        cells = cells_of(layout, length)
        expected = [
            bytes(reduce(xor, map(product, row, column)) for column in zip(*cells))
            for row in parity_rows(layout)
        ]
        assert encode(layout, cells) == expected


@each_layout
def test_any_k_units_give_the_others(layout: Layout) -> None:
    cells = cells_of(layout, 200)
    units = [*cells, *encode(layout, cells)]
    choices = list(combinations(range(layout.units), layout.data_units))
    for kept in random.Random(0).sample(choices, min(len(choices), 84)):
        lost = [index for index in range(layout.units) if index not in kept]
        found = decode(layout, {index: units[index] for index in reversed(kept)}, lost)
        assert found == [units[index] for index in lost]


@each_layout
def test_any_wrong_source_or_result_is_noticed(layout: Layout) -> None:
    cells = cells_of(layout, 70)
    units = dict(enumerate([*cells, *encode(layout, cells)]))
    lost = range(max(1, layout.parity_units - 1))
    for wrong in (None, *units):
        spoilt = {i: bytes([u[0] ^ (i == wrong)]) + u[1:] for i, u in units.items()}
        sources = {i: unit for i, unit in spoilt.items() if i not in lost}
        decoded = dict(zip(lost, decode(layout, sources, lost)))
        if wrong in lost:
            decoded[wrong][0] ^= 1
        elif wrong is None or layout.parity_units == 1:
            verify(layout, sources, decoded)
            continue
        with pytest.raises(UnitsDisagree):
            verify(layout, sources, decoded)


def test_short_and_absent_cells_count_as_zeros() -> None:
    layout = BUILT_IN[2]
    first, second, _ = cells_of(layout, 100)
    parity = encode(layout, [memoryview(b"x" + first)[1:], bytearray(second[:7])])
    assert parity == encode(layout, [first, second[:7] + bytes(93), bytes(100)])
    found = decode(layout, {2: b"", 3: parity[0], 4: parity[1]}, [0, 1])
    assert found == [first, second[:7] + bytes(93)]


def test_inputs_of_different_lengths_never_reach_the_library() -> None:
    with pytest.raises(ValueError, match="same length"):
        kernels.chosen().multiply((b"\1\2",), [bytes(64), bytes(63)])
