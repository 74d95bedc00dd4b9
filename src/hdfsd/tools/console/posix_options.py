"""Core. Parses command lines as commons-cli's PosixParser does for Hadoop's viewers.

Long names may be abbreviated, also after a single hyphen, and short flags may be joined. The first
value of a repeated option counts, and other words are ignored. `-p=xml` means `-p xml`, where
Hadoop would take `=xml` for the value.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from functools import partial

from hdfsd.base.command_parser import Messages, parse_line
from hdfsd.base.command_syntax import Option as Declared
from hdfsd.base.command_syntax import Scanned, Syntax
from hdfsd.base.errors import UsageError


def parse_posix(
    syntax: Syntax, words: Sequence[str], full_names: Mapping[str, str] | None = None
) -> dict[str, str]:
    """Returns the values by the options' short names; a flag has the value "". `full_names`
    replaces the aliases that are themselves abbreviations. Raises UsageError."""
    options = syntax.options.values()
    by_long = {(full_names or {}).get(o.alias, o.alias)[2:]: o for o in options if o.alias}
    messages = Messages(missing_value="Missing argument for option: {name}")
    line = parse_line(syntax, words, messages, scanner=partial(_scan, by_long))
    missing = [option.name[1:] for option in options if option.required and option.name not in line]
    if missing and "-h" not in line:
        many = "s" if len(missing) > 1 else ""
        raise UsageError(f"Missing required option{many}: {', '.join(missing)}")
    return {one.option[1:]: _unquoted("".join(one.values)) for one in reversed(line.in_order)}


def _scan(by_long: Mapping[str, Declared], syntax: Syntax, rest: list[str]) -> Iterator[Scanned]:
    known = {*by_long, *(name[1:] for name in syntax.options)}
    while rest:
        word = rest.pop(0)
        if word.startswith("-") and word.strip("-"):
            for option, joined in _expand(syntax, by_long, word):
                source = joined or rest
                is_value = source and not (source[0][:1] == "-" and source[0].lstrip("-") in known)
                values = [source.pop(0)] if option.values and is_value else []
                yield Scanned(option.name, values, word)


def _expand(
    syntax: Syntax, by_long: Mapping[str, Declared], word: str
) -> Iterator[tuple[Declared, list[str]]]:
    """Yields the options that one word stands for, each with the value that is joined to it."""
    typed, equals, value = word.partition("=")
    name = typed.lstrip("-")
    option = syntax.options.get(f"-{name}") or by_long.get(name)
    if option is None and len(typed) != 2:
        matching = [long for long in by_long if long.startswith(name)]
        if len(matching) > 1:
            raise UsageError(f"Ambiguous option: {typed} (could be --{', --'.join(matching)})")
        option = by_long[matching[0]] if matching else None
    if option is not None and (not equals or word.startswith("--")):
        yield option, [value] if equals else []
        return
    for after, letter in enumerate(word[1:], 2):
        if (option := syntax.options.get(f"-{letter}")) is None:
            raise UsageError(f"Unrecognized option: {word}")
        if option.values and word[after:]:
            yield option, [word[after:].removeprefix("=")]
            return
        yield option, []


def _unquoted(value: str) -> str:
    return value[1:-1] if value.count('"') == 2 and value[0] == value[-1] == '"' else value
