"""Core. Parses a JAAS file, in which Java programs find their logins.

    Client { com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true keyTab="/a"; };

Source: the syntax that Java's javax.security.auth.login.Configuration documents.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field

from hdfsd.base.errors import ConfigError

FLAGS = ("required", "requisite", "sufficient", "optional")
_TOKEN = re.compile(
    r"""(?P<blank> \s++ | //[^\n]*+ | /\*.*?\*/ )
      | "(?P<quoted> (?:[^"\\\n]|\\.)*+ )" | '(?P<single> (?:[^'\\\n]|\\.)*+ )'
      | (?P<word> [\w$.*-]++ ) | (?P<mark> [{};=] )""",
    re.VERBOSE | re.DOTALL,
)
_ESCAPES = {"n": "\n", "r": "\r", "t": "\t"}


@dataclass(frozen=True, slots=True)
class LoginModule:
    """One entry of a section: a Java class with its options, which may include a password."""

    name: str
    options: Mapping[str, str] = field(repr=False)

    def is_on(self, option: str) -> bool:
        return self.options.get(option, "").lower() == "true"


def parse_jaas(text: str) -> dict[str, list[LoginModule]]:
    """Returns the sections by name. Raises ConfigError, which quotes nothing of the file."""
    reader, sections = _Reader(text.removeprefix("\ufeff")), {}
    while not reader.is_at_end:
        name = reader.text("the name of a section")
        if name in sections:
            raise reader.error("a section with a new name")
        reader.expect("{")
        modules = sections[name] = list[LoginModule]()
        while not reader.skip("}"):
            modules.append(_module(reader))
        reader.expect(";")
    return sections


def _module(reader: _Reader) -> LoginModule:
    name, options = reader.text("a login module or '}'"), {}
    if reader.text("a flag such as required").lower() not in FLAGS:
        raise reader.error("a flag such as required")
    while not reader.skip(";"):
        option = reader.text("an option or ';'")
        reader.expect("=")
        options[option] = reader.text("a value")
    return LoginModule(name, options)


class _Reader:
    """The tokens of a file. `_next` is the kind and the text of the one that comes next."""

    def __init__(self, text: str) -> None:
        self._line = 1
        self._tokens = self._split(text)
        self._next = next(self._tokens)

    def _split(self, text: str) -> Iterator[tuple[str, str]]:
        position = 0
        while position < len(text):
            match = _TOKEN.match(text, position)
            if match is None:
                raise self.error("a word, a value in closed quotes or a closed comment")
            kind = str(match.lastgroup)
            if kind == "mark":
                yield kind, match[kind]
            elif kind != "blank":
                yield "text", re.sub(r"(?s)\\(.)", lambda m: _ESCAPES.get(m[1], m[1]), match[kind])
            self._line += match[0].count("\n")
            position = match.end()
        yield "end", ""

    @property
    def is_at_end(self) -> bool:
        return self._next[0] == "end"

    def text(self, expected: str) -> str:
        kind, text = self._next
        if kind != "text":
            raise self.error(expected)
        self._next = next(self._tokens)
        return text

    def skip(self, mark: str) -> bool:
        """Passes over the mark if it comes next, and returns whether it did."""
        if self._next != ("mark", mark):
            return False
        self._next = next(self._tokens)
        return True

    def expect(self, mark: str) -> None:
        if not self.skip(mark):
            raise self.error(repr(mark))

    def error(self, expected: str) -> ConfigError:
        return ConfigError(f"line {self._line}: expected {expected}")
