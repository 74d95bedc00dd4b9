"""Core. Parses a command line in Hadoop's syntax, as the command's `Syntax` declares it.

`parse_line` converts the values and reports mistakes. Hadoop's tools disagree about which words are
options, so a command may choose the `Scanner` that finds them.

With `parse_options_first`, as in most of `dfs`, `-rm a -r` removes a file named `-r`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from hdfsd.base.command_syntax import CONFIG, SETTING, Scanned, Syntax
from hdfsd.base.errors import UsageError

Message = str | Callable[[Scanned], str]
"""A function, or a template with the typed `{word}`, the declared `{option}`, and the option's
`{name}` without its hyphen."""
Types = Mapping[str, Callable[..., Any]]
"""The function that converts the values of each option. It raises UsageError with a message of its
own, or returns None if the value counts as missing."""
Scanner = Callable[[Syntax, list[str]], Iterator[Scanned]]
"""A function that pairs the options with their values. It may change the list of words."""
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
    *,
    scanner: Scanner | None = None,
) -> CommandLine:
    """Parses a command line, and raises UsageError for the first mistake.

    A single message is used for unknown options, missing values and extra arguments. Without a
    `scanner`, options and arguments may come in any order, and `key`, such as `str.lower`, is
    applied to the names of options before they are compared.
    """
    if not isinstance(messages, Messages):
        messages = Messages(messages, messages, messages)
    line = CommandLine()
    for found in scanner(syntax, list(words)) if scanner else syntax.scan(words, key=key):
        convert = (types or {}).get(found.option, _joined)
        # `io.site` has removed every valid --config and -D, so any that remain count as unknown.
        if found.option and found.word not in (CONFIG.name, SETTING.name):
            option = syntax.options[found.option]
            if not option.supported:
                _refuse(messages.unsupported_option, found)
            if (
                len(found.values) < option.needed_values
                or (value := convert(*found.values)) is None
            ):
                _refuse(messages.missing_value, found)
                line.arguments.append(found.word)
                continue
            if found.option in line:
                _refuse(messages.repeated_option, found)
            line[found.option] = value
            line.in_order.append(found)
        else:
            is_after_options = found.values and not found.option
            if found.word.startswith("-") and not is_after_options:
                _refuse(messages.unknown_option, found)
            if len(line.arguments) >= syntax.most:
                _refuse(messages.extra_argument, found)
            if (value := convert(found.word)) is None:
                _refuse(messages.missing_value, found)
            line.arguments.append(found.word if value is None else value)
    return line


def parse_options_first(syntax: Syntax, words: Iterable[str]) -> CommandLine:
    """Parses as Hadoop's CommandFormat does: the first argument or `--` ends the options. A value
    is "" if the next word begins with a hyphen or is needed as an argument. Raises UsageError."""
    line = parse_line(syntax, words, Messages("Illegal option {word}"), scanner=_options_first)
    if (count := len(line.arguments)) < syntax.least:
        raise UsageError(f"Not enough arguments: expected {syntax.least} but got {count}")
    if count > syntax.most:
        raise UsageError(f"Too many arguments: expected {syntax.most} but got {count}")
    return line


def _options_first(syntax: Syntax, rest: list[str]) -> Iterator[Scanned]:
    while rest and rest[0].startswith("-") and rest[0] != "-" and (word := rest.pop(0)) != "--":
        option, values = syntax.options.get(word), []
        if option and option.values:
            has_value = len(rest) > syntax.least and not rest[0].startswith("-")
            values.append(rest.pop(0) if has_value else "")
        yield Scanned(word if option else "", values, word)
    yield from (Scanned("", [word], word) for word in rest)


def parse_by_name(syntax: Syntax, words: Iterable[str], types: Types | None = None) -> CommandLine:
    """Parses as Hadoop's StringUtils.popOption does: the options are taken out of the line in the
    order of their declaration, each at its first occurrence before `--`. All other words, including
    `--`, become arguments. Raises UsageError."""
    messages = Messages(missing_value="option {option} requires 1 argument.")
    return parse_line(syntax, words, messages, types, scanner=_by_name)


def _by_name(syntax: Syntax, rest: list[str]) -> Iterator[Scanned]:
    for name, option in syntax.options.items():
        if name in before_end(rest):
            at = rest.index(name)
            end = at + 1 + option.needed_values
            yield Scanned(name, rest[at + 1 : end], name)
            del rest[at:end]
    yield from (Scanned("", [], word) for word in rest)


def before_end(words: Sequence[str]) -> Sequence[str]:
    """Returns the words before `--`, which are the only ones that can be options."""
    return words[: words.index("--")] if "--" in words else words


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
