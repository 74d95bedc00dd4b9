"""Adapter. Keeps the option parsers that `base.command_parser` has replaced."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from hdfsd.base import command_syntax
from hdfsd.base.command_parser import before_end
from hdfsd.base.command_syntax import MANY, Argument, Syntax
from hdfsd.base.errors import UsageError
from hdfsd.cli.admin.cacheadmin_command import (
    LIMIT,
    REPLICATION,
    Misuse,
    Words,
    java_number,
    limit_of,
    time_of,
)
from hdfsd.cli.common.paths_and_commands import Options
from hdfsd.cli.common.posix_options import parse_posix
from hdfsd.cli.inspect.command_lines import OEV, OIV
from hdfsd.cli.inspect.oev import FULL_NAMES
from hdfsd.wire.integers import uint32

_VALUE = Argument("<value>")


def parse_options(
    words: Sequence[str],
    known: Iterable[str],
    least: int,
    most: int = MANY,
    *,
    valued: Iterable[str] = (),
) -> Options:
    flags = (f"-{name}" for name in known)
    options = (command_syntax.Option(f"-{name}", _VALUE) for name in valued)
    return Options.parse(Syntax(*flags, *options, least=least, most=most), words)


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


def pop_number(words: Words, option: str, bits: int = 16, radix: int = 10) -> int | None:
    text = pop_option(words, option)
    return None if text is None else java_number(text, bits, radix)


def pop_replication(words: Words) -> int | None:
    """Removes `-replication` and returns its value as the unsigned number that the request
    needs."""
    replication = pop_number(words, REPLICATION.name)
    return None if replication is None else uint32(replication)


def pop_needed(words: Words, option: str, problem: str) -> str:
    value = pop_option(words, option)
    if value is None:
        raise Misuse(problem)
    return value


def pop_time(words: Words, option: str, what: str) -> tuple[str | None, int | None]:
    text = pop_option(words, option)
    return text, None if text is None else time_of(what, text)


def pop_limit(words: Words) -> int | None:
    text = pop_option(words, LIMIT.name)
    return None if text is None else limit_of(text)


@dataclass(frozen=True, slots=True)
class Option:
    short: str
    long: str | None = None
    takes_value: bool = False
    is_needed: bool = False


class PosixOptions:
    def __init__(self, options: Iterable[Option]) -> None:
        self._syntax = Syntax(*map(_declared, options))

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
        return parse_posix(self._syntax, arguments)


def _declared(option: Option) -> command_syntax.Option:
    values = [_VALUE] if option.takes_value else []
    alias = f"--{option.long}" if option.long else ""
    return command_syntax.Option(
        f"-{option.short}", *values, alias=alias, required=option.is_needed
    )


OIV_OPTIONS, OEV_OPTIONS = PosixOptions.of(OIV), PosixOptions.of(OEV, FULL_NAMES)
