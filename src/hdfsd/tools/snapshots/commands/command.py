"""Adapter. `hdfsd snapshots`: parses the command line and runs one subcommand."""

from __future__ import annotations

import argparse
from collections.abc import Container, Sequence
from contextlib import closing
from importlib import import_module
from typing import Any, NamedTuple

from hdfsd.base.command_syntax import PATHS, Syntax
from hdfsd.base.control_characters import one_line
from hdfsd.base.errors import HdfsdError, UsageError
from hdfsd.io.process.logs import print_error
from hdfsd.io.site import configuration_of
from hdfsd.tools.console.argparse_syntax import syntax_of_parser
from hdfsd.tools.console.interruptions import cleaning_up_at_signals
from hdfsd.tools.copying.places import Clients
from hdfsd.tools.copying.tally import reason_of


class Subcommand(NamedTuple):
    """A subcommand. Its module is imported only if needed, so that a restore saves the memory."""

    summary: str
    module: str
    declare: str = "declare"
    """The function that adds the subcommand's arguments to its parser."""
    run: str = "run"
    """The function that gets the clients and the options, and returns the exit code. An
    `HdfsdError` becomes one line and the exit code 1, or 2 for a `UsageError`."""

    def function(self, name: str) -> Any:
        return getattr(import_module(f"{__package__}.{self.module}"), name)


SUBCOMMANDS: dict[str, Subcommand] = {
    "keep": Subcommand(
        "set a directory's policy, and take its first snapshot", "policies", "declare_keep", "keep"
    ),
    "end": Subcommand("end a policy; its snapshots stay", "policies", "declare_end", "end"),
    "run": Subcommand(
        "take the snapshots that are due, and delete those that have expired",
        "policies",
        "declare_run",
    ),
    "list": Subcommand(
        "show the policies, their newest snapshots, and what is overdue",
        "policies",
        "declare_list",
        "show",
    ),
    "versions": Subcommand(
        "show the distinct earlier states of a path, also of a deleted one", "versions"
    ),
    "restore": Subcommand("put back what a path has lost since a snapshot", "restore"),
}


def _parser(declared: Container[str] = SUBCOMMANDS) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        "hdfsd snapshots", description="Takes snapshots on a schedule, and restores from them."
    )
    commands = parser.add_subparsers(dest="command", metavar="COMMAND", required=True)
    for name, one in SUBCOMMANDS.items():
        own = commands.add_parser(name, help=one.summary, description=one.summary)
        if name in declared:
            one.function(one.declare)(own)
    return parser


def syntax() -> Syntax:
    declared = syntax_of_parser(_parser(), {})
    commands = {
        name: Syntax(*one.options.values(), PATHS) for name, one in declared.commands.items()
    }
    return Syntax(*declared.options.values(), commands=commands)


def main(arguments: Sequence[str]) -> int:
    """Runs `hdfsd snapshots` and returns its exit code."""
    conf, words = configuration_of(arguments, anywhere=True)
    options = _parser(words).parse_args(words)
    chosen = SUBCOMMANDS[options.command]
    try:
        with cleaning_up_at_signals(), closing(Clients(conf)) as clients:
            return int(chosen.function(chosen.run)(clients, options))
    except HdfsdError as error:
        print_error(f"hdfsd snapshots: {one_line(reason_of(error))}")
        return 2 if isinstance(error, UsageError) else 1
