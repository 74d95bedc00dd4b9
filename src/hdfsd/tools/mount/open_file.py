"""Adapter. The state and the writing of one file, which all its descriptors on this machine share.

Writes at the end stream to the DataNodes. Any other write starts a `rewrite`. After a failure that
may have lost accepted bytes, every further write, `fsync` and `close` fails too.

In a router's nameservices other than the default one, a rename by another client gives ESTALE.
"""

from __future__ import annotations

import errno
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from functools import partial

from hdfsd.base.errors import AccessControl, HdfsdError
from hdfsd.client.file_writer import FileWriter
from hdfsd.client.fs.clusters import Clusters
from hdfsd.client.fs.filesystem_types import FileStatus
from hdfsd.client.fs.os_errors import os_errors
from hdfsd.client.fs.session import Upload
from hdfsd.tools.mount import rules
from hdfsd.tools.mount.cached_pages import CachedPages
from hdfsd.tools.mount.inodes import Inode
from hdfsd.tools.mount.options import MountOptions
from hdfsd.tools.mount.remote import Remote
from hdfsd.tools.mount.rewrite import Rewrite
from hdfsd.tools.mount.rules import Way
from hdfsd.tools.mount.time_limit import within
from hdfsd.tools.mount.tree import InodeTree

BUFFER_BYTES = 2 << 20
POLL_S = 0.1


@dataclass(slots=True, eq=False)
class Opening:
    """The facts of one descriptor that decide about its writes."""

    user: Clusters
    """The client of the user who has opened the file. It serves whoever holds the descriptor."""
    uses_pages: bool = False
    """Whether the kernel's page cache is used. Without it, the kernel refuses shared mappings."""
    foreign_from: int | None = None
    """The offset from which another client has changed the file since it was opened."""
    pages: CachedPages | None = None
    """The kernel's pages, if a mapping of this descriptor could store them."""


class SharedFile:
    """A file that is open. Callers hold `lock`. Methods raise OSError or HdfsdError."""

    def __init__(
        self,
        tree: InodeTree,
        inode: Inode,
        user: Clusters,
        status: FileStatus,
        options: MountOptions,
    ) -> None:
        self._tree, self._options = tree, options
        self.inode, self.lock = inode, tree.lock_of(inode)
        remote = tree.remote(status.path, user)
        self.cluster, self.is_found_by_id = remote.hdfs.uri, remote.is_found_by_id(status)
        self.openings: list[Opening] = []
        self.last_status, self.length = status, status.length
        self.known_until_s = 0.0
        """The time until which `stat` needs no new status."""
        self.version = 0
        """The number of changes so far, by which readers notice that they are outdated."""
        self.rewrite: Rewrite | None = None
        self.failure: OSError | None = None
        self._writer = user
        """The user whose writes are unfinished."""
        self._upload: Upload | None = None
        self._buffer: list[bytes] = []
        self._buffered = 0

    @property
    def file_id(self) -> int:
        assert self.inode.file_id is not None
        return self.inode.file_id

    @property
    def key(self) -> tuple[str, int]:
        return self.cluster, self.file_id

    @property
    def is_being_written(self) -> bool:
        return self._upload is not None or self.rewrite is not None

    def remote(self, user: Clusters) -> Remote:
        """Returns the file's address, which callers must check with `status`. If a deleted file is
        still in a snapshot, the NameNode resolves its id to the file that has its path now."""
        remote = self._tree.remote(self._tree.whole(self.inode), user)
        return remote.by_id(self.file_id) if self.is_found_by_id else remote

    def status(self, user: Clusters) -> FileStatus:
        if (status := self._status_or_none(user)) is None:
            raise OSError(errno.ESTALE, "another client has deleted or replaced the file")
        return status

    def _status_or_none(self, user: Clusters) -> FileStatus | None:
        status = self.remote(user).status()
        return status if status is not None and self.inode.stands_for(status) else None

    def shown_status(self) -> FileStatus:
        """Returns the status for `stat`. A file that is deleted or out of reach keeps its last one,
        so that a reader can't take a part of the file for the whole."""
        if time.monotonic() >= self.known_until_s:
            user, limit_s = self.openings[-1].user, self._options.timeout_s
            try:
                status = self._status_or_none(user)
            except AccessControl:
                status = None
            if status is None or self.is_being_written:
                self.observe(status or self.last_status, self.length)
            else:
                self.observe(status, self.remote(user).flushed_length(status, limit_s))
        return replace(self.last_status, length=self.length)

    def observe(self, status: FileStatus, length: int) -> None:
        """Records a new status, and the length that a reader would get."""
        if not self.is_being_written:
            if (length, status.modified_ms) != (self.length, self.last_status.modified_ms):
                self.version += 1
            self._note_length(length)
        self.last_status, self.known_until_s = status, time.monotonic() + self._options.cache_s

    def _note_length(self, length: int) -> None:
        """Records the length in HDFS. Only another client can have made it differ."""
        if length != self.length:
            for one in self.openings:
                earlier = length if one.foreign_from is None else one.foreign_from
                one.foreign_from = min(earlier, length, self.length)
            self.length = length

    def facts(self, by: Opening) -> rules.Facts:
        limit, has_copy = self._options.rewrite_bytes_max, self.rewrite is not None
        return rules.Facts(self.length, limit, has_copy, by.foreign_from, by.uses_pages)

    def begin(self, remote: Remote, writer: FileWriter) -> None:
        """Takes over the writer of a file that was just created or reopened."""
        self._upload = remote.session.upload(remote.path, writer)

    def only_buffers(self, by: Opening, offset: int, size: int) -> bool:
        """Returns whether `write` would wait for nothing."""
        is_streaming = self._upload is not None and by.user is self._writer
        return is_streaming and offset == self.length and self._buffered + size < BUFFER_BYTES

    def write(self, by: Opening, data: bytes, offset: int | None) -> None:
        """Writes at an offset, or for None at the end."""
        self._prepare(by.user)
        start = self.length if offset is None else offset
        if rules.way_to_write(self.facts(by), start, len(data)) is Way.APPEND:
            # The kernel has pages beyond the end until it learns of another client's truncation.
            if by.pages is not None and start < self.inode.shown_length:
                by.pages.require_current(start, len(data), lambda at, size: b"")
            self._extend(offset)
            start = self.length
            self._add(data)
        else:
            rewrite = self.rewrite or self._start_rewrite(self.length)
            if by.pages is not None:
                by.pages.require_current(start, len(data), rewrite.read)
            with self._risking_bytes():
                rewrite.write(start, data)
            self.length = max(self.length, start + len(data))
        for pages in self.cached_pages():
            pages.note(start, data)

    def cached_pages(self) -> list[CachedPages]:
        """Returns the records of all descriptors, which share the kernel's pages. It needs no
        lock."""
        return [one.pages for one in self.openings[:] if one.pages is not None]

    def truncate(self, by: Opening, length: int) -> None:
        self._prepare(by.user)
        for pages in self.cached_pages():
            pages.truncate(length)
        if length == self.length and (self.is_being_written or not self.last_status.is_open):
            return
        way = rules.way_to_truncate(self.facts(by), self.last_status, length)
        if way is Way.APPEND:
            self._extend(length)
        elif self.rewrite is not None:
            with self._risking_bytes():
                self.rewrite.truncate(length)
        elif way is Way.REWRITE:
            self._start_rewrite(length)
            self.finish()
        else:
            self.finish()
            self.status(by.user)
            remote = self.remote(by.user)
            if not remote.as_writer(partial(remote.hdfs.truncate, remote.path, length)):
                self._await_recovery()
        self.length, self.known_until_s = length, 0.0
        if by.foreign_from is not None and length <= by.foreign_from:
            by.foreign_from = None

    def _prepare(self, user: Clusters) -> None:
        self._raise_failure()
        if user is not self._writer:
            self.finish()
            self._writer = user
        if not self.is_being_written:
            status = self.status(user)
            if status.is_open and self.remote(user).release_lease(self.file_id):
                status = self._await_recovery()
            self.last_status = status
            self._note_length(max(status.length, self.length) if status.is_open else status.length)
        self.version += 1

    def _await_recovery(self) -> FileStatus:
        end_s = time.monotonic() + self._options.timeout_s
        while (status := self.status(self._writer)).is_open:
            if time.monotonic() > end_s:
                raise OSError(errno.ETIMEDOUT, "the DataNodes have not recovered the last block")
            time.sleep(POLL_S)
        return status

    def _start_rewrite(self, length: int) -> Rewrite:
        self.finish()
        if (status := self.status(self._writer)).is_open:
            raise OSError(errno.EBUSY, "another client is writing the file")
        if status.length != self.length:
            raise OSError(errno.ESTALE, "another client has changed the file")
        self.rewrite = Rewrite(self.remote(self._writer), status, length, self._options.timeout_s)
        return self.rewrite

    def _extend(self, offset: int | None) -> None:
        """Opens the file for appending, and fills it with zeros up to the offset."""
        if self._upload is None:
            self.finish()
            remote = self.remote(self._writer)
            reopen = partial(
                remote.hdfs.reopen,
                remote.path,
                new_block=bool(self.last_status.erasure_coding),
                syncs_blocks=True,
            )
            self.begin(remote, within(self._options.timeout_s, partial(remote.as_writer, reopen)))
            # Another client may have appended until now, so the length is read again.
            try:
                self._note_length(self.status(self._writer).length)
                if offset is not None and offset < self.length:
                    raise OSError(errno.ESTALE, "another client has appended to the file")
            except OSError, HdfsdError:
                self.finish()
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

        with self._risking_bytes():
            within(self._options.timeout_s, partial(self._upload.run, work))

    def sync(self) -> None:
        """Returns when all bytes are on the disks of their DataNodes, and visible to readers.
        A sync reaches only the last block, so the mount syncs every earlier one at its end."""
        if self._upload is None or self.last_status.erasure_coding:
            self.finish()  # Only closing a striped file writes its last stripe.
        else:
            self._send(partial(FileWriter.flush, sync=True), FileWriter.update_length)

    def finish(self) -> None:
        """Closes the file in HDFS. A later write opens it again."""
        self._raise_failure()
        if not self.is_being_written:
            return
        self.known_until_s = 0.0
        with self._tree.changing():
            if (upload := self._upload) is not None:
                self._send(lambda writer: upload.close())
            if self.rewrite is not None:
                with self._risking_bytes():
                    self.status(self._writer)
                    self.inode.file_id = self.rewrite.upload(self.remote(self._writer)).file_id
                self.rewrite.close()
        self._upload = self.rewrite = None
        self.last_status = replace(self.last_status, is_open=False)

    @contextmanager
    def _risking_bytes(self) -> Iterator[None]:
        """Marks the file as failed if the block raises an error, because bytes may then be lost for
        which `write` has already reported success."""
        try:
            with os_errors(""):
                yield
        except Exception as error:
            self.failure = error if isinstance(error, OSError) else OSError(errno.EIO, str(error))
            if self._upload is not None:
                threading.Thread(target=self._give_up, args=(self._upload,), daemon=True).start()
            self._upload = self.rewrite = None
            self.known_until_s = 0.0
            raise

    def _give_up(self, upload: Upload) -> None:
        upload.close(complete=False)
        self.remote(self._writer).release_lease(self.file_id)

    def _raise_failure(self) -> None:
        if self.failure is not None:
            raise OSError(self.failure.errno, self.failure.strerror)
