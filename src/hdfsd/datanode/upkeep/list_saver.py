"""Adapter. Saves the lists of replicas when a DataNode stops cleanly, on all volumes at once."""

from __future__ import annotations

import logging
import time
from collections.abc import Sequence

from hdfsd.datanode.disk.volume import Volume
from hdfsd.datanode.replicas.saved_list import SavedList
from hdfsd.datanode.volumes.store import Store
from hdfsd.protocol.transfer.threads import start_thread

log = logging.getLogger(__name__)
SAVE_S = 5.0
"""How long a stop waits for the lists. Writers wait only 30 s for a DataNode that restarts."""


def save_lists(stores: Sequence[Store], replicas_min: int) -> None:
    """Closes the stores, and saves a list on each volume that has at least so many replicas."""
    threads = [
        start_thread("save list", _save, volume, replicas)
        for store in stores
        for volume, replicas in store.close().items()
        if volume.replica_count >= replicas_min
    ]
    end_s = time.monotonic() + SAVE_S
    for thread in threads:
        thread.join(max(0.0, end_s - time.monotonic()))
    if late := sum(thread.is_alive() for thread in threads):
        log.warning("%d volumes are too slow to save their lists of replicas", late)


def _save(volume: Volume, replicas: SavedList) -> None:
    try:
        volume.save_list(replicas)
    except OSError as error:
        log.warning("%s: the list of replicas can't be saved: %s", volume.path, error)
