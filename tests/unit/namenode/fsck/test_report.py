"""The whole report: its form is Hadoop's, and the last line gives the client its exit code."""

from __future__ import annotations

import re

import pytest

from hdfsd.base.errors import AccessControl
from hdfsd.namenode.fsck import report
from hdfsd.namenode.namespace.checks.permission import Principal
from tests.support.fakes.checked_files import STARTED, SUPERUSER, CheckedFiles
from tests.support.sizes import SetSizes

SUMMARY = """
Status: HEALTHY
 Number of data-nodes:\t2
 Number of racks:\t\t1
 Total dirs:\t\t\t2
 Total symlinks:\t\t0

Replicated Blocks:
 Total size:\t130 B
 Total files:\t2
 Total blocks (validated):\t2 (avg. block size 65 B)
 Minimally replicated blocks:\t2 (100.0 %)
 Over-replicated blocks:\t0 (0.0 %)
 Under-replicated blocks:\t0 (0.0 %)
 Mis-replicated blocks:\t\t0 (0.0 %)
 Default replication factor:\t3
 Average block replication:\t2.0
 Missing blocks:\t\t0
 Corrupt blocks:\t\t0
 Missing replicas:\t\t0 (0.0 %)
 Blocks queued for replication:\t0

Erasure Coded Block Groups:
 Total size:\t0 B
 Total files:\t0
 Total block groups (validated):\t0
 Minimally erasure-coded block groups:\t0
 Over-erasure-coded block groups:\t0
 Under-erasure-coded block groups:\t0
 Unsatisfactory placement block groups:\t0
 Average block group size:\t0.0
 Missing block groups:\t\t0
 Corrupt block groups:\t\t0
 Missing internal blocks:\t0
 Blocks queued for replication:\t0
"""
END = re.compile(r"FSCK ended at \w{3} \w{3} \d\d .* 2023 in 5 milliseconds\n")
EVE = Principal("eve")


@pytest.fixture
def files() -> CheckedFiles:
    made = CheckedFiles("a", "b")
    made.add("/d/one", 100, 30)
    made.add("/d/empty")
    return made


def test_a_healthy_tree(files: CheckedFiles) -> None:
    text = files.fsck()
    head, last = END.split(text)
    assert head == "\n" + SUMMARY
    assert last == "\n\nThe filesystem under path '/' is HEALTHY"


def test_every_file_with_its_blocks(files: CheckedFiles) -> None:
    lines = files.fsck(path="/d", files=True, blocks=True).splitlines()
    assert lines[:8] == [
        "",
        "/d <dir>",
        "/d/empty 0 bytes, replicated: replication=2, 0 block(s):  OK",
        "",
        "/d/one 130 bytes, replicated: replication=2, 2 block(s):  OK",
        "0. BP-1-127.0.0.1-1:blk_1073741825_1001 len=100 Live_repl=2",
        "1. BP-1-127.0.0.1-1:blk_1073741826_1002 len=30 Live_repl=2",
        "",
    ]


def test_a_path_without_anything(files: CheckedFiles) -> None:
    assert files.fsck(path="/none") == "\n\nPath '/none' does not exist"


def test_the_first_line(files: CheckedFiles) -> None:
    first = files.report(path="/d").first_line("root (auth:SIMPLE)", "10.0.0.9", STARTED)
    start = "FSCK started by root (auth:SIMPLE) from /10.0.0.9 for path /d at "
    assert re.fullmatch(re.escape(start) + r"\w{3} \w{3} \d\d [\d:]{8} \S+ 2023\n", first)
    first = files.report(block_ids=("blk_1",), show_progress=True).first_line("x", "::1", STARTED)
    assert first.startswith("The fsck switch -showprogress is deprecated")
    assert "\nFSCK started by x from /::1 at " in first


def test_lost_blocks_make_it_corrupt(files: CheckedFiles) -> None:
    (block,) = files.add("/d/lost", 50, on=("a",))
    files.lose(block, "a")
    text = files.fsck()
    assert "\n/d/lost: MISSING 1 blocks of total size 50 B." in text
    assert "\nStatus: CORRUPT\n" in text
    assert "  CORRUPT FILES:\t1\n  MISSING BLOCKS:\t1\n  MISSING SIZE:\t\t50 B\n" in text
    assert text.endswith("The filesystem under path '/' is CORRUPT")


def test_damaged_files_are_handed_out_for_repair(files: CheckedFiles) -> None:
    (block,) = files.add("/d/lost", 50, on=("a",))
    files.lose(block, "a")
    check = files.report(delete=True)
    assert [path for path in check.body(SUPERUSER, "") if path] == ["/d/lost"]
    text = check.end(STARTED, 5, repairs_failed=True)
    assert len(END.findall(text)) == 2
    assert text.endswith("fsck encountered internal errors!\n\n\nFsck on path '/' FAILED")


def test_a_directory_that_the_caller_may_not_read(files: CheckedFiles) -> None:
    files.mkdirs("/d/secret", 0o700)
    with pytest.raises(AccessControl, match=r"user=eve, access=READ_EXECUTE, inode=./d/secret"):
        files.fsck(EVE)
    text = files.report(path="/d").failure(STARTED, 5, "Permission denied")
    assert END.sub("", text) == "Permission denied\n\n\nFsck on path '/d' FAILED"


@pytest.mark.parametrize("options", [{"block_ids": ("blk_1",)}, {"corrupt_file_blocks": True}])
def test_what_only_administrators_may_ask(files: CheckedFiles, options: dict[str, object]) -> None:
    with pytest.raises(AccessControl, match=r"Access denied for user eve. Superuser privilege"):
        files.fsck(EVE, **options)


def test_pages_of_corrupt_blocks(files: CheckedFiles) -> None:
    assert files.fsck(corrupt_file_blocks=True) == (
        "Cookie:\t0\n\n\nThe filesystem under path '/' has no CORRUPT files\n\n"
    )
    (block,) = files.add("/d/lost", 50, on=("a",))
    files.snapshot("/d", "s1")
    files.lose(block, "a")
    lines = files.fsck(corrupt_file_blocks=True, include_snapshots=True).splitlines()
    assert lines == [
        "Cookie:\t1",
        f"{block.name}\t2\t/d/lost",
        f"{block.name}\t/d/.snapshot/s1/lost",
        "",
        "",
        "The filesystem under path '/' has 2 CORRUPT files",
        "",
    ]
    text = files.fsck(corrupt_file_blocks=True, start_block_after="1")
    assert "has no more CORRUPT files" in text


def test_progress_and_pauses(set_sizes: SetSizes) -> None:
    set_sizes(fsck_step=3 * report.FILE_WORK)
    files = CheckedFiles("a", "b")
    for number in range(210):
        files.add(f"/d/f{number:03}")
    check = files.report()
    steps = list(check.body(SUPERUSER, ""))
    assert len(steps) == 1 + (210 + 2 * 2) // 3
    assert check.take_text().startswith("\n..\nStatus")
