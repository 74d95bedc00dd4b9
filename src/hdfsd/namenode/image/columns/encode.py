"""Core. Writes the same fields of many messages at once: the counterpart of `decode`."""

from __future__ import annotations

from collections.abc import Sequence
from functools import reduce
from typing import Any, Final, NamedTuple

import numpy as np
from numpy.typing import NDArray

from hdfsd.base import native
from hdfsd.namenode.image.columns.decode import JOINED, VARINT_BITS, WORD, Numbers, Positions

_CONTINUED: Final = np.uint64(0x0080_8080_8080_8080)


class Field(NamedTuple):
    """One field of all messages, with up to 8 bytes in each."""

    words: Numbers
    sizes: Positions


class Text(NamedTuple):
    """A part of all messages that may have any length. `data` has the parts one after another."""

    data: bytes
    sizes: Positions

    def spread(self, chosen: NDArray[np.bool_]) -> Text:
        return Text(self.data, _spread(chosen, self.sizes))


Part = Field | Text


def text(values: Sequence[bytes]) -> Text:
    return Text(b"".join(values), np.fromiter(map(len, values), np.int64, len(values)))


def spread(chosen: NDArray[np.bool_], parts: Sequence[Part]) -> list[Part]:
    """Takes parts of the chosen messages, and returns them as parts of all messages."""
    return [
        part.spread(chosen)
        if isinstance(part, Text)
        else Field(_spread(chosen, part.words), _spread(chosen, part.sizes))
        for part in parts
    ]


def _spread(chosen: NDArray[np.bool_], values: NDArray[Any]) -> NDArray[Any]:
    if len(values) == len(chosen):
        return values
    result = np.zeros(len(chosen), values.dtype)
    result[chosen] = values
    return result


def constant(count: int, value: bytes) -> list[Field]:
    """Returns fields with the same bytes in every message."""
    return [
        Field(
            np.full(count, int.from_bytes(value[at : at + WORD], "little"), np.uint64),
            np.full(count, len(value[at : at + WORD]), np.int64),
        )
        for at in range(0, len(value), WORD)
    ]


def one_of(choices: Sequence[bytes], chosen: Positions) -> list[Text]:
    """Gives each message the bytes of its choice. `chosen` has the index of each choice."""
    sizes = np.fromiter(map(len, choices), np.int64)[chosen]
    return [Text(b"".join(np.array(choices, object)[chosen[sizes > 0]].tolist()), sizes)]


def number(values: NDArray[Any]) -> list[Field]:
    """Encodes any integers of 64 bits as varints without a tag."""
    values = values.astype(np.uint64)
    if not (high := values >> np.uint64(VARINT_BITS)).any():
        return [Field(*_varint(values))]
    words, sizes = _varint(values & np.uint64((1 << VARINT_BITS) - 1))
    low = Field(np.where(high, words | _CONTINUED, words), np.where(high, WORD - 1, sizes))
    return [low, *only(high != 0, [Field(*_varint(high))])]


def long(tag: int, values: NDArray[Any]) -> list[Field]:
    """Encodes a varint field with any integers of 64 bits."""
    (words, sizes), *rest = number(values)
    return [Field(words << np.uint64(8) | np.uint64(tag), sizes + 1), *rest]


def varint(tag: int, values: Numbers) -> Field:
    """Encodes a varint field, whose values must be below 1 << VARINT_BITS."""
    word, sizes = _varint(values)
    return Field(word << np.uint64(8) | np.uint64(tag), sizes + 1)


def fixed64(tag: int, values: Numbers) -> list[Field]:
    return [*constant(len(values), bytes([tag])), Field(values, np.full(len(values), 8, np.int64))]


def message(tag: int, fields: Sequence[Part]) -> list[Part]:
    """Encodes the fields as a nested message."""
    return [varint(tag, size_of(fields).astype(np.uint64)), *fields]


def optional_message(tag: int, parts: Sequence[Part]) -> list[Part]:
    """Works like `message`, but leaves empty messages out."""
    sizes = size_of(parts)
    return [*only(sizes > 0, long(tag, sizes)), *parts] if sizes.any() else []


def delimited(parts: Sequence[Part]) -> list[Part]:
    """Puts its length before each message that is not empty."""
    sizes = size_of(parts)
    return [*only(sizes > 0, number(sizes)), *parts]


def only(chosen: NDArray[np.bool_], fields: Sequence[Field]) -> list[Field]:
    """Leaves the fields out of the messages that are not chosen."""
    return [Field(words, sizes * chosen) for words, sizes in fields]


def size_of(fields: Sequence[Part]) -> Positions:
    total: Positions = reduce(np.add, (sizes for _, sizes in fields))
    return total


def _varint(values: Numbers) -> tuple[Numbers, Positions]:
    highest = int(values.max(initial=0))
    sizes = np.ones(len(values), np.int64)
    if highest < 0x80:
        return values, sizes
    for bits in range(7, highest.bit_length(), 7):
        sizes += values >> np.uint64(bits) != 0
    words = values
    for stay, move, by in reversed(JOINED):
        words = (words & stay) | ((words << by) & move)
    last = np.uint64(1) << (sizes.astype(np.uint64) * np.uint64(8) - np.uint64(1))
    return words | (_CONTINUED & (last - np.uint64(1))), sizes


def joined(parts: Sequence[Part]) -> Text:
    """Puts the parts of each message together."""
    sizes = size_of(parts)
    if native.AVAILABLE:
        plain = [(a if isinstance(a, bytes) else _plain(a), _plain(b)) for a, b in parts]
        return Text(native.extension.join_parts(plain, _plain(sizes)), sizes)
    # Each field is written as a whole word. The next parts overwrite the surplus bytes, or these
    # fall into the gap after the message.
    starts = np.cumsum(sizes + WORD) - sizes
    buffer = np.empty(int(sizes.sum()) + WORD * (len(sizes) + 1), np.uint8)
    words: Numbers = np.ndarray(len(buffer) - WORD + 1, "<u8", buffer, strides=(1,))
    at = starts.copy()
    for part in parts:
        if isinstance(part, Field):
            words[at] = part.words
        elif part.data:
            inside = _inside(at, part.sizes)
            buffer[: len(inside)][inside] = np.frombuffer(part.data, np.uint8)
        at += part.sizes
    inside = _inside(starts, sizes)
    return Text(buffer[: len(inside)][inside].tobytes(), sizes)


def _plain(values: NDArray[Any]) -> NDArray[Any]:
    """Returns the values as the extension takes them: of 64 bits, contiguous and writable."""
    return values if values.itemsize == WORD and values.flags.carray else values.astype(np.uint64)


def _inside(starts: Positions, sizes: Positions) -> NDArray[np.bool_]:
    """Marks the positions in these ranges, up to the end of the last one."""
    starts, sizes = starts[sizes > 0], sizes[sizes > 0]
    runs = np.diff(np.column_stack((starts, starts + sizes)).reshape(-1), prepend=0)
    return np.repeat(np.tile((False, True), len(starts)), runs)
