"""Core. Reads a command's options from its usage text. hdfsd itself does not use this module: it
serves programs that were written for earlier releases. New code declares a `Syntax` instead.

The lines `[-ls [-R] <path> ...]` and `hdfsd journal verify [--json]` describe commands, and a line
such as `-o, --outputFile <arg> where to write` describes an option.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass, field

from hdfsd.base.command_syntax import Argument, Option, Source, Syntax
from hdfsd.cli.completion import next_word as completing
from hdfsd.cli.completion.next_word import Wanted, reachable

__all__ = [
    "Argument",
    "CommandLine",
    "Form",
    "command_line_of",
    "form_of",
    "next_word",
    "reachable",
]

_TOKEN = re.compile(
    r"""
    -\[(?P<letters>\w+)\]
    | (?P<option>(?<![\w-])--?[A-Za-z][\w-]*)(?:\[\w+\])?
    | <(?P<value>[^<>]+)>
    | \{(?P<set>\w+(?:,\w+)+)\}
    | (?P<more>\.\.\.)
    | (?P<word>[A-Za-z][\w:]*(?:\ ?\|\ ?[A-Za-z][\w:]*)*)
    """,
    re.VERBOSE,
)
_REMARK = re.compile(r"\([^()]*\)")
_USAGE = re.compile(
    r"(?:(?i:usage:)\s*| {6,}|(?=hdfs \w+ <))(?:hdfsd?|hadoop) \w+(?P<rest>.*?)[\s:]*"
)
_VERB = re.compile(r" (?P<name>[a-z]\w*)(?P<rest>( .*)?)$")
_KINDS = {
    r"^(cmd|command(-name)?)$": Source.COMMANDS,
    r"local|[_-](?i:file)$|^configuration file$": Source.LOCAL_FILES,
    r"^(DIR|D|directory|arg|SOURCE|JOURNAL)$": Source.LOCAL_FILES,
    r"(?i)(^| )(path|src|dst|dir|dirname|file|snapshotdir)$": Source.PATHS,
    r"^serviceId$": Source.NAMENODES,
    r"^nameserviceId$": Source.NAMESERVICES,
    r"^KEY$": Source.KEYS,
    r"^property=value$": Source.SETTINGS,
}


@dataclass(slots=True)
class Form:
    """The options and arguments of one command."""

    options: dict[str, str] = field(default_factory=dict)
    """The name of each option's value, or "" for a flag."""
    arguments: list[Argument] = field(default_factory=list)


@dataclass(slots=True)
class CommandLine:
    """The form of a tool, and the forms of its commands."""

    own: Form = field(default_factory=Form)
    commands: dict[str, Form] = field(default_factory=dict)


def command_line_of(text: str) -> CommandLine:
    """Reads a whole usage text."""
    found = CommandLine()
    described = found.own
    for line in text.splitlines():
        if (command := _bracketed(line)) is not None:
            name, _, rest = command.partition(" ")
            found.commands[name] = form_of(rest)
            continue
        usage = _USAGE.fullmatch(line)
        verb = _VERB.match(usage["rest"]) if usage else None
        if verb is not None:
            described = found.commands[verb["name"]] = form_of(verb["rest"])
        elif usage is not None and not found.own.arguments:
            form = form_of(usage["rest"])
            found.own.options.update(form.options)
            found.own.arguments += form.arguments
        else:
            for option, value in form_of(line, prose=True).options.items():
                described.options.setdefault(option, value)
    return found


def _bracketed(line: str) -> str | None:
    """Returns the inside of a line such as `[-ls [-R] <path>]`, but None for `[-a] [-b]`."""
    text = line.strip()
    if not text.startswith("[-") or text.startswith("[--"):
        return None
    depth = 0
    for at, character in enumerate(text):
        depth += (character == "[") - (character == "]")
        if depth == 0:
            return text[1:-1] if at == len(text) - 1 else None
    return None


def form_of(usage: str, *, prose: bool = False) -> Form:
    """Reads what follows the name of a command. In `prose`, only names in brackets or capitals
    and `this|that` can be values, and nothing is an argument."""
    form = Form()
    text = _REMARK.sub("", usage)
    group: list[str] = []
    first, end = True, 0
    for token in _TOKEN.finditer(text):
        gap, end = text[end : token.start()], token.end()
        if token["letters"]:
            form.options.update({f"-{letter}": "" for letter in token["letters"]})
        elif token["option"]:
            group = [*group, token["option"]] if gap == ", " else [token["option"]]
            form.options.setdefault(token["option"], "")
            continue
        elif token["more"]:
            if form.arguments:
                form.arguments[-1] = form.arguments[-1]._replace(repeated=True)
        else:
            name = _name(token)
            is_value = bool(group) and gap in (" ", "=")
            if is_value and (not prose or token["word"] is None or name.isupper() or "|" in name):
                form.options.update(dict.fromkeys(group, name))
            elif not prose and not (group and gap == " [") and (first or re.search(r"\s", gap)):
                # `[OWNER][:[GROUP]]` is one argument, and the value in `-t [<type>]` is none.
                depth = text.count("[", 0, token.start()) - text.count("]", 0, token.start())
                form.arguments.append(Argument(name, optional=depth > 0))
        group, first = [], False
    return form


def _name(token: re.Match[str]) -> str:
    if token["set"]:
        return token["set"].replace(",", "|")
    return str(token["value"] or token["word"]).replace(" | ", "|")


def next_word(line: CommandLine, typed: Sequence[str], current: str) -> Wanted:
    """Completes a word, with the kinds of all values guessed from their names."""
    commands = {name: _syntax(form) for name, form in line.commands.items()}
    return completing.next_word(_syntax(line.own, commands), typed, current)


def _syntax(form: Form, commands: dict[str, Syntax] | None = None) -> Syntax:
    options = (
        Option(name, _with_kind(Argument(value))) if value else name
        for name, value in form.options.items()
    )
    return Syntax(*options, *map(_with_kind, form.arguments), commands=commands)


def _with_kind(argument: Argument) -> Argument:
    name = argument.name
    if "|" in name:
        choices = (word for word in name.split("|") if re.fullmatch(r"[a-z]\w*", word))
        return argument._replace(kind=tuple(choices))
    kinds = (kind for pattern, kind in _KINDS.items() if re.search(pattern, name))
    return argument._replace(kind=next(kinds, ()))
