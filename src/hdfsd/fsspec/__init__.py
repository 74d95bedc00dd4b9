"""Adapter. HDFS as a file system of fsspec; docs/users/fsspec.md describes it."""

from hdfsd.fsspec.filesystem import HdfsdFileSystem

__all__ = ["HdfsdFileSystem"]
