"""Adapter. `hdfsd cacheadmin`: cache pools, and directives that keep files in memory.

Options, results and exit codes are those of Hadoop's CacheAdmin.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from hdfsd.base.command_syntax import Syntax
from hdfsd.cli.admin import cacheadmin_directives, cacheadmin_pools
from hdfsd.tools.console.admin_helper import WordsCommand, run_tool

COMMANDS: Mapping[str, WordsCommand] = {
    "-addDirective": cacheadmin_directives.add_directive,
    "-modifyDirective": cacheadmin_directives.modify_directive,
    "-listDirectives": cacheadmin_directives.list_directives,
    "-removeDirective": cacheadmin_directives.remove_directive,
    "-removeDirectives": cacheadmin_directives.remove_directives,
    "-addPool": cacheadmin_pools.add_pool,
    "-modifyPool": cacheadmin_pools.modify_pool,
    "-removePool": cacheadmin_pools.remove_pool,
    "-listPools": cacheadmin_pools.list_pools,
}
SYNTAX = Syntax(commands={name: command.syntax for name, command in COMMANDS.items()})


def main(arguments: Sequence[str]) -> int:
    """Returns 0, 1 after wrong use, 2 if the NameNode refuses, or 255 for an invalid value."""
    return run_tool("cacheadmin", COMMANDS, arguments)
