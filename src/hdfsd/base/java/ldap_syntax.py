"""Core. Turns the filters and search bases that Java's LDAP client accepts into standard ones."""

from __future__ import annotations

import re
from collections.abc import Iterator

_ESCAPE = re.compile(r"\\([0-9a-fA-F]{2}|[^0-9a-fA-F]|)")
_COMPARISON = re.compile(r"([^=()]+=)(.*)", re.DOTALL)
_NAME_PART = re.compile(r"\s*\w+\s*=")
_SPECIAL_IN_NAMES = frozenset(',+"<>;#')
_EMPTY_LISTS = {"&": "(objectClass=*)", "|": "(!(objectClass=*))"}
"""The equivalents of `(&)` and `(|)`, which are an extension (RFC 4526)."""


def standard_filter(text: str) -> str:
    """Returns a filter in the syntax of RFC 4515, with its placeholders. Raises ValueError.

    The text may lack its outer parentheses, or have surplus pairs. Values may contain pairs of
    parentheses, and the escapes of RFC 1960. Several filters in a row must all match.
    """
    filters = _filters(f"({text})")
    return filters[0] if len(filters) == 1 else f"(&{''.join(filters)})"


def _filters(text: str) -> list[str]:
    filters = []
    for part in _enclosed_parts(text):
        if part.startswith("("):
            filters += _filters(part)
        elif part.startswith(("&", "|", "!")):
            operator, operands = part[0], _filters(part[1:])
            if operator == "!" and len(operands) != 1:
                raise ValueError("! is followed by exactly one filter")
            filters.append(
                f"({operator}{''.join(operands)})" if operands else _EMPTY_LISTS[operator]
            )
        elif found := _COMPARISON.fullmatch(part):
            filters.append(f"({found[1]}{_standard_value(found[2])})")
        else:
            raise ValueError("each comparison has the form (ATTRIBUTE=VALUE)")
    return filters


def _enclosed_parts(text: str) -> Iterator[str]:
    """Yields the content of each outermost pair of parentheses."""
    depth = start = 0
    for token in re.finditer(r"\\.|\S", text, re.DOTALL):
        if depth == 0:
            if token[0] == "," and start:
                # Java ignores any character between filters. Only a comma is ignored here, because
                # dropping a misplaced `!` would invert the filter.
                continue
            if token[0] != "(":
                raise ValueError("each parenthesis has a partner, and no text is between filters")
            start = token.end()
        depth += (token[0] == "(") - (token[0] == ")")
        if depth == 0:
            yield text[start : token.start()].lstrip()
    if depth:
        raise ValueError("each parenthesis is closed")


def _standard_value(value: str) -> str:
    is_name = _NAME_PART.match(value)

    def standard_escape(found: re.Match[str]) -> str:
        quoted = found[1]
        if len(quoted) == 2:
            return found[0]
        # Unlike Java, keep the backslash of `cn=a\,b`: the name would be invalid without it.
        is_needed = is_name and quoted in _SPECIAL_IN_NAMES
        keeps_backslash = not quoted or (is_needed and not _NAME_PART.match(value, found.end()))
        return "\\" + (found[0] if keeps_backslash else quoted).encode().hex("\\")

    return _ESCAPE.sub(standard_escape, value).replace("(", r"\28").replace(")", r"\29")


def standard_base(text: str) -> str:
    """Returns the distinguished name in a search base. Java reads a base as a composite name, in
    which a slash needs a backslash, or quotes around the whole name."""
    if quoted := re.fullmatch(r"""(["'])(.*)\1""", text):
        return quoted[2].replace(f"\\{quoted[1]}", quoted[1])
    return re.sub(r"\\(/|\\(?=[,+]))", r"\1", text)
