"""The command line of `hdfsd fsck`, its URL and its exit codes."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import UsageError
from hdfsd.tools.console.fsck_options import (
    CorruptBlocksPage,
    corrupt_blocks_page,
    encoded,
    exit_code,
    parse,
)


@pytest.mark.parametrize(
    ("line", "path", "query"),
    [
        ("", "/", "ugi=ann&path=%2Fp"),
        ("/a -files -blocks", "/a", "ugi=ann&files=1&blocks=1&path=%2Fp"),
        ("-replicaDetails /a", "/a", "ugi=ann&replicadetails=1&path=%2Fp"),
        (
            "-blockId blk_1 blk_2 -maintenance",
            "/",
            "ugi=ann&blockId=blk_1+blk_2+&maintenance=1&path=%2Fp",
        ),
        ("-blockId", "/", "ugi=ann&blockId=&path=%2Fp"),
    ],
)
def test_the_url_of_a_command_line(line: str, path: str, query: str) -> None:
    request = parse(line.split())
    assert (request.path, request.query("ann", "/p")) == (path, query)


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("/a /b", "fsck: can only operate on one path at a time '/b'"),
        ("-no", "fsck: Illegal option '-no'"),
    ],
)
def test_wrong_use(line: str, message: str) -> None:
    with pytest.raises(UsageError) as caught:
        parse(line.split())
    assert str(caught.value) == message


def test_names_are_encoded_as_by_java() -> None:
    assert encoded("/a b*~ü&+") == "%2Fa+b*%7E%C3%BC%26%2B"


@pytest.mark.parametrize(
    ("line", "code"),
    [
        ("The filesystem under path '/' is HEALTHY", 0),
        ("The filesystem under path '/' is CORRUPT", 1),
        ("Path '/x' does not exist", 0),
        ("Fsck on path '/' FAILED", 255),
        ("Incorrect blockId format: 7", 0),
        ("Block replica on datanode/rack: a/r is DECOMMISSIONED", 2),
        ("Block replica on datanode/rack: a/r is DECOMMISSIONING", 3),
        ("Block replica on datanode/rack: a/r is IN MAINTENANCE", 4),
        ("Block replica on datanode/rack: a/r is ENTERING MAINTENANCE", 5),
        ("Block replica on datanode/rack: a/r is STALE", 6),
        ("Block replica on datanode/rack: a/r is EXCESS", 0),
        ("Block replica on datanode/rack: a/r is CORRUPT\t ReasonCode: X", 255),
    ],
)
def test_the_last_line_gives_the_exit_code(line: str, code: int) -> None:
    assert exit_code(line) == code


def test_pages_of_corrupt_blocks() -> None:
    start = "FSCK started by ann"
    end = ["", "", "The filesystem under path '/' has 1 CORRUPT files", ""]
    page = [start, "Cookie:\t7", "blk_1\t3\t/a", *end]
    assert corrupt_blocks_page(page) == CorruptBlocksPage(["blk_1\t3\t/a"], 7, "")
    last = [start, "Cookie:\t7", "", "", "The filesystem under path '/' has no more CORRUPT files"]
    assert corrupt_blocks_page(last) == CorruptBlocksPage([], None, "")
    gone = [start, "", "", "Path '/x' does not exist"]
    assert corrupt_blocks_page(gone) == CorruptBlocksPage([], None, "")
    failed = [start, "FSCK ended at", "Access denied for user x", "", "Fsck on path '/' FAILED"]
    assert corrupt_blocks_page(failed).error == "Access denied for user x"
