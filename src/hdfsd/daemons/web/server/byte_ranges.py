"""Core. The header `Range` of a request for a file (RFC 9110, section 14)."""

from __future__ import annotations

import re
from typing import NamedTuple

_RANGE = re.compile(r"bytes=(\d*)-(\d*)")
DIGITS_MAX = 18


class ByteRange(NamedTuple):
    start: int
    end: int
    """The first byte after the range."""


class Unsatisfiable(ValueError):
    """The error that a range begins after the end of the file."""


def parse_range(header: str, size: int) -> ByteRange | None:
    """Returns the requested part of a file; `bytes=-100` means its last 100 bytes.

    Returns None if the whole file is to be sent, because the header is missing or may be ignored,
    like a list of ranges. Raises Unsatisfiable.
    """
    found = _RANGE.fullmatch(header.strip().replace(" ", ""))
    if found is None or found[0] == "bytes=-" or max(map(len, found.groups())) > DIGITS_MAX:
        return None
    first, last = found.groups()
    if not first:
        if int(last) == 0:
            raise Unsatisfiable(header)
        return ByteRange(max(0, size - int(last)), size)
    if last and int(last) < int(first):
        return None
    if int(first) >= size:
        raise Unsatisfiable(header)
    return ByteRange(int(first), min(int(last) + 1, size) if last else size)
