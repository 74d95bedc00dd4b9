"""The syntax of a command that uses argparse."""

from __future__ import annotations

import argparse

from hdfsd.base.command_syntax import Argument, Source
from hdfsd.tools.console.argparse_syntax import syntax_of_parser


def test_subcommands_options_and_values() -> None:
    parser = argparse.ArgumentParser(add_help=False)
    up = parser.add_subparsers().add_parser("up")
    up.add_argument("--json", action="store_true")
    up.add_argument("--dir")
    up.add_argument("--pairs", nargs="?", choices=["all", "kinds"])
    syntax = syntax_of_parser(parser, {"--dir": Source.LOCAL_FILES})
    assert (syntax.options, list(syntax.commands)) == ({}, ["up"])
    assert {name: option.values for name, option in syntax.commands["up"].options.items()} == {
        "-h": (),
        "--help": (),
        "--json": (),
        "--dir": (Argument("dir", Source.LOCAL_FILES),),
        "--pairs": (Argument("pairs", ("all", "kinds"), optional=True),),
    }
