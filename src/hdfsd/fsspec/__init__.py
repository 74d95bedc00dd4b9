"""Adapter. HDFS as a file system of fsspec; docs/users/fsspec.md describes it. Read `filesystem`
first."""

from hdfsd.fsspec.filesystem import HdfsdFileSystem

__all__ = ["HdfsdFileSystem"]
