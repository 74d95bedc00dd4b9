"""Paths of the inodes of an image, damaged ones too."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import CorruptData
from hdfsd.namenode.image import sections
from hdfsd.namenode.image.viewer.inode_paths import InodePaths, all_inodes
from hdfsd.protocol.wire.messages import fsimage as pb
from tests.support.sizes import SetSizes
from tests.support.written_images import ROOT, WrittenImage


@pytest.fixture
def image() -> WrittenImage:
    """/1/2/3"""
    made = WrittenImage()
    for inode_id in (3, 1, 2):
        made.add_directory(inode_id, str(inode_id))
    return made


TREE = {ROOT: [1], 1: [2], 2: [3]}


def test_paths_and_parents(image: WrittenImage) -> None:
    paths = InodePaths(image.reader(TREE))
    assert [paths.path(i) for i in (ROOT, 3, 2, 1)] == ["/", "/1/2/3", "/1/2", "/1"]
    assert paths.parents([ROOT, 1, 2, 3, 4]) == [0, ROOT, 1, 2, 0]
    assert paths.name(2) == "2"


def test_few_paths_are_kept(image: WrittenImage, set_sizes: SetSizes) -> None:
    set_sizes(viewer_paths=2)
    paths = InodePaths(image.reader(TREE))
    assert [paths.path(i) for i in (1, 3, 2, 3)] == ["/1", "/1/2/3", "/1/2", "/1/2/3"]


def test_no_path_without_a_way_to_the_root(image: WrittenImage) -> None:
    lost = InodePaths(image.reader({ROOT: [1], 2: [3]}))
    assert lost.path(3) is None
    cycle = InodePaths(image.reader({1: [2], 2: [3], 3: [1]}))
    assert cycle.path(1) is None
    unknown = InodePaths(image.reader({ROOT: [9], 9: [2]}))
    assert unknown.path(2) is None
    assert unknown.path(9) is None
    assert unknown.name(9) is None


def test_references_are_children_too(image: WrittenImage) -> None:
    reader = image.reader({ROOT: []}, references=[9, 3], reference_children={ROOT: [1]})
    assert InodePaths(reader).path(3) == "/3"
    with pytest.raises(CorruptData, match="unknown reference 5"):
        InodePaths(image.reader({ROOT: []}, reference_children={ROOT: [5]}))


def test_inodes_are_found_in_any_encoding(image: WrittenImage) -> None:
    image.add_file(300, "f")
    tiny = pb.INodeSection.INode(type=pb.INodeSection.INode.SYMLINK, id=5)
    image.inodes.append(tiny)
    records = image.reader({}).records(sections.INODE)
    records.take(pb.INodeSection)
    found = list(all_inodes(records))
    assert [(i, d) for i, _, d in found] == [
        *((ROOT, True), (3, True), (1, True), (2, True), (300, False), (5, False))
    ]
    records.seek(found[4][1])
    assert records.take(pb.INodeSection.INode).name == b"f"


def test_any_depth_is_in_the_tree() -> None:
    image, ids = WrittenImage(), range(20_000, 37_000)
    for inode_id in ids:
        image.add_directory(inode_id, "a")
    paths = InodePaths(image.reader({ROOT: [ids[0]]} | {each: [each + 1] for each in ids[:-1]}))
    for depth in (17_000, 16_999, 9000):
        assert paths.path(ids[depth - 1]) == "/a" * depth
