"""Driver. Keeps the lineage of the images in each image directory. Enforces P24.

A NameNode with HA loads only an image, and takes all later edits from the shared journal. So the
file `hdfsd-lineage` needs to describe only the images, and is written before each image gets its
final name. A command such as `-recover` has no lineage, so its image removes the file. Hadoop's
NameNode ignores the file, even in a rollback, so the file names the images that it describes.
"""

from __future__ import annotations

import logging
from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import replace

from hdfsd.base.ids import TxId
from hdfsd.base.ports.disk import Disk
from hdfsd.base.storage.upgrade_states import CURRENT
from hdfsd.journal.editlog import files
from hdfsd.journal.history.lineage import LINEAGE_FILE, UNKNOWN, Lineage, newest_lineage
from hdfsd.journal.history.lineage_file import read_lineage, write_lineage
from hdfsd.namenode.standby.image_upload import TIMELINE_HEADER, parse_timeline

log = logging.getLogger(__name__)

NAMED_IMAGES = 4
"""How many images the file names. A start falls back on an older one if the newest is damaged."""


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


def for_new_image(disk: Disk, current: str, lineage: Lineage, txid: TxId) -> Lineage:
    """Returns the lineage with the digests of the image at `txid` and of the newest images before
    it. The image's .md5 file must exist already."""
    if not lineage:
        return lineage
    images = filter(None, map(files.parse_image, disk.list(current)))
    older = sorted(one.txid for one in images if one.txid < txid)
    digests = (_digest(disk, current, one) for one in [*older, txid][-NAMED_IMAGES:])
    return replace(lineage, images=tuple(filter(None, digests)))


async def load_lineage(disk: Disk, directories: Iterable[str], image_txid: TxId) -> Lineage:
    """Returns the lineage of the loaded image, and removes the later transactions from the lineage
    files. Those transactions come from the journal again, which may have been rewound.

    A file counts only if it names that image and reaches its txid. Otherwise its directory was
    away, or the image is from a program that keeps no lineage. The files of hdfsd 0.7.0 name no
    image, so they count only if they end exactly at that txid.
    """
    found = []
    for current in (f"{directory}/{CURRENT}" for directory in directories):
        with suppress(OSError):
            stored = read_lineage(disk, current)
            is_tied = stored.decided.txid == image_txid
            if stored.images:
                is_tied = _digest(disk, current, image_txid) in stored.images
            image = f"{current}/{files.image_name(image_txid)}"
            if is_tied and stored.decided.txid >= image_txid and disk.exists(image):
                found.append(replace(stored.up_to(image_txid), images=()))
                if stored.decided.txid > image_txid:
                    await store_lineage(disk, current, stored.up_to(image_txid))
    return newest_lineage(found)


def _digest(disk: Disk, current: str, txid: TxId) -> str:
    """Returns the stored digest of an image, or "" if it can't be read."""
    with suppress(OSError):
        line = disk.read(f"{current}/{files.md5_name(files.image_name(txid))}", limit=1024)
        return (files.parse_md5_line(line.decode(errors="replace")) or ("",))[0]
    return ""
