from __future__ import annotations

from hdfsd.base.ids import Block
from hdfsd.namenode.blocks.blockmap import NO_ROW, BlockMap, BlockState
from hdfsd.protocol.erasure.layout import BUILT_IN


def test_only_the_rows_of_present_groups_have_layouts():
    blocks = BlockMap([])
    assert NO_ROW not in blocks.layouts
    rows = [
        blocks.add_group(1, Block(-16 * policy, 5, 1), BUILT_IN[policy], BlockState.COMPLETE)
        for policy in (1, 2, 4)
    ]
    blocks.remove(rows[1])
    assert dict(blocks.layouts) == {rows[0]: BUILT_IN[1], rows[2]: BUILT_IN[4]}
    assert len(blocks.layouts) == 2
    assert [blocks.row(-16), blocks.row(-15), blocks.row(-32)] == [rows[0], NO_ROW, NO_ROW]
