"""Driver. Keeps the lineage of the images in each image directory. Enforces P24.

A NameNode with HA loads only an image, and takes all later edits from the shared journal. The file
is therefore written before each image gets its name. A command such as `-recover` has no lineage,
so its image removes the file.
"""

from __future__ import annotations

import logging
from collections.abc import Iterable
from contextlib import suppress

from hdfsd.base.ids import TxId
from hdfsd.editlog import files
from hdfsd.ports.disk import Disk
from hdfsd.storage.lineage import LINEAGE_FILE, Lineage, newest_lineage
from hdfsd.storage.lineage_file import read_lineage, write_lineage
from hdfsd.storage.upgrade_states import CURRENT

log = logging.getLogger(__name__)


async def store_lineage(disk: Disk, current: str, lineage: Lineage) -> None:
    """Replaces the lineage in `current`, or removes it if the new one is unknown or can't be
    written. Raises OSError only if the former file stays."""
    if lineage:
        try:
            await write_lineage(disk, current, lineage)
        except OSError as error:
            log.warning("%s has no lineage until its next image: %s", current, error)
        else:
            return
    if disk.exists(path := f"{current}/{LINEAGE_FILE}"):
        await disk.remove(path)


async def load_lineage(disk: Disk, directories: Iterable[str], image_txid: TxId) -> Lineage:
    """Returns the lineage of the loaded image, and makes the files forget later transactions. These
    come from the journal again, which may have been rewound.

    A file counts only if it lies beside that image and reaches its txid. Otherwise its directory
    was away, or the image is from a release that keeps no lineage.
    """
    found = []
    for current in (f"{directory}/{CURRENT}" for directory in directories):
        with suppress(OSError):
            stored = read_lineage(disk, current)
            image = f"{current}/{files.image_name(image_txid)}"
            if stored.decided.txid >= image_txid and disk.exists(image):
                found.append(stored.up_to(image_txid))
                if stored.decided.txid > image_txid:
                    await store_lineage(disk, current, found[-1])
    return newest_lineage(found)
