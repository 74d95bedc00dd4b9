"""Adapter. Files in the formats that `-text` reads: compressed, Avro, and sequence files."""

from __future__ import annotations

import bz2
import struct
import zlib
from pathlib import Path
from typing import Any

import fastavro
from cramjam import snappy

GZIP_BITS = 31
"""Makes zlib write gzip. The header of the module gzip differs between versions of Python."""
LINES = b"".join(b"line %d\n" % number for number in range(2000))
SCHEMA: dict[str, Any] = {
    "type": "record",
    "name": "Sample",
    "namespace": "org.example",
    "fields": [
        {"name": "id", "type": "long"},
        {"name": "name", "type": ["null", "string", "int"]},
        {"name": "single", "type": "float"},
        {"name": "double", "type": "double"},
        {"name": "raw", "type": "bytes"},
        {"name": "kind", "type": {"type": "enum", "name": "Kind", "symbols": ["X", "Y"]}},
        {"name": "key", "type": {"type": "fixed", "name": "Key", "size": 2}},
        {"name": "tags", "type": {"type": "array", "items": ["Kind", "boolean"]}},
        {"name": "sizes", "type": {"type": "map", "values": "int"}},
    ],
}


def write_samples(directory: Path) -> None:
    """Writes one file of each kind."""
    directory.mkdir()
    packed = bytes(snappy.compress_raw(LINES))
    files = {
        "plain.txt": LINES,
        "plain.txt.gz": zlib.compress(LINES, 9, GZIP_BITS),
        "gzip-without-ending": zlib.compress(LINES, 9, GZIP_BITS),
        "plain.txt.bz2": bz2.compress(LINES),
        "plain.txt.deflate": zlib.compress(LINES),
        "plain.txt.snappy": struct.pack(">II", len(LINES), len(packed)) + packed,
        "one-byte.gz": b"x",
        "SEE": b"SEE is not SEQ\n",
        "records.seq": _sequence_file(compressed=False),
        "records-deflate.seq": _sequence_file(compressed=True),
    }
    for name, data in files.items():
        (directory / name).write_bytes(data)
    for codec in ("null", "deflate", "snappy"):
        with (directory / f"{codec}.avro").open("wb") as out:
            records = [_record(number) for number in range(20)]
            fastavro.writer(out, SCHEMA, records, codec, sync_marker=bytes(range(16)))


def _record(number: int) -> dict[str, Any]:
    return {
        "id": number * 10**15 - 3,
        "name": (None, 'a "quoted" €\t\x01', number)[number % 3],
        "single": 0.1 * 10 ** (number - 8),
        "double": -1.7 * 10 ** (number - 8),
        "raw": bytes(range(120, 130 + number)),
        "kind": "XY"[number % 2],
        "key": b"k\xff",
        "tags": ["X", True][: number % 3],
        "sizes": {f"entry {entry}": entry for entry in range(number)},
    }


def _sequence_file(*, compressed: bool) -> bytes:
    """Long keys and text values."""
    sync = bytes(range(16))
    parts = [
        b"SEQ\6",
        _text("org.apache.hadoop.io.LongWritable"),
        _text("org.apache.hadoop.io.Text"),
        bytes([compressed, False]),
        _text("org.apache.hadoop.io.compress.DefaultCodec") if compressed else b"",
        struct.pack(">I", 0),
        sync,
    ]
    for number in range(50):
        value = _text(f"value {number}")
        value = zlib.compress(value) if compressed else value
        parts.append(struct.pack(">IIq", 8 + len(value), 8, number) + value)
        if number % 20 == 19:
            parts.append(b"\xff" * 4 + sync)
    return b"".join(parts)


def _text(text: str) -> bytes:
    return bytes([len(text)]) + text.encode()
