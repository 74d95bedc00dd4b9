"""Adapter. Ends a DataNode whose threads all wait for a disk that does not answer."""

from __future__ import annotations

import contextlib
import logging
import os
import threading
from collections.abc import Iterator
from typing import NoReturn

from hdfsd.datanode.replicas.volume_health import VolumeFailure
from hdfsd.protocol.transfer.threads import start_thread

log = logging.getLogger(__name__)
LOCK_WAIT_S = 60
LOG_WAIT_S = 5
EXIT_CODE = 1


@contextlib.contextmanager
def lock_or_exit(lock: threading.Lock, failure: VolumeFailure) -> Iterator[None]:
    """Holds a lock that all volumes share, to remove a failed volume. Ends the process if an
    operation on the failed disk does not release it: then the other volumes can't be used either,
    and their blocks must be replicated."""
    if not lock.acquire(timeout=LOCK_WAIT_S):
        end_process(
            f"{failure.path} has failed, and a disk that does not answer holds up all volumes; "
            "the DataNode ends, so that its blocks are replicated. Before you start it again, "
            f"repair the disk or take it out of dfs.datanode.data.dir: {failure.reason}"
        )
    try:
        yield
    finally:
        lock.release()


def end_process(reason: str) -> NoReturn:
    """Logs the reason and ends the process at once. An orderly shutdown would wait for the disk,
    and writing the log may do so too."""
    try:
        start_thread("final log line", log.critical, "%s", reason).join(LOG_WAIT_S)
    finally:
        os._exit(EXIT_CODE)
