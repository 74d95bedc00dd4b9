"""Core. Compiles Java's regular expressions, as far as rules in site files use them."""

from __future__ import annotations

import re

_CLASSES = {
    "Lower": "a-z",
    "Upper": "A-Z",
    "Alpha": "a-zA-Z",
    "Digit": "0-9",
    "Alnum": "a-zA-Z0-9",
}
_PART = re.compile(r"\\Q(?P<quoted>.*?)(?:\\E|\Z)|\\p\{(?P<name>\w+)\}|\\.|[\[\]]", re.DOTALL)


def java_pattern(text: str) -> re.Pattern[str]:
    """Compiles a pattern with Java's quotations and most common named classes. Raises re.error,
    also for nested classes, which Python would understand differently."""
    in_class = False

    def translated(part: re.Match[str]) -> str:
        nonlocal in_class
        if part["quoted"] is not None:
            return re.escape(part["quoted"])
        if members := _CLASSES.get(part["name"]):
            return members if in_class else f"[{members}]"
        if part[0] == "[" and in_class:
            raise re.error("nested character classes are not supported")
        if part[0] in "[]":
            in_class = part[0] == "["
        return part[0]

    try:
        return re.compile(_PART.sub(translated, text), re.ASCII)
    except RecursionError:
        raise re.error("its groups are nested too deeply") from None
    except (OverflowError, ValueError) as error:  # These are for huge counts and some flags.
        raise re.error(str(error)) from None
