"""Core. The declaration of a command's options, arguments and subcommands.

`command_parser`, usage texts and the completion in shells all read this declaration.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Iterator, Mapping
from enum import Enum, auto
from typing import NamedTuple

MANY = 1 << 31
"""A number of words that stands for "no limit"."""
HELP = frozenset(("-h", "-help", "--help"))


class Source(Enum):
    """The place where completion finds the possible values of an argument."""

    PATHS = auto()
    """The file system that the command works on."""
    LOCAL_FILES = auto()
    NAMENODES = auto()
    """The ids of the NameNodes in the configuration."""
    NAMESERVICES = auto()
    KEYS = auto()
    """The keys of the configuration."""
    SETTINGS = auto()
    """The keys of the configuration, each followed by `=`."""
    COMMANDS = auto()
    """The subcommands of the same tool, without their hyphen."""


class Argument(NamedTuple):
    """A positional argument, or the value of an option."""

    name: str
    """The name in the usage line, such as `<path>` or `PATH...`."""
    kind: Source | tuple[str, ...] = ()
    """The source of its values, or the words to choose from. It is empty for free text."""
    optional: bool = False
    repeated: bool = False

    @property
    def choices(self) -> tuple[str, ...]:
        return () if isinstance(self.kind, Source) else self.kind

    def __str__(self) -> str:
        text = f"{self.name} ..." if self.repeated and ".." not in self.name else self.name
        return f"[{text}]" if self.optional else text


def one_of(
    words: Iterable[str], form: str = "{}", *, separator: str = "|", optional: bool = False
) -> Argument:
    """Declares a choice of words. The usage line shows them in place of the `{}` in `form`."""
    choices = tuple(words)
    return Argument(form.format(separator.join(choices)), choices, optional)


class Option:
    """An option, with the values that follow it."""

    def __init__(
        self,
        name: str,
        *values: Argument,
        alias: str = "",
        description: str = "",
        spelling: str = "",
        required: bool = False,
        repeated: bool = False,
        hidden: bool = False,
        supported: bool = True,
    ) -> None:
        """`alias` is a second, long name. `spelling` replaces names and values in help texts.
        A `hidden` option is accepted, but neither shown nor completed. An option that is not
        `supported` exists in Hadoop, and hdfsd refuses it."""
        self.name = name
        self.values = values
        self.needed_values = sum(not (one.optional or one.repeated) for one in values)
        self.alias = alias
        self.names = (name, alias) if alias else (name,)
        self.description = description
        self.label = spelling or " ".join([", ".join(self.names), *map(str, values)])
        self.required = required
        self.repeated = repeated
        self.hidden = hidden
        self.supported = supported

    def as_required(self) -> Option:
        """Returns the same option for a command that needs it."""
        return Option(self.name, *self.values, required=True)

    def __str__(self) -> str:
        text = self.label if self.required else f"[{self.label}]"
        return "" if self.hidden else f"{text} ..." if self.repeated else text


class Either:
    """Options that the usage line shows as alternatives."""

    def __init__(self, *options: Option, separator: str = " | ") -> None:
        self.options = options
        self._separator = separator

    def __str__(self) -> str:
        return f"[{self._separator.join(option.label for option in self.options)}]"


class Scanned(NamedTuple):
    """One option of a command line with its values, or one other word."""

    option: str
    """The declared name of the option, or "" if the word is not an option."""
    values: list[str]
    """The values of the option. Some are missing if the line ends early. A word that follows
    the end of the options has itself as its value."""
    word: str
    """The option or other word as it was typed."""


class Syntax:
    """Everything that may follow the name of a command. `str` gives the usage line."""

    def __init__(
        self,
        *parts: str | Option | Either | Argument,
        commands: Mapping[str, Syntax] | None = None,
        description: str = "",
        spelling: str = "",
        least: int | None = None,
        most: int | None = None,
        generic: Iterable[Option] = (),
    ) -> None:
        """`parts` are in the order of the usage line; a string is an option without a value.

        Where Hadoop is irregular, `spelling` replaces the usage line, and `least` and `most`
        replace the numbers of arguments that follow from the parts. `generic` are the generic
        options that the help lists apart from the usage line.
        """
        self._parts = [Option(part) if isinstance(part, str) else part for part in parts]
        self._spelling = spelling
        self.options: dict[str, Option] = {}
        self.arguments: list[Argument] = []
        for part in self._parts:
            if isinstance(part, Argument):
                self.arguments.append(part)
            else:
                for option in part.options if isinstance(part, Either) else (part,):
                    self.options[option.name] = option
        self.commands = commands or {}
        self.description = description
        self.generic = tuple(generic)
        self.least = sum(not one.optional for one in self.arguments) if least is None else least
        is_open = any(one.repeated for one in self.arguments)
        self.most = (MANY if is_open else len(self.arguments)) if most is None else most

    def __str__(self) -> str:
        return self._spelling or " ".join(filter(None, map(str, self._parts)))

    def after(self, name: str) -> str:
        """Returns the usage line with the name of the command in front."""
        return f"{name} {self}".rstrip()

    @property
    def word_counts(self) -> range:
        """Returns the possible numbers of words, with options and their values counted too."""
        more = sum(1 + len(option.values) for option in self.options.values())
        return range(self.least, self.most + more + 1)

    def help_table(self, width: int = 0) -> str:
        """Lists the options and subcommands that have a description."""
        rows = {option.label: option.description for option in self.options.values()}
        rows |= {one.after(name): one.description for name, one in self.commands.items()}
        return help_table({label: text for label, text in rows.items() if text}, width)

    def help_of(self, tool: str, command: str | None) -> str:
        """Returns the help of one subcommand, or else of all, in the form of `hadoop key`."""
        if command is not None:
            syntax = self.commands[command]
            return f"{syntax.after(command)}:\n\n{syntax.description}\n{syntax.help_table()}"
        lines = "\n".join(f"   [{one.after(name)}]" for name, one in self.commands.items())
        table = help_table({name: one.description for name, one in self.commands.items()})
        return f"Usage: hdfsd {tool} [generic options]\n   [-help]\n{lines}\n\n{table}"

    def scan(
        self, words: Iterable[str], *, ignore_case: bool = False, key: Callable[[str], str] = str
    ) -> Iterator[Scanned]:
        """Reads the words from left to right. An option takes the next word for each of its values;
        an optional or repeated value takes no word that begins with a hyphen."""
        key = str.lower if ignore_case else key
        options = {key(name): one for one in self.options.values() for name in one.names}
        rest = deque(words)
        while rest:
            word, values = rest.popleft(), []
            option = options.get(key(word))
            for value in option.values if option else ():
                is_needed = not (value.optional or value.repeated)
                while rest and (is_needed or not rest[0].startswith("-")):
                    values.append(rest.popleft())
                    if not value.repeated:
                        break
            yield Scanned(option.name if option else "", values, word)


def help_table(rows: Mapping[str, str], width: int = 0) -> str:
    """Formats labels and their descriptions as two columns. The first column is as wide as the
    longest label unless `width` is given; a longer label gets a line of its own."""
    width = width or max(map(len, rows))
    new_line = "\n" + " " * (width + 4)
    return "\n".join(
        (f"  {label}{new_line}" if len(label) > width else f"  {label:<{width}}  ")
        + text.replace("\n", new_line)
        for label, text in rows.items()
    )


PATH = Argument("<path>", Source.PATHS)
PATHS = Argument("<path>", Source.PATHS, repeated=True)
SNAPSHOT_DIRECTORY = Argument("<snapshotDir>", Source.PATHS)
CONFIG = Option("--config", Argument("DIR", Source.LOCAL_FILES))
SETTING = Option("-D", Argument("key=value", Source.SETTINGS), repeated=True)
"""`io.site` takes this option and `--config` out before a command parses its words."""
