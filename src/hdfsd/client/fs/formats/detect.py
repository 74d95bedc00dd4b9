"""Core. Finds out the format of a file and converts its data to text (fs.shell.Display.Text)."""

from __future__ import annotations

import itertools
from collections.abc import Iterable, Iterator

from hdfsd.base.errors import HdfsdError
from hdfsd.client.fs.formats import avro_json, sequence_file
from hdfsd.client.fs.formats.byte_source import PIECE_BYTES
from hdfsd.client.fs.formats.compressed_data import GZIP_MAGIC, codec_of_name, gunzip

AVRO_MAGIC = b"Obj"
HEAD_BYTES = 3


def as_text(file_name: str, chunks: Iterable[bytes]) -> Iterator[bytes]:
    """Returns the text of a sequence file, Avro file or compressed file, and other data unchanged.
    The ending of the name is used only if the first bytes identify no format."""
    source, head = iter(chunks), b""
    while len(head) < HEAD_BYTES and (chunk := next(source, None)) is not None:
        head += chunk
    data = itertools.chain([head], source)
    if len(head) < len(GZIP_MAGIC):
        return data
    if head.startswith(GZIP_MAGIC):
        return gunzip(data)
    if head.startswith(sequence_file.MAGIC):
        return _gathered(sequence_file.lines_of(data))
    if head.startswith(AVRO_MAGIC):
        return _gathered(avro_json.lines_of(data))
    codec = codec_of_name(file_name)
    return data if codec is None else codec(data)


def _gathered(lines: Iterator[bytes]) -> Iterator[bytes]:
    """Joins short lines to save system calls. The lines before an error are still yielded."""
    piece = bytearray()
    try:
        for line in lines:
            piece += line
            if len(piece) >= PIECE_BYTES:
                yield bytes(piece)
                piece.clear()
    except HdfsdError, OSError:
        yield bytes(piece)
        raise
    yield bytes(piece)
