"""Sequence files, also with compressed values and blocks. The bytes follow Hadoop's own writer."""

from __future__ import annotations

import struct
import zlib

import pytest

from hdfsd.client.fs.formats.byte_source import BadFormat
from hdfsd.client.fs.formats.sequence_file import lines_of

SYNC = bytes(range(16))
RECORDS = [(number, f"value {number}") for number in range(5)]
TEXT = "".join(f"{key}\t{value}\n" for key, value in RECORDS).encode()


def text(value: str) -> bytes:
    return bytes([len(value)]) + value.encode()


def header(version: int = 6, *, codec: bool = False, blocks: bool = False) -> bytes:
    parts = [
        b"SEQ",
        bytes([version]),
        text("org.apache.hadoop.io.IntWritable"),
        text("org.apache.hadoop.io.Text"),
        bytes([codec, blocks]),
    ]
    if codec and version >= 5:
        parts.append(text("org.apache.hadoop.io.compress.DefaultCodec"))
    if version >= 6:
        parts += [struct.pack(">I", 1), text("a"), text("b")]
    return b"".join([*parts, SYNC])


def record(key: int, value: bytes) -> bytes:
    return struct.pack(">III", 4 + len(value), 4, key) + value


MARK = b"\xff" * 4 + SYNC


@pytest.mark.parametrize("version", [4, 5, 6])
@pytest.mark.parametrize("codec", [False, True])
def test_records(version: int, codec: bool) -> None:
    values = [text(value) for _, value in RECORDS]
    if codec:
        values = [zlib.compress(value) for value in values]
    records = [record(key, value) for (key, _), value in zip(RECORDS, values, strict=True)]
    data = header(version, codec=codec) + records[0] + MARK + b"".join(records[1:])
    assert b"".join(lines_of([data[:70], data[70:]])) == TEXT


def test_blocks() -> None:
    values = [text(value) for _, value in RECORDS]
    buffers = [
        b"\4" * len(RECORDS),
        b"".join(struct.pack(">i", key) for key, _ in RECORDS),
        bytes(map(len, values)),
        b"".join(values),
    ]
    packed = [zlib.compress(buffer) for buffer in buffers]
    block = bytes([len(RECORDS)]) + b"".join(bytes([len(part)]) + part for part in packed)
    data = header(codec=True, blocks=True) + (MARK + block) * 2
    assert b"".join(lines_of([data])) == TEXT * 2


@pytest.mark.parametrize(
    ("data", "message"),
    [
        (b"SEQ\7" + bytes(99), "version 7; hdfsd reads 4 to 6"),
        (header() + b"\xff" * 4 + bytes(16), "File is corrupt!"),
        (header() + struct.pack(">II", 3, 9), "invalid record of 3 bytes with a key of 9"),
        (header()[:40], "too early"),
        (header(codec=True, blocks=True) + bytes(4), "sync marker is missing"),
    ],
)
def test_damage_is_named(data: bytes, message: str) -> None:
    with pytest.raises(BadFormat, match=message):
        list(lines_of([data]))
