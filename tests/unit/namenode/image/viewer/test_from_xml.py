"""An image from XML: everything returns, and what is wrong is named with its line."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import CorruptData
from hdfsd.namenode.image.sections import ImageReader
from hdfsd.namenode.image.viewer.from_xml import image
from hdfsd.namenode.image.viewer.to_xml import document
from tests.support.image_records import records
from tests.support.written_images import ROOT, WrittenImage


@pytest.fixture
def written() -> ImageReader:
    made = WrittenImage()
    made.add_file(2, "a\rb & <c>", 5, 6)
    # Hadoop writes every field of these.
    for inode in made.inodes:
        part = inode.file if inode.type == inode.FILE else inode.directory
        part.modificationTime = 1
    made.inodes[1].file.accessTime = made.inodes[1].file.preferredBlockSize = 0
    return made.reader({ROOT: [2]}, references=[2])


def text_of(reader: ImageReader) -> str:
    return "".join(document(reader))


def test_the_same_inodes(written: ImageReader) -> None:
    made = b"".join(image([text_of(written).encode()], "image.xml"))
    again = ImageReader(made, "again")
    assert text_of(again) == text_of(written)
    assert records(made)["INODE"] == records(written.data)["INODE"]


CHANGES = [
    ("<layoutVersion>-67", "<layoutVersion>-63", "<layoutVersion> is -63; only -67"),
    ("<version>", "<x></x><version>", "<version> must come first, not <x>"),
    ("<numInodes>2", "<numInodes>3", "<INodeSection>: 2 elements <inode>, but 3 announced"),
    ("<numInodes>2</numInodes>", "", "<INodeSection>: no entry found for numInodes"),
    ("<type>FILE", "<type>ROBOT", "<INodeSection>: <type>: "),
    ("<type>FILE</type>", "", "<INodeSection>: no entry found for type"),
    ("<namespaceId>7", "<namespaceId>seven", "<NameSection>: <namespaceId>: 'seven' is not"),
    ("<parent>", "<sibling>1</sibling><parent>", "unknown element <sibling>"),
    ("<INodeDirectorySection>", "<INodeDirectorySection><x/>", "<x> is unknown or in the wrong"),
    ("INodeDirectorySection", "INodeSection", "unknown or duplicate section <INodeSection>"),
    ("NameSection", "OtherSection", "unknown or duplicate section <OtherSection>"),
    ("<name>a", "<name>\\d800;", "surrogates not allowed"),
]


@pytest.mark.parametrize(("old", "new", "cause"), CHANGES)
def test_what_is_refused(written: ImageReader, old: str, new: str, cause: str) -> None:
    text = text_of(written)
    assert old in text
    with pytest.raises(CorruptData) as caught:
        list(image([text.replace(old, new).encode()], "image.xml"))
    assert str(caught.value).startswith("image.xml: line ")
    assert cause in str(caught.value)


def test_a_section_that_is_needed(written: ImageReader) -> None:
    text = text_of(written)
    start, end = text.index("<INodeDir"), text.index("</fsimage>")
    with pytest.raises(CorruptData, match="the document has no <INodeDirectorySection>"):
        list(image([(text[:start] + text[end:]).encode()], "image.xml"))
