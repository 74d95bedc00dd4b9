"""Core. Parses command lines as commons-cli's PosixParser does for Hadoop's viewers.

Long names may be abbreviated, also after a single hyphen, and short flags may be joined. The first
value of a repeated option counts, and other words are ignored. `-p=xml` means `-p xml`, where
Hadoop would take `=xml` for the value.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from hdfsd.base.command_syntax import Syntax
from hdfsd.base.errors import UsageError


@dataclass(frozen=True, slots=True)
class Option:
    short: str
    long: str | None = None
    takes_value: bool = False
    is_needed: bool = False


class PosixOptions:
    def __init__(self, options: Iterable[Option]) -> None:
        self._by_short = {option.short: option for option in options}
        self._by_long = {o.long: o for o in self._by_short.values() if o.long is not None}

    @classmethod
    def of(cls, syntax: Syntax, full_names: Mapping[str, str] | None = None) -> PosixOptions:
        """Returns the parser for a syntax. `full_names` replaces the aliases that are themselves
        abbreviations."""
        options = []
        for name, option in syntax.options.items():
            long = (full_names or {}).get(option.alias, option.alias)[2:] or None
            options.append(Option(name[1:], long, bool(option.values), option.required))
        return cls(options)

    def parse(self, arguments: Sequence[str]) -> dict[str, str]:
        """Returns the values by the options' short names; a flag has the value "". Raises
        UsageError."""
        found: dict[str, str] = {}
        rest = list(arguments)
        while rest:
            word = rest.pop(0)
            if word.startswith("-") and word.strip("-"):
                self._take(word, rest, found)
        if "h" not in found:
            missing = [o.short for o in self._by_short.values() if o.is_needed]
            missing = [short for short in missing if short not in found]
            if missing:
                many = "s" if len(missing) > 1 else ""
                raise UsageError(f"Missing required option{many}: {', '.join(missing)}")
        return found

    def _take(self, word: str, rest: list[str], found: dict[str, str]) -> None:
        name, equals, value = word.partition("=")
        option = self._named(name)
        if option is not None and (not equals or word.startswith("--")):
            self._set(option, [value] if equals else rest, found)
            return
        letters = word[1:]
        while letters:
            option = self._by_short.get(letters[0])
            if option is None:
                raise UsageError(f"Unrecognized option: {word}")
            letters = letters[1:]
            joined = option.takes_value and letters
            self._set(option, [letters.removeprefix("=")] if joined else rest, found)
            if joined:
                return

    def _named(self, word: str) -> Option | None:
        name = word.lstrip("-")
        exact = self._by_short.get(name) or self._by_long.get(name)
        if exact is not None or len(word) == 2:
            return exact
        matching = [option for long, option in self._by_long.items() if long.startswith(name)]
        if len(matching) > 1:
            names = ", ".join(f"--{option.long}" for option in matching)
            raise UsageError(f"Ambiguous option: {word} (could be {names})")
        return matching[0] if matching else None

    def _set(self, option: Option, rest: list[str], found: dict[str, str]) -> None:
        if not option.takes_value:
            found.setdefault(option.short, "")
            return
        if not rest or (rest[0].startswith("-") and self._is_known(rest[0])):
            raise UsageError(f"Missing argument for option: {option.short}")
        value = rest.pop(0)
        if len(value) > 1 and value[0] == value[-1] == '"' and '"' not in value[1:-1]:
            value = value[1:-1]
        found.setdefault(option.short, value)

    def _is_known(self, word: str) -> bool:
        name = word.lstrip("-")
        return name in self._by_short or name in self._by_long
