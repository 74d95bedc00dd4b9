"""Core. Options that may stand anywhere before `--`, and the numbers that they take."""

from __future__ import annotations

import re
from collections.abc import Sequence

from hdfsd.base.errors import UsageError

_INTEGER = re.compile(r"[+-]?[0-9]+")


def before_end(words: Sequence[str]) -> Sequence[str]:
    """Returns the words before `--`, which are the only ones that can be options."""
    return words[: words.index("--")] if "--" in words else words


def pop_flag(words: list[str], flag: str) -> bool:
    """Removes an option without a value; returns whether it was there (StringUtils.popOption)."""
    if flag not in before_end(words):
        return False
    words.remove(flag)
    return True


def pop_option(words: list[str], option: str) -> str | None:
    """Removes an option and its value; returns the value, or None if the option is not there
    (StringUtils.popOptionWithArgument)."""
    if option not in before_end(words):
        return None
    at = words.index(option)
    if at + 1 == len(words):
        raise UsageError(f"option {option} requires 1 argument.")
    del words[at]
    return words.pop(at)


def integer(text: str, bits: int = 32) -> int:
    """Parses as Integer.parseInt or, with 64 bits, Long.parseLong does. Raises UsageError with
    Java's text."""
    value = int(text) if _INTEGER.fullmatch(text) else None
    if value is None or not -(1 << bits - 1) <= value < 1 << bits - 1:
        raise UsageError(f'For input string: "{text}"')
    return value
