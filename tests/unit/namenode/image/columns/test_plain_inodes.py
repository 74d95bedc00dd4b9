"""Ordinary inodes are decoded as columns, with the values of the messages."""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from hdfsd.namenode.image import sections
from hdfsd.namenode.image.columns.plain_inodes import PlainInodes, decode
from hdfsd.namenode.image.sections import ImageReader
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, FILE, FREE
from hdfsd.protocol.wire.messages import fsimage as pb
from hdfsd.protocol.wire.messages import hdfs

INODE = pb.INodeSection.INode
IMAGES = Path(__file__).parents[4] / "golden/data"
NO_QUOTA = 2**64 - 1
SMALL = st.integers(0, 2**49 - 1)


def a_file(
    inode_id: int, name: bytes, times: tuple[int, int], permission: int, blocks: int
) -> INODE:
    inode = INODE(type=FILE, id=inode_id, name=name)
    inode.file.replication = 3
    inode.file.modificationTime, inode.file.accessTime = times
    inode.file.preferredBlockSize = 1 << 27
    inode.file.permission = permission
    inode.file.storagePolicyID = 7
    inode.file.blockType = hdfs.CONTIGUOUS
    for number in range(blocks):
        inode.file.blocks.add(blockId=(1 << 30) + number, genStamp=1001, numBytes=inode_id)
    return inode


def a_directory(inode_id: int, name: bytes, mtime: int, permission: int) -> INODE:
    inode = INODE(type=DIRECTORY, id=inode_id, name=name)
    inode.directory.modificationTime = mtime
    inode.directory.nsQuota = inode.directory.dsQuota = NO_QUOTA
    inode.directory.permission = permission
    return inode


def decoded(inodes: list[INODE]) -> PlainInodes:
    data, starts, ends = b"before", [], []
    for inode in inodes:
        starts.append(len(data))
        data += inode.SerializeToString()
        ends.append(len(data))
        data += b"\xff"
    return decode(data, np.array(starts, np.int64), np.array(ends, np.int64))


FILES = st.builds(
    a_file,
    SMALL,
    st.binary(min_size=1, max_size=200),
    st.tuples(SMALL, SMALL),
    st.integers(0, 2**64 - 1),
    st.integers(0, 4),
)
DIRECTORIES = st.builds(
    a_directory, SMALL, st.binary(min_size=1, max_size=9), SMALL, st.integers(0, 2**64 - 1)
)


@given(st.lists(st.one_of(FILES, DIRECTORIES), min_size=1, max_size=20))
def test_every_field_has_its_value(inodes: list[INODE]) -> None:
    found = decoded(inodes)
    assert found.kinds.tolist() == [inode.type for inode in inodes]
    assert found.ids.tolist() == [inode.id for inode in inodes]
    for at, inode in enumerate(inodes):
        assert found.name_ends[at] - found.name_starts[at] == len(inode.name)
        data = inode.file if inode.type == FILE else inode.directory
        assert found.permissions[at] == data.permission
        assert found.mtimes[at] == data.modificationTime
        if inode.type == DIRECTORY:
            continue
        assert found.atimes[at] == inode.file.accessTime
        assert found.replications[at] == 3
        assert found.block_sizes[at] == 1 << 27
        assert found.policies[at] == 7
        blocks = [[one.blockId, one.genStamp, one.numBytes] for one in inode.file.blocks]
        assert found.blocks[found.block_owners == at].tolist() == blocks


def change(kind: int, **fields: object) -> INODE:
    inode = a_file(7, b"f", (1, 2), 3, 1) if kind == FILE else a_directory(7, b"d", 1, 3)
    data = inode.file if kind == FILE else inode.directory
    for name, value in fields.items():
        if isinstance(value, int):
            setattr(data, name, value)
        else:
            getattr(data, name).MergeFrom(value)
    return inode


UNUSUAL = {
    "no name": a_file(7, b"", (1, 2), 3, 1),
    "large id": a_file(2**49, b"f", (1, 2), 3, 1),
    "open": change(FILE, fileUC=pb.INodeSection.FileUnderConstructionFeature(clientName="c")),
    "striped without a policy": change(FILE, blockType=hdfs.STRIPED),
    "replication": change(FILE, replication=1 << 16),
    "policy": change(FILE, storagePolicyID=1 << 8),
    "name quota": change(DIRECTORY, nsQuota=5),
    "space quota": change(DIRECTORY, dsQuota=2**63 - 1),
    "a link": INODE(type=3, id=9, name=b"l", symlink=pb.INodeSection.INodeSymlink(target=b"/")),
    "no data": INODE(type=FILE, id=9, name=b"f"),
}


@pytest.mark.parametrize("unusual", UNUSUAL.values(), ids=UNUSUAL)
def test_others_are_marked(unusual: INODE) -> None:
    ordinary = a_file(8, b"f", (1, 2), 3, 1)
    assert decoded([ordinary, unusual, ordinary]).kinds.tolist() == [FILE, FREE, FILE]


def test_hadoop_writes_ordinary_inodes_in_this_form() -> None:
    name = "fsimage_plain"
    records = ImageReader((IMAGES / name).read_bytes(), name).records(sections.INODE)
    records.take(pb.INodeSection)
    starts, ends = records.skip(1000)
    found = decode(records.data, np.asarray(starts), np.asarray(ends))
    kinds = [INODE.FromString(records.data[s:e]).type for s, e in zip(starts, ends, strict=True)]
    for kind in (FILE, DIRECTORY):
        assert 0 < found.kinds.tolist().count(kind) <= kinds.count(kind)
