"""Driver. Keeps the lineage of the images in each image directory. Enforces P24.

A NameNode with HA loads only an image, and takes all later edits from the shared journal. The file
is therefore written before each image gets its name. A command such as `-recover` has no lineage,
so its image removes the file.
"""

from __future__ import annotations

import logging
from collections.abc import Iterable, Mapping
from contextlib import suppress

from hdfsd.base.ids import TxId
from hdfsd.editlog import files
from hdfsd.ports.disk import Disk
from hdfsd.standby.image_upload import TIMELINE_HEADER, parse_timeline
from hdfsd.storage.lineage import LINEAGE_FILE, UNKNOWN, Lineage, newest_lineage
from hdfsd.storage.lineage_file import read_lineage, write_lineage
from hdfsd.storage.upgrade_states import CURRENT

log = logging.getLogger(__name__)


def offered_lineage(headers: Mapping[str, str]) -> Lineage:
    """Returns the lineage of a downloaded image, or UNKNOWN if the sender names no valid timeline.
    That one timeline identifies the image's past. The caller adds the image's txid."""
    try:
        timeline = parse_timeline(headers.get(TIMELINE_HEADER.lower(), ""))
    except ValueError:
        return UNKNOWN
    return Lineage((timeline,), timeline.epoch)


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
