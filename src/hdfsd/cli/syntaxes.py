"""Adapter. Finds the syntax of a command, for completion and for suggestions."""

from __future__ import annotations

from importlib import import_module

from hdfsd.base.command_syntax import Syntax
from hdfsd.daemons.command_lines import SYNTAXES as DAEMONS
from hdfsd.tools.console.command_lines import SYNTAXES as TOOLS


def declared_syntax(command: str, module_name: str) -> Syntax:
    """Returns the syntax of a command. The commands whose modules take long to import declare
    theirs in separate modules."""
    found = DAEMONS.get(command) or TOOLS.get(command)
    if found is None:
        module = import_module(module_name)
        found = module.SYNTAX if hasattr(module, "SYNTAX") else module.syntax()
    return found
