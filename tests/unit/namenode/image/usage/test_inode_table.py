"""The table of inodes: any order of ids, ages, and images that contradict themselves."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import CorruptData
from hdfsd.journal.editlog import ops
from tests.support.usage_images import NOW_MS, Planted, table_of
from tests.support.written_images import ROOT, WrittenImage


def written() -> WrittenImage:
    image = WrittenImage()
    image.add_file(19000, "f", 5, 6)
    image.add_directory(18000, "b")
    image.add_directory(17000, "a")
    return image


def test_rows_are_in_the_order_of_ids() -> None:
    table = table_of(written().data({ROOT: [17000], 17000: [18000], 18000: [19000]}))
    assert table.ids.tolist() == [ROOT, 17000, 18000, 19000]
    assert (table.names, table.spaces.tolist()) == ([b"", b"a", b"b"], [0, 0, 0, 33])
    assert table.inode(3).name == b"f"
    assert table.children(2).tolist() == [3]


@pytest.mark.parametrize(
    ("children", "cause"),
    [
        ({ROOT: [17001]}, "there is no inode 17001"),
        ({19000: [17000]}, "no directory has children"),
    ],
)
def test_a_wrong_tree_is_refused(children: dict[int, list[int]], cause: str) -> None:
    with pytest.raises(CorruptData, match=cause):
        table_of(written().data(children))


def test_an_id_that_occurs_twice_is_refused() -> None:
    image = written()
    image.add_file(17000, "again")
    with pytest.raises(CorruptData, match="inode 17000 occurs twice"):
        table_of(image.data({}))


def test_the_later_of_both_times_gives_the_age() -> None:
    planted = Planted()
    for name, days in enumerate((-5, 0.9, 1, 29, 364, 365, 365)):
        planted.write(f"/{name}", days=days)
    assert not table_of(planted.image()).has_reads
    planted.apply(ops.TimesOp("/6", -1, NOW_MS))
    table = table_of(planted.image())
    assert table.ages[1:].tolist() == [0, 0, 1, 2, 4, 5, 0]
    assert table.has_reads
    assert table.newest_change_ms <= NOW_MS
