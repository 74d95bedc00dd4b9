"""Data. Attaches hdfsd's own fields to Hadoop's messages about journals and HA. Hadoop skips them.

proto/hdfsd/protocol/wire/pb/journal_fields.proto declares the fields.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Any

from hdfsd.base.errors import IllegalArgument
from hdfsd.protocol.wire.messages import Message, journal_fields

_Fields = journal_fields.JournalFieldsProto
NAMESPACE = "namespace"
"""The detail of a request or an answer that names the sender's cluster (Q11)."""


def with_field[M: Message](message: M, name: str, value: bytes) -> M:
    message.MergeFromString(_Fields(**{name: [value]}).SerializeToString())
    return message


def field_in(message: Message, name: str) -> bytes | None:
    values = getattr(_Fields.FromString(message.SerializePartialToString()), name)
    return values[0] if values else None


def with_json[M: Message](message: M, name: str, data: Mapping[str, Any]) -> M:
    return with_field(message, name, json.dumps(data).encode())


def json_in(message: Message, name: str) -> dict[str, Any] | None:
    """Returns the object in a field, or None without the field. Raises IllegalArgument."""
    if (data := field_in(message, name)) is None:
        return None
    try:
        return dict(json.loads(data))
    except TypeError, ValueError, RecursionError:
        raise IllegalArgument(f"the field {name!r} is not a JSON object") from None


def with_details[M: Message](message: M, details: Mapping[str, Any] | None) -> M:
    return message if details is None else with_json(message, "details", details)


def details_in(message: Message) -> dict[str, Any]:
    return json_in(message, "details") or {}
