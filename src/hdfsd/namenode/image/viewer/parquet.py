"""Core. The inodes of an image as a Parquet file, one typed row each: `oiv -p Parquet`.

docs/operators/usage.md describes the columns. This module imports pyarrow, which is an extra.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any, BinaryIO

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq

from hdfsd.base.ids import ROOT_INODE_ID
from hdfsd.namenode.image.columns.inode_batches import (
    Column,
    InodeBatch,
    InodeBatches,
    valid_values,
)
from hdfsd.namenode.image.viewer.inode_paths import InodePaths, join
from hdfsd.namenode.namespace.state.attributes import ec_policy_name_of_xattrs
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, FILE, SYMLINK
from hdfsd.protocol.wire.storage_policies import POLICY_BY_ID

_TIME_MS_MAX = 253_402_300_799_999
"""The end of the year 9999. A later time would make the queries of some readers fail."""
_TYPES = {FILE: "file", DIRECTORY: "directory", SYMLINK: "symlink"}
_TEXT, _LONG, _INT, _TIME = pa.string(), pa.int64(), pa.int32(), pa.timestamp("ms", "UTC")
SCHEMA = pa.schema(
    {
        "path": _TEXT,
        "directory": _TEXT,
        "name": _TEXT,
        "type": _TEXT,
        "id": _LONG,
        "parent_id": _LONG,
        "owner": _TEXT,
        "owner_group": _TEXT,
        "mode": _INT,
        "has_acl": pa.bool_(),
        "modified": _TIME,
        "accessed": _TIME,
        "bytes": _LONG,
        "disk_bytes": _LONG,
        "blocks": _LONG,
        "block_size": _LONG,
        "replication": _INT,
        "ec_policy": _TEXT,
        "storage_policy": _TEXT,
        "is_open": pa.bool_(),
        "name_quota": _LONG,
        "space_quota": _LONG,
        "link_target": _TEXT,
    }
)


def write(batches: InodeBatches, paths: InodePaths, target: BinaryIO) -> None:
    """Raises CorruptData."""
    with pq.ParquetWriter(target, SCHEMA, compression="zstd") as writer:
        waiting: list[pa.RecordBatch] = []
        for batch in batches:
            with valid_values(batches.section):
                for part in _parts(batches, batch, paths):
                    waiting.append(part)
                    if sum(one.nbytes for one in waiting) >= batches.sizes.parquet_group_bytes:
                        writer.write_table(pa.Table.from_batches(waiting))
                        waiting.clear()
        writer.write_table(pa.Table.from_batches(waiting, SCHEMA))


def _parts(batches: InodeBatches, batch: InodeBatch, paths: InodePaths) -> Iterator[pa.RecordBatch]:
    """Yields the rows of a batch in parts, so that long paths do not fill the memory."""
    ids = batch.columns["id"]
    names = [name.decode(errors="replace") for name in batch.names(np.arange(len(ids)))]
    parents = paths.parents(ids.view(np.uint64))
    columns = _columns(batches, batch)
    columns |= {"name": names, "parent_id": [parent or None for parent in parents]}
    own: list[str | None] = []
    above: list[str | None] = []
    start = size = 0
    for end, (inode_id, parent, name) in enumerate(zip(ids.tolist(), parents, names), 1):
        above.append(directory := paths.path(parent) if parent else None)
        own.append("/" if inode_id == ROOT_INODE_ID else directory and join(directory, name))
        size += len(directory or "") + len(name)
        if size >= batches.sizes.parquet_group_bytes or end == len(ids):
            part = {key: column[start:end] for key, column in columns.items()}
            yield pa.record_batch(part | {"path": own, "directory": above}, SCHEMA)
            own, above, start, size = [], [], end, 0


def _columns(batches: InodeBatches, batch: InodeBatch) -> dict[str, Any]:
    """Returns the columns that do not depend on the inodes' places."""
    found, kinds = batch.columns, batch.columns["kind"]
    is_file, is_directory = kinds == FILE, kinds == DIRECTORY
    permissions = found["permission"].view(np.uint64)

    def numbers(key: str, applies: Column, kind: pa.DataType = _LONG) -> pa.Array:
        return pa.array(found[key], mask=~applies).cast(kind)

    def times(key: str, applies: Column | bool) -> pa.Array:
        return numbers(key, applies & (found[key] > 0) & (found[key] <= _TIME_MS_MAX), _TIME)

    policies = _texts(found["ec_policy"], lambda one: batches.layouts[one].name if one else None)
    targets: list[str | None] = [None] * len(kinds)
    for index, inode in batch.parsed.items():
        if inode.type == DIRECTORY:
            xattrs = batches.strings.xattrs(inode.directory.xAttrs)
            policies[index] = ec_policy_name_of_xattrs(xattrs) or None
        elif inode.type == SYMLINK:
            targets[index] = inode.symlink.target.decode(errors="replace")
    return {
        "type": _texts(kinds, _TYPES.get),
        "id": found["id"],
        "owner": _texts(permissions, lambda one: batches.owners(one)[0]),
        "owner_group": _texts(permissions, lambda one: batches.owners(one)[1]),
        "mode": (found["permission"] & 0xFFFF).astype(np.int32),
        "has_acl": found["has_acl"] != 0,
        "modified": times("modified_ms", True),
        "accessed": times("accessed_ms", ~is_directory),
        "bytes": numbers("length", is_file),
        "disk_bytes": numbers("space", is_file),
        "blocks": numbers("blocks", is_file),
        "block_size": numbers("block_size", is_file),
        "replication": numbers("replication", is_file & (found["ec_policy"] == 0), _INT),
        "ec_policy": policies,
        "storage_policy": _texts(found["storage_policy"], _storage_policy),
        "is_open": found["is_open"] != 0,
        "name_quota": numbers("name_quota", is_directory & (found["name_quota"] >= 0)),
        "space_quota": numbers("space_quota", is_directory & (found["space_quota"] >= 0)),
        "link_target": targets,
    }


def _storage_policy(policy_id: int) -> str | None:
    policy = POLICY_BY_ID.get(policy_id)
    return policy.name if policy is not None else str(policy_id) if policy_id else None


def _texts(codes: Column, text_of: Callable[[int], str | None]) -> list[str | None]:
    """Converts a column to texts, with one call of `text_of` for each different code."""
    different, places = np.unique(codes, return_inverse=True)
    texts: list[str | None] = np.array([*map(text_of, different.tolist())], object)[places].tolist()
    return texts
