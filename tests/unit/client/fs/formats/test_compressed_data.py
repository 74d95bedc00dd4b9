"""What Hadoop's codecs write can be read, in pieces of any size."""

from __future__ import annotations

import bz2
import gzip
import struct
import zlib
from collections.abc import Callable, Iterator
from compression import zstd

import pytest
from cramjam import lz4, snappy

from hdfsd.client.fs.formats.byte_source import BadFormat
from hdfsd.client.fs.formats.compressed_data import codec_of_class, codec_of_name, gunzip

DATA = b"".join(b"%d\n" % number for number in range(50_000))


def framed(compress: Callable[[bytes], object], block: int = 100_000, chunk: int = 60_000) -> bytes:
    """Blocks of chunks, as BlockCompressorStream writes them."""
    out = []
    for start in range(0, len(DATA), block):
        data = DATA[start : start + block]
        out.append(struct.pack(">I", len(data)))
        for at in range(0, len(data), chunk):
            piece = bytes(compress(data[at : at + chunk]))  # type: ignore[call-overload]
            out.append(struct.pack(">I", len(piece)) + piece)
    return b"".join(out)


HALF = len(DATA) // 2
FILES = {
    "f.bz2": bz2.compress(DATA[:HALF]) + bz2.compress(DATA[HALF:]),
    "f.deflate": zlib.compress(DATA),
    "f.gz": gzip.compress(DATA[:HALF]) + gzip.compress(DATA[HALF:]),
    "f.lz4": framed(lambda data: lz4.compress_block(data, store_size=False)),
    "f.snappy": framed(snappy.compress_raw),
    "f.zst": zstd.compress(DATA[:HALF]) + zstd.compress(DATA[HALF:]),
}


def pieces(data: bytes, size: int) -> Iterator[bytes]:
    for start in range(0, len(data), size):
        yield data[start : start + size]


@pytest.mark.parametrize("name", FILES)
@pytest.mark.parametrize("size", [997, 1 << 20])
def test_each_format(name: str, size: int) -> None:
    codec = codec_of_name(name)
    assert codec is not None
    assert b"".join(codec(pieces(FILES[name], size))) == DATA


@pytest.mark.parametrize("name", FILES)
def test_damaged_and_incomplete_data_is_an_error(name: str) -> None:
    codec = codec_of_name(name)
    assert codec is not None
    with pytest.raises(BadFormat):
        list(codec([FILES[name][:-5]]))
    with pytest.raises(BadFormat):
        list(codec([b"\x10" * 100]))


def test_other_data_after_gzip_is_ignored() -> None:
    assert b"".join(gunzip([gzip.compress(b"x"), bytes(512)])) == b"x"


def test_codecs_have_names() -> None:
    codec = codec_of_class("org.apache.hadoop.io.compress.GzipCodec")
    assert b"".join(codec([FILES["f.gz"]])) == DATA
    assert codec_of_name("notes.txt") is None
    with pytest.raises(BadFormat, match=r"Unknown codec: com\.example\.Lzo"):
        codec_of_class("com.example.Lzo")


def test_errors_of_the_source_are_not_blamed_on_the_format() -> None:
    def source() -> Iterator[bytes]:
        yield FILES["f.gz"][:100]
        raise FileNotFoundError(2, "gone", "f.gz")

    with pytest.raises(FileNotFoundError):
        list(gunzip(source()))
