"""Core. Names of JMX beans, and the patterns that select them (javax.management.ObjectName)."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass

_PROPERTY = re.compile(r'([^,=:*?"\n]+)=("(?:\\[\\"?*n]|[^\\"\n])*"|[^,=:"\n]*)')
_ANYTHING = "*:*"


class MalformedName(ValueError):
    """The error that a text is not the name of a bean."""


@dataclass(frozen=True, slots=True)
class NamePattern:
    """A bean's name or a pattern of names. In the domain and in the value of a property, `*` stands
    for any characters and `?` for one."""

    domain: str
    properties: Mapping[str, str]
    open: bool = False
    """Whether a bean may have further properties: the pattern has `*` as one of them."""
    text: str = ""
    """The pattern as it was written."""

    @classmethod
    def parse(cls, text: str) -> NamePattern:
        """Parses a pattern such as `Hadoop:service=NameNode,*`. An empty text selects everything.
        Raises MalformedName."""
        domain, colon, rest = (text or _ANYTHING).partition(":")
        if not colon or not rest or "\n" in domain:
            raise MalformedName(f"{text!r} is not domain:key=value,…")
        found: dict[str, str] = {}
        is_open, position = False, 0
        while True:
            match = _PROPERTY.match(rest, position)
            if match is not None and match[1] not in found:
                found[match[1]] = match[2]
                position = match.end()
            elif rest.startswith("*", position) and not is_open:
                is_open = True
                position += 1
            else:
                raise MalformedName(f"{text!r}: expected a new key=value at {rest[position:]!r}")
            if position == len(rest):
                return cls(domain, found, is_open, text)
            if rest[position] != ",":
                raise MalformedName(f"{text!r}: expected a comma at {rest[position:]!r}")
            position += 1

    def matches(self, name: NamePattern) -> bool:
        """Returns whether this pattern selects the bean with this name."""
        theirs = name.properties
        return (
            _matches(self.domain, name.domain)
            and (self.open or len(theirs) == len(self.properties))
            and all(
                key in theirs and _matches(value, theirs[key])
                for key, value in self.properties.items()
            )
        )


def selector(text: str) -> Callable[[NamePattern], bool]:
    """Returns a test for whether a text selects a bean. A text that is not a valid pattern, such as
    `*FSNamesystem`, is matched against the whole name; Hadoop's page selects nothing for it."""
    try:
        return NamePattern.parse(text).matches
    except MalformedName:
        return lambda name: _matches(text, name.text)


def _matches(pattern: str, text: str) -> bool:
    """Matches a wildcard pattern, in a time at most proportional to the product of the lengths."""
    at, position, star, resumed = 0, 0, -1, 0
    while position < len(text):
        if at < len(pattern) and pattern[at] == "*":
            star, resumed = at, position
            at += 1
        elif at < len(pattern) and pattern[at] in ("?", text[position]):
            at += 1
            position += 1
        elif star >= 0:
            at = star + 1
            resumed += 1
            position = resumed
        else:
            return False
    return not pattern[at:].strip("*")
