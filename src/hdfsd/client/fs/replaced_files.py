"""Adapter. The calls of a replacement in each of the shell's file systems."""

from __future__ import annotations

import os
import stat
import struct
from contextlib import suppress

from hdfsd.base.errors import AccessControl
from hdfsd.client.access import Access, with_mode_entries
from hdfsd.client.acl_texts import ACCESS, AclEntry, acl_entry
from hdfsd.client.fs.acl_spec import access_entries
from hdfsd.client.fs.filesystem_types import FileSystem, status_or_none
from hdfsd.client.fs.filesystems import HdfsFileSystem
from hdfsd.client.fs.local_filesystem import LocalFileSystem
from hdfsd.client.fs.webhdfs.filesystem import WebHdfsFileSystem
from hdfsd.client.namenode_files import NameNodeFiles
from hdfsd.client.replacement import Entry, Files

_ACL_XATTR, _ACL_HEADER = "system.posix_acl_access", struct.pack("<I", 2)
_ACL_ENTRY = struct.Struct("<HHI")
_NO_ID = 0xFFFFFFFF
_TAGS = {
    (AclEntry.USER, False): 0x01,
    (AclEntry.USER, True): 0x02,
    (AclEntry.GROUP, False): 0x04,
    (AclEntry.GROUP, True): 0x08,
    (AclEntry.MASK, False): 0x10,
    (AclEntry.OTHER, False): 0x20,
}
"""Linux's tag for each type of entry, without and with a name (linux/posix_acl.h)."""
_TYPES = {tag: kind for (kind, _), tag in _TAGS.items()}


def files_of(filesystem: FileSystem) -> Files:
    """Returns the calls for a file system that is no mount table."""
    if isinstance(filesystem, HdfsFileSystem):
        return NameNodeFiles(filesystem.call_active, filesystem.user)
    if isinstance(filesystem, WebHdfsFileSystem):
        return WebFiles(filesystem)
    assert isinstance(filesystem, LocalFileSystem), "the caller has resolved the mount point"
    return LocalFiles(filesystem)


class WebFiles(Files):
    def __init__(self, filesystem: WebHdfsFileSystem) -> None:
        self._web, self.user = filesystem, filesystem.user

    def entry(self, path: str) -> Entry | None:
        if (found := status_or_none(self._web, path)) is None:
            return None
        whole = self._web.attributes.acl(path, found.mode) if found.has_acl else []
        access = Access(found.owner, found.group, found.mode, tuple(access_entries(whole)[1:-2]))
        return Entry(found.file_id, found.is_directory, found.modified_ms, access)

    def require_write(self, path: str) -> None:
        if not self._web.may(path, write=True):
            raise AccessControl(
                f'Permission denied: user={self.user}, access=WRITE, inode="{path}"'
            )

    def set_owner(self, path: str, owner: str | None, group: str) -> None:
        self._web.set_owner(path, owner, group)

    def set_mode(self, path: str, mode: int) -> None:
        self._web.set_mode(path, mode)

    def set_acl(self, path: str, access: Access) -> None:
        self._web.attributes.set_acl(path, with_mode_entries(access.acl, access.mode))

    def move(self, source: str, target: str, *, overwrite: bool) -> None:
        self._web.move(source, target, overwrite=overwrite)

    def delete(self, path: str, file_id: int | None = None) -> None:
        self._web.delete(path, False)


class LocalFiles(Files):
    """The files of this machine. Owners and groups are numbers, because they may have no names."""

    def __init__(self, filesystem: LocalFileSystem) -> None:
        self._local, self.user = filesystem, str(os.geteuid())

    def entry(self, path: str) -> Entry | None:
        try:
            found = os.stat(path)
        except FileNotFoundError, NotADirectoryError:
            return None
        access = Access(str(found.st_uid), str(found.st_gid), found.st_mode & 0o1777, _acl(path))
        modified_ms = found.st_mtime_ns // 1_000_000
        return Entry(found.st_ino, stat.S_ISDIR(found.st_mode), modified_ms, access)

    def require_write(self, path: str) -> None:
        os.close(os.open(path, os.O_WRONLY))

    def set_owner(self, path: str, owner: str | None, group: str) -> None:
        os.chown(path, int(owner or -1), int(group), follow_symlinks=False)

    def set_mode(self, path: str, mode: int) -> None:
        os.chmod(path, mode)

    def set_acl(self, path: str, access: Access) -> None:
        rows = (
            _ACL_ENTRY.pack(
                _TAGS[one.type, bool(one.name)], one.permissions, int(one.name or _NO_ID)
            )
            for one in with_mode_entries(access.acl, access.mode)
        )
        os.setxattr(path, _ACL_XATTR, _ACL_HEADER + b"".join(rows))

    def move(self, source: str, target: str, *, overwrite: bool) -> None:
        self._local.move(source, target, overwrite=overwrite)

    def delete(self, path: str, file_id: int | None = None) -> None:
        self._local.delete(path, False)

    def sync(self, path: str) -> None:
        with open(path, "rb") as file:
            os.fsync(file.fileno())


def _acl(path: str) -> tuple[AclEntry, ...]:
    # Most files have no ACL, and only Linux has this call.
    with suppress(OSError, AttributeError):
        rows = _ACL_ENTRY.iter_unpack(os.getxattr(path, _ACL_XATTR)[len(_ACL_HEADER) :])
        return tuple(
            acl_entry(_TYPES[tag], ACCESS, bits, "" if number == _NO_ID else str(number))
            for tag, bits, number in rows
        )[1:-2]
    return ()
