"""The string table in an image."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import CorruptData
from hdfsd.namenode.image import sections
from hdfsd.namenode.image.packing import KIND_GROUP, KIND_USER, StringNumbers
from hdfsd.namenode.image.sections import ImageReader, delimited
from hdfsd.namenode.image.string_table import read_strings, string_records
from hdfsd.protocol.wire.messages import fsimage as pb


def reader_of(records: list[bytes]) -> ImageReader:
    return ImageReader(b"".join(sections.write([(sections.STRING_TABLE, records)])), "image")


def test_written_and_read() -> None:
    numbers = StringNumbers()
    packed = numbers.permission("ann", "staff", 0o755)
    strings = read_strings(reader_of(list(string_records(numbers))))
    assert strings.permission(packed) == ("ann", "staff", 0o755)


def test_hadoops_reconstructed_images_count_from_0() -> None:
    records = [
        delimited(pb.StringTableSection(numEntry=2)),
        delimited(pb.StringTableSection.Entry(id=0, str="root")),
        delimited(pb.StringTableSection.Entry(id=1, str="")),
    ]
    strings = read_strings(reader_of(records))
    assert strings.get_optional(KIND_USER, 0) == "root"
    assert strings.permission(0) == ("root", "root", 0)
    unnamed = pb.INodeSection.AclFeatureProto(entries=[1 << 6 | KIND_GROUP << 1])
    assert not strings.acl(unnamed)[0].name


def test_an_id_twice() -> None:
    entry = delimited(pb.StringTableSection.Entry(id=1, str="a"))
    with pytest.raises(CorruptData, match="duplicate string id"):
        read_strings(reader_of([delimited(pb.StringTableSection(numEntry=2)), entry, entry]))
