"""Adapter. Accepts the former arguments of functions that still exist (`@` in `members.tsv`)."""

from __future__ import annotations

from collections.abc import Callable

from hdfsd.compat.hooks import present_name


def logger_name(present: Callable[[str], str], name: str) -> str:
    """Lets `daemonlog` find the logger of a module by the module's former name."""
    return present_name(present(name))
