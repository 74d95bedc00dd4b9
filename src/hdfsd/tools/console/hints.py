"""Adapter. Prints a line with the cure after an error of `hdfsd dfs` or `hdfsd dfsadmin`."""

from __future__ import annotations

import os
import sys


def wants_all_cures() -> bool:
    """Returns whether a person reads standard error, and not a script."""
    return sys.stderr.isatty() or os.environ.get("HDFSD_HINTS") == "1"


def print_cure(line: str) -> None:
    """Prints the cure for an error line, if one is known and can't disturb a script."""
    from hdfsd.tools.console.cures import cure_for  # Commands start sooner without this module.

    if cure := cure_for(line, may_be_parsed=not wants_all_cures()):
        print(f"hdfsd: {cure}", file=sys.stderr)
