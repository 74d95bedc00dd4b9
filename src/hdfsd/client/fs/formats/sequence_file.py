"""Core. Reads Hadoop's sequence files: a header, then records of a key and a value.

Either each value or each block of records may be compressed. Source: io.SequenceFile.Reader.
"""

from __future__ import annotations

import itertools
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass

from hdfsd.client.fs.formats.byte_source import PIECE_BYTES, BadFormat, ByteSource
from hdfsd.client.fs.formats.compressed_data import Decompress, codec_of_class
from hdfsd.client.fs.formats.writables import long_text, take_length, text_of

MAGIC = b"SEQ"
VERSION_MIN, VERSION = 4, 6
"""The versions that can be read. Older files have names in another encoding; Hadoop has written
version 6 since 2006."""
VERSION_WITH_CODEC, VERSION_WITH_METADATA = 5, 6
SYNC_BYTES = 16
SYNC_ESCAPE = (1 << 32) - 1
"""The value in place of a record's length that announces a sync marker."""
RECORD_BYTES_MAX = 1 << 31
NAME_BYTES_MAX = 1000
Field = Iterator[bytes]
"""The pieces of a key or a value. They must be read before those of the next field."""


@dataclass(frozen=True, slots=True)
class Header:
    key_class: str
    value_class: str
    codec: Decompress | None
    in_blocks: bool
    """Whether blocks of records are compressed, not each value."""
    sync: bytes


def lines_of(chunks: Iterable[bytes]) -> Iterator[bytes]:
    """Yields each record as a line: the key, a tab and the value."""
    source = ByteSource(chunks)
    header = _header(source)
    key_text, value_text = text_of(header.key_class), text_of(header.value_class)
    records = _blocks(source, header) if header.in_blocks else _records(source, header)
    for key, value in records:
        line = ""
        for text in itertools.chain(
            _texts(key, header.key_class, key_text),
            "\t",
            _texts(value, header.value_class, value_text),
        ):
            line += text
            if len(line) > PIECE_BYTES:
                yield line.encode()
                line = ""
        yield f"{line}\n".encode()


def _texts(field: Field, java_class: str, short_text: Callable[[bytes], str]) -> Iterator[str]:
    head = b""
    for piece in field:
        head += piece
        if len(head) > PIECE_BYTES:
            yield from long_text(java_class, ByteSource(itertools.chain([head], field)))
            return
    yield short_text(head)


def _header(source: ByteSource) -> Header:
    magic, version = source.take(len(MAGIC)), source.take(1)[0]
    if magic != MAGIC:
        raise BadFormat("not a SequenceFile")
    if not VERSION_MIN <= version <= VERSION:
        raise BadFormat(
            f"the sequence file has version {version}; hdfsd reads {VERSION_MIN} to {VERSION}"
        )
    key_class, value_class = _name(source), _name(source)
    compressed, in_blocks = source.take(1) != b"\0", source.take(1) != b"\0"
    codec = None
    if compressed:
        named = version >= VERSION_WITH_CODEC
        codec = codec_of_class(_name(source) if named else "DefaultCodec")
    if version >= VERSION_WITH_METADATA:
        for _ in range(2 * source.size()):
            ByteSource(source.pieces(take_length(source))).skip_rest()
    return Header(key_class, value_class, codec, in_blocks, source.take(SYNC_BYTES))


def _records(source: ByteSource, header: Header) -> Iterator[tuple[Field, Field]]:
    while not source.at_end():
        length = _length(source)
        if length == SYNC_ESCAPE:
            _check_sync(source, header)
            continue
        key_length = _length(source)
        if not key_length <= length < RECORD_BYTES_MAX:
            raise BadFormat(f"invalid record of {length} bytes with a key of {key_length} bytes")
        yield source.pieces(key_length), _expanded(source.pieces(length - key_length), header)


def _blocks(source: ByteSource, header: Header) -> Iterator[tuple[Field, Field]]:
    while not source.at_end():
        if _length(source) != SYNC_ESCAPE:
            raise BadFormat("a sync marker is missing before a block")
        _check_sync(source, header)
        count = take_length(source)
        # The values come last, so only the three buffers before them are held, still compressed.
        key_lengths, keys, value_lengths = (
            ByteSource(_expanded(iter([source.take(take_length(source))]), header))
            for _ in range(3)
        )
        values = ByteSource(_expanded(source.pieces(take_length(source)), header))
        for _ in range(count):
            yield keys.pieces(take_length(key_lengths)), values.pieces(take_length(value_lengths))
        for buffer in (key_lengths, keys, value_lengths, values):
            buffer.skip_rest()


def _expanded(pieces: Iterator[bytes], header: Header) -> Iterator[bytes]:
    return pieces if header.codec is None else _decompressed(pieces, header.codec)


def _decompressed(pieces: Iterator[bytes], codec: Decompress) -> Iterator[bytes]:
    yield from codec(pieces)
    ByteSource(pieces).skip_rest()


def _check_sync(source: ByteSource, header: Header) -> None:
    if source.take(SYNC_BYTES) != header.sync:
        raise BadFormat("File is corrupt!")


def _length(source: ByteSource) -> int:
    return int.from_bytes(source.take(4), "big")


def _name(source: ByteSource) -> str:
    length = take_length(source)
    if length > NAME_BYTES_MAX:
        raise BadFormat(f"the name of a class has {length} bytes")
    return source.take(length).decode(errors="replace")
