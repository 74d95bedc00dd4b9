"""Core. Finds out from a command's syntax what the next word of a command line can be."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass

from hdfsd.base.command_syntax import Argument, Option, Source, Syntax
from hdfsd.tools.console.generic_usage import GENERIC


@dataclass(frozen=True, slots=True)
class Wanted:
    """The possible words, and the sources of further ones."""

    words: tuple[str, ...] = ()
    sources: frozenset[Source] = frozenset()


def next_word(tool: Syntax, typed: Sequence[str], current: str) -> Wanted:
    """Returns what may replace `current`, the unfinished last word. `typed` are the words between
    the name of the tool and that word."""
    syntax, count = tool, 0
    awaited: Sequence[Argument] = ()
    for word in typed:
        if awaited and not (awaited[0].optional and word.startswith("-")):
            awaited = awaited[1:]
            continue
        option = _by_name(syntax.options.values()).get(word) or GENERIC.get(word)
        awaited = option.values if option else ()
        if word in syntax.commands:
            syntax = syntax.commands[word]
        elif not word.startswith("-"):
            count += 1
    if awaited and not awaited[0].optional:
        return _values(awaited[:1], tool)
    options = tuple(_offered(syntax, typed, current))
    if syntax.commands:
        return Wanted((*syntax.commands, *options))
    values = _values([*awaited[:1], *reachable(syntax.arguments, count)], tool)
    return Wanted(options) if current.startswith("-") or values == Wanted() else values


def _by_name(options: Iterable[Option]) -> dict[str, Option]:
    return {name: option for option in options for name in option.names}


def _offered(syntax: Syntax, typed: Sequence[str], current: str) -> Iterator[str]:
    """Yields the options that are not typed yet. A generic option needs two typed characters."""
    for name, option in _by_name([*syntax.options.values(), *syntax.generic]).items():
        if not option.hidden and name not in typed and (name not in GENERIC or len(current) > 1):
            yield name


def _values(arguments: Iterable[Argument], tool: Syntax) -> Wanted:
    words: list[str] = []
    sources: set[Source] = set()
    for argument in arguments:
        if argument.kind is Source.COMMANDS:
            words += [command.lstrip("-") for command in tool.commands]
        elif isinstance(argument.kind, Source):
            sources.add(argument.kind)
        else:
            words += argument.kind
    return Wanted(tuple(words), frozenset(sources))


def reachable(arguments: Sequence[Argument], count: int) -> Iterator[Argument]:
    """Yields the arguments that the next word can be, after `count` other arguments."""
    positions = _with_optional(arguments, {0})
    for _ in range(count):
        following = {at + 1 for at in positions}
        following |= {at for at in positions if at < len(arguments) and arguments[at].repeated}
        positions = _with_optional(arguments, following)
    for at in sorted(positions):
        if at < len(arguments):
            yield arguments[at]


def _with_optional(arguments: Sequence[Argument], positions: set[int]) -> set[int]:
    found = set(positions)
    for at, argument in enumerate(arguments):
        if at in found and argument.optional:
            found.add(at + 1)
    return found
