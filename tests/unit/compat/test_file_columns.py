"""The former classes show the values that the parser for messages finds."""

from __future__ import annotations

import numpy as np
from hypothesis import given
from hypothesis import strategies as st

from hdfsd.compat.file_columns import DirectoryColumns, FileColumns
from hdfsd.config.sizes import ORDINARY
from hdfsd.wire.messages import fsimage as pb
from tests.unit.image.columns.test_plain_inodes import UNUSUAL

NUMBERS = st.integers(1, (1 << 49) - 1)
SMALL = st.integers(0, 255)
BLOCKS_MAX = ORDINARY.decoded_file_blocks
BLOCKS = st.lists(st.tuples(NUMBERS, NUMBERS, st.integers(0, 1 << 48)), max_size=BLOCKS_MAX + 1)
_INODE = pb.INodeSection.INode


@st.composite
def inodes(draw: st.DrawFn) -> pb.INodeSection.INode:
    inode = _INODE(type=draw(st.sampled_from((1, 1, 1, 2, 3))), id=draw(NUMBERS))
    inode.name = draw(st.binary(min_size=1, max_size=200))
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
        file.erasureCodingPolicyID, file.blockType = draw(st.integers(1, 127)), 1
    extra = draw(st.sampled_from(("", "", "", "acl", "xAttrs", "fileUC")))
    if extra == "acl":
        file.acl.entries.append(1)
    elif extra == "xAttrs":
        file.xAttrs.xAttrs.add(name=1)
    elif extra:
        file.fileUC.SetInParent()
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
        lengths = [one for rows, values in columns.blocks for one in values[rows == row]]
        assert lengths == [block.numBytes for block in file.blocks]


def test_a_directory_has_its_quotas() -> None:
    data = UNUSUAL["name quota"].SerializeToString()
    found = DirectoryColumns(data, np.array([[0, len(data)]]))
    assert (found.fits[0], found.name_quota[0], found.space_quota[0]) == (True, 5, 2**64 - 1)


def test_a_batch_may_be_empty() -> None:
    assert not len(FileColumns(b"", [], 0).fits)


@given(st.lists(st.binary(max_size=60), min_size=1, max_size=8))
def test_other_bytes_are_not_usual(records: list[bytes]) -> None:
    data, spans = b"", []
    for record in records:
        spans.append((len(data), len(data) + len(record)))
        data += record
    assert not FileColumns(data or b"\0", spans, 0).usual.any()
