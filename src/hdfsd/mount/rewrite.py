"""Adapter. Changes bytes within a file, which HDFS can't do, by replacing the whole file."""

from __future__ import annotations

import errno
import posixpath
import secrets
import tempfile
from contextlib import suppress
from dataclasses import replace

from hdfsd.base.errors import HdfsdError
from hdfsd.client.new_file import FLAGS, NewFile
from hdfsd.fs.filesystem_types import FileStatus
from hdfsd.fs.local_filesystem import chunks_of
from hdfsd.mount.users import Remote


class Rewrite:
    """A local copy of a file. Methods raise OSError or HdfsdError."""

    def __init__(self, remote: Remote, original: FileStatus, length: int) -> None:
        """Downloads the first `length` bytes of the file."""
        self._original = original
        self._file = tempfile.TemporaryFile()  # noqa: SIM115 - `close` closes it
        self._require_unchanged(remote)
        # Many programs ignore an error of `close`, so missing rights must fail the write itself.
        remote.hdfs.check_access(posixpath.dirname(remote.path), "WRITE")
        if original.owner != remote.hdfs.user:
            remote.hdfs.set_owner(remote.path, original.owner, None)  # Only a superuser may.
        if length:
            opened = remote.hdfs.open_ranges(remote.path)
            self._file.writelines(remote.hdfs.read_range(opened, 0, length))

    def read(self, offset: int, size: int) -> bytes:
        self._file.seek(offset)
        return self._file.read(size)

    def write(self, offset: int, data: bytes) -> None:
        self._file.seek(offset)
        self._file.write(data)

    def truncate(self, length: int) -> None:
        self._file.truncate(length)

    def close(self) -> None:
        self._file.close()

    def upload(self, remote: Remote) -> FileStatus:
        """Replaces the file in one step, and keeps its attributes. Returns the new status."""
        hdfs, status = remote.hdfs, self._require_unchanged(remote)
        name = f".hdfsd-rewrite.{secrets.token_hex(8)}"
        temporary = posixpath.join(posixpath.dirname(remote.path), name)
        flags = FLAGS["CREATE"] | FLAGS["SYNC_BLOCK"]
        new = NewFile(flags, 0o600, 0o600, create_parent=False, block_size=status.block_size)
        if status.erasure_coding:
            new = replace(new, erasure_coding=status.erasure_coding)
        else:
            flags |= FLAGS["SHOULD_REPLICATE"]
            new = replace(new, flags=flags, replication=status.replication)
        try:
            self._file.seek(0)
            with hdfs.create(temporary, new) as writer:
                for chunk in chunks_of(self._file):
                    writer.write(chunk)
            written = hdfs.status(temporary)
            _pass_on_attributes(remote, self._require_unchanged(remote), written)
            hdfs.move(temporary, remote.path, overwrite=True)
        except (HdfsdError, OSError):
            with suppress(HdfsdError):
                hdfs.delete(temporary, False)
            raise
        return written

    def _require_unchanged(self, remote: Remote) -> FileStatus:
        """Returns the file's status. Raises OSError if another client has written to it."""
        old, now = self._original, remote.hdfs.status(remote.path)
        if (old.file_id, old.length, old.modified_ms) != (now.file_id, now.length, now.modified_ms):
            raise OSError(errno.ESTALE, "another client has changed the file")
        if not remote.hdfs.is_closed(remote.path):
            raise OSError(errno.EBUSY, "another client is writing the file")
        return now


def _pass_on_attributes(remote: Remote, old: FileStatus, new: FileStatus) -> None:
    hdfs, attributes = remote.hdfs, remote.hdfs.attributes
    for attribute in attributes.xattrs(old.path):
        attributes.set_xattr(new.path, attribute)
    if old.has_acl or new.has_acl:
        attributes.set_acl(new.path, attributes.acl(old.path, old.mode))
    hdfs.set_mode(new.path, old.mode)
    if (old.owner, old.group) != (new.owner, new.group):
        hdfs.set_owner(new.path, old.owner, None if old.group == new.group else old.group)
