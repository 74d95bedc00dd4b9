"""Pages of missing blocks, and their cookies."""

from __future__ import annotations

import pytest

from hdfsd.namenode.fsck.corrupt_files import Page, first_corrupt_blocks, list_corrupt_blocks
from tests.support.fakes.checked_files import CheckedFiles
from tests.support.sizes import SetSizes


def page(files: CheckedFiles, path: str = "/", cookie: str | None = None) -> Page:
    """Runs all steps."""
    work = list_corrupt_blocks(files.rig.state.namespace, files.blocks, path, cookie)
    while True:
        try:
            next(work)
        except StopIteration as done:
            found: Page = done.value
            return found


@pytest.fixture
def files(set_sizes: SetSizes) -> CheckedFiles:
    set_sizes(checked_blocks_step=1)
    made = CheckedFiles("a", dfs__namenode__max_corrupt_file_blocks_returned="2")
    for path in ("/d/1", "/d/2", "/dd", "/d/3"):
        (block,) = made.add(path, 10, on=("a",))
        made.lose(block, "a")
    return made


def test_a_cookie_continues_the_list(files: CheckedFiles) -> None:
    first = page(files)
    assert [(block.path, block.replication) for block in first.blocks] == [("/d/1", 2), ("/d/2", 2)]
    assert first.cookie == "2"
    second = page(files, cookie="2")
    assert [block.path for block in second.blocks] == ["/dd", "/d/3"]
    assert page(files, cookie="4") == Page([], "4")
    assert page(files, cookie="not a number") == first
    assert first_corrupt_blocks(files.rig.state.namespace, files.blocks) == first.blocks


def test_only_files_below_the_path(files: CheckedFiles) -> None:
    assert [block.path for block in page(files, "/d", "1").blocks] == ["/d/2", "/d/3"]
    assert [block.path for block in page(files, "/dd").blocks] == ["/dd"]


def test_without_missing_blocks_the_cookie_stays() -> None:
    files = CheckedFiles("a")
    assert page(files) == Page([], "0")
    assert page(files, cookie="7") == Page([], "7")


def test_deleted_files_are_left_out(files: CheckedFiles) -> None:
    files.delete("/d")
    assert [block.path for block in page(files).blocks] == ["/dd"]
