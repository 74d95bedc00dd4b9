"""Core. Converts Hadoop's Writable values to text, as their `toString` does.

The values of sequence files have these classes. A class that is not in Hadoop itself can only be
read by its own code.
"""

from __future__ import annotations

import codecs
import struct
from collections.abc import Callable, Iterable, Iterator, Mapping

from hdfsd.base.java.numbers import java_double, java_float
from hdfsd.client.fs.formats.byte_source import BadFormat, ByteSource

PACKAGE = "org.apache.hadoop.io."
_LONG_MIN = -112
_NEGATIVE_MIN = -120


def read_vint(data: bytes, start: int = 0) -> tuple[int, int]:
    """Returns a number of variable length and the offset after it (WritableUtils.readVLong)."""
    if start >= len(data):
        raise BadFormat("a number is missing")
    (first,) = struct.unpack_from(">b", data, start)
    if first >= _LONG_MIN:
        return first, start + 1
    negative = first < _NEGATIVE_MIN
    end = start + 1 + (_NEGATIVE_MIN - first if negative else _LONG_MIN - first)
    if end > len(data):
        raise BadFormat("a number ends too early")
    value = int.from_bytes(data[start + 1 : end], "big")
    return (~value if negative else value), end


def take_length(source: ByteSource) -> int:
    """Takes a number of variable length that must not be negative."""
    first = source.byte()
    if first < 0x80:
        return first
    # The first byte of a longer number says how many follow.
    more = (0x88 if first < 0x88 else 0x90) - first if first < 0x90 else 0
    value, _ = read_vint(bytes([first]) + source.take(more))
    if value < 0:
        raise BadFormat(f"invalid length {value} (expected at least 0)")
    return value


def utf8_texts(pieces: Iterable[bytes]) -> Iterator[str]:
    """Decodes UTF-8 in pieces, with replacement characters for wrong bytes."""
    return codecs.iterdecode(pieces, "utf-8", "replace")


def read_text(data: bytes, start: int = 0) -> tuple[str, int]:
    """Returns a string and the offset after it (Text.readString)."""
    size, begin = read_vint(data, start)
    if not 0 <= size <= len(data) - begin:
        raise BadFormat(f"a text of {size} bytes does not fit in {len(data) - begin}")
    return data[begin : begin + size].decode(errors="replace"), begin + size


def _bytes(data: bytes) -> str:
    (size,) = struct.unpack_from(">i", data)
    if not 0 <= size <= len(data) - 4:
        raise BadFormat(f"a value of {size} bytes does not fit in {len(data) - 4}")
    return data[4 : 4 + size].hex(" ")


def _number(code: str) -> Callable[[bytes], str]:
    return lambda data: str(struct.unpack_from(code, data)[0])


_TEXTS: Mapping[str, Callable[[bytes], str]] = {
    "BooleanWritable": lambda data: "true" if data[0] else "false",
    "ByteWritable": _number(">b"),
    "BytesWritable": _bytes,
    "DoubleWritable": lambda data: java_double(struct.unpack_from(">d", data)[0]),
    "FloatWritable": lambda data: java_float(struct.unpack_from(">f", data)[0]),
    "IntWritable": _number(">i"),
    "LongWritable": _number(">q"),
    "MD5Hash": lambda data: data[:16].hex(),
    "NullWritable": lambda data: "(null)",
    "ShortWritable": _number(">h"),
    "Text": lambda data: read_text(data)[0],
    "VIntWritable": lambda data: str(read_vint(data)[0]),
    "VLongWritable": lambda data: str(read_vint(data)[0]),
}


def text_of(java_class: str) -> Callable[[bytes], str]:
    """Converts the values of a class to text. Raises BadFormat if hdfsd does not know it."""
    convert = _TEXTS.get(java_class.removeprefix(PACKAGE))
    if convert is None:
        raise BadFormat(f"hdfsd can't show values of the class {java_class}")

    def checked(data: bytes) -> str:
        try:
            return convert(data)
        except (struct.error, IndexError) as error:
            raise BadFormat(f"{java_class}: {len(data)} bytes are too few") from error

    return checked


def long_text(java_class: str, source: ByteSource) -> Iterator[str]:
    """Converts a value that is too long to hold, in pieces. Only two classes have such values."""
    name = java_class.removeprefix(PACKAGE)
    if name == "Text":
        yield from utf8_texts(source.pieces(take_length(source)))
    elif name == "BytesWritable":
        size = int.from_bytes(source.take(4), "big", signed=True)
        for number, piece in enumerate(source.pieces(size)):
            yield f"{' ' if number else ''}{piece.hex(' ')}"
    else:
        raise BadFormat(f"a value is too long for the class {java_class}")
    source.skip_rest()
