"""Core. Converts the sections of an image file to and from bytes: summary, records, compression.

An image consists of a magic number, sections of length-delimited records, and a summary with the
position of each section (Hadoop's FSImageFormatProtobuf). Reading checks every length against the
data; errors name the file, the section and the offset.

A file has `HDFSIMG1`, the sections, a delimited FileSummary, and the size of that summary as an
i32.

- Sections are loaded by name, not by place: NS_INFO and STRING_TABLE come first.
- With compression, each section is a stream of its own, and an empty stream lies between the last
  section and the summary: sections need not touch it.
- Names that end in `_SUB` are parts of a section for parallel loading. A reader may ignore them.

The summary has the name, offset and length of each section.
"""

from __future__ import annotations

import io
import struct
import zlib
from array import array
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass

from hdfsd.base.config.sizes import ORDINARY, Sizes
from hdfsd.base.errors import CorruptData, NotBuilt
from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION, OLDEST_IMAGE_LAYOUT_VERSION, TxId
from hdfsd.protocol.wire.integers import int32, uint32
from hdfsd.protocol.wire.messages import DecodeError, Message, client_namenode
from hdfsd.protocol.wire.messages import fsimage as pb

MAGIC = b"HDFSIMG1"
ONDISK_VERSION = 1
OLDEST_LAYOUT_VERSION = OLDEST_IMAGE_LAYOUT_VERSION
SECTION_BYTES_MAX = 1 << 36
"""Maximum size of a decompressed section: an absurd size must not exhaust the memory."""

NS_INFO = "NS_INFO"
ERASURE_CODING = "ERASURE_CODING"
INODE = "INODE"
INODE_DIR = "INODE_DIR"
FILES_UNDERCONSTRUCTION = "FILES_UNDERCONSTRUCTION"
SNAPSHOT = "SNAPSHOT"
SNAPSHOT_DIFF = "SNAPSHOT_DIFF"
INODE_REFERENCE = "INODE_REFERENCE"
SECRET_MANAGER = "SECRET_MANAGER"
CACHE_MANAGER = "CACHE_MANAGER"
STRING_TABLE = "STRING_TABLE"

WRITTEN_ORDER = (
    NS_INFO,
    ERASURE_CODING,
    INODE,
    INODE_DIR,
    FILES_UNDERCONSTRUCTION,
    SNAPSHOT,
    SNAPSHOT_DIFF,
    INODE_REFERENCE,
    SECRET_MANAGER,
    CACHE_MANAGER,
    STRING_TABLE,
)
SUB_SECTIONS = frozenset({"INODE_SUB", "INODE_DIR_SUB", "INODE_REFERENCE_SUB", "SNAPSHOT_DIFF_SUB"})
"""The sections that only mark ranges of another section, for parallel loading by Hadoop. The other
section contains all of their data."""

NO_CODEC = ""
DEFAULT_CODEC = "org.apache.hadoop.io.compress.DefaultCodec"
ZLIB_WINDOW: Mapping[str, int] = {
    DEFAULT_CODEC: zlib.MAX_WBITS,
    "org.apache.hadoop.io.compress.DeflateCodec": zlib.MAX_WBITS,
    "org.apache.hadoop.io.compress.GzipCodec": zlib.MAX_WBITS | 16,
}
"""The window bits of each of Hadoop's compression classes that are based on zlib."""

_SIZE = struct.Struct(">i")
_TWO_BYTES_MAX = (1 << 14) - 1
"""The largest varint of two bytes."""


@dataclass(frozen=True, slots=True)
class ImageHeader:
    """An image's data about itself; `txid` is that of the last op included."""

    namespace_id: int
    txid: TxId
    layout_version: int = NAMENODE_LAYOUT_VERSION


# -- reading ---------------------------------------------------------------------------------


class Records:
    """The records of one section in order; `pos` is the offset of the last one taken."""

    __slots__ = ("_end", "_next", "data", "pos", "where")

    def __init__(self, data: bytes, start: int, end: int, where: str) -> None:
        self.data = data
        self._next = self.pos = start
        self._end = end
        self.where = where

    def __bool__(self) -> bool:
        """Returns whether records are left."""
        return self._next < self._end

    def take[M: Message](self, kind: type[M]) -> M:
        """Parses the next record. Raises CorruptData when there is no record of this kind."""
        start, end = self._next_span()
        return self.parse(kind, start, end)

    def parse[M: Message](self, kind: type[M], start: int, end: int) -> M:
        """Parses the message in a part of `data`, which belongs to the record taken last."""
        try:
            message = kind.FromString(self.data[start:end])
        except DecodeError as error:
            raise self.corrupt(f"not a {kind.DESCRIPTOR.name}: {error}") from error
        # Protobuf's parser does not check required fields.
        if not message.IsInitialized():
            raise self.corrupt(f"{kind.DESCRIPTOR.name} lacks its required fields")
        return message

    @property
    def next(self) -> int:
        """Returns the position of the next record."""
        return self._next

    def seek(self, pos: int) -> None:
        """Continues with the record at `pos`."""
        self._next = pos

    def spans(self) -> Iterator[tuple[int, int]]:
        """Yields the start and end in `data` of each remaining record's message, for `parse`."""
        while self._next < self._end:
            yield self._next_span()

    def skip(self, count: int) -> tuple[array[int], array[int]]:
        """Passes over `count` records, or fewer if the section ends or a length is damaged.
        Returns where their messages start and end in `data`."""
        starts, ends = array("q"), array("q")
        data, at, last = self.data, self._next, self._end
        first = at
        for _ in range(count):
            if at + 2 > last:
                break
            size = data[at]
            start = at + 1
            if size > 0x7F:
                size += (data[start] << 7) - 0x80
                start += 1
                if size > _TWO_BYTES_MAX:
                    self._next = at
                    try:
                        start, _ = self._next_span()
                    except CorruptData:
                        break  # The caller first parses earlier records, which may be the cause.
                    size = self._next - start
            at = start + size
            if at > last:
                break
            starts.append(start)
            ends.append(at)
        self._next = ends[-1] if ends else first
        return starts, ends

    def _next_span(self) -> tuple[int, int]:
        data, at = self.data, self._next
        self.pos = at
        size = shift = 0
        while True:
            if at >= self._end or shift > 28:
                raise self.corrupt("the section ends within the length of a record")
            byte = data[at]
            at += 1
            size |= (byte & 0x7F) << shift
            if byte < 0x80:
                break
            shift += 7
        end = at + size
        if end > self._end:
            raise self.corrupt(f"a record of {size} bytes, but only {self._end - at} are left")
        self._next = end
        return at, end

    def finish(self) -> None:
        """Raises CorruptData when records are left."""
        if self._next != self._end:
            self.pos = self._next
            raise self.corrupt(f"{self._end - self._next} bytes follow the last record")

    def corrupt(self, cause: str) -> CorruptData:
        """Returns an error about the record taken last."""
        return CorruptData(self.where, self.pos, cause)


class ImageReader:
    """The summary of an image and, by name, the records of its sections."""

    def __init__(
        self,
        data: bytes,
        where: str,
        *,
        oldest_layout: int = OLDEST_LAYOUT_VERSION,
        sizes: Sizes = ORDINARY,
    ) -> None:
        """Reads the summary. Raises CorruptData for bytes that are not an image, and NotBuilt for
        unsupported images."""
        self.data = data
        self.sizes = sizes
        """The sizes of batches for everything that reads this image."""
        self._oldest_layout = oldest_layout
        self.where = where
        summary, self._sections_end = _read_summary(data, where)
        self.codec = summary.codec
        self.layout_version = int32(summary.layoutVersion)
        self._check_versions(summary.ondiskVersion)
        if self.codec and self.codec not in ZLIB_WINDOW:
            raise NotBuilt(f"{where}: images compressed by {self.codec} can't be read")
        self.sections: dict[str, tuple[int, int]] = {}
        """The offset and length of each section in the file, by name. Sub-sections are left out."""
        for section in summary.sections:
            self._add(section)

    def _check_versions(self, ondisk_version: int) -> None:
        if ondisk_version != ONDISK_VERSION:
            raise CorruptData(
                self.where, self._sections_end, f"unknown on-disk version {ondisk_version}"
            )
        if not NAMENODE_LAYOUT_VERSION <= self.layout_version <= self._oldest_layout:
            raise CorruptData(
                self.where,
                self._sections_end,
                f"layout version {self.layout_version} is not between {NAMENODE_LAYOUT_VERSION}"
                f" and {self._oldest_layout}, which can be read",
            )

    def _add(self, section: pb.FileSummary.Section) -> None:
        name, offset, length = section.name, section.offset, section.length
        if offset < len(MAGIC) or offset + length > self._sections_end:
            raise CorruptData(
                self.where,
                self._sections_end,
                f"section {name} lies at {offset}..{offset + length}, outside the image's"
                f" {len(MAGIC)}..{self._sections_end}",
            )
        if name in SUB_SECTIONS:
            return
        if name not in MESSAGES:
            raise NotBuilt(f"{self.where}: unknown section {name!r}")
        if name in self.sections:
            raise CorruptData(self.where, self._sections_end, f"duplicate section {name}")
        self.sections[name] = (offset, length)

    def records(self, name: str) -> Records:
        """Returns the records of a section, which are empty when the image doesn't have the
        section."""
        offset, length = self.sections.get(name, (len(MAGIC), 0))
        if not self.codec or not length:
            return Records(self.data, offset, offset + length, f"{self.where} ({name})")
        whole = io.BytesIO()  # Unlike `join`, it does not need the memory twice.
        for chunk in self.decompressed(name):
            whole.write(chunk)
            if whole.tell() > SECTION_BYTES_MAX:
                raise CorruptData(f"{self.where} ({name})", offset, "the section is too large")
        raw = whole.getvalue()
        return Records(raw, 0, len(raw), f"{self.where} ({name}, decompressed)")

    def place_of(self, name: str) -> Records:
        """Returns an empty `Records` at the start of a section. Its method `corrupt` makes errors
        that name the whole section instead of one record."""
        offset, _ = self.sections.get(name, (len(MAGIC), 0))
        return Records(self.data, offset, offset, f"{self.where} ({name})")

    def decompressed(self, name: str) -> Iterator[bytes]:
        """Yields a compressed section in chunks of limited size. Raises CorruptData.

        A section may consist of several streams: Hadoop 3.5 compresses each sub-section by itself.
        """
        where = f"{self.where} ({name})"
        start, length = self.sections[name]
        at, end = start, start + length
        while at < end:
            inflater, stream_start = zlib.decompressobj(ZLIB_WINDOW[self.codec]), at
            while not inflater.eof:
                given = self.data[at : min(at + self.sizes.compressed_chunk_bytes, end)]
                try:
                    chunk = inflater.decompress(given, self.sizes.image_chunk_bytes)
                except zlib.error as error:
                    cause = f"can't be decompressed: {error}"
                    raise CorruptData(where, stream_start, cause) from error
                if not (given or chunk or inflater.eof):
                    cause = "is cut short"
                    if stream_start > start:
                        cause = "continues after its end with an incomplete stream"
                    raise CorruptData(where, stream_start, f"the compressed section {cause}")
                left = inflater.unused_data if inflater.eof else inflater.unconsumed_tail
                at += len(given) - len(left)
                yield chunk

    def messages(self, name: str) -> Iterator[Message]:
        """Yields every record of a section as a message, and checks the counts in head messages."""
        records = self.records(name)
        if name in self.sections:
            yield from MESSAGES[name](records)
            records.finish()


def _read_summary(data: bytes, where: str) -> tuple[pb.FileSummary, int]:
    """Returns the summary and its offset, before which all sections must end."""
    if data[: len(MAGIC)] != MAGIC:
        raise CorruptData(where, 0, f"not an image: it begins with {data[: len(MAGIC)]!r}")
    if len(data) < len(MAGIC) + _SIZE.size:
        raise CorruptData(where, len(data), "the image is cut short")
    end = len(data) - _SIZE.size
    size: int = _SIZE.unpack_from(data, end)[0]
    start = end - size
    if size <= 0 or start < len(MAGIC):
        raise CorruptData(
            where, end, f"a summary of {size} bytes in an image of {len(data)}: it is cut short"
        )
    records = Records(data, start, end, f"{where} (summary)")
    summary = records.take(pb.FileSummary)
    records.finish()
    return summary, start


def has_valid_texts(message: Message) -> bool:
    """Returns whether all texts in a message are UTF-8. Protobuf returns an invalid text as
    bytes."""
    for field, value in message.ListFields():
        for one in value if field.is_repeated else (value,):
            if field.type == field.TYPE_STRING and isinstance(one, bytes):
                return False
            if field.message_type and not has_valid_texts(one):
                return False
    return True


def _only(kind: type[Message]) -> Callable[[Records], Iterator[Message]]:
    def walk(records: Records) -> Iterator[Message]:
        yield records.take(kind)

    return walk


def _each(kind: type[Message]) -> Callable[[Records], Iterator[Message]]:
    def walk(records: Records) -> Iterator[Message]:
        while records:
            yield records.take(kind)

    return walk


def _headed(
    head: type[Message], *parts: tuple[type[Message], str]
) -> Callable[[Records], Iterator[Message]]:
    """Returns a reader for a section whose head message counts the records that follow, one kind
    after the other."""

    def walk(records: Records) -> Iterator[Message]:
        first = records.take(head)
        yield first
        for kind, counted_by in parts:
            for _ in range(getattr(first, counted_by)):
                yield records.take(kind)

    return walk


def _snapshot_diffs(records: Records) -> Iterator[Message]:
    section = pb.SnapshotDiffSection
    while records:
        entry = records.take(section.DiffEntry)
        yield entry
        for _ in range(entry.numOfDiff):
            if entry.type == section.DiffEntry.FILEDIFF:
                yield records.take(section.FileDiff)
                continue
            diff = records.take(section.DirectoryDiff)
            yield diff
            for _ in range(diff.createdListSize):
                yield records.take(section.CreatedListEntry)


MESSAGES: Mapping[str, Callable[[Records], Iterator[Message]]] = {
    NS_INFO: _only(pb.NameSystemSection),
    ERASURE_CODING: _only(pb.ErasureCodingSection),
    INODE: _headed(pb.INodeSection, (pb.INodeSection.INode, "numInodes")),
    INODE_DIR: _each(pb.INodeDirectorySection.DirEntry),
    FILES_UNDERCONSTRUCTION: _each(pb.FilesUnderConstructionSection.FileUnderConstructionEntry),
    SNAPSHOT: _headed(pb.SnapshotSection, (pb.SnapshotSection.Snapshot, "numSnapshots")),
    SNAPSHOT_DIFF: _snapshot_diffs,
    INODE_REFERENCE: _each(pb.INodeReferenceSection.INodeReference),
    SECRET_MANAGER: _headed(
        pb.SecretManagerSection,
        (pb.SecretManagerSection.DelegationKey, "numKeys"),
        (pb.SecretManagerSection.PersistToken, "numTokens"),
    ),
    CACHE_MANAGER: _headed(
        pb.CacheManagerSection,
        (client_namenode.CachePoolInfoProto, "numPools"),
        (client_namenode.CacheDirectiveInfoProto, "numDirectives"),
    ),
    STRING_TABLE: _headed(pb.StringTableSection, (pb.StringTableSection.Entry, "numEntry")),
}
"""The order of records in each section."""


# -- writing ---------------------------------------------------------------------------------


def delimited(message: Message) -> bytes:
    """Encodes a record: the length as a varint, then the message."""
    raw = message.SerializeToString()
    size = len(raw)
    if size < 0x80:
        return bytes((size,)) + raw
    head = bytearray()
    while size > 0x7F:
        head.append(size & 0x7F | 0x80)
        size >>= 7
    head.append(size)
    return bytes(head) + raw


def write(
    sections: Iterable[tuple[str, Iterable[bytes]]],
    layout_version: int = NAMENODE_LAYOUT_VERSION,
    codec: str = NO_CODEC,
    sizes: Sizes = ORDINARY,
) -> Iterator[bytes]:
    """Yields a whole image, in chunks, from (name, delimited records) in the order of
    WRITTEN_ORDER.

    Sections are generated one after the other, so a later one may depend on what an earlier one has
    counted (which is why the string table comes last).
    """
    summary = pb.FileSummary(ondiskVersion=ONDISK_VERSION, layoutVersion=uint32(layout_version))
    if codec:
        summary.codec = codec
    yield MAGIC
    offset = len(MAGIC)
    for name, records in sections:
        start = offset
        for chunk in _compressed(_chunks(records, sizes.image_chunk_bytes), codec):
            offset += len(chunk)
            yield chunk
        summary.sections.add(name=name, length=offset - start, offset=start)
    if codec:
        # Hadoop closes its compressed stream once more after the last section.
        yield b"".join(_compressed((), codec))
    trailer = delimited(summary)
    yield trailer + _SIZE.pack(len(trailer))


def _chunks(records: Iterable[bytes], chunk_bytes: int) -> Iterator[bytes]:
    waiting: list[bytes] = []
    size = 0
    for record in records:
        waiting.append(record)
        size += len(record)
        if size >= chunk_bytes:
            yield b"".join(waiting)
            waiting, size = [], 0
    yield b"".join(waiting)


def _compressed(chunks: Iterable[bytes], codec: str) -> Iterator[bytes]:
    if not codec:
        yield from chunks
        return
    deflater = zlib.compressobj(wbits=ZLIB_WINDOW[codec])
    for chunk in chunks:
        yield deflater.compress(chunk)
    yield deflater.flush()
