from __future__ import annotations

import pytest

from hdfsd.base.errors import IllegalArgument, IOFault
from hdfsd.protocol.erasure.layout import BUILT_IN, Layout
from hdfsd.protocol.erasure.matrices import combination, parity_rows

HADOOPS_ROWS = {
    1: ["7aba47a78ef4", "ba7aa747f48e", "ad9ddd983daa"],
    2: ["f48e01", "47a77a"],
    3: ["0838d83f04f5", "0e22bab0387f", "071b638e3d8b"],
    4: ["0101"],
}


@pytest.mark.parametrize("policy", HADOOPS_ROWS)
def test_rows_are_hadoops(policy: int) -> None:
    assert [row.hex() for row in parity_rows(BUILT_IN[policy])] == HADOOPS_ROWS[policy]


def test_an_unknown_codec_is_refused() -> None:
    with pytest.raises(IllegalArgument, match="'hhxor'"):
        parity_rows(Layout("hhxor", 6, 3, 1024))


def test_repeated_and_further_sources_get_no_weight() -> None:
    assert combination(BUILT_IN[2], (0, 0, 1, 2, 4), (3,)) == (bytes.fromhex("f4008e0100"),)


def test_a_repeated_index_does_not_replace_a_unit() -> None:
    with pytest.raises(IOFault, match="not enough"):
        combination(BUILT_IN[2], (0, 0, 1), (3,))


def test_the_second_parity_of_xor_restores_nothing() -> None:
    layout = Layout("xor", 2, 2, 1024)
    assert combination(layout, (0, 3, 2), (1,)) == (b"\1\0\1",)
    with pytest.raises(IOFault, match="not enough"):
        combination(layout, (0, 3), (1,))
