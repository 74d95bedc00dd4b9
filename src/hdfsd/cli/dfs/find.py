"""Adapter. The shell command find."""

from __future__ import annotations

from collections.abc import Sequence

from hdfsd.base.command_syntax import (
    PATHS,
    Argument,
    Syntax,
)
from hdfsd.base.errors import UsageError
from hdfsd.base.globs import PatternError
from hdfsd.cli.dfs.find_expression import IncompleteExpression, apply_steps, parse_expression
from hdfsd.tools.console.paths_and_commands import Command, Item

LINK_OPTIONS = ("-L", "-H")
"""The options that follow links everywhere (-L) or only in the arguments (-H). The only links are
the mount points of viewfs."""


class Find(Command):
    SYNTAX = Syntax(PATHS, Argument("<expression>", repeated=True))
    ONLY_PRINTS = True

    def options(self, words: Sequence[str]) -> list[str]:
        if not words:
            raise UsageError("Not enough arguments: expected 1 but got 0")
        rest = [word for word in words if word not in LINK_OPTIONS]
        first = next((at for at, word in enumerate(rest) if word.startswith("-")), len(rest))
        try:
            self.steps = parse_expression(rest[first:])
        except (IncompleteExpression, PatternError) as error:
            raise UsageError(str(error)) from error
        self.recursive = True
        self.link_options = {word for word in words if word in LINK_OPTIONS}
        return rest[:first] or ["."]

    def process(self, item: Item) -> None:
        if "-L" in self.link_options or (self.link_options and item.parent is None):
            item.status = item.followed()
        name = item.path.rpartition("/")[2]
        apply_steps(self.steps, name, lambda end: print(item.text, end=end))
