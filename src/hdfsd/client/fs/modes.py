"""Core. Parses the modes of `chmod` and formats permissions, as Hadoop's shell does."""

from __future__ import annotations

import re
from dataclasses import dataclass

from hdfsd.base.globs import PatternError

_OCTAL = re.compile(r"\s*\+?([01]?)([0-7]{3})\s*")
_SYMBOLIC = re.compile(r"\s*([ugoa]*)([+=-]+)([rwxXt]+)\s*")
_SHIFTS = {"u": 6, "g": 3, "o": 0}


@dataclass(frozen=True, slots=True)
class ModeChange:
    """One `chmod` mode: octal bits, or changes for the owner, the group and the others.

    If there are several changes for the same class, only the last one counts, and the sticky bit
    belongs to the change for others, as in Hadoop (PermissionParser, ChmodParser).
    """

    octal: int | None
    steps: tuple[tuple[str, str, str], ...] = ()
    """The changes, each as a class (u, g or o), an operator and the permission letters."""

    @classmethod
    def parse(cls, text: str) -> ModeChange:
        """Parses `754`, `1777`, `u+x,g-w` or `+t`. Raises PatternError."""
        match = _OCTAL.fullmatch(text)
        if match is not None:
            return cls(int(match[1] or "0", 8) << 9 | int(match[2], 8))
        steps: dict[str, tuple[str, str]] = {}
        for part in text.split(","):
            match = _SYMBOLIC.fullmatch(part)
            if match is None:
                raise PatternError(f"mode '{text}' does not match the expected pattern.")
            who = "ugo" if not match[1] or "a" in match[1] else match[1]
            steps |= dict.fromkeys(who, (match[2][-1], match[3]))
        return cls(None, tuple((who, *step) for who, step in steps.items()))

    def apply(self, mode: int, is_directory: bool) -> int:
        """Returns the new mode of a file or directory that has this mode."""
        if self.octal is not None:
            return self.octal
        may_execute = is_directory or bool(mode & 0o111)
        for who, operator, letters in self.steps:
            shift = _SHIFTS[who]
            bits = _bits(letters, may_execute)
            mode = _combine(mode, 7 << shift, bits << shift, operator)
            if who == "o":
                mode = _combine(mode, 0o1000, 0o1000 if "t" in letters else 0, operator)
        return mode


def _bits(letters: str, may_execute: bool) -> int:
    bits = sum(value for letter, value in (("r", 4), ("w", 2), ("x", 1)) if letter in letters)
    return bits | 1 if "X" in letters and may_execute else bits


def _combine(mode: int, mask: int, bits: int, operator: str) -> int:
    if operator == "+":
        return mode | bits
    if operator == "-":
        return mode & ~bits
    return mode & ~mask | bits


def permission_text(mode: int) -> str:
    """Formats a mode, such as `rwxr-xr-t` (FsPermission.toString)."""
    letters = "".join("rwx"[i % 3] if mode >> (8 - i) & 1 else "-" for i in range(9))
    if mode & 0o1000:
        letters = letters[:8] + ("t" if letters[8] == "x" else "T")
    return letters
