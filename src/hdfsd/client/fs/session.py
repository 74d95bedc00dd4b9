"""Adapter. The connections, threads and unfinished files of one file system in one process."""

from __future__ import annotations

import errno
import logging
import os
import sys
import threading
import time
from collections.abc import Callable

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.client import ClientSettings
from hdfsd.base.errors import HdfsdError
from hdfsd.client import file_writer
from hdfsd.client.file_writer import FileWriter
from hdfsd.client.fs.filesystems import HdfsFileSystem
from hdfsd.client.fs.os_errors import os_error
from hdfsd.client.fs.paused_reads import PausedReads
from hdfsd.client.fs.runners import ThreadRunner
from hdfsd.client.fs.wrappers import close_wrappers
from hdfsd.protocol.transfer.threads import AnyThread, start_thread

log = logging.getLogger(__name__)

UNASKED_CLOSE_S = 10.0
"""How long the garbage collector and the exit of the process wait for files that the program did
not close."""
SWEEP_S = 1.0
"""How often unused connections to DataNodes are checked for their expiry, while there are any."""


class Session:
    """A client that starts its threads when it first needs them. All of its open files share one
    lease and two threads."""

    def __init__(
        self,
        conf: Configuration,
        settings: ClientSettings,
        authority: str,
        user: str,
        *,
        real_user: str | None = None,
        limit_s: float | None = None,
        keeps_connections: bool = False,
    ) -> None:
        """`real_user` acts for `user`, and `limit_s` bounds each call to the NameNodes."""
        self._runner = ThreadRunner(limit_s)
        self.hdfs = HdfsFileSystem(
            conf,
            settings,
            authority,
            user=user,
            runner=self._runner,
            real_user=real_user,
            keeps_connections=keeps_connections,
        )
        self.paused_reads = PausedReads(self._sweep_later)
        self._sweep_due_s = 0.0
        if (idle := self.hdfs.datanodes.idle) is not None:
            idle.on_keep = self._sweep_later
        self.pid = os.getpid()
        self.uploads: set[Upload] = set()
        self._heartbeat_s = settings.data.heartbeat_ms / 1000
        self._renewers: list[AnyThread] = []
        self._starting = threading.RLock()
        self._closed = threading.Event()

    @property
    def is_closed(self) -> bool:
        return self._closed.is_set()

    def _sweep_later(self) -> None:
        if (now_s := time.monotonic()) >= self._sweep_due_s:
            self._sweep_due_s = now_s + SWEEP_S
            self._runner.call_at(self._sweep_due_s, self._sweep)

    def _sweep(self) -> None:
        idle, has_paused = self.hdfs.datanodes.idle, self.paused_reads.sweep()
        if (idle is not None and idle.sweep()) or has_paused:
            self._sweep_later()

    def upload(self, path: str, writer: FileWriter) -> Upload:
        """Keeps the lease and the pipeline of a writer alive until its upload ends."""
        upload = Upload(self, path, writer)
        self.uploads.add(upload)
        with self._starting:
            if not self._renewers:
                # DataNodes need heartbeats even while a renewal of the lease waits for a failover.
                self._renewers = [
                    start_thread("hdfsd heartbeats", self._send_heartbeats),
                    start_thread("hdfsd lease", self._renew_lease),
                ]
        return upload

    def _send_heartbeats(self) -> None:
        while not self._closed.wait(self._heartbeat_s):
            for upload in self.uploads.copy():
                upload.writer.keep_alive()

    def _renew_lease(self) -> None:
        while not self._closed.wait(file_writer.LEASE_RENEWAL_MS / 1000):
            if uploads := self.uploads.copy():
                uploads.pop().writer.renew_lease()

    def close(self, *, complete: bool = True) -> None:
        """Closes the open files, then the connections and threads. Raises the first OSError of a
        file after all that."""
        failures = []
        try:
            if complete:
                files = (one.file() for one in self.uploads.copy() if one.discard is None)
                close_wrappers([file for file in files if file is not None])
            for upload in self.uploads.copy():
                try:
                    if upload.discard is None:
                        upload.close(complete=complete)
                    else:
                        upload.give_up(deletes=complete)
                except OSError as error:
                    failures.append(error)
        finally:
            self._closed.set()
            self.paused_reads.close()
            self.hdfs.close()
            for thread in self._renewers:
                thread.join()
        if failures:
            raise failures[0]

    def close_unasked(self, close: Callable[[], None]) -> None:
        """Calls `close` for a finalizer, which may run in any thread and must not block for
        long."""
        if self.pid != os.getpid() or sys.is_finalizing():
            return

        def logged() -> None:
            try:
                close()
            except OSError as error:
                log.warning("a file that the program left open could not be closed: %s", error)

        try:
            closing = start_thread("hdfsd close", logged)
        except RuntimeError:
            # Some versions of Python start no threads while the process exits.
            logged()
            return
        if not (self._runner.needs_this_thread or threading.current_thread() in self._renewers):
            closing.join(UNASKED_CLOSE_S)
            if closing.is_alive() and (paths := sorted(each.path for each in self.uploads.copy())):
                log.warning("the program left files open that are not closed yet: %s", paths)


class Upload:
    """A file that is being written. Methods raise OSError. The first failure ends the upload, and
    the file stays under construction."""

    def __init__(self, session: Session, path: str, writer: FileWriter) -> None:
        self.session = session
        self.path = path
        self.writer = writer
        self.is_closed = False
        self.failure: OSError | None = None
        self.file: Callable[[], object] = lambda: None
        """A weak reference to the program's file object, whose wrappers may hold data back."""
        self.discard: Callable[[], None] | None = None
        """Deletes the file. It is set if the file must be written whole or not at all."""
        self._lock = threading.RLock()

    def run(self, step: Callable[[FileWriter], None]) -> None:
        """Calls `step` with the writer, while no other thread uses it."""
        if self.session.pid != os.getpid():
            reason = "the file was opened for writing before this process was forked"
            raise OSError(errno.EBADF, reason, self.path)
        with self._lock:
            if self.is_closed:
                raise ValueError("I/O operation on closed file.")
            if self.failure is not None:
                raise OSError(self.failure.errno, self.failure.strerror, self.path)
            try:
                step(self.writer)
            except HdfsdError as error:
                self.failure = os_error(error, self.path)
                self._end()
                raise os_error(error, self.path) from error
            except BaseException:
                self.failure = OSError(errno.EIO, "an earlier write was interrupted", self.path)
                self._end()
                raise

    def close(self, *, complete: bool = True) -> None:
        """Ends the upload. A second call does nothing, and neither does a call in a forked child,
        whose parent still writes the file."""
        if self.session.pid != os.getpid():
            self.is_closed = True
            return
        with self._lock:
            try:
                if complete and not self.is_closed:
                    self.run(FileWriter.complete)
            finally:
                self.is_closed = True
                self._end()

    def give_up(self, *, deletes: bool = True) -> None:
        """Ends the upload as failed, and calls `discard`."""
        self.failure = self.failure or OSError(errno.EIO, "the file was not finished", self.path)
        self.close(complete=False)
        if deletes and self.discard is not None and self.session.pid == os.getpid():
            self.discard()

    def _end(self) -> None:
        self.session.uploads.discard(self)
        self.writer.disconnect()
