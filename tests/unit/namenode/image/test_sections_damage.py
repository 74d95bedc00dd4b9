"""Damage that the campaign `images` has found gives the same precise error with all sizes."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

import pytest

from hdfsd.base.config.sizes import OFF, ORDINARY, Sizes
from hdfsd.base.errors import CorruptData
from hdfsd.journal.editlog import ops
from hdfsd.namenode.image import sections
from hdfsd.namenode.image.sections import ImageReader
from hdfsd.namenode.image.usage.report import report
from hdfsd.namenode.image.viewer.browser import ImageBrowser
from hdfsd.namenode.image.viewer.inode_paths import InodePaths
from tests.campaigns.images.loads import loaded, saved
from tests.campaigns.images.usage_reports import usage_in
from tests.campaigns.images.viewers import delimited_text, parquet_rows
from tests.support.contradictions import Records
from tests.support.usage_images import Planted
from tests.support.written_images import ROOT, WrittenImage

SHORT = replace(
    ORDINARY, columns_from=1, batch_rows=1, decoded_inodes=1, viewer_inodes=1, usage_children=1
)
WAYS = [ORDINARY, SHORT, replace(ORDINARY, columns_from=1, decoded_file_blocks=1)]
each_way = pytest.mark.parametrize("sizes", WAYS, ids=["ordinary", "short", "columns"])
FILES = [17001, 17002, 17003]


def three_files() -> WrittenImage:
    image = WrittenImage()
    for inode_id, name in zip(FILES, "abc", strict=True):
        image.add_file(inode_id, name, 5).file.blocks[0].blockId = inode_id
    return image


def offset_of(data: bytes, section: str, number: int) -> int:
    records = ImageReader(data, "image").records(section)
    return [records.pos for _ in records.spans()][number]


def error_of(work: Callable[..., object], *arguments: object) -> CorruptData:
    with pytest.raises(CorruptData) as caught:
        work(*arguments)
    return caught.value


@each_way
@pytest.mark.parametrize("tool", [usage_in, delimited_text, parquet_rows])
def test_a_tool_names_the_inode_with_an_unknown_owner(tool: Callable, sizes: Sizes) -> None:
    image = three_files()
    image.inodes[2].file.permission |= 1 << 60
    data = image.data({ROOT: FILES})
    error = error_of(tool, ImageReader(data, "image", sizes=sizes))
    assert error.offset == offset_of(data, sections.INODE, 3)


@each_way
def test_usage_names_the_entry_with_a_missing_child(sizes: Sizes) -> None:
    image = three_files()
    image.add_directory(17004, "d")
    data = image.data({ROOT: [17004, 19000], 17004: FILES})
    error = error_of(usage_in, ImageReader(data, "image", sizes=sizes))
    assert error.offset == offset_of(data, sections.INODE_DIR, 0)


@each_way
def test_the_first_damaged_diff_is_reported(sizes: Sizes) -> None:
    tree = Planted()
    for name in "ab":
        tree.write(f"/{name}", 5)
    tree.snapshot("/", "s")
    tree.apply(*(ops.SetPermissionsOp(f"/{name}", 0) for name in "ab"))
    data = bytearray(tree.image())
    first, later = (offset_of(bytes(data), sections.SNAPSHOT_DIFF, number) for number in (-3, -2))
    data[first + 1] = data[later + 1] = 0x07
    assert error_of(loaded, bytes(data), sizes).offset == first


@each_way
def test_a_missing_root_is_an_error_of_the_whole_section(sizes: Sizes) -> None:
    image = three_files()
    del image.inodes[0]
    data = image.data({})
    assert error_of(loaded, data, sizes).offset == offset_of(data, sections.INODE, 0)


def test_a_damaged_length_ends_a_batch() -> None:
    records = sections.Records(b"\x01a\xff\xff\x7f", 0, 5, "image")
    assert [list(column) for column in records.skip(2)] == [[1], [2]]
    assert records.next == 2


@pytest.mark.parametrize("columns_from", [1, OFF])
def test_an_absurd_number_of_inodes_costs_no_time(columns_from: int) -> None:
    records, repairs = Records(three_files().data({ROOT: FILES})), []
    records.parts[sections.INODE][0].numInodes = 1 << 60
    sizes = replace(ORDINARY, batch_rows=1 << 60, columns_from=columns_from)
    assert loaded(records.encoded(), sizes, repairs.append).inode_count == 4
    assert repairs == [f"the image has 4 inodes, not {1 << 60}; all are loaded"]


@each_way
def test_a_replication_beyond_the_block_map_is_refused(sizes: Sizes) -> None:
    image = three_files()
    image.inodes[1].file.replication = 1 << 15
    assert "replication is 32768" in error_of(loaded, image.data({ROOT: FILES}), sizes).cause


@pytest.mark.parametrize("text", [b"owner", b"writer", b"pool"])
def test_a_text_that_could_not_be_saved_again_is_refused(text: bytes) -> None:
    tree = Planted()
    tree.write("/f", 5, owner="owner", is_open=True)
    tree.apply(ops.ReassignLeaseOp("c", "/f", "writer"))
    tree.apply(ops.AddCachePoolOp(ops.CachePool("pool", "u", "g", 0o755, 1, 1, 1)))
    data = tree.image().replace(text, b"\xff" + text[1:])
    assert "is not UTF-8" in error_of(loaded, data, ORDINARY).cause


def test_an_open_file_whose_name_is_not_utf8_can_be_saved() -> None:
    tree = Planted()
    tree.write("/name", 5, is_open=True)
    image = saved(loaded(tree.image().replace(b"name", b"\xffame"), ORDINARY), ORDINARY)
    (entry,) = ImageReader(image, "image").messages(sections.FILES_UNDERCONSTRUCTION)
    assert entry.fullPath == f"/.reserved/.inodes/{entry.inodeId}"


def test_an_id_beyond_64_bits_is_refused() -> None:
    image = three_files()
    image.add_directory((1 << 64) - 1, "d")
    data = image.data({}).replace(b"\x10" + b"\xff" * 9 + b"\x01", b"\x10" + b"\xff" * 10)
    assert error_of(InodePaths, ImageReader(data, "image")).cause.startswith("not a INode")


def test_the_browser_counts_a_directory_inside_itself_once() -> None:
    image = three_files()
    image.add_directory(17004, "d")
    summary = ImageBrowser(image.reader({ROOT: [17004], 17004: [17004, *FILES]})).summary("/")
    assert (summary["directoryCount"], summary["fileCount"]) == (2, 3)


def test_the_browser_refuses_an_unknown_owner() -> None:
    image = three_files()
    image.inodes[1].file.permission |= 1 << 60
    browser = ImageBrowser(image.reader({ROOT: FILES}))
    for ask in browser.status, browser.acl:
        assert "invalid value" in error_of(ask, "/a").cause


@each_way
def test_sums_do_not_wrap_around_in_a_batch(sizes: Sizes) -> None:
    image = WrittenImage()
    image.add_file(17001, "long", *[1 << 62] * 4)
    image.add_file(17002, "wide", *[1 << 39] * 2).file.replication = 1 << 30
    reader = ImageReader(image.data({ROOT: FILES[:2]}), "image", sizes=sizes)
    assert f"\t4\t{1 << 64}\t" in delimited_text(reader)
    assert parquet_rows(reader)[2]["disk_bytes"] == (1 << 63) - 1


@each_way
def test_equal_rows_of_a_report_are_sorted_by_name(sizes: Sizes) -> None:
    tree = Planted()
    for name in "ba":
        tree.write(f"/{name}/f", 5, owner=name)
        tree.apply(ops.SetQuotaOp(f"/{name}", 2, -1))
    usage = usage_in(ImageReader(tree.image(), "image", sizes=sizes))
    found = report(usage, usage.tree.root, 9)
    assert [row["owner"] for row in found["owners"]] == ["a", "b"]
    assert [row["path"] for row in found["quotas"]] == ["/a", "/b"]
