"""Adapter. Loads replicas from the block and meta files in a volume's directories.

A finalized replica takes 24 bytes of memory, and more while a full report is sent.
"""

from __future__ import annotations

import logging
import os
import time
from array import array
from collections.abc import Iterable, Iterator
from contextlib import closing

from hdfsd.base import native
from hdfsd.base.errors import CorruptData
from hdfsd.base.ids import BlockId
from hdfsd.base.twins import restated_in
from hdfsd.datanode.disk.replica_files import ReplicaFiles, blocks_in, examine
from hdfsd.datanode.replicas import layout
from hdfsd.datanode.replicas.columns import ReplicaColumns, ReplicaListing, fits_columns
from hdfsd.datanode.replicas.reconcile import BlockFiles
from hdfsd.datanode.replicas.replica import Replica
from hdfsd.datanode.replicas.volume_health import is_read_failure
from hdfsd.protocol.wire.checksum import META_HEADER_BYTES, ChunkChecksum
from hdfsd.protocol.wire.replica_state import ReplicaState

log = logging.getLogger(__name__)
DEFAULT_CHECKSUM = ChunkChecksum()
PROGRESS_S = 5.0
"""The time between two lines in the log while a volume is loaded."""


def load_finalized(
    volume_path: str, directories: Iterable[str], storage_id: str, unlisted: set[str] | None = None
) -> ReplicaListing:
    """Returns the replicas in a volume's directories, and logs the progress. Directories that the
    disk can't read are skipped if `unlisted` is there to record them (R7). Raises OSError."""
    listing, logged_s, paths = ReplicaListing(), time.monotonic(), list(directories)
    for done, path in enumerate(paths, 1):
        try:
            found = ordinary_replicas_in(path, storage_id) or _finalized_in(path, storage_id)
        except OSError as error:
            if unlisted is None or not is_read_failure(error):
                raise
            log.error("the replicas in %s are not served; check the file system: %s", path, error)
            unlisted.add(path)
            continue
        if isinstance(found, ReplicaColumns) and found.key not in listing.columns:
            listing.columns[found.key] = found
        else:
            listing.objects += found
        if time.monotonic() - logged_s >= PROGRESS_S:
            logged_s, counts = time.monotonic(), (len(listing), done, len(paths))
            log.info("%s: found %d replicas in %d of %d directories", volume_path, *counts)
    return listing


def ordinary_replicas_in(directory: str, storage_id: str) -> ReplicaColumns | None:
    """Lists a directory of finalized replicas with the extension, and without the GIL. Returns None
    if the extension is missing, the directory is empty, or anything in it is unusual."""
    if not native.AVAILABLE or (found := native.extension.list_replicas(directory)) is None:
        return None
    return ReplicaColumns(storage_id, *(array("q", column) for column in found))


def _finalized_in(directory: str, storage_id: str) -> ReplicaColumns | list[Replica]:
    replicas = list(replicas_in(directory, storage_id, ReplicaState.FINALIZED))
    keys = {layout.directory_key(replica.block_id) for replica in replicas}
    if len(keys) == 1 and all(map(fits_columns, replicas)):
        return ReplicaColumns.of(storage_id, replicas)
    return replicas


@restated_in("datanode::replica_lists::columns_of")
def replicas_in(
    directory: str, storage_id: str, state: ReplicaState, *, skims: bool = False
) -> Iterator[Replica]:
    """Yields the replicas in a directory; block files without a meta file are logged and left
    alone. With `skims`, a replica whose last chunk is good is not read further, and is marked
    with `is_unverified`."""
    for block_id, files in sorted(blocks_in(directory).items()):
        if files.data_bytes is None:
            continue
        if files.gen_stamp is None:
            log.error("%s/blk_%d has no meta file; it is not served", directory, block_id)
            continue
        stamp, length = files.gen_stamp, files.data_bytes
        names = layout.block_name(block_id), layout.meta_name(block_id, stamp)
        if skims and not files.error and _ends_well(*(f"{directory}/{name}" for name in names)):
            yield Replica(block_id, stamp, state, length, length, storage_id, is_unverified=True)
        else:
            yield load_replica(directory, block_id, files, storage_id, state)


def _ends_well(path: str, meta_path: str) -> bool:
    try:
        with closing(ReplicaFiles.open(path, meta_path)) as files:
            return files.is_whole_from(files.data_bytes() - 1)
    except OSError, CorruptData:
        return False


@restated_in("datanode::replica_lists::columns_of")
def load_replica(
    directory: str, block_id: BlockId, files: BlockFiles, storage_id: str, state: ReplicaState
) -> Replica:
    """Returns the replica that a block file and a meta file form. It is marked corrupt if they do
    not match. An unfinished replica gets the length of its verified prefix; its files are not
    changed (R2)."""
    assert files.data_bytes is not None
    assert files.gen_stamp is not None
    path = os.path.join(directory, layout.block_name(block_id))
    meta_path = os.path.join(directory, layout.meta_name(block_id, files.gen_stamp))
    length, corrupt = files.data_bytes, ""
    if state is ReplicaState.RWR:
        try:
            prefix = examine(path, meta_path)
            length, corrupt = prefix.length, prefix.damage
        except OSError as error:
            # The replica is marked corrupt, because with length 0 a recovery might delete the
            # block.
            corrupt = str(error)
    else:
        corrupt = files.error or _mismatch(meta_path, length, files.meta_bytes)
    return Replica(block_id, files.gen_stamp, state, length, length, storage_id, corrupt)


@restated_in("datanode::replica_lists::columns_of")
def _mismatch(meta_path: str, data_bytes: int, meta_bytes: int) -> str:
    """Returns the reason why a block file and a meta file of these sizes don't match, or "" if they
    do."""
    if meta_bytes == DEFAULT_CHECKSUM.meta_bytes(data_bytes):
        return ""
    try:
        with open(meta_path, "rb") as file:
            checksum = ChunkChecksum.of_meta_header(file.read(META_HEADER_BYTES), meta_path)
    except (OSError, CorruptData) as error:
        return str(error)
    expected = checksum.meta_bytes(data_bytes)
    if meta_bytes == expected:
        return ""
    return f"{meta_path} has {meta_bytes} bytes, {data_bytes} bytes of data need {expected}"
