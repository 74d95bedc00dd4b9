"""Core. Reads the name of an image's history without loading the namespace. Enforces P24."""

from __future__ import annotations

from hdfsd.namenode.history.histories import History
from hdfsd.namenode.image import sections
from hdfsd.namenode.image.sections import ImageReader
from hdfsd.namenode.image.string_table import read_strings
from hdfsd.protocol.wire.messages import fsimage as pb

ROOT_FIELDS = b"\x08\x02\x10\x81\x80\x01"
"""The first two fields of the root's record: the type DIRECTORY and the id 16385."""


def history_in(data: bytes, where: str) -> History:
    """Raises CorruptData or NotBuilt for an image that can't be read."""
    reader = ImageReader(data, where)
    records = reader.records(sections.INODE)
    records.take(pb.INodeSection)
    for start, end in records.spans():  # Hadoop stores inodes in the order of a hash table.
        if records.data[start : start + len(ROOT_FIELDS)] == ROOT_FIELDS:
            feature = records.parse(pb.INodeSection.INode, start, end).directory.xAttrs
            try:
                return History.among(read_strings(reader).xattrs(feature) if feature.xAttrs else ())
            except ValueError as error:
                raise records.corrupt(str(error)) from error
    raise records.corrupt("the root directory is missing")
