from __future__ import annotations

import pytest

from hdfsd.base.ids import Block
from hdfsd.base.storage.stamp_gaps import StampGap


@pytest.mark.parametrize(
    ("block_id", "length", "stamp", "extends"),
    [(1, 5, 11, True), (1, 4, 11, False), (1, 9, 10, False), (1, 9, 20, False), (2, 9, 11, False)],
)
def test_only_a_replica_that_can_only_have_grown_extends_its_block(
    block_id, length, stamp, extends
):
    gap = StampGap(10, 30, appends_end=20, truncated=[2])
    assert gap.extends(Block(block_id, length, stamp), Block(block_id, 5, 8)) == extends
