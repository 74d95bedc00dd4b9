"""Core. The records of an image, independent of the numbering of its string table."""

from __future__ import annotations

from hdfsd.namenode.image import sections
from hdfsd.namenode.image.packing import StringTable
from hdfsd.namenode.image.sections import ImageReader
from hdfsd.protocol.wire.messages import Message
from hdfsd.protocol.wire.messages import fsimage as pb


def records(data: bytes) -> dict[str, list[object]]:
    """Section name → records, with the strings in place of their ids, which are arbitrary."""
    reader = ImageReader(data, "image")
    strings = string_table(reader)
    return {
        name: [resolved(message, strings) for message in reader.messages(name)]
        for name in reader.sections
        if name != sections.STRING_TABLE
    }


def string_table(reader: ImageReader) -> StringTable:
    head, *entries = reader.messages(sections.STRING_TABLE)
    assert isinstance(head, pb.StringTableSection)
    strings = StringTable(head.maskBits)
    for entry in entries:
        assert isinstance(entry, pb.StringTableSection.Entry)
        strings.add(entry.id, entry.str)
    return strings


def resolved(message: Message, strings: StringTable) -> object:
    if not isinstance(message, pb.INodeSection.INode):
        return message
    part = getattr(message, {1: "file", 2: "directory", 3: "symlink"}[message.type])
    features: list[object] = [strings.permission(part.permission)]
    part.permission = 0
    if not isinstance(part, pb.INodeSection.INodeSymlink):
        features += [strings.acl(part.acl), strings.xattrs(part.xAttrs)]
        part.ClearField("acl")
        part.ClearField("xAttrs")
    return message, features
