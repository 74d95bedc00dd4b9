"""Core. What zero and negative values of numeric keys mean; `keys.tsv` declares it for each key."""

from __future__ import annotations

from enum import StrEnum

DAY_MS = 86_400_000
"""The time-out that stands for no limit, where Hadoop waits for ever."""
COUNT_MAX = 2**31 - 1
"""The count or size that stands for no limit."""
TIME_TYPES = ("ms", "s", "m")
NUMBER_TYPES = ("int", "float", "size", *TIME_TYPES)


class Meaning(StrEnum):
    """The meaning of a value that is not positive."""

    REFUSED = "refused"
    OUTSIDE = "outside"
    """The value is refused too, but by its reader, whose error names the key's narrower range."""
    DEFAULT = "default"
    UNLIMITED = "unlimited"
    """The value becomes one that is too large to matter."""
    OFF = "off"
    """The value becomes 0, which its users take for the absence of the feature or limit."""
    NEVER = "never"
    """The value becomes -1, because 0 means something else for this key."""
    ZERO = "zero"
    """The value becomes 0, which is an ordinary number for this key."""
    ONE = "one"
    """The value becomes the smallest that works: 1, or 1 ms."""
    SPECIAL = "special"
    """The value stays as it is. The key's note explains it, and its reader checks it."""

    def number(self, kind: str) -> int:
        """Returns the fixed number that this meaning stands for in a key of this type. Raises
        KeyError if there is none."""
        if self is Meaning.UNLIMITED:
            return DAY_MS if kind in TIME_TYPES else COUNT_MAX
        return {Meaning.OFF: 0, Meaning.ZERO: 0, Meaning.ONE: 1, Meaning.NEVER: -1}[self]

    def describe(self, kind: str) -> str:
        """Returns the words that the manual and warnings use for a key of this type."""
        is_time = kind in TIME_TYPES
        words = {
            Meaning.OUTSIDE: "refused",
            Meaning.UNLIMITED: "no limit",
            Meaning.ZERO: "no time" if is_time else "0",
            Meaning.ONE: "1 ms" if is_time else "1",
            Meaning.SPECIAL: "see meaning",
        }
        return words.get(self, self.value)
