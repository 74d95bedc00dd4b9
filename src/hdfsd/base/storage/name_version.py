"""Driver. The VERSION file of a name directory, and which layout versions can be read."""

from __future__ import annotations

from dataclasses import replace

from hdfsd.base.errors import CorruptData, IllegalArgument, StorageError
from hdfsd.base.ids import (
    NAMENODE_LAYOUT_VERSION,
    OLDEST_IMAGE_LAYOUT_VERSION,
    NamespaceInfo,
    StorageInfo,
)
from hdfsd.base.ports.disk import Disk
from hdfsd.base.storage import version_file

VERSION = "VERSION"
STORAGE_TYPE = "NAME_NODE"
HADOOP_3_3_LAYOUT = -66
"""The layout of Hadoop 3.3, which differs from ours only in that it lacks the storage type
NVDIMM."""


async def write_version(disk: Disk, current: str, info: NamespaceInfo, comment: str) -> None:
    """Writes VERSION into `current`, which makes its content valid."""
    await disk.write_atomic(f"{current}/{VERSION}", render_version(info, comment))


async def remove_current(disk: Disk, current: str) -> None:
    """Deletes `current`. VERSION goes first, so that a remainder never counts as valid."""
    if disk.exists(f"{current}/{VERSION}"):
        await disk.remove(f"{current}/{VERSION}")
    if disk.exists(current):
        await disk.remove_tree(current)


def render_version(info: NamespaceInfo, comment: str) -> bytes:
    """Returns the content of VERSION."""
    properties = {
        "namespaceID": str(info.storage.namespace_id),
        "clusterID": info.storage.cluster_id,
        "cTime": str(info.storage.ctime_ms),
        "storageType": STORAGE_TYPE,
        "blockpoolID": info.block_pool_id,
        "layoutVersion": str(info.storage.layout_version),
    }
    return version_file.render(properties, comment).encode()


def read_version(disk: Disk, current: str) -> NamespaceInfo:
    """Returns the namespace in `current`, of any layout up to ours. Raises StorageError when there
    is none or a newer NameNode wrote it, CorruptData when VERSION can't be read."""
    path = f"{current}/{VERSION}"
    if not disk.exists(path):
        raise StorageError(
            f"NameNode is not formatted: {path} does not exist. Mount its disk, or run"
            " `hdfsd prepare namenode`, which copies the namespace from another NameNode, or"
            " creates one if the cluster has none."
        )
    return parse_version(disk.read(path, limit=version_file.VERSION_BYTES_MAX), current)


def parse_version(raw: bytes, current: str) -> NamespaceInfo:
    """Parses the VERSION file of `current`. Raises StorageError or CorruptData like
    `read_version`."""
    path = f"{current}/{VERSION}"
    properties = version_file.parse(raw.decode("utf-8", "replace"), path)
    kind = version_file.require(properties, "storageType", path)
    if kind != STORAGE_TYPE:
        raise CorruptData(path, None, f"storageType={kind}, a NameNode's is {STORAGE_TYPE}")
    layout = version_file.require_int(properties, "layoutVersion", path)
    if layout < NAMENODE_LAYOUT_VERSION:
        # The message is that of Hadoop's IncorrectVersionException.
        raise StorageError(
            f"Unexpected version of storage directory {current.rpartition('/')[0]}. Reported:"
            f" {layout}. Expecting = {NAMENODE_LAYOUT_VERSION}. A newer NameNode wrote it: start"
            " that one, or use it to roll its upgrade back"
        )
    storage = StorageInfo(
        layout,
        version_file.require_int(properties, "namespaceID", path),
        version_file.require_int(properties, "cTime", path),
        version_file.require(properties, "clusterID", path),
    )
    return NamespaceInfo(storage, version_file.require(properties, "blockpoolID", path))


def in_current_layout(info: NamespaceInfo) -> NamespaceInfo:
    return replace(info, storage=replace(info.storage, layout_version=NAMENODE_LAYOUT_VERSION))


def written_layout(info: NamespaceInfo) -> int:
    """Returns the layout of new edits and images. During a rolling upgrade from Hadoop 3.3 it is
    the old one, which that release can still read (FSNamesystem.getEffectiveLayoutVersion)."""
    layout = info.storage.layout_version
    return layout if layout == HADOOP_3_3_LAYOUT else NAMENODE_LAYOUT_VERSION


def require_nvdimm_layout(info: NamespaceInfo) -> None:
    """Raises IllegalArgument, in Hadoop's words, while the written layout lacks NVDIMM."""
    if written_layout(info) != NAMENODE_LAYOUT_VERSION:
        raise IllegalArgument(
            f"Feature NVDIMM_SUPPORT unsupported at NameNode layout version {written_layout(info)}."
            "  If a rolling upgrade is in progress, then it must be finalized before using this"
            " feature."
        )


def require_current_layout(info: NamespaceInfo) -> None:
    """Raises StorageError, in the words of Hadoop's FSImage.recoverTransitionRead, for files that
    need an upgrade."""
    layout = info.storage.layout_version
    if layout == NAMENODE_LAYOUT_VERSION:
        return
    require_upgradable(info)
    raise StorageError(
        f"File system image contains an old layout version {layout}. An upgrade to version"
        f" {NAMENODE_LAYOUT_VERSION} is required. Please restart NameNode with the"
        ' "-rollingUpgrade started" option if a rolling upgrade is already started; or restart'
        ' NameNode with the "-upgrade" option to start a new upgrade.'
    )


def require_upgradable(info: NamespaceInfo) -> None:
    """Raises StorageError for a layout whose images this NameNode can't read."""
    layout = info.storage.layout_version
    if layout > OLDEST_IMAGE_LAYOUT_VERSION:
        raise StorageError(
            f"Upgrade is not supported from this older version {layout} of storage to the current"
            f" version. Upgrade to Hadoop 2.10 first: the oldest layout version that hdfsd can"
            f" upgrade from is {OLDEST_IMAGE_LAYOUT_VERSION}"
        )
