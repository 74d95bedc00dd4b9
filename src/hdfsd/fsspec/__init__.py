"""Adapter. Offers HDFS to Python programs as a file system of fsspec, and of pyarrow (`arrow`);
docs/users/fsspec.md describes it. Read `filesystem` first."""

from hdfsd.fsspec.filesystem import HdfsdFileSystem
from hdfsd.fsspec.hdfs_scheme import register_hdfs

__all__ = ["HdfsdFileSystem", "register_hdfs"]
