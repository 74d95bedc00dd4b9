"""Core. The section STRING_TABLE: the names to which the packed numbers of inodes refer."""

from __future__ import annotations

from collections.abc import Iterator

from hdfsd.namenode.image import sections
from hdfsd.namenode.image.packing import MASK_BITS, StringNumbers, StringTable
from hdfsd.namenode.image.sections import ImageReader, delimited, has_valid_texts
from hdfsd.protocol.wire.messages import fsimage as pb


def read_strings(reader: ImageReader) -> StringTable:
    records = reader.records(sections.STRING_TABLE)
    head = records.take(pb.StringTableSection)
    try:
        strings = StringTable(head.maskBits)
        for _ in range(head.numEntry):
            entry = records.take(pb.StringTableSection.Entry)
            if not has_valid_texts(entry):
                raise ValueError(f"string {entry.id:#x} is not UTF-8")
            strings.add(entry.id, entry.str)
    except ValueError as error:
        raise records.corrupt(str(error)) from error
    records.finish()
    return strings


def string_records(strings: StringNumbers) -> Iterator[bytes]:
    yield delimited(pb.StringTableSection(numEntry=len(strings), maskBits=MASK_BITS))
    for string_id, text in strings.entries():
        yield delimited(pb.StringTableSection.Entry(id=string_id, str=text))
