"""Adapter. The VERSION files of a volume and its block pool, which identify their cluster.

The layout is Hadoop's version -57; datanode.disk.pool_upgrade brings version -56 to it. Data of
another cluster is never destroyed: a VERSION file of another cluster is an error that names both.
"""

from __future__ import annotations

import os
import time
from dataclasses import dataclass

from hdfsd.base.errors import StorageError
from hdfsd.base.ids import DATANODE_LAYOUT_VERSION, NamespaceInfo
from hdfsd.base.storage import version_file
from hdfsd.base.storage.directory_sync import sync_directory, write_durably
from hdfsd.datanode.replicas import layout

OLDEST_LAYOUT_VERSION = -56
"""The layout of Hadoop 2.6 and 2.7, which keeps blocks in 256 x 256 directories."""


@dataclass(frozen=True, slots=True)
class Identity:
    """The VERSION file of a volume."""

    storage_id: str
    datanode_uuid: str
    cluster_id: str
    layout_version: int = DATANODE_LAYOUT_VERSION

    @classmethod
    def read(cls, volume: str) -> Identity | None:
        """Reads a volume's identity, or returns None if it is not formatted. Raises StorageError,
        CorruptData or OSError."""
        path = _version_path(volume)
        if not os.path.exists(path):
            return None
        found = _read(path)
        if found.get("storageType", "DATA_NODE") != "DATA_NODE":
            raise StorageError(f"{path} belongs to a {found['storageType']}, not to a DataNode")
        return cls(
            version_file.require(found, "storageID", path),
            version_file.require(found, "datanodeUuid", path),
            version_file.require(found, "clusterID", path),
            _layout_of(found, path),
        )

    def write(self, volume: str) -> None:
        """Formats a volume, or marks it as upgraded. Raises OSError."""
        os.makedirs(os.path.join(volume, layout.CURRENT), exist_ok=True)
        properties = {
            "storageID": self.storage_id,
            "clusterID": self.cluster_id,
            "cTime": "0",
            "datanodeUuid": self.datanode_uuid,
            "storageType": "DATA_NODE",
            "layoutVersion": str(DATANODE_LAYOUT_VERSION),
        }
        _write(_version_path(volume), properties)
        sync_directory(volume)  # Without this file, the DataNode might start with another uuid.

    def check_cluster(self, namespace: NamespaceInfo, volume: str) -> None:
        """Raises StorageError when the volume belongs to another cluster."""
        cluster_id = namespace.storage.cluster_id
        if self.cluster_id not in ("", cluster_id):
            raise StorageError(
                f"Incompatible clusterIDs in {volume}: namenode clusterID = {cluster_id}; "
                f"datanode clusterID = {self.cluster_id}. Point dfs.datanode.data.dir "
                "at this cluster's directory, or empty the directory if its blocks are not needed"
            )


@dataclass(frozen=True, slots=True)
class PoolVersion:
    """The state of the namespace that the blocks of a pool belong to."""

    layout_version: int
    ctime_ms: int

    @classmethod
    def read(cls, directory: str) -> PoolVersion | None:
        """Reads the VERSION file in a pool's `current` or `previous`, or returns None if there is
        none. Raises StorageError, CorruptData or OSError."""
        path = os.path.join(directory, layout.VERSION)
        if not os.path.exists(path):
            return None
        found = _read(path)
        return cls(_layout_of(found, path), version_file.require_int(found, "cTime", path))


def check_pool(pool: str, namespace: NamespaceInfo) -> None:
    """Reads the VERSION file of a block pool, if there is one. Raises StorageError when it belongs
    to another namespace, CorruptData, and OSError."""
    path = _version_path(pool)
    if not os.path.exists(path):
        return
    found = _read(path)
    number = version_file.require_int(found, "namespaceID", path)
    if number != namespace.storage.namespace_id:
        raise StorageError(
            f"Incompatible namespaceIDs in {path}: namenode namespaceID = "
            f"{namespace.storage.namespace_id}; datanode namespaceID = {number}"
        )
    _layout_of(found, path)


def mark_pool(pool: str, namespace: NamespaceInfo) -> None:
    """Writes the VERSION file of a new block pool. Raises OSError."""
    path = _version_path(pool)
    if os.path.exists(path):
        return
    storage = namespace.storage
    properties = {
        "namespaceID": str(storage.namespace_id),
        "cTime": str(storage.ctime_ms),
        "blockpoolID": namespace.block_pool_id,
        "layoutVersion": str(DATANODE_LAYOUT_VERSION),
    }
    _write(path, properties)


def _version_path(directory: str) -> str:
    return os.path.join(directory, layout.CURRENT, layout.VERSION)


def _read(path: str) -> dict[str, str]:
    with open(path, encoding="utf-8", errors="replace") as file:
        return version_file.parse(file.read(version_file.VERSION_BYTES_MAX), path)


def _write(path: str, properties: dict[str, str]) -> None:
    date = version_file.date_comment(time.time_ns() // 1_000_000)
    write_durably(path, version_file.render(properties, date).encode())


def _layout_of(properties: dict[str, str], path: str) -> int:
    """Returns the layout version. Raises StorageError for a layout that this DataNode can't
    read."""
    number = version_file.require_int(properties, "layoutVersion", path)
    if not DATANODE_LAYOUT_VERSION <= number <= OLDEST_LAYOUT_VERSION:
        newer = number < DATANODE_LAYOUT_VERSION
        remedy = "start the newer DataNode" if newer else "let Hadoop 2.10 upgrade it first"
        raise StorageError(
            f"{path}: layout version {number}, hdfsd reads {OLDEST_LAYOUT_VERSION} and"
            f" {DATANODE_LAYOUT_VERSION}: {remedy}"
        )
    return number
