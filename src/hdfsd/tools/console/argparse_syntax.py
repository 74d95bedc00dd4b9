"""Core. The syntax of a command that declares its options with argparse, for completion."""

from __future__ import annotations

import argparse
from collections.abc import Mapping

from hdfsd.base.command_syntax import Argument, Option, Source, Syntax


def syntax_of_parser(parser: argparse.ArgumentParser, sources: Mapping[str, Source]) -> Syntax:
    """Reads the options and subcommands of a parser. `sources` gives the kind of an option's value
    by the option's name, which argparse does not know."""
    options, commands = [], {}
    for action in parser._actions:  # argparse has no public way to list them.
        if isinstance(action.choices, Mapping):
            commands = {name: syntax_of_parser(p, sources) for name, p in action.choices.items()}
        for name in action.option_strings:
            kind = sources.get(name, tuple(action.choices or ()))
            value = Argument(action.dest, kind, optional=action.nargs == "?")
            options.append(Option(name) if action.nargs == 0 else Option(name, value))
    return Syntax(*options, commands=commands)
