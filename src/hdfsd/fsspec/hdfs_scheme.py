"""Adapter. Lets hdfsd serve `hdfs://` in fsspec, which otherwise leaves that scheme to pyarrow."""

from __future__ import annotations

from fsspec import register_implementation

from hdfsd.fsspec.filesystem import HdfsdFileSystem


class HdfsSchemeFileSystem(HdfsdFileSystem):
    """A file system that also returns `hdfs://` URLs, which programs in Java can open."""

    protocol = "hdfs"


def register_hdfs() -> None:
    """Makes fsspec open `hdfs://` with hdfsd in this process, in place of any other implementation.
    File systems that are already open stay as they are. A second call does no harm."""
    register_implementation(HdfsSchemeFileSystem.protocol, HdfsSchemeFileSystem, clobber=True)
