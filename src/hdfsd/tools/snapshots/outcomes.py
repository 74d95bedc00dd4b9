"""Adapter. What can happen to an entry in a restore, and the names that restores leave alone."""

from __future__ import annotations

from hdfsd.base.errors import HdfsdError

UPDATE, MOVE, NEWER, OPEN, ASIDE = "UPDATE", "MOVE", "NEWER", "OPEN", "ASIDE"
"""The events of a successful restore, besides those of `copying.tally`."""
DIFFERS, NOT_KEPT = "DIFFERS", "NOT KEPT"
"""The events of an entry that was left alone, and of one whose attributes could not all be set."""

JOB = "restore"
TEMPORARY_PREFIX = f".distcp.tmp.{JOB}."
ASIDE_PREFIX = ".hdfsd-replaced-"
TRASH = ".Trash"


class Differs(HdfsdError):
    """An entry is not as the snapshot has it, and is left alone. The message names the cure."""


def is_made_by_restores(name: str) -> bool:
    return name.startswith((TEMPORARY_PREFIX, ASIDE_PREFIX))
