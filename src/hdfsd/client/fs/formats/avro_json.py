"""Core. Converts Avro data files to JSON, one line for each datum, as Avro's JsonEncoder does.

fastavro parses the schema. Blocks and data are converted here, in pieces: fastavro holds whole
blocks in memory, and its values do not tell the branch of a union, which JSON names. Source:
https://avro.apache.org/docs/1.11.1/specification/
"""

from __future__ import annotations

import json
import operator
import re
import struct
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from hdfsd.base.java.hash_map_order import TABLE_SIZE_MIN, hash_map_order
from hdfsd.base.java.numbers import java_double, java_float
from hdfsd.client.fs.formats.byte_source import PIECE_BYTES, BadFormat, ByteSource, check_held
from hdfsd.client.fs.formats.compressed_data import Decompress, codec_of_avro
from hdfsd.client.fs.formats.writables import utf8_texts

MAGIC = b"Obj\1"
SYNC_BYTES = 16
HEADER_BYTES_MAX = 1 << 24
DEPTH_MAX = 10_000
EMPTY_VALUES_MAX = 1 << 20
"""The limit on consecutive values without bytes. Nulls and empty records take no bytes, so a small
file could announce any number of them."""
MAP_ENTRIES_MAX = 1 << 20
_ESCAPED = re.compile(r'["\\\x00-\x1f]')
_SHORT_ESCAPES = {"\b": "\\b", "\t": "\\t", "\n": "\\n", "\f": "\\f", "\r": "\\r"}


type Json = str | Iterator[Json]
"""A text, or its parts, which are read from the block as they are needed."""


class _Datums(ByteSource):
    """The bytes of a block, or of the file around the blocks."""

    _empty_count = 0
    _empty_since = -1

    def long(self) -> int:
        """Reads a number with seven bits in each byte, the lowest first. Its lowest bit is the
        sign."""
        value = 0
        for shift in range(0, 70, 7):
            byte = self.byte()
            value |= (byte & 0x7F) << shift
            if byte < 0x80:
                return value >> 1 ^ -(value & 1)
        raise BadFormat("a number has more than 10 bytes")

    def counts(self) -> Iterator[int]:
        """Yields the number of items in each part of an array or map."""
        while count := self.long():
            if count < 0:
                self.long()  # This is the size in bytes, for readers that skip the part.
            yield abs(count)

    def count_values(self, count: int = 1) -> None:
        """Counts items or fields. Raises BadFormat if too many in a row have no bytes."""
        if self.tell() != self._empty_since:
            self._empty_since, self._empty_count = self.tell(), 0
        self._empty_count += count
        if self._empty_count > EMPTY_VALUES_MAX:
            raise BadFormat(f"more than {EMPTY_VALUES_MAX} values in a row have no data")


Convert = Callable[[_Datums], Json]


def lines_of(chunks: Iterable[bytes]) -> Iterator[bytes]:
    """Yields the JSON of each datum with a line break. Long lines come in pieces."""
    file = _Datums(chunks)
    try:
        convert, codec, sync = _header(file)
        while not file.at_end():
            count = file.long()
            if count < 0:
                raise BadFormat(f"a block has {count} records")
            stored = file.pieces(file.long())
            datums = _Datums(codec(stored))
            for _ in range(count):
                datums.count_values()
                for text in _texts(iter((convert(datums), "\n"))):
                    yield text.encode(errors="replace")
            if not datums.at_end():
                raise BadFormat("Block read partially, the data may be corrupt")
            ByteSource(stored).skip_rest()
            if file.take(SYNC_BYTES) != sync:
                raise BadFormat("Invalid sync!")
    except RecursionError:
        raise BadFormat("the schema or a map is nested too deeply") from None


def _header(file: _Datums) -> tuple[Convert, Decompress, bytes]:
    """Returns the converter of the schema, the codec and the sync marker."""
    if file.read(len(MAGIC)) != MAGIC:
        raise BadFormat("Not an Avro data file.")
    import fastavro

    entries = {}
    for count in file.counts():
        for _ in range(count):
            key = _header_bytes(file)
            entries[key] = _header_bytes(file)
    sync = file.take(SYNC_BYTES)
    codec = codec_of_avro(entries.get(b"avro.codec", b"null")[:100].decode(errors="replace"))
    try:
        schema = fastavro.parse_schema(json.loads(entries[b"avro.schema"]))
        return _Converters().of(schema), codec, sync
    except Exception as error:  # fastavro has no common class for its errors.
        raise BadFormat(f"not a valid Avro data file: its schema: {error!s:.200}") from error


def _header_bytes(file: _Datums) -> bytes:
    length = file.long()
    if file.tell() + length > HEADER_BYTES_MAX:
        raise BadFormat(f"the header has more than {HEADER_BYTES_MAX} bytes")
    return file.take(length)


def _texts(parts: Iterator[Json]) -> Iterator[str]:
    """Joins nested parts to pieces of moderate length, without recursion."""
    levels, text = [parts], ""
    while levels:
        for part in levels[-1]:
            if not isinstance(part, str):
                if len(levels) > DEPTH_MAX:
                    raise BadFormat(f"a datum is more than {DEPTH_MAX} levels deep")
                levels.append(part)
                break
            text += part
            if len(text) > PIECE_BYTES:
                yield text
                text = ""
        else:
            levels.pop()
    yield text


class _Converters:
    """The converters for the types of one schema."""

    def __init__(self) -> None:
        self._named: dict[str, Convert] = {}

    def of(self, schema: Any) -> Convert:
        """Returns the converter for a type, which is a name, a union (a list) or a definition."""
        if isinstance(schema, list):
            return self._union(schema)
        if isinstance(schema, str):
            return _SIMPLE.get(schema) or self._reference(schema)
        kind = schema["type"]
        make = {
            "array": self._array,
            "enum": self._enum,
            "error": self._record,
            "fixed": self._fixed,
            "map": self._map,
            "record": self._record,
        }.get(kind if isinstance(kind, str) else "")
        if make is None:
            return self.of(kind)  # JSON ignores the logical type that a simple type may have.
        convert = make(schema)
        if "name" in schema:
            self._named[schema["name"]] = convert
        return convert

    def _reference(self, name: str) -> Convert:
        # A type may contain itself, so its converter may not exist yet.
        def convert(datums: _Datums) -> Json:
            return self._named[name](datums)

        return convert

    def _union(self, branches: list[Any]) -> Convert:
        converts = [self.of(branch) for branch in branches]
        labels = [_label(branch) for branch in branches]
        openings = [f"{{{json_text(label)}:" for label in labels]

        def convert(datums: _Datums) -> Json:
            index = datums.long()
            if not 0 <= index < len(converts):
                raise BadFormat(f"invalid branch {index} of a union with {len(converts)} branches")
            value = converts[index](datums)
            return value if labels[index] == "null" else iter((openings[index], value, "}"))

        return convert

    def _array(self, schema: Any) -> Convert:
        item = self.of(schema["items"])

        def convert(datums: _Datums) -> Iterator[Json]:
            separator = "["
            for count in datums.counts():
                for _ in range(count):
                    datums.count_values()
                    yield separator
                    yield item(datums)
                    separator = ","
            yield "[]" if separator == "[" else "]"

        return convert

    def _map(self, schema: Any) -> Convert:
        value = self.of(schema["values"])

        def convert(datums: _Datums) -> str:
            """Converts a map. It is held in memory, because Java prints its entries in another
            order."""
            entries: dict[str, str] = {}
            table_size, held = 1, 0
            for count in datums.counts():
                if len(entries) + count > MAP_ENTRIES_MAX:
                    raise BadFormat(f"a map has more than {MAP_ENTRIES_MAX} entries")
                if not entries:
                    # Java sizes the table for the first part.
                    table_size = 1 << (count - 1).bit_length()
                for _ in range(count):
                    key, texts = datums.take(datums.long()).decode(errors="replace"), []
                    held += len(key)
                    for text in _texts(iter((value(datums),))):
                        held += len(text)
                        check_held(held)
                        texts.append(text)
                    entries[key] = "".join(texts)
            ordered = hash_map_order(list(entries), table_size if entries else TABLE_SIZE_MIN)
            return f"{{{','.join(f'{json_text(key)}:{entries[key]}' for key in ordered)}}}"

        return convert

    def _record(self, schema: Any) -> Convert:
        fields = [
            (f"{',' if number else ''}{json_text(field['name'])}:", self.of(field["type"]))
            for number, field in enumerate(schema["fields"])
        ]

        def convert(datums: _Datums) -> Iterator[Json]:
            datums.count_values(1 + len(fields))
            yield "{"
            for name, value in fields:
                yield name
                yield value(datums)
            yield "}"

        return convert

    def _enum(self, schema: Any) -> Convert:
        symbols = [json_text(symbol) for symbol in schema["symbols"]]

        def convert(datums: _Datums) -> str:
            index = datums.long()
            if not 0 <= index < len(symbols):
                raise BadFormat(f"invalid symbol {index} of an enum with {len(symbols)} symbols")
            return symbols[index]

        return convert

    def _fixed(self, schema: Any) -> Convert:
        size = operator.index(schema["size"])
        return lambda datums: _bytes(datums, size)


def _label(branch: Any) -> str:
    """Returns the name of a union's branch in JSON."""
    if isinstance(branch, str):
        return branch
    name = branch.get("name", branch["type"])
    return name if isinstance(name, str) else _label(name)


def json_text(text: str) -> str:
    """Returns a string in JSON, with the escapes that Java's Jackson writes."""
    return f'"{_ESCAPED.sub(_escape, text)}"'


def _escape(match: re.Match[str]) -> str:
    character = match[0]
    if character in '"\\':
        return f"\\{character}"
    return _SHORT_ESCAPES.get(character) or f"\\u{ord(character):04X}"


def _quoted_unless_finite(text: str) -> str:
    return text if text[-1].isdigit() else f'"{text}"'


def _string(datums: _Datums) -> Json:
    size = datums.long()
    if size > PIECE_BYTES:
        return _long_text(utf8_texts(datums.pieces(size)))
    return json_text(datums.take(size).decode(errors="replace"))


def _bytes(datums: _Datums, size: int) -> Json:
    if size > PIECE_BYTES:
        return _long_text(piece.decode("latin-1") for piece in datums.pieces(size))
    return json_text(datums.take(size).decode("latin-1"))


def _long_text(texts: Iterable[str]) -> Iterator[str]:
    yield '"'
    for text in texts:
        yield json_text(text)[1:-1]
    yield '"'


def _double(datums: _Datums) -> str:
    return _quoted_unless_finite(java_double(struct.unpack("<d", datums.take(8))[0]))


def _float(datums: _Datums) -> str:
    return _quoted_unless_finite(java_float(struct.unpack("<f", datums.take(4))[0]))


_SIMPLE: dict[str, Convert] = {
    "boolean": lambda datums: "true" if datums.take(1) != b"\0" else "false",
    "bytes": lambda datums: _bytes(datums, datums.long()),
    "double": _double,
    "float": _float,
    "int": lambda datums: str(datums.long()),
    "long": lambda datums: str(datums.long()),
    "null": lambda datums: "null",
    "string": _string,
}
