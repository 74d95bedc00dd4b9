"""Driver. Deletes the unfinished files that a killed process has left in a storage directory.

Call it before this process writes there, and with the directory locked.
"""

from __future__ import annotations

import logging
import re
from collections.abc import Collection, Iterable, Iterator

from hdfsd.base.ports.disk import Disk
from hdfsd.base.storage.upgrade_states import CURRENT
from hdfsd.journal.editlog import files

log = logging.getLogger(__name__)

_UNFINISHED = re.compile(
    r"fsimage\.ckpt_\d+|edits_tmp_.*|(VERSION|seen_txid|hdfsd-lineage|fsimage\w*\.md5)\.tmp"
)


async def remove_leftovers(disk: Disk, directories: Iterable[str]) -> None:
    """Deletes unfinished images and downloads, and digests without their image."""
    for directory in directories:
        current = f"{directory}/{CURRENT}"
        if disk.is_dir(current):
            for name in list(_leftovers(sorted(files.skip_finalized(disk.scan(current))))):
                log.info("deleting %s/%s, which was never finished", current, name)
                await disk.remove(f"{current}/{name}")


def _leftovers(names: Collection[str]) -> Iterator[str]:
    for name in names:
        image = name.removesuffix(files.md5_name(""))
        is_lonely_digest = (
            image != name and files.parse_image(image) is not None and image not in names
        )
        if is_lonely_digest or _UNFINISHED.fullmatch(name):
            yield name
