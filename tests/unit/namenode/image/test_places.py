"""Each kind of contradiction that Hadoop tolerates: a strict load refuses it, a tolerant one
repairs it, and the tools take it."""

from __future__ import annotations

import random
from collections.abc import Callable
from pathlib import Path

import pytest

from hdfsd.base.errors import CorruptData
from hdfsd.base.ids import ROOT_INODE_ID, Block, BlockId, GenStamp
from hdfsd.cli.inspect import oiv
from hdfsd.namenode.image.places import effective_ids
from hdfsd.namenode.image.sections import ImageReader
from hdfsd.namenode.image.viewer.browser import ImageBrowser
from hdfsd.namenode.namespace.state.tables.snapshot import CURRENT
from hdfsd.protocol.wire.messages import fsimage as pb
from tests.support.contradictions import (
    Records,
    check_goes_on,
    check_usage_report,
    loaded,
    saved,
    view_of,
)
from tests.support.sizes import SetSizes
from tests.support.snapshot_tree import FIRST, Tree

A, B, MOVED, GONE, FILE, OLD, NEW = range(FIRST, FIRST + 7)
Entry, Diff = pb.INodeDirectorySection.DirEntry, pb.SnapshotDiffSection.DirectoryDiff
Change = Callable[[Records], object]


def records() -> Records:
    """Returns an image with the snapshots 0 and 2 of /a, and 1 of /b."""
    made = Tree("/a", "/b", "/a/x", "/a/y")
    made.create("/a/f", Block(BlockId(7), 60, GenStamp(1001)))
    made.create("/a/g", Block(BlockId(8), 10, GenStamp(1001)))
    for path in "/a", "/b", "/a":
        made.snapshot(path)
    made.move("/a/x", "/b/z")
    made.delete("/a/y")
    made.delete("/a/g")
    made.create("/a/g", Block(BlockId(9), 20, GenStamp(1001)))
    made.append("/a/f", Block(BlockId(7), 90, GenStamp(1002)))
    return Records(saved(made.ns))


def listed_by_the_deleted(image: Records) -> None:
    image.entries = {GONE: Entry(parent=GONE, children=[B, FILE]), **image.entries}


def former_name_in_the_present(image: Records) -> None:
    image.references[0].ClearField("dstSnapshotId")
    image.references[0].name = b"z"


def second_destination(image: Records) -> None:
    image.references[1].CopyFrom(image.references[0])


def lost_cycle(image: Records) -> None:
    image.diffs[A][0][0].deletedINode.remove(GONE)
    image.entries[GONE] = Entry(parent=GONE, children=[GONE])


def root_of_another(image: Records) -> None:
    image.diffs[MOVED] = [(Diff(snapshotId=1, isSnapshotRoot=True), [])]


def lease_of_the_deleted(image: Records) -> None:
    image.inodes[OLD].file.fileUC.clientName = "writer"
    entry = pb.FilesUnderConstructionSection.FileUnderConstructionEntry(inodeId=OLD)
    image.parts["FILES_UNDERCONSTRUCTION"].append(entry)


KINDS: dict[str, Change] = {
    "/a: inode 16386 has 4 children in snapshot 2, not 9": lambda i: setattr(
        i.diffs[A][0][0], "childrenSize", 9
    ),
    "has 1 children in snapshot 1": lambda i: i.diffs[B][0][1].clear(),
    "twice in snapshot 2": lambda i: i.diffs[A][0][1].clear(),
    "the older entry is ignored": lambda i: i.diffs[A][0][1].append(b"g"),
    "repeats a name": lambda i: i.diffs[A][0][0].deletedINode.append(OLD),
    "but not deleted": lambda i: i.diffs[B][0][0].deletedINode.append(FILE),
    "no path leads to 1 block": lambda i: i.diffs[A][0][0].deletedINode.remove(OLD),
    "reference 1, to inode": lambda i: i.diffs[A][0][0].ClearField("deletedINodeRef"),
    "in two places": lambda i: i.diffs[B][0][0].deletedINodeRef.append(1),
    "has no diff": lambda i: i.diffs[A].pop(),
    "does not precede": lambda i: setattr(i.diffs[FILE][0][0], "snapshotId", 77),
    "not in name order": lambda i: i.entries[A].children.reverse(),
    "snapshottable, but deleted": lambda i: i.parts["SNAPSHOT"][0].snapshottableDir.append(GONE),
    "the counter is raised": lambda i: setattr(i.parts["SNAPSHOT"][0], "snapshotCounter", 1),
    "the last id is raised": lambda i: setattr(i.parts["INODE"][0], "lastInodeId", FILE),
    "has another parent": listed_by_the_deleted,
    "but a former one": former_name_in_the_present,
    "two references": second_destination,
    "is in no directory": lost_cycle,
    "has no snapshot 1": root_of_another,
    "is listed as open": lease_of_the_deleted,
}


@pytest.mark.parametrize("kind", KINDS)
def test_a_contradiction_is_repaired(kind: str) -> None:
    image, repairs = records(), []
    KINDS[kind](image)
    with pytest.raises(CorruptData):
        loaded(image.encoded())
    ns = loaded(image.encoded(), repairs)
    assert kind in "\n".join(repairs)
    assert view_of(ns) == image.view()
    check_goes_on(ns, random.Random(kind))


@pytest.mark.parametrize("kind", KINDS)
def test_the_tools_take_it(kind: str, tmp_path: Path) -> None:
    image = records()
    KINDS[kind](image)
    data = image.encoded()
    check_usage_report(data, image.view())
    assert ImageBrowser(ImageReader(data, "image")).summary("/")["length"] == 110
    (tmp_path / "image").write_bytes(data)
    for name in "XML", "ReverseXML", "Delimited", "FileDistribution", "DetectCorruption", "Parquet":
        source = tmp_path / ("XML" if name == "ReverseXML" else "image")
        assert oiv.main(["-p", name, "-i", str(source), "-o", str(tmp_path / name)]) == 0
    lines = (tmp_path / "Delimited").read_text().splitlines()[1:]
    assert {line.split("\t")[0] for line in lines} == {"/", "/a", "/b", "/a/f", "/a/g", "/b/z"}
    assert view_of(loaded((tmp_path / "ReverseXML").read_bytes(), [])) == image.view()


@pytest.mark.parametrize("count", [1, 99, 1 << 40])
def test_all_inodes_are_read_whatever_their_count_says(count: int) -> None:
    image, repairs = records(), []
    image.parts["INODE"][0].numInodes = count
    assert view_of(loaded(image.encoded(), repairs)) == image.view()
    assert repairs == [f"the image has 8 inodes, not {count}; all are loaded"]


@pytest.mark.parametrize("columns_from", [1, 1000])
def test_blocks_that_hadoop_has_deleted_get_a_possible_length(
    columns_from: int, set_sizes: SetSizes
) -> None:
    set_sizes(columns_from=columns_from)
    image, repairs = records(), []
    for inode_id in OLD, NEW:
        image.inodes[inode_id].file.blocks[0].numBytes = 2**63 - 1
    image.diffs[FILE][0][0].blocks.add(blockId=6, genStamp=1001, numBytes=2**63 - 1)
    ns = loaded(image.encoded(), repairs)
    assert "\n".join(repairs).count("that Hadoop has deleted") == 3
    assert view_of(ns) == image.view()
    check_usage_report(image.encoded(), image.view())
    check_goes_on(ns, random.Random(0))


def test_a_file_ends_with_a_block_that_was_truncated_under_its_snapshot() -> None:
    image, repairs = records(), []
    diff = image.diffs[FILE][0][0]
    diff.fileSize = 105
    diff.blocks.add(blockId=7, genStamp=1001, numBytes=100)
    diff.blocks.add(blockId=6, genStamp=1001, numBytes=5)
    ns = loaded(image.encoded(), repairs)
    assert view_of(ns)[2, b"/f"][2] == ((7, 90),)
    assert "have 90 bytes in snapshot 2, not 105" in repairs[0]
    check_goes_on(ns, random.Random(0))


def test_an_inode_keeps_one_place_in_the_present_tree() -> None:
    image, repairs = records(), []
    image.entries[B].children.append(FILE)
    ns, expected = loaded(image.encoded(), repairs), image.view()
    del expected[CURRENT, b"/b/f"]
    assert view_of(ns) == expected
    assert "it stays only at /a/f" in "\n".join(repairs)
    check_goes_on(ns, random.Random(0))


@pytest.mark.parametrize(
    ("change", "reason"),
    [
        (lambda i: i.entries[A].children.append(99), "no inode 99"),
        (lambda i: i.diffs[A][0][0].deletedINode.append(99), "no inode 99"),
        (lambda i: i.diffs[A][0][0].deletedINodeRef.append(9), "no reference 9"),
        (lambda i: i.diffs[A][0][1].append(b"other"), "which is not a child"),
        (lambda i: i.references.append(i.references[1]), "the same last snapshot"),
        (lambda i: setattr(i.diffs[A][0][0], "snapshotId", 5), "has no snapshot 5"),
        (lambda i: setattr(i.inodes[NEW], "name", b"f"), "/a has two children"),
    ],
)
def test_damage_is_still_refused(change: Change, reason: str) -> None:
    image = records()
    change(image)
    with pytest.raises(CorruptData, match=reason):
        loaded(image.encoded(), [])


def test_a_lost_file_is_damage_if_there_never_was_a_snapshot() -> None:
    made = Tree()
    made.create("/f", Block(BlockId(7), 60, GenStamp(1001)))
    image = Records(saved(made.ns))
    del image.entries[ROOT_INODE_ID]
    with pytest.raises(CorruptData, match="its blocks would be lost"):
        loaded(image.encoded(), [])


def test_diffs_out_of_order_apply_where_a_binary_search_finds_them() -> None:
    assert effective_ids([9, 5, 2]) == [9, 5, 2]
    assert effective_ids([3, 7, 1]) == [7, 7, 1]
    assert effective_ids([9, 4, 6]) == [9, 4, 3]
    assert effective_ids([4, -1]) == [4, -1]
