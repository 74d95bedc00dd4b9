"""Core. Formats JSON as Hadoop's pages do, because scripts search it for lines such as
`"State" : "active"`."""

from __future__ import annotations

import json
import math
from collections.abc import Generator, Mapping, Sequence
from json.encoder import encode_basestring
from typing import Any

from hdfsd.base.java.numbers import java_double
from hdfsd.protocol.wire.integers import saturated

INDENT = "  "
STEP_ITEMS = 200


class LongText(str):
    """A string that carries its JSON encoding, because encoding megabytes at once takes long."""

    __slots__ = ("quoted",)

    quoted: str
    """The string as JSON, with its quotes."""

    @classmethod
    def of(cls, parts: Sequence[str], encoded: Sequence[str]) -> LongText:
        """Joins the parts. `encoded` has the result of `encoded_part` for each."""
        text = cls("".join(parts))
        text.quoted = f'"{"".join(encoded)}"'
        return text


def encoded_part(text: str) -> str:
    return encode_basestring(text)[1:-1]


def object_text(value: Mapping[str, Any], depth: int) -> Generator[None, None, str]:
    """Formats an object with long arrays like `json_text`, but in steps."""
    rows = {}
    for key, below in value.items():
        if isinstance(below, list) and len(below) > STEP_ITEMS:
            items = []
            for number, item in enumerate(below, 1):
                items.append(json_text(item, depth + 1))
                if number % STEP_ITEMS == 0:
                    yield
            rows[key] = _array(items)
        else:
            rows[key] = json_text(below, depth + 1)
    return _object(rows, depth)


def json_text(value: Any, depth: int = 0) -> str:
    """Formats a value. `depth` is the indentation of the line on which the value begins."""
    if isinstance(value, str):
        return _string(value)
    if type(value) is int:
        return str(saturated(value))
    if isinstance(value, Mapping):
        return _object({key: json_text(below, depth + 1) for key, below in value.items()}, depth)
    if isinstance(value, Sequence):
        return _array([json_text(one, depth) for one in value])
    if isinstance(value, float):
        return java_double(value) if math.isfinite(value) else _string(java_double(value))
    return json.dumps(value)


def _object(rows: Mapping[str, str], depth: int) -> str:
    if not rows:
        return "{ }"
    inner = INDENT * (depth + 1)
    lines = [f"{inner}{_string(str(key))} : {text}" for key, text in rows.items()]
    return "{\n" + ",\n".join(lines) + f"\n{INDENT * depth}}}"


def _array(items: Sequence[str]) -> str:
    """Formats an array. It stays on the line of its key, and so do the braces of the objects in
    it."""
    return f"[ {', '.join(items)} ]" if items else "[ ]"


def _string(text: str) -> str:
    return text.quoted if isinstance(text, LongText) else encode_basestring(text)
