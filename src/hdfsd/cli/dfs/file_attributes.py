"""Adapter. Finds the ACLs and extended attributes of the paths that a command names."""

from __future__ import annotations

from hdfsd.base.errors import HdfsdError
from hdfsd.client.fs.attributes import FileAttributes
from hdfsd.client.fs.filesystems import HdfsFileSystem
from hdfsd.client.fs.webhdfs.filesystem import WebHdfsAttributes, WebHdfsFileSystem
from hdfsd.client.xattr_texts import parse_xattr_name
from hdfsd.tools.console.paths_and_commands import Item, as_typed


def attributes_of(item: Item, operation: str) -> tuple[FileAttributes | WebHdfsAttributes, str]:
    """Returns the attributes of an item's file system, and the item's path there. `operation` is
    passed to `Item.stored`. Raises HdfsdError for a local file."""
    filesystem, path = item.stored(operation)
    if not isinstance(filesystem, HdfsFileSystem | WebHdfsFileSystem):
        raise HdfsdError(f"{item.uri}: only files in HDFS have ACLs and extended attributes")
    return filesystem.attributes, path


def typed_xattr_name(attributes: FileAttributes | WebHdfsAttributes, text: str) -> tuple[int, str]:
    """Parses an attribute's name. As in Hadoop, an invalid name is a UsageError except over
    WebHDFS."""
    if isinstance(attributes, WebHdfsAttributes):
        return parse_xattr_name(text)
    return as_typed(lambda: parse_xattr_name(text))
