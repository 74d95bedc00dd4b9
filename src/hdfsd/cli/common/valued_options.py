"""Core. Parses the numbers that options take."""

from __future__ import annotations

import re

from hdfsd.base.errors import UsageError

_INTEGER = re.compile(r"[+-]?[0-9]+")


def integer(text: str, bits: int = 32) -> int:
    """Parses as Integer.parseInt or, with 64 bits, Long.parseLong does. Raises UsageError with
    Java's text."""
    value = int(text) if _INTEGER.fullmatch(text) else None
    if value is None or not -(1 << bits - 1) <= value < 1 << bits - 1:
        raise UsageError(f'For input string: "{text}"')
    return value
