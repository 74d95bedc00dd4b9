"""Core. Decompresses the formats of Hadoop's codecs, piece by piece (io.compress.*Codec).

Snappy and LZ4 data has Hadoop's own framing, which no library reads. Each block has its size and
one or more compressed chunks, and each chunk has its own size (BlockCompressorStream).
"""

from __future__ import annotations

import bz2
import lzma
import zlib
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Protocol

from hdfsd.base.errors import HdfsdError
from hdfsd.client.fs.formats.byte_source import (
    HELD_BYTES_MAX,
    PIECE_BYTES,
    BadFormat,
    ByteSource,
    check_held,
)

Decompress = Callable[[Iterable[bytes]], Iterator[bytes]]
PACKAGE = "org.apache.hadoop.io.compress."
GZIP_MAGIC = b"\x1f\x8b"
GZIP, ZLIB, RAW = 31, 15, -15
"""The values of zlib's `wbits` that select the header of each format."""
INPUT_BYTES = 1 << 14
"""The input for one step. It is small, because the libraries copy the input that they have not
used."""
LZ4_RATIO_MAX = 255


class _Stream(Protocol):
    """One compressed stream of zlib, bz2, lzma or zstd."""

    @property
    def eof(self) -> bool: ...
    @property
    def unused_data(self) -> bytes: ...
    def decompress(self, data: bytes, /, max_length: int) -> bytes: ...


def _streams(
    new: Callable[[], _Stream], chunks: Iterable[bytes], magic: bytes | None = b""
) -> Iterator[bytes]:
    """Yields the data of consecutive streams. Trailing data that does not begin with `magic` is
    ignored. If `magic` is None, only the first stream is read."""
    source = ByteSource(chunks)
    stream, started = new(), False
    while data := source.read(INPUT_BYTES):
        while data:
            if stream.eof:
                if magic is None or not data.startswith(magic[: len(data)]):
                    return
                stream = new()
            started = True
            yield from _output(stream, data)
            data = stream.unused_data
    if started and not stream.eof:
        raise BadFormat("the compressed data ends too early")


def _output(stream: _Stream, data: bytes) -> Iterator[bytes]:
    """Yields, in pieces, all output that a stream produces from some input."""
    while not stream.eof and (piece := stream.decompress(data, PIECE_BYTES)):
        yield piece
        # zlib returns the input that it has not used; the other libraries keep it.
        data = getattr(stream, "unconsumed_tail", b"")


def _gzip(chunks: Iterable[bytes]) -> Iterator[bytes]:
    return _streams(lambda: zlib.decompressobj(GZIP), chunks, GZIP_MAGIC)


def _deflate(chunks: Iterable[bytes]) -> Iterator[bytes]:
    return _streams(lambda: zlib.decompressobj(ZLIB), chunks)


def _raw_deflate(chunks: Iterable[bytes]) -> Iterator[bytes]:
    # Some writers of Avro files leave a part of zlib's checksum after the stream.
    return _streams(lambda: zlib.decompressobj(RAW), chunks, None)


def _xz(chunks: Iterable[bytes]) -> Iterator[bytes]:
    return _streams(lambda: lzma.LZMADecompressor(memlimit=HELD_BYTES_MAX), chunks)


def _bzip2(chunks: Iterable[bytes]) -> Iterator[bytes]:
    return _streams(bz2.BZ2Decompressor, chunks)


def _zstandard(chunks: Iterable[bytes]) -> Iterator[bytes]:
    from compression import zstd

    return _streams(zstd.ZstdDecompressor, chunks)


def _snappy(chunks: Iterable[bytes]) -> Iterator[bytes]:
    return _blocks(chunks, lambda data, size: _snappy_chunk(data))


def _snappy_chunk(data: bytes) -> bytes:
    from cramjam import snappy

    check_held(snappy.decompress_raw_len(data))
    return bytes(snappy.decompress_raw(data))


def _avro_snappy(chunks: Iterable[bytes]) -> Iterator[bytes]:
    """Decompresses a block of Avro, which is one chunk followed by the CRC32 of its data."""
    source = ByteSource(chunks)
    packed = source.read(HELD_BYTES_MAX + 1)
    check_held(len(packed))
    data = _snappy_chunk(packed[:-4])
    if zlib.crc32(data).to_bytes(4, "big") != packed[-4:]:
        raise BadFormat("Checksum failure")
    yield data


def _lz4(chunks: Iterable[bytes]) -> Iterator[bytes]:
    from cramjam import lz4

    def expand(data: bytes, size: int) -> bytes:
        out = bytearray(min(size, LZ4_RATIO_MAX * len(data), HELD_BYTES_MAX))
        return bytes(memoryview(out)[: lz4.decompress_block_into(data, out)])

    return _blocks(chunks, expand)


def _blocks(chunks: Iterable[bytes], expand: Callable[[bytes, int], bytes]) -> Iterator[bytes]:
    source = ByteSource(chunks)
    while not source.at_end():
        missing = source.size()
        while missing:
            data = expand(source.take(source.size()), missing)
            if not 0 < len(data) <= missing:
                raise BadFormat(f"a chunk has {len(data)} bytes (expected 1 to {missing})")
            missing -= len(data)
            yield data


_CODECS: Mapping[str, Decompress] = {
    "BZip2Codec": _bzip2,
    "DefaultCodec": _deflate,
    "DeflateCodec": _deflate,
    "GzipCodec": _gzip,
    "Lz4Codec": _lz4,
    "SnappyCodec": _snappy,
    "ZStandardCodec": _zstandard,
}
_ENDINGS: Mapping[str, Decompress] = {
    ".bz2": _bzip2,
    ".deflate": _deflate,
    ".gz": _gzip,
    ".lz4": _lz4,
    ".snappy": _snappy,
    ".zst": _zstandard,
}
_AVRO_CODECS: Mapping[str, Decompress] = {
    "bzip2": _bzip2,
    "deflate": _raw_deflate,
    "null": iter,
    "snappy": _avro_snappy,
    "xz": _xz,
    "zstandard": _zstandard,
}


def codec_of_avro(name: str) -> Decompress:
    """Returns the codec that an Avro file names."""
    if name not in _AVRO_CODECS:
        raise BadFormat(f"Unrecognized codec: {name}")
    return _checked(_AVRO_CODECS[name])


def codec_of_class(java_class: str) -> Decompress:
    """Returns the codec that a sequence file names."""
    found = _CODECS.get(java_class.removeprefix(PACKAGE))
    if found is None:
        raise BadFormat(f"Unknown codec: {java_class}")
    return _checked(found)


def codec_of_name(file_name: str) -> Decompress | None:
    """Returns the codec for the ending of a file name, or None (CompressionCodecFactory)."""
    found = next((codec for end, codec in _ENDINGS.items() if file_name.endswith(end)), None)
    return None if found is None else _checked(found)


def _checked(codec: Decompress) -> Decompress:
    """Wraps a codec so that the errors of all libraries become BadFormat."""

    def decompress(chunks: Iterable[bytes]) -> Iterator[bytes]:
        try:
            yield from codec(chunks)
        except HdfsdError:
            raise
        except Exception as error:  # Each library has its own classes.
            if isinstance(error, OSError) and error.errno:
                raise  # The file can't be read.
            raise BadFormat(f"the compressed data is damaged: {error}") from error

    return decompress


gunzip = _checked(_gzip)
