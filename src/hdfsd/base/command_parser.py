"""Core. Parses a command line in Hadoop's syntax, as the command's `Syntax` declares it."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from typing import Any, NamedTuple

from hdfsd.base.command_syntax import CONFIG, SETTING, Scanned, Syntax
from hdfsd.base.errors import UsageError

Message = str | Callable[[Scanned], str]
"""A function, or a template with the typed `{word}`, the declared `{option}`, and the option's
`{name}` without its hyphen."""
Types = Mapping[str, Callable[..., Any]]
"""The function that converts the values of each option. It raises UsageError with a message of its
own, or returns None if the value counts as missing."""
ARGUMENT = ""
"""The key in `Types` for the positional arguments."""


class Messages(NamedTuple):
    """A command's message for each mistake. A mistake without a message is tolerated: an unusable
    word becomes an argument, and the last value of a repeated option counts."""

    unknown_option: Message = ""
    missing_value: Message = ""
    extra_argument: Message = ""
    repeated_option: Message = ""
    unsupported_option: Message = ""


class CommandLine(dict[str, Any]):
    """The value of each given option, by its declared name. A flag has the value ""."""

    def __init__(self) -> None:
        self.arguments: list[Any] = []
        self.in_order: list[Scanned] = []
        """Every occurrence of an option, as it was typed."""

    def all(self, option: str) -> list[str]:
        """Returns the unconverted values of all occurrences of an option."""
        return [value for one in self.in_order if one.option == option for value in one.values]


def parse_line(
    syntax: Syntax,
    words: Iterable[str],
    messages: Messages | Message = "",
    types: Types | None = None,
    key: Callable[[str], str] = str,
) -> CommandLine:
    """Parses options and arguments in any order, and raises UsageError for the first mistake.

    A single message serves for every unusable word. Names of options are compared by their `key`.
    """
    if not isinstance(messages, Messages):
        messages = Messages(messages, messages, messages)
    line = CommandLine()
    for found in syntax.scan(words, key=key):
        convert = (types or {}).get(found.option, _joined)
        # These two are declared for the usage line. Where they are valid, `io.site` removes them.
        if found.option and found.word not in (CONFIG.name, SETTING.name):
            option = syntax.options[found.option]
            if not option.supported:
                _refuse(messages.unsupported_option, found)
            needed = sum(not (one.optional or one.repeated) for one in option.values)
            if len(found.values) < needed or (value := convert(*found.values)) is None:
                _refuse(messages.missing_value, found)
                line.arguments.append(found.word)
                continue
            if found.option in line:
                _refuse(messages.repeated_option, found)
            line[found.option] = value
            line.in_order.append(found)
        else:
            if found.word.startswith("-"):
                _refuse(messages.unknown_option, found)
            if len(line.arguments) >= syntax.most:
                _refuse(messages.extra_argument, found)
            if (value := convert(found.word)) is None:
                _refuse(messages.missing_value, found)
            line.arguments.append(found.word if value is None else value)
    return line


def not_empty(*values: str) -> str | None:
    """Converts a value that counts as missing if it is the empty string."""
    return _joined(*values) if all(values) else None


def _joined(*values: str) -> str:
    return " ".join(values)


def _refuse(message: Message, found: Scanned) -> None:
    if callable(message):
        raise UsageError(message(found))
    if message:
        raise UsageError(message.format(name=found.option[1:], **found._asdict()))
