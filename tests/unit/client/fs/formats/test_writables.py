"""Texts of values, as their Java classes print them."""

from __future__ import annotations

import struct

import pytest

from hdfsd.client.fs.formats.byte_source import BadFormat
from hdfsd.client.fs.formats.writables import PACKAGE, read_text, read_vint, text_of

VALUES = [
    ("BooleanWritable", b"\1", "true"),
    ("ByteWritable", b"\xff", "-1"),
    ("BytesWritable", b"\0\0\0\3ab\xff", "61 62 ff"),
    ("DoubleWritable", struct.pack(">d", 2.5), "2.5"),
    ("FloatWritable", struct.pack(">f", 0.1), "0.1"),
    ("IntWritable", struct.pack(">i", -7), "-7"),
    ("LongWritable", struct.pack(">q", 1 << 40), "1099511627776"),
    ("MD5Hash", bytes(range(16)), "000102030405060708090a0b0c0d0e0f"),
    ("NullWritable", b"", "(null)"),
    ("ShortWritable", struct.pack(">h", 300), "300"),
    ("Text", b"\3\xe2\x82\xac", "€"),
    ("VIntWritable", b"\x8f\xc8", "200"),
    ("VLongWritable", b"\x87\xc7", "-200"),
]


@pytest.mark.parametrize(("name", "data", "text"), VALUES)
def test_values(name: str, data: bytes, text: str) -> None:
    assert text_of(PACKAGE + name)(data) == text


@pytest.mark.parametrize(
    ("data", "value"),
    [(b"\0", 0), (b"\x7f", 127), (b"\x90", -112), (b"\x8f\x80", 128), (b"\x86\x01\x00", -257)],
)
def test_numbers_of_variable_length(data: bytes, value: int) -> None:
    assert read_vint(b"x" + data, 1) == (value, 1 + len(data))


def test_wrong_values_are_errors() -> None:
    for data in (b"", b"\x8e\1"):
        with pytest.raises(BadFormat, match="a number"):
            read_vint(data)
    with pytest.raises(BadFormat, match="does not fit"):
        read_text(b"\5ab")
    with pytest.raises(BadFormat, match="2 bytes are too few"):
        text_of(PACKAGE + "IntWritable")(b"ab")
    with pytest.raises(BadFormat, match=r"values of the class org\.example\.Point"):
        text_of("org.example.Point")
