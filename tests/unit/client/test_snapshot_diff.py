"""Diff reports assembled from a server's pages, as Hadoop's client does it."""

from __future__ import annotations

from hdfsd.client.snapshot_diff import (
    Difference,
    Pages,
    difference_of,
    is_last,
    report,
    text,
)
from hdfsd.protocol.wire.messages import hdfs

Entry = hdfs.SnapshotDiffReportListingEntryProto


def entry(
    path: str, directory: int, file: int = 0, *, target: str | None = None, reference: bool = True
) -> hdfs.SnapshotDiffReportListingEntryProto:
    made = Entry(fullpath=path.encode(), dirId=directory, fileId=file, isReference=reference)
    if target is not None:
        made.targetPath = target.encode()
    return made


def pages(*, forward: bool = True) -> Pages:
    """Two pages: f was renamed to g in the root, x/b was created, x/c and old were deleted."""
    made = Pages()
    made.add(
        hdfs.SnapshotDiffReportListingProto(
            modifiedEntries=[entry("x", 2), entry("f", 9, reference=False)],
            createdEntries=[entry("g", 1, 9), entry("x/b", 2, 11, reference=False)],
            deletedEntries=[entry("f", 1, 9, target="g")],
            isFromEarlier=forward,
        )
    )
    made.add(
        hdfs.SnapshotDiffReportListingProto(
            modifiedEntries=[entry("", 1)],
            createdEntries=[],
            deletedEntries=[entry("x/c", 2, 12, reference=False), entry("old", 1, 13)],
            isFromEarlier=forward,
        )
    )
    return made


def test_each_changed_directory_is_followed_by_created_and_deleted_entries() -> None:
    assert report(pages()) == [
        Difference("M", b""),
        Difference("R", b"f", b"g"),
        Difference("-", b"old"),
        Difference("M", b"f"),
        Difference("M", b"x"),
        Difference("+", b"x/b"),
        Difference("-", b"x/c"),
    ]


def test_a_backward_difference_swaps_created_and_deleted() -> None:
    assert report(pages(forward=False)) == [
        Difference("M", b""),
        Difference("R", b"g", b"f"),
        Difference("+", b"old"),
        Difference("M", b"f"),
        Difference("M", b"x"),
        Difference("-", b"x/b"),
        Difference("+", b"x/c"),
    ]


def test_entries_are_sorted_as_java_sorts_bytes() -> None:
    made = Pages()
    names = ["b", "a/z", "a", "é", "", "a-b"]
    made.modified = [entry(name, number) for number, name in enumerate(names, 1)]
    assert [difference.path.decode() for difference in report(made)] == [
        "",
        "é",
        "a",
        "a/z",
        "a-b",
        "b",
    ]


def test_a_file_that_only_changed_lists_nothing_below_it() -> None:
    made = Pages()
    made.modified = [entry("f", 5, reference=False)]
    made.created = [entry("other", 5, 6)]
    assert report(made) == [Difference("M", b"f")]


def test_the_last_page_has_the_cursor_of_the_start() -> None:
    cursor = hdfs.SnapshotDiffReportCursorProto
    assert is_last(cursor(startPath=b"", index=-1))
    assert not is_last(cursor(startPath=b"x", index=-1))
    assert not is_last(cursor(startPath=b"", index=3))


def test_the_report_as_text() -> None:
    lines = [
        difference_of(hdfs.SnapshotDiffReportEntryProto(fullpath=b"", modificationLabel="M")),
        difference_of(
            hdfs.SnapshotDiffReportEntryProto(
                fullpath=b"a", modificationLabel="R", targetPath=b"d/b"
            )
        ),
        Difference("+", b"c\xff"),
    ]
    assert text("/d", "s1", "", lines) == (
        "Difference between snapshot s1 and current directory under directory /d:\n"
        "M\t.\nR\t./a -> ./d/b\n+\t./c�\n"
    )
    assert text("/d", "", "s2", []) == (
        "Difference between current directory and snapshot s2 under directory /d:\n"
    )
