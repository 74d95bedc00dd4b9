"""Adapter. `hdfsd journal salvage`: gives up the damaged end of a stopped JournalNode's journal."""

from __future__ import annotations

import os
from collections.abc import Sequence
from pathlib import Path

import uvloop

from hdfsd.base.command_parser import parse_line
from hdfsd.base.errors import StorageError, UsageError
from hdfsd.daemons.real_ports import RealPorts
from hdfsd.io.small_files import read_small
from hdfsd.journal.node import layout
from hdfsd.journal.node.salvage import salvage
from hdfsd.journal.node.store import JournalStore
from hdfsd.tools.console.command_lines import JOURNAL
from hdfsd.tools.journals import journal_members
from hdfsd.tools.journals.journal_sources import current_of

DONE = "Done. Damaged files are kept with the suffix .corrupt. Start the JournalNode."
NOT_DONE = (
    "Nothing was given up. If a JournalNode with a good copy can still return, wait for it."
    " Otherwise repeat this command with --accept-loss."
)


def main(words: Sequence[str]) -> int:
    """Runs the command and returns its exit code. Raises HdfsdError or OSError."""
    line = parse_line(JOURNAL.commands["salvage"], words, journal_members.MESSAGES)
    if len(line.arguments) != 1:
        raise UsageError("salvage needs the directory of one journal")
    current, is_accepted = os.path.abspath(current_of(line.arguments[0])), "--accept-loss" in line
    # Loading a journal completes interrupted upgrades, which must not touch another directory.
    version = Path(current, layout.VERSION)
    layout.parse_version(read_small(version).decode(errors="replace"), str(version))
    if os.path.basename(current) != layout.CURRENT:
        raise UsageError(f"{current} is not the directory `current` of a journal")
    if os.stat(current).st_uid != os.geteuid():
        raise StorageError(f"run this command as the owner of {current}, who needs the new files")
    losses = uvloop.run(_salvage(os.path.dirname(current), dry_run=not is_accepted))
    if not losses:
        print("This journal has nothing that stops a recovery.")
        return 0
    print(*losses, DONE if is_accepted else NOT_DONE, sep="\n")
    return 0 if is_accepted else 1


async def _salvage(root: str, *, dry_run: bool) -> list[str]:
    ports = RealPorts()
    store = JournalStore(root, disk=ports.disk, http=ports.http_client, clock=ports.clock)
    try:
        return await salvage(store, dry_run=dry_run)
    finally:
        store.close()
