"""Diffs of snapshots: entries, diffs and created names are nested in the XML, not in the image."""

from __future__ import annotations

import pytest

from hdfsd.journal.editlog.xml_records import BadXml
from hdfsd.namenode.image import sections
from hdfsd.namenode.image.packing import StringNumbers, StringTable
from hdfsd.namenode.image.sections import ImageReader, delimited
from hdfsd.namenode.image.viewer import xml_diffs
from hdfsd.namenode.image.viewer.xml_document import ImageDocument
from hdfsd.protocol.wire.messages import fsimage as pb

Section = pb.SnapshotDiffSection
RECORDS = [
    Section.DiffEntry(type=Section.DiffEntry.DIRECTORYDIFF, inodeId=1, numOfDiff=2),
    Section.DirectoryDiff(
        snapshotId=1, childrenSize=3, isSnapshotRoot=True, name=b"", createdListSize=2
    ),
    Section.CreatedListEntry(name=b"a"),
    Section.CreatedListEntry(name=b"b"),
    Section.DirectoryDiff(
        snapshotId=0, childrenSize=0, isSnapshotRoot=False, name=b"d", createdListSize=0
    ),
    Section.DiffEntry(type=Section.DiffEntry.FILEDIFF, inodeId=2, numOfDiff=1),
    Section.FileDiff(snapshotId=1, fileSize=5, name=b""),
]


def shown() -> str:
    records = map(delimited, RECORDS)
    data = b"".join(sections.write([(sections.SNAPSHOT_DIFF, records)]))
    reader = ImageReader(data, "image")
    return "".join(xml_diffs.entries(reader.records(sections.SNAPSHOT_DIFF), StringTable(3)))


def read(text: str) -> list[bytes]:
    document = f"<fsimage><S>{text}</S></fsimage>".encode()
    found = []
    for item in ImageDocument("image.xml").items([document]):
        if item.element is not None:
            found += xml_diffs.entry_records(item.tag, item.element, StringNumbers())
    return found


def test_both_directions() -> None:
    text = shown()
    assert text.startswith(
        "<dirDiffEntry><inodeId>1</inodeId><count>2</count><dirDiff><snapshotId>1</snapshotId>"
        "<childrenSize>3</childrenSize><isSnapshotRoot/><name></name>"
        "<createdListSize>2</createdListSize><created><name>a</name></created>\n"
    )
    assert "<snapshotCopy><replication>0</replication>" in text
    assert read(text) == [delimited(record) for record in RECORDS]


@pytest.mark.parametrize(
    ("old", "new", "cause"),
    [
        ("<count>2", "<count>3", "<count> is 3, but there are 2 elements <dirDiff>"),
        ("<createdListSize>2", "<createdListSize>1", "there are 2 elements <created>"),
        ("dirDiffEntry>", "entry>", "unknown element <entry>"),
    ],
)
def test_what_does_not_fit(old: str, new: str, cause: str) -> None:
    with pytest.raises(BadXml, match=cause):
        read(shown().replace(old, new))
