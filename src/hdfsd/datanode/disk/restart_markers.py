"""Adapter. The markers that keep replicas writable while their DataNode restarts.

A marker is a file with a deadline, in milliseconds since 1970. Hadoop's DataNode writes and reads
the same files (BlockReceiver, BlockPoolSlice). It joins the replica's directory and the marker's
name with a colon instead of a slash, so a marker lies beside that directory: `rbw:.blk_1.restart`.
Earlier releases of hdfsd wrote markers into the directory, and those are still read.
"""

from __future__ import annotations

import contextlib
import logging
import os
import time
from collections.abc import Iterator

from hdfsd.base.ids import BlockId
from hdfsd.datanode.replicas import layout
from hdfsd.datanode.replicas.volume_health import is_read_failure

log = logging.getLogger(__name__)
MARKER_BYTES_MAX = 64


def write_marker(directory: str, block_id: BlockId, within_ms: int) -> None:
    """Writes a marker, or raises OSError. The marker need not be durable: without it, the replica
    awaits recovery."""
    with open(_path(directory, block_id), "wb") as file:
        file.write(b"%d" % (time.time_ns() // 1_000_000 + within_ms))


def move_markers(source: str, target: str) -> None:
    """Hands the markers of one directory of replicas over to another. Raises OSError."""
    for block_id, path in _markers(source):
        os.rename(path, _path(target, block_id))


def _path(directory: str, block_id: BlockId) -> str:
    return f"{directory}:{layout.restart_name(block_id)}"


def _markers(directory: str) -> Iterator[tuple[BlockId, str]]:
    parent, _, own = directory.rpartition("/")
    beside = [name.partition(":") for name in os.listdir(parent)]
    names = [(":", name) for first, _, name in beside if first == own]
    for separator, name in (*names, *(("/", name) for name in os.listdir(directory))):
        if (block_id := layout.parse_restart_name(name)) is not None:
            yield block_id, directory + separator + name


def take_markers(directory: str) -> set[BlockId]:
    """Deletes all markers, and returns the blocks whose deadline has not passed. Raises OSError."""
    in_time = set()
    for block_id, path in _markers(directory):
        try:
            with open(path, "rb") as file:
                deadline = file.read(MARKER_BYTES_MAX).strip()
            os.unlink(path)
        except OSError as error:
            if not is_read_failure(error):
                raise
            log.warning("%s can't be read, so its replica awaits recovery: %s", path, error)
            with contextlib.suppress(OSError):
                os.unlink(path)
            continue
        if deadline.isdigit() and int(deadline) > time.time_ns() // 1_000_000:
            in_time.add(block_id)
    return in_time
