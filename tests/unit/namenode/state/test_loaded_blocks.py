"""Which blocks of an image are added at once, and which files are left."""

from __future__ import annotations

from hdfsd.base.ids import Block, BlockId, GenStamp, InodeId
from hdfsd.namenode.image.load import result_of
from hdfsd.namenode.namespace.state import inode_records
from hdfsd.namenode.namespace.state.tables.inode import FileLayout, FileRow
from hdfsd.namenode.state.loaded_blocks import LoadedBlocks
from tests.support.fakes.small_namenode import new_state, settings

BLOCKS = tuple(Block(BlockId(1073741825 + n), 10 + n, GenStamp(1001 + n)) for n in range(5))
RANDOM_ID = Block(BlockId(-77), 1, GenStamp(900))
FILES: dict[str, tuple[Block, ...]] = {
    "one": BLOCKS[:1],
    "two": BLOCKS[1:3],
    "none": (),
    "open": BLOCKS[3:4],
    "random": (RANDOM_ID,),
}


def test_closed_files_with_sequential_ids() -> None:
    state = new_state(settings())
    ns = state.namespace
    ns.gen_stamp_v1_limit = GenStamp(1000)
    layout = ns.intern_layout(FileLayout(2, 128, 0, 0))
    for inode_id, (name, blocks) in enumerate(FILES.items(), start=16386):
        writer = ("client", "machine") if name == "open" else None
        row = FileRow(InodeId(inode_id), name.encode(), 0, layout, 1, 1, blocks, (), (), writer)
        inode_records.restore_file(ns, row)
    left = result_of(LoadedBlocks(ns, state.blocks).add_current())
    assert [ns.names[row].decode() for row in left] == ["open", "random"]
    blocks = state.blocks.blocks
    assert tuple(map(blocks.block, blocks.rows())) == BLOCKS[:3]
    assert set(map(blocks.replication, blocks.rows())) == {2}
    assert state.blocks.status.inode_of(BLOCKS[0].block_id) == 16386
