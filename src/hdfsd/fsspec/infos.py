"""Adapter. Describes files in fsspec's dictionaries.

Without a mount table, they are filled straight from the NameNode's messages, because a FileStatus
in between would take most of a listing's time.
"""

from __future__ import annotations

import stat
from typing import Any

from hdfsd.base import native
from hdfsd.client.fs.filesystem_types import FileStatus, FileSystem
from hdfsd.client.fs.filesystems import HdfsFileSystem
from hdfsd.protocol.wire.messages import hdfs

Info = dict[str, Any]
_IS_DIR = hdfs.HdfsFileStatusProto.IS_DIR


def of_path(files: FileSystem, path: str) -> Info:
    if isinstance(files, HdfsFileSystem):
        return _of_row(files.row(path), path)
    return _of_status(files.status(path))


def of_children(files: FileSystem, path: str) -> list[Info]:
    if isinstance(files, HdfsFileSystem):
        decode = native.extension.listed_infos if native.AVAILABLE else None
        return list(files.described(path, _of_row, decode))
    return list(map(_of_status, files.children(path)))


def _of_row(row: hdfs.HdfsFileStatusProto, path: str) -> Info:
    is_directory = row.fileType == _IS_DIR
    return {
        "name": path,
        "size": row.length,
        "type": "directory" if is_directory else "file",
        "mode": row.permission.perm & 0o1777 | (stat.S_IFDIR if is_directory else stat.S_IFREG),
        "owner": row.owner,
        "group": row.group,
        "mtime": row.modification_time / 1000,
        "replication": row.block_replication,
        "block_size": row.blocksize,
    }


def _of_status(status: FileStatus) -> Info:
    # The access time is left out because fsspec derives `ukey` and `checksum` from these values.
    return {
        "name": status.path,
        "size": status.length,
        "type": "directory" if status.is_directory else "file",
        "mode": status.mode | (stat.S_IFDIR if status.is_directory else stat.S_IFREG),
        "owner": status.owner,
        "group": status.group,
        "mtime": status.modified_ms / 1000,
        "replication": status.replication,
        "block_size": status.block_size,
    }
