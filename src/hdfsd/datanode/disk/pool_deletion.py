"""Adapter. Deletes the files of a block pool that a DataNode no longer serves."""

from __future__ import annotations

import logging
import os
import re
import shutil
from collections.abc import Iterator, Sequence

from hdfsd.base.errors import IllegalArgument, IOFault
from hdfsd.base.storage.directory_sync import sync_directory
from hdfsd.datanode.replicas import layout

log = logging.getLogger(__name__)

POOL_ID = re.compile(r"BP-[\w.:-]+")
DELETED = ".deleted"
"""The suffix of a pool that is being deleted, so that a crash leaves no half-deleted pool under its
own name."""


def delete_pool(volumes: Sequence[str], pool_id: str, *, force: bool) -> None:
    """Deletes a pool from all volumes. Raises IOFault if no volume has the pool, or if it has
    blocks and `force` is not set."""
    if not POOL_ID.fullmatch(pool_id):
        raise IllegalArgument(f"{pool_id!r} is not a block pool id such as BP-1-10.0.0.1-2")
    pools = [os.path.join(volume, layout.CURRENT, pool_id) for volume in volumes]
    found = [pool for pool in pools if os.path.isdir(pool)]
    if not found and not any(os.path.isdir(pool + DELETED) for pool in pools):
        raise IOFault(f"this DataNode has no block pool {pool_id}")
    if not force and (blocks := next((b for pool in found for b in _blocks_in(pool)), None)):
        raise IOFault(f"Cannot delete block pool, it contains some block files: {blocks}")
    for pool in found:
        os.rename(pool, pool + DELETED)
        sync_directory(os.path.dirname(pool))
    for pool in pools:
        if os.path.isdir(pool + DELETED):
            shutil.rmtree(pool + DELETED)
            log.warning("deleted block pool %s", pool)


def _blocks_in(pool: str) -> Iterator[str]:
    for directory, _, names in os.walk(pool):
        for name in names:
            if name.startswith("blk_"):
                yield os.path.join(directory, name)
