"""The format of a file follows from its first bytes, then from its name."""

from __future__ import annotations

import bz2
import gzip
import io
import json
import struct
import tracemalloc
import zlib
from collections.abc import Callable
from compression import zstd
from contextlib import suppress
from functools import partial
from typing import Any

import fastavro
import pytest
from cramjam import lz4, snappy

from hdfsd.client.fs.formats import avro_json
from hdfsd.client.fs.formats.byte_source import BadFormat
from hdfsd.client.fs.formats.detect import as_text


@pytest.mark.parametrize(
    ("name", "data", "text"),
    [
        ("a", b"", b""),
        ("a.gz", b"x", b"x"),
        ("a", b"plain\n", b"plain\n"),
        ("a.txt", gzip.compress(b"zipped"), b"zipped"),
        ("a.deflate", zlib.compress(b"deflated"), b"deflated"),
        ("a.bz2", bz2.compress(b"bzipped"), b"bzipped"),
        ("a", bz2.compress(b"bzipped"), bz2.compress(b"bzipped")),
        ("SEE", b"SEE you", b"SEE you"),
    ],
)
def test_formats(name: str, data: bytes, text: bytes) -> None:
    assert b"".join(as_text(name, [data[:1], data[1:]])) == text


def avro_long(number: int) -> bytes:
    out = io.BytesIO()
    fastavro.schemaless_writer(out, "long", number)
    return out.getvalue()


def avro_file(schema: Any, count: int, block: bytes, codec: str = "null") -> bytes:
    """A file with one block, whose bytes are given as they are stored."""
    out = io.BytesIO()
    fastavro.writer(out, schema, [], codec, sync_marker=SYNC)
    return out.getvalue() + avro_long(count) + avro_long(len(block)) + block + SYNC


def written_avro(schema: Any, records: list[Any], codec: str) -> bytes:
    out = io.BytesIO()
    fastavro.writer(out, schema, records, codec)
    return out.getvalue()


def vint(number: int) -> bytes:
    return b"\x88" + number.to_bytes(8, "big")


def sequence(value_class: str, value: bytes, codec: str = "", *, blocks: bool = False) -> bytes:
    """A file with one record, whose key is null."""
    names = [b"NullWritable", value_class.encode()]
    head = b"SEQ\6" + b"".join(vint(len(name)) + name for name in names)
    head += bytes([bool(codec), blocks]) + (vint(len(codec)) + codec.encode() if codec else b"")
    head += bytes(4) + SYNC
    pack = PACKERS[CODECS[codec]] if codec else bytes
    if not blocks:
        return head + struct.pack(">II", len(pack(value)), 0) + pack(value)
    buffers = map(pack, (b"\0", b"", vint(len(value)), value))
    return head + b"\xff" * 4 + SYNC + b"\1" + b"".join(vint(len(b)) + b for b in buffers)


def framed(compress: Callable[[bytes], Any], data: bytes) -> bytes:
    chunks = (bytes(compress(data[at : at + 99_999])) for at in range(0, len(data), 99_999))
    return struct.pack(">I", len(data)) + b"".join(struct.pack(">I", len(c)) + c for c in chunks)


SYNC = bytes(range(16))
PACKERS: dict[str, Callable[[bytes], bytes]] = {
    "gz": gzip.compress,
    "deflate": zlib.compress,
    "bz2": lambda data: bz2.compress(data, 1),
    "zst": zstd.compress,
    "snappy": partial(framed, snappy.compress_raw),
    "lz4": partial(framed, partial(lz4.compress_block, store_size=False)),
}
CODECS = {
    "GzipCodec": "gz",
    "DefaultCodec": "deflate",
    "BZip2Codec": "bz2",
    "ZStandardCodec": "zst",
    "SnappyCodec": "snappy",
    "Lz4Codec": "lz4",
}
Sample = Callable[[str], tuple[bytes, str]]
"""Makes a file that holds a text, and what `-text` prints of it."""


def compressed_sample(ending: str, text: str) -> tuple[bytes, str]:
    return PACKERS[ending](text.encode()), text


def sequence_sample(codec: str, blocks: bool, text: str) -> tuple[bytes, str]:
    value = vint(len(text.encode())) + text.encode()
    return sequence("Text", value, codec, blocks=blocks), f"(null)\t{text}\n"


def bytes_sample(text: str) -> tuple[bytes, str]:
    value = struct.pack(">I", len(text.encode())) + text.encode()
    return sequence("BytesWritable", value, "GzipCodec"), f"(null)\t{text.encode().hex(' ')}\n"


def avro_sample(codec: str, text: str) -> tuple[bytes, str]:
    lines = [text[at : at + 999] for at in range(0, len(text), 999)]
    schema = ["string", {"type": "array", "items": "string"}]
    values = ({"string": text}, {"array": lines})
    printed = (json.dumps(v, ensure_ascii=False, separators=(",", ":")) + "\n" for v in values)
    return written_avro(schema, [text, lines], codec), "".join(printed)


SAMPLES: dict[str, Sample] = {
    **{f"f.{ending}": partial(compressed_sample, ending) for ending in PACKERS},
    **{f"records-{codec}": partial(sequence_sample, codec, False) for codec in ("", *CODECS)},
    **{f"blocks-{codec}": partial(sequence_sample, codec, True) for codec in CODECS},
    "bytes": bytes_sample,
    **{
        f"avro-{codec}": partial(avro_sample, codec)
        for codec in ("null", "deflate", "bzip2", "zstandard", "xz", "snappy")
    },
}
HELD = {"avro-snappy": 4, "avro-xz": 3}
"""Snappy has no pieces within a block of Avro, and xz has a dictionary of 8 MiB."""


@pytest.mark.slow
@pytest.mark.parametrize("name", SAMPLES)
def test_a_long_text_is_never_in_memory(name: str) -> None:
    text = ("x" * 97 + "€") * 42_000
    data, printed = SAMPLES[name](text)
    expected, found = zlib.crc32(printed.encode()), 0
    tracemalloc.start()
    try:
        for piece in as_text(name, [data]):
            found = zlib.crc32(piece, found)
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert found == expected
    assert peak < len(text) * HELD.get(name, 0.75)


@pytest.mark.parametrize("name", SAMPLES)
def test_a_truncated_or_damaged_file_ends_with_an_error_or_a_text(name: str) -> None:
    data, printed = SAMPLES[name]("some text, some text")
    accepted = []
    for size in range(3, len(data)):
        with suppress(BadFormat):
            accepted.append(b"".join(as_text(name, [data[:size]])).decode())
        with suppress(BadFormat):
            list(as_text(name, [data[:size] + b"\xff" + data[size + 1 :]]))
    # Only a file that ends after its header can't be told from a whole one.
    assert accepted == ([] if name.startswith("f.") else [""])
    assert b"".join(as_text(name, [data])).decode() == printed


HUGE = avro_long(1 << 60)
NULLS = {"type": "array", "items": "null"}
ENDLESS = {"type": "record", "name": "R", "fields": [{"name": "r", "type": "R"}]}
ABSURD = [
    ("f", b"ObjectId,name\n1,x\n", "Not an Avro data file"),
    ("f", b"Obj\1\2\x09" + bytes(99), "invalid length -5"),
    ("f", b"Obj\1\2" + HUGE, "the header has more than"),
    ("f", b"Obj\1" + b"\xff" * 99, "more than 10 bytes"),
    ("f", b"Obj\1\0" + SYNC, "its schema"),
    ("f", avro_file("null", 1 << 60, b""), "values in a row have no data"),
    ("f", avro_file(NULLS, 1, HUGE), "values in a row have no data"),
    ("f", avro_file(ENDLESS, 1, b""), "levels deep"),
    ("f", avro_file("string", 1, HUGE), "too early"),
    ("f", avro_file("bytes", 1, avro_long(-1)), "invalid length -1"),
    ("f", avro_file({"type": "map", "values": "null"}, 1, HUGE), "a map has more than"),
    ("f", avro_file("int", -1, b""), "a block has -1 records"),
    ("f", avro_file("int", 1, b"\0\0"), "Block read partially"),
    ("f", avro_file("int", 1, b"\xff\xff\xff\xff\x0f" + bytes(9), "snappy"), "the limit is"),
    ("f", avro_file("int", 1, b"\1\0\2" + bytes(4), "snappy"), "Checksum failure"),
    ("f", b"SEQ\6" + vint(1 << 40), "the name of a class has"),
    ("f", sequence("BytesWritable", b"\x7f\0\0\0ab"), "does not fit"),
    ("f", sequence("Text", vint(1 << 40) + bytes(99_999)), "too early"),
    ("f", sequence("IntWritable", bytes(99_999)), "too long for the class"),
    ("f.snappy", struct.pack(">II", 9, 1 << 30), "the limit is"),
    ("f.snappy", struct.pack(">II", 9, 6) + b"\xff\xff\xff\xff\x0f\0", "the limit is"),
    ("f.lz4", struct.pack(">II", 1 << 30, 2) + b"\x10x", "too early"),
]


@pytest.mark.parametrize(("name", "data", "message"), ABSURD, ids=range(len(ABSURD)))
def test_absurd_lengths_are_refused(
    name: str, data: bytes, message: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(avro_json, "EMPTY_VALUES_MAX", 30_000)
    with pytest.raises(BadFormat, match=message):
        list(as_text(name, [data]))


def test_a_list_of_many_levels() -> None:
    node = {"type": "record", "name": "N", "fields": [{"name": "n", "type": ["null", "N"]}]}
    printed = b"".join(as_text("f", [avro_file(node, 1, b"\2" * 2000 + b"\0")]))
    assert printed == b'{"n":{"N":' * 2000 + b'{"n":null}' + b"}}" * 2000 + b"\n"


def test_records_before_the_damage_are_printed() -> None:
    pieces = as_text("f", [avro_file("int", 3, b"\2\4")])
    assert next(pieces) == b"1\n2\n"
    with pytest.raises(BadFormat, match="too early"):
        next(pieces)
