"""Core. Parses the numbers that options take."""

from __future__ import annotations

import re

from hdfsd.base.errors import UsageError
from hdfsd.base.units import parse_size_bytes

_INTEGER = re.compile(r"[+-]?[0-9]+")


def integer(text: str, bits: int = 32) -> int:
    """Parses as Integer.parseInt or, with 64 bits, Long.parseLong does. Raises UsageError with
    Java's text."""
    value = int(text) if _INTEGER.fullmatch(text) else None
    if value is None or not -(1 << bits - 1) <= value < 1 << bits - 1:
        raise UsageError(f'For input string: "{text}"')
    return value


def size_of_option(option: str, text: str) -> int:
    """Parses a size such as `64k` or `2GiB` into bytes. Raises UsageError."""
    try:
        size = parse_size_bytes(re.sub(r"(?i)i?b$", "", text.strip()))
    except ValueError:
        size = 0
    if not 0 < size < 1 << 63:
        raise UsageError(f"{option} {text!r}: write a size above 0, such as 4096, 64k or 10m")
    return size
