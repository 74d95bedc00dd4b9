"""Adapter. Creates the trash that all users share in a snapshottable directory."""

from __future__ import annotations

import posixpath

from hdfsd.base.errors import FileAlreadyExists
from hdfsd.client.fs.filesystem_types import status_or_none
from hdfsd.client.fs.filesystems import HdfsFileSystem

MODE = 0o1777


def trash_of(directory: str) -> str:
    return posixpath.join(directory, ".Trash")


def is_provisioned(filesystem: HdfsFileSystem, directory: str) -> bool:
    """Returns whether the trash exists. Raises FileAlreadyExists if its path is a file or has
    another mode."""
    status = status_or_none(filesystem, trash := trash_of(directory))
    if status is not None and (not status.is_directory or status.mode != MODE):
        raise FileAlreadyExists(
            f"Can't provision trash for snapshottable directory {directory} because trash path"
            f" {trash} already exists."
        )
    return status is not None


def provision(filesystem: HdfsFileSystem, directory: str) -> None:
    """Creates the trash unless it exists (DistributedFileSystem.provisionSnapshotTrash). Raises the
    error of `is_provisioned`."""
    if not is_provisioned(filesystem, directory):
        filesystem.make_directory(trash_of(directory), MODE, with_parents=False)
        filesystem.set_mode(trash_of(directory), MODE)
