"""Adapter. Changes bytes within a file, which HDFS can't do, by replacing the whole file.

The mount holds the file's lease from the last comparison to the replacement, so an append in that
moment is refused instead.

Striped and encrypted files are truncated by a replacement too. Holes are filled with zeros, up to 1
GiB. A shared `mmap` fails with ENODEV if the file can't be replaced, or exceeds both
`rewrite_limit` and 1 GiB.
"""

from __future__ import annotations

import errno
import posixpath
import secrets
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import partial
from itertools import islice

from hdfsd.base.errors import HdfsdError
from hdfsd.client.file_writer import FileWriter
from hdfsd.client.fs.filesystem_types import FileStatus
from hdfsd.client.fs.local_filesystem import chunks_of
from hdfsd.client.fs.session import Upload
from hdfsd.protocol.wire.messages import client_namenode
from hdfsd.protocol.wire.storage_policies import POLICY_BY_ID
from hdfsd.tools.copying.attributes import HandleAttributes
from hdfsd.tools.copying.handles import HdfsHandle
from hdfsd.tools.copying.rules import Kept, Rules
from hdfsd.tools.mount.options import MountOptions
from hdfsd.tools.mount.remote import Remote
from hdfsd.tools.mount.rules import require_unchanged
from hdfsd.tools.mount.time_limit import started, within

RULES = Rules(kept=frozenset(Kept) - {Kept.TIMES, Kept.CHECKSUM_TYPE}, syncs_blocks=True)
PIECES_PER_STEP = 16


class Rewrite:
    """A local copy of a file. Methods raise OSError or HdfsdError."""

    def __init__(
        self,
        remote: Remote,
        original: FileStatus,
        length: int,
        limit_s: float = MountOptions().timeout_s,
    ) -> None:
        """Downloads the first `length` bytes of the file. `limit_s` bounds each wait for data."""
        self._original, self._limit_s = original, limit_s
        # Many programs ignore an error of `close`, so missing rights must fail the write itself.
        require_rights(remote, original)
        if (policy := POLICY_BY_ID.get(original.storage_policy)) and policy.copy_on_create_file:
            raise OSError(errno.EOPNOTSUPP, f"HDFS gives no lease for a file with {policy.name}")
        self._file = tempfile.TemporaryFile()  # noqa: SIM115 - `close` closes it
        if length:
            opened = within(limit_s, partial(remote.hdfs.open_ranges, remote.path))
            stream = remote.hdfs.read_range(opened, 0, length)
            while pieces := within(limit_s, lambda: list(islice(stream, PIECES_PER_STEP))):
                self._file.writelines(pieces)
        require_unchanged(original, remote.hdfs.status(remote.path))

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
        hdfs, name = remote.hdfs, f".hdfsd-rewrite.{secrets.token_hex(8)}"
        temporary = posixpath.join(remote.directory().path, name)

        def attributes() -> HandleAttributes:
            require_unchanged(self._original, status := hdfs.status(remote.path))
            source, target = HdfsHandle(hdfs, remote.path), HdfsHandle(hdfs, temporary)
            return HandleAttributes(RULES, source, status, target)

        new = replace(attributes().new_file(), create_parent=False)
        policy = POLICY_BY_ID.get(self._original.storage_policy)

        def place_like_original() -> None:
            if policy and hdfs.status(temporary).storage_policy != self._original.storage_policy:
                request = client_namenode.SetStoragePolicyRequestProto(
                    src=temporary, policyName=policy.name
                )
                hdfs.call_active("setStoragePolicy", request)

        try:
            upload = remote.session.upload(temporary, hdfs.create(temporary, new))
            self._send(upload, place_like_original)
            written = hdfs.status(temporary)
            with _excluding_writers(remote):
                attributes().apply(written)
                hdfs.require_lease(remote.path, hdfs.client_name)
                hdfs.move(temporary, remote.path, overwrite=True)
        except HdfsdError, OSError:
            with suppress(HdfsdError):
                hdfs.delete(temporary, False)
            raise
        return written

    def _send(self, upload: Upload, begin: Callable[[], None]) -> None:
        try:
            begin()
            self._file.seek(0)
            for chunk in chunks_of(self._file):
                within(self._limit_s, partial(upload.run, partial(_write, chunk)))
            within(self._limit_s, upload.close)
        except HdfsdError, OSError:
            started(partial(upload.close, complete=False))
            raise


def _write(chunk: bytes, writer: FileWriter) -> None:
    writer.write(chunk)


def require_rights(remote: Remote, status: FileStatus) -> None:
    """Raises AccessControl unless the user may replace the file and keep its owner."""
    remote.directory().require("WRITE")
    if status.owner != remote.hdfs.user:
        remote.hdfs.set_owner(remote.path, status.owner, None)  # Only a superuser may.


@contextmanager
def _excluding_writers(remote: Remote) -> Iterator[None]:
    """Holds the lease of a file while the block replaces it, so that the NameNode refuses all
    appends and truncations between the last comparison and the rename."""
    writer = remote.as_writer(partial(remote.hdfs.reopen, remote.path, new_block=True))
    lease = remote.session.upload(remote.path, writer)
    try:
        yield
    except BaseException:
        with suppress(OSError):
            lease.close()
        raise
    lease.close(complete=False)
