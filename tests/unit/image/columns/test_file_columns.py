"""Files read together against the parser for messages."""

from __future__ import annotations

from hypothesis import given
from hypothesis import strategies as st

from hdfsd.config.sizes import ORDINARY
from hdfsd.image.columns.file_columns import FileColumns
from hdfsd.wire.messages import fsimage as pb

NUMBERS = st.integers(0, (1 << 64) - 1)
SMALL = st.integers(0, (1 << 32) - 1)
BLOCKS_MAX = ORDINARY.decoded_file_blocks
BLOCKS = st.lists(st.tuples(NUMBERS, NUMBERS, st.integers(0, 1 << 50)), max_size=BLOCKS_MAX + 1)
_INODE = pb.INodeSection.INode


@st.composite
def inodes(draw: st.DrawFn) -> pb.INodeSection.INode:
    inode = _INODE(type=draw(st.sampled_from((1, 1, 1, 2, 3))), id=draw(NUMBERS))
    inode.name = draw(st.binary(max_size=200))
    file = inode.file
    file.replication, file.preferredBlockSize = draw(SMALL), draw(NUMBERS)
    file.modificationTime, file.accessTime = draw(NUMBERS), draw(NUMBERS)
    file.permission = draw(NUMBERS)
    for block_id, stamp, size in draw(BLOCKS):
        file.blocks.add(blockId=block_id, genStamp=stamp, numBytes=size)
    if draw(st.booleans()):
        file.storagePolicyID, file.blockType = draw(SMALL), 0
    if draw(st.booleans()):
        file.ClearField("replication")
        file.erasureCodingPolicyID = draw(st.integers(1, 127))
    extra = draw(st.sampled_from(("", "", "", "acl", "xAttrs", "fileUC")))
    if extra:
        getattr(file, extra).SetInParent()
    return inode


@given(st.lists(inodes(), min_size=1, max_size=8), st.binary(max_size=5))
def test_like_the_parser(written: list[pb.INodeSection.INode], before: bytes) -> None:
    data, spans = before, []
    for inode in written:
        start = len(data) + 1
        data += b"?" + inode.SerializeToString()
        spans.append((start, len(data)))
    first = spans[0][0]
    columns = FileColumns(data[first:], spans, first)
    for row, inode in enumerate(written):
        file = inode.file
        extra = any(file.HasField(name) for name in ("acl", "xAttrs", "fileUC"))
        usual = inode.type == _INODE.FILE and not extra and len(file.blocks) <= BLOCKS_MAX
        assert columns.usual[row] == (usual and not file.erasureCodingPolicyID)
        fits = inode.type == _INODE.FILE and len(file.blocks) <= BLOCKS_MAX
        assert columns.fits[row] == (fits and not file.HasField("fileUC"))
        if not columns.fits[row]:
            continue
        assert columns.has_acl[row] == file.HasField("acl")
        assert columns.ec_policy[row] == file.erasureCodingPolicyID
        name = data[first + columns.name_starts[row] : first + columns.name_ends[row]]
        assert (columns.ids[row], name) == (inode.id, inode.name)
        assert columns.replication[row] == file.replication
        assert columns.changed[row] == file.modificationTime
        assert columns.used[row] == file.accessTime
        assert columns.block_size[row] == file.preferredBlockSize
        assert columns.permission[row] == file.permission
        assert columns.block_count[row] == len(file.blocks)
        assert columns.size[row] == sum(block.numBytes for block in file.blocks)
        assert columns.storage_policy[row] == file.storagePolicyID


@given(st.lists(st.binary(max_size=60), min_size=1, max_size=8))
def test_other_bytes_are_not_usual(records: list[bytes]) -> None:
    data, spans = b"", []
    for record in records:
        spans.append((len(data), len(data) + len(record)))
        data += record
    assert not FileColumns(data or b"\0", spans, 0).usual.any()
