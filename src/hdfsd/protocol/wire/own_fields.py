"""Data. Numbers in fields that Hadoop's messages do not have, and that Hadoop skips."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from google.protobuf.unknown_fields import UnknownFieldSet

from hdfsd.protocol.wire.framing import varint
from hdfsd.protocol.wire.messages import Message


def add_numbers(message: Message, fields: Sequence[int], values: Iterable[int]) -> None:
    pairs = zip(fields, values, strict=True)
    message.MergeFromString(b"".join(varint(field << 3) + varint(value) for field, value in pairs))


def numbers_of(message: Message, fields: Sequence[int]) -> list[int] | None:
    """Returns the numbers in these fields, or None if one of them is missing."""
    unknown = UnknownFieldSet(message)
    found = {unknown[at].field_number: unknown[at].data for at in range(len(unknown))}
    values = [value for field in fields if isinstance(value := found.get(field), int)]
    return values if len(values) == len(fields) else None
