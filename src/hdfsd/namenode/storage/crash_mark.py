"""Driver. The mark that a crash leaves: a file in each of a NameNode's own directories.

The mark lies beside `current`, where Hadoop ignores it. One copy is enough, and even an empty one
counts, so a failed or full directory does no harm. `daemons.namenode.crashes` writes it.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress

from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.ports.disk import Disk

CRASHED = "hdfsd-crashed"
CAUSE_BYTES_MAX = 500


def mark_paths(settings: NameNodeSettings) -> list[str]:
    directories = dict.fromkeys([*settings.name_dirs, *settings.edits_dirs])
    return [f"{directory}/{CRASHED}" for directory in directories]


def read_mark(settings: NameNodeSettings, disk: Disk) -> str:
    """Returns the cause of the crash, or "" if no directory has a mark."""
    cause = ""
    for path in mark_paths(settings):
        with suppress(OSError):
            if disk.exists(path):
                cause = cause or "its cause was not recorded"
                text = disk.read(path, limit=CAUSE_BYTES_MAX).decode(errors="replace")
                cause = " ".join(text.split()) or cause
    return cause


async def remove_mark(settings: NameNodeSettings, disk: Disk) -> None:
    async def remove(path: str) -> None:
        with suppress(OSError):  # A mark that stays only makes one more start slow.
            await disk.remove(path)

    await asyncio.gather(*map(remove, mark_paths(settings)))
