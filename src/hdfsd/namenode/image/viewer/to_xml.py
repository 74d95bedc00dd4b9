"""Core. Writes an image as XML, byte for byte like `oiv -p XML` of Hadoop 3.4.1."""

from __future__ import annotations

from collections.abc import Iterator

from hdfsd.namenode.image import sections
from hdfsd.namenode.image.packing import StringTable
from hdfsd.namenode.image.sections import MESSAGES, ONDISK_VERSION, ImageReader, Records
from hdfsd.namenode.image.string_table import read_strings
from hdfsd.namenode.image.viewer import xml_diffs
from hdfsd.namenode.image.viewer.xml_sections import SECTIONS, Section

OIV_REVISION = "4d7825309348956336b8f06a08322b78422849b1"
"""The revision of Hadoop 3.4.1, whose viewer writes the same XML."""


def document(reader: ImageReader) -> Iterator[str]:
    """Yields the document in pieces, one for each record. Raises CorruptData."""
    yield (
        '<?xml version="1.0"?>\n<fsimage><version>'
        f"<layoutVersion>{reader.layout_version}</layoutVersion>"
        f"<onDiskVersion>{ONDISK_VERSION}</onDiskVersion>"
        f"<oivRevision>{OIV_REVISION}</oivRevision></version>\n"
    )
    strings = read_strings(reader)
    for tag, section in SECTIONS.items():
        if section.name not in reader.sections:
            continue
        records = reader.records(section.name)
        if section.name == sections.SNAPSHOT_DIFF:
            content = xml_diffs.entries(records, strings)
        else:
            content = _content(section, records, strings)
        try:
            # Hadoop leaves out the section of erasure-coding policies when there are none.
            first = next(content, "")
            if not first and section.name == sections.ERASURE_CODING:
                continue
            yield f"<{tag}>{section.begin}{first}"
            yield from content
        except (KeyError, ValueError, IndexError) as error:
            raise records.corrupt(f"invalid value ({type(error).__name__}: {error})") from error
        yield f"</{tag}>{section.end}"
    yield "</fsimage>\n"


def _content(section: Section, records: Records, strings: StringTable) -> Iterator[str]:
    shapes = {record.kind: record for record in section.records}
    for message in MESSAGES[section.name](records):
        if type(message) is section.head:
            yield section.head_fields.text(message, strings)
            continue
        shape = shapes[type(message)]
        yield f"<{shape.tag}>{shape.fields.text(message, strings)}</{shape.tag}>{shape.end}"
    records.finish()
