"""Missing inodes are reported with their place in the tree."""

from __future__ import annotations

from hdfsd.namenode.image.viewer.corruption import CorruptionReport
from hdfsd.namenode.image.viewer.inode_paths import InodePaths
from tests.support.written_images import ROOT, WrittenImage


def report(image: WrittenImage, tree: dict[int, list[int]], **more: object) -> list[str]:
    reader = image.reader(tree, **more)
    lines = CorruptionReport(reader, InodePaths(reader), ";").lines()
    header, *rest = "".join(lines).splitlines()
    assert header == (
        "CorruptionType;Id;IsSnapshot;ParentPath;ParentId;Name;NodeType;CorruptChildren"
    )
    return rest


def test_nothing_is_missing() -> None:
    image = WrittenImage()
    image.add_file(2, "f")
    assert report(image, {ROOT: [2]}) == []


def test_children_and_directories_that_are_missing() -> None:
    image = WrittenImage()
    image.add_directory(2, "d")
    image.add_directory(4, "lost")
    tree = {ROOT: [2, 3], 2: [5, 6], 3: [4], 4: [7]}
    assert report(image, tree, references=[6]) == [
        f"MissingChild;{ROOT};false;/;Missing;;Node;1",
        f"MissingChild;2;false;/;{ROOT};d;Node;2",
        f"CorruptNode;3;true;;{ROOT};;Unknown;0",
        "MissingChild;4;true;;3;lost;Node;1",
        "CorruptNode;5;true;;2;;Unknown;0",
        "CorruptNode;6;true;;2;;Ref;0",
        "CorruptNode;7;true;;4;;Unknown;0",
    ]


def test_missing_itself_and_with_missing_children() -> None:
    assert report(WrittenImage(), {ROOT: [], 8: [9]}) == [
        "CorruptNodeWithMissingChild;8;true;;Missing;;Unknown;1",
        "CorruptNode;9;true;;8;;Unknown;0",
    ]
