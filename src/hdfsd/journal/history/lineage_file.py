"""Driver. Reads and writes the lineage of a journal or a name directory."""

from __future__ import annotations

import logging

from hdfsd.base.errors import CorruptData
from hdfsd.base.ports.disk import Disk
from hdfsd.journal.history.lineage import (
    LINEAGE_BYTES_MAX,
    LINEAGE_FILE,
    UNKNOWN,
    Lineage,
    parse_lineage,
)

log = logging.getLogger(__name__)


def read_lineage(disk: Disk, current: str) -> Lineage:
    """Returns the lineage in the directory `current`, or UNKNOWN if it is missing or damaged."""
    path = f"{current}/{LINEAGE_FILE}"
    try:
        if disk.exists(path):
            return parse_lineage(disk.read(path, limit=LINEAGE_BYTES_MAX), path)
    except (CorruptData, OSError) as error:
        log.warning("a lineage can't be read, and will be written again: %s", error)
    return UNKNOWN


async def write_lineage(disk: Disk, current: str, lineage: Lineage) -> None:
    path = f"{current}/{LINEAGE_FILE}"
    await (disk.write_atomic(path, lineage.encoded) if lineage else disk.remove(path))
