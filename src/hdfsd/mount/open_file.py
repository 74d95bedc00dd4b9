"""Adapter. The writing of one file, which all its descriptors on this machine share.

Writes at the end stream to the DataNodes. Any other write starts a `rewrite`. After a failure that
may have lost accepted bytes, every further write, `fsync` and `close` fails too.
"""

from __future__ import annotations

import errno
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import TypeVar

from hdfsd.base.errors import HdfsdError
from hdfsd.client.file_writer import FileWriter
from hdfsd.fs.filesystem_types import FileStatus, status_or_none
from hdfsd.fs.os_errors import os_errors
from hdfsd.fs.session import Upload
from hdfsd.mount.options import MountOptions
from hdfsd.mount.rewrite import Rewrite
from hdfsd.mount.time_limit import within
from hdfsd.mount.users import Remote
from hdfsd.mount.write_back import FileKey, WriteBack

T = TypeVar("T")

BUFFER_BYTES = 2 << 20
GAP_BYTES_MAX = 1 << 30
"""The longest hole that is filled with zeros, because HDFS has no sparse files."""
POLL_S = 0.1


class OpenFile:
    """The state of a file that is open. Callers hold `lock`, and pass the file's present path.
    Methods raise OSError or HdfsdError."""

    def __init__(
        self,
        remote: Remote,
        status: FileStatus,
        options: MountOptions,
        write_back: WriteBack,
        on_close: Callable[[], None],
    ) -> None:
        """`on_close` is called whenever the file has been closed in HDFS."""
        self._write_back, self._on_close = write_back, on_close
        self.lock = threading.RLock()
        self.cluster, self.file_id, self.length = remote.hdfs.uri, status.file_id, status.length
        self.seen_length = status.length
        """The length that the kernel was given last, up to which it expects data."""
        self._flushed: dict[tuple[int, int], int] = {}
        self.version = 0
        """The number of changes so far, by which readers notice that they are outdated."""
        self.rewrite: Rewrite | None = None
        self.failure: OSError | None = None
        self._is_striped, self._options = bool(status.erasure_coding), options
        self._session = remote.session
        """The session of the user whose writes are unfinished."""
        self._upload: Upload | None = None
        self._buffer: list[bytes] = []
        self._buffered = 0

    @property
    def _key(self) -> FileKey:
        return self.cluster, self.file_id

    @property
    def is_being_written(self) -> bool:
        return self._upload is not None or self.rewrite is not None

    def note_flushed(self, status: FileStatus, length: int) -> None:
        """Records how much a new reader can get. A status lacks the bytes that another client has
        only flushed, so `stat` shows this length until the status has another length or time."""
        key = status.length, status.modified_ms
        if key not in self._flushed:
            self.version += 1  # Older readers would fill the shared page cache with old bytes.
        self._flushed = {key: length}

    def shown_length(self, present_status: Callable[[], FileStatus]) -> int:
        """Returns the length for `stat`. The caller needs no lock."""
        if self.is_being_written:
            length = self.length
        else:
            status = present_status()
            length = max(status.length, self._flushed.get((status.length, status.modified_ms), 0))
        self.seen_length = length
        return length

    def begin(self, remote: Remote, writer: FileWriter) -> None:
        """Takes over the writer of a file that was just created or reopened."""
        writer.defer_syncs(partial(self._write_back.add, self._key))
        self._upload = remote.session.upload(remote.path, writer)

    def status(self, remote: Remote) -> FileStatus:
        """Returns the file's status. Raises OSError if its path now names another file."""
        status = status_or_none(remote.hdfs, remote.path)
        if status is None or status.file_id != self.file_id:
            raise OSError(errno.ESTALE, "another client has deleted or replaced the file")
        return status

    def write(self, remote: Remote, data: bytes, offset: int | None) -> None:
        """Writes at an offset, or for None at the end."""
        self._prepare(remote)
        limit = self._options.rewrite_bytes_max
        start = self.length if offset is None else offset
        end = start + len(data)
        if start < self.length and self.rewrite is None:
            self._start_rewrite(remote, self.length)
        if self.rewrite is not None and (start < self.length or end <= limit):
            self._run(partial(self.rewrite.write, start, data))
            self.length = max(self.length, end)
        else:
            self._extend(remote, offset)
            self._add(data)

    def truncate(self, remote: Remote, length: int) -> None:
        self._prepare(remote)
        if length > self.length:
            self._extend(remote, length)
        elif self.rewrite is not None:
            self._run(partial(self.rewrite.truncate, length))
        elif length < self.length or not (self._upload or remote.hdfs.is_closed(remote.path)):
            self.finish(remote.path)
            # HDFS can't truncate a striped file. In an encrypted file, new bytes at old offsets
            # would reuse the key stream.
            if self._is_striped or self.status(remote).is_encrypted:
                self._start_rewrite(remote, length)
                self.finish(remote.path)
            elif not remote.as_writer(partial(remote.hdfs.truncate, remote.path, length)):
                self._await_recovery(remote)
        self.length = length

    def _prepare(self, remote: Remote) -> None:
        self._raise_failure()
        if remote.session is not self._session:
            self.finish(remote.path)
            self._session = remote.session
        if not self.is_being_written:
            if not remote.hdfs.is_closed(remote.path) and self._release_lease(remote):
                self._await_recovery(remote)
            self.length = self.status(remote).length
        self.version += 1

    def _await_recovery(self, remote: Remote) -> None:
        end_s = time.monotonic() + self._options.timeout_s
        while not remote.hdfs.is_closed(remote.path):
            if time.monotonic() > end_s:
                raise OSError(errno.ETIMEDOUT, "the DataNodes have not recovered the last block")
            time.sleep(POLL_S)

    def _start_rewrite(self, remote: Remote, length: int) -> None:
        if length > self._options.rewrite_bytes_max:
            raise OSError(errno.EOPNOTSUPP, "only files up to rewrite_limit can be overwritten")
        self.finish(remote.path)
        if (status := self.status(remote)).length != self.length:
            raise OSError(errno.ESTALE, "another client has changed the file")
        download = partial(Rewrite, remote, status, length)
        self.rewrite = within(self._options.timeout_s, download)

    def _extend(self, remote: Remote, offset: int | None) -> None:
        """Opens the file for appending, and fills it with zeros up to the offset."""
        if offset is not None and offset - self.length > GAP_BYTES_MAX:
            raise OSError(errno.EFBIG, "HDFS has no sparse files, and this hole exceeds 1 GiB")
        if self._upload is None:
            self.finish(remote.path)
            reopen = partial(
                remote.hdfs.reopen,
                remote.path,
                new_block=self._is_striped,
                syncs_blocks=self._options.syncs_blocks,
            )
            self.begin(remote, within(self._options.timeout_s, partial(remote.as_writer, reopen)))
            # Another client may have appended until now, so the length is read again.
            try:
                self.length = self.status(remote).length
                if offset is not None and offset < self.length:
                    raise OSError(errno.ESTALE, "another client has appended to the file")
            except (OSError, HdfsdError):
                self.finish(remote.path)
                raise
        while offset is not None and self.length < offset:
            self._add(bytes(min(offset - self.length, BUFFER_BYTES)))

    def _add(self, data: bytes) -> None:
        self._buffer.append(data)
        self._buffered += len(data)
        self.length += len(data)
        if self._buffered >= BUFFER_BYTES:
            self._send()

    def _send(self, *then: Callable[[FileWriter], None]) -> None:
        """Writes the buffer, and then calls further methods of the writer."""
        assert self._upload is not None
        chunks, self._buffer, self._buffered = self._buffer, [], 0

        def work(writer: FileWriter) -> None:
            for chunk in chunks:
                writer.write(chunk)
            for step in then:
                step(writer)

        self._run(partial(self._upload.run, work))

    def sync(self, path: str) -> None:
        """Returns when all bytes are on the disks of their DataNodes, and visible to readers."""
        if self._upload is None or self._is_striped:
            self.finish(path)  # Only closing a striped file writes its last stripe.
        else:
            self._send(partial(FileWriter.flush, sync=True), FileWriter.update_length)
        self._write_back.sync(self._key, path)

    def finish(self, path: str) -> None:
        """Closes the file in HDFS. A later write opens it again."""
        self._raise_failure()
        if (upload := self._upload) is not None:
            self._send(lambda writer: upload.close())
            self._on_close()
            self._upload = None
        if (rewrite := self.rewrite) is not None:
            self.file_id = self._run(partial(rewrite.upload, Remote(self._session, path))).file_id
            self.version += 1
            self._on_close()
            self.rewrite = None
            rewrite.close()

    def _run(self, work: Callable[[], T]) -> T:
        """Does work with accepted bytes. A failure may lose them, so the file stays failed."""
        try:
            with os_errors(""):
                return within(self._options.timeout_s, work)
        except Exception as error:
            self.failure = error if isinstance(error, OSError) else OSError(errno.EIO, str(error))
            if self._upload is not None:
                threading.Thread(target=self._give_up, args=(self._upload,), daemon=True).start()
            self._upload = self.rewrite = None
            raise

    def _give_up(self, upload: Upload) -> None:
        """Lets the NameNode close a failed file. It would otherwise stay open for as long as this
        user writes any other file, because all of them share one lease."""
        upload.close(complete=False)
        self._release_lease(Remote(upload.session, upload.path))

    def _release_lease(self, remote: Remote) -> bool:
        """Starts the file's recovery if a failure has left its lease with this session. Returns
        whether it did."""
        with suppress(HdfsdError, OSError):
            remote.hdfs.require_lease(remote.path, remote.hdfs.client_name)
            self.status(remote)
            remote.hdfs.recover_lease(remote.path)
            return True
        return False

    def _raise_failure(self) -> None:
        if self.failure is not None:
            raise OSError(self.failure.errno, self.failure.strerror)
