"""Avro files as the JSON of Avro's own encoder."""

from __future__ import annotations

import io
from typing import Any

import fastavro
import pytest

from hdfsd.client.fs.formats.avro_json import json_text, lines_of
from hdfsd.client.fs.formats.byte_source import BadFormat

SCHEMA: dict[str, Any] = {
    "type": "record",
    "name": "Node",
    "namespace": "a.b",
    "fields": [
        {"name": "id", "type": "int"},
        {"name": "next", "type": ["null", "int", "long", "string", "Node"]},
        {"name": "ratio", "type": "float"},
        {"name": "when", "type": {"type": "long", "logicalType": "timestamp-millis"}},
        {"name": "raw", "type": "bytes"},
        {"name": "kind", "type": {"type": "enum", "name": "Kind", "symbols": ["X", "Y"]}},
        {"name": "key", "type": {"type": "fixed", "name": "Key", "size": 2}},
        {"name": "tags", "type": {"type": "array", "items": ["Kind", "double", "boolean"]}},
        {"name": "sizes", "type": {"type": "map", "values": "long"}},
    ],
}
REST = {
    "ratio": 0.1,
    "when": 5,
    "raw": b"\xff\n\x1b",
    "kind": "Y",
    "key": b"ab",
    "tags": [1e10, True],
    "sizes": {"b": -1, "a": 1 << 40},
}
REST_JSON = (
    '"ratio":0.1,"when":5,"raw":"ÿ\\n\\u001B","kind":"Y","key":"ab",'
    '"tags":[{"double":1.0E10},{"boolean":true}],"sizes":{"a":1099511627776,"b":-1}}'
)


def avro(codec: str) -> bytes:
    inner = {"id": -300, "next": "é€", **REST}
    out = io.BytesIO()
    fastavro.writer(
        out, SCHEMA, [{"id": 1, "next": None, **REST}, {"id": 2, "next": inner, **REST}], codec
    )
    return out.getvalue()


@pytest.mark.parametrize("codec", ["null", "deflate", "snappy", "zstandard", "bzip2", "xz"])
def test_each_datum_is_a_line(codec: str) -> None:
    data = avro(codec)
    lines = b"".join(lines_of([data[:99], data[99:]])).decode().splitlines()
    inner = f'{{"id":-300,"next":{{"string":"é€"}},{REST_JSON}'
    assert lines == [
        f'{{"id":1,"next":null,{REST_JSON}',
        f'{{"id":2,"next":{{"a.b.Node":{inner}}},{REST_JSON}',
    ]


def test_damage_is_an_error() -> None:
    data = avro("null")
    for damaged in (data[:-20], b"Obj\1", data[:-60] + bytes(60)):
        with pytest.raises(BadFormat):
            list(lines_of([damaged]))


def test_strings_are_escaped_as_by_jackson() -> None:
    assert json_text('"\\\t\x0b\x7f€') == '"\\"\\\\\\t\\u000B\x7f€"'
