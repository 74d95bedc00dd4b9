"""Adapter. Adds a cure to an error of Hadoop's tools. Only a terminal gets the additional line,
because scripts parse these errors."""

from __future__ import annotations

import sys


def print_cure(line: str) -> None:
    """Prints the cure for an error line, if one is known."""
    if sys.stderr.isatty():
        from hdfsd.cli.common.cures import cure_for  # Commands start sooner without it.

        if cure := cure_for(line):
            print(f"hdfsd: {cure}", file=sys.stderr)
