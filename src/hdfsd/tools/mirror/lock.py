"""Adapter. Lets only one process at a time work on a mirror's target.

Between machines, the lock is the lease of an empty file. Another client gets it only after a minute
without a renewal. On one machine, a socket name excludes a second process. All processes there use
the same name towards the NameNode, so a restarted mirror has its predecessor's lease at once.
"""

from __future__ import annotations

import errno
import hashlib
import os
import socket
import threading
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from pathlib import Path

from hdfsd.base import errors
from hdfsd.base.errors import HdfsdError
from hdfsd.client.encrypted_files import create_request
from hdfsd.client.new_file import FLAGS, NewFile
from hdfsd.protocol.wire.messages import client_namenode
from hdfsd.tools.copying.places import Place
from hdfsd.tools.copying.tally import Stopped

TRUSTED_S = 10.0
"""How long the lock counts as held after the NameNode has confirmed it."""


class NotLocked(Stopped):
    """Another process has the lock."""


class Lock:
    def __init__(self, file: Place) -> None:
        self._file = file
        boot = Path("/proc/sys/kernel/random/boot_id").read_text()
        # Socket names are unique only within one network namespace.
        here = f"{boot} {os.readlink('/proc/self/ns/net')} {file}"
        self._name = f"hdfsd-mirror-{hashlib.sha256(here.encode()).hexdigest()[:16]}"
        self._trusted_until_s = 0.0

    @contextmanager
    def held(self) -> Iterator[None]:
        """Holds the lock while the block runs. Raises NotLocked."""
        with socket.socket(socket.AF_UNIX) as local:
            try:
                local.bind(f"\0{self._name}")
            except OSError as error:
                if error.errno != errno.EADDRINUSE:
                    raise
                raise NotLocked(f"another mirror on this machine holds {self._file}") from None
            self._acquire()
            ended = threading.Event()
            threading.Thread(target=self._keep, args=(ended,), daemon=True).start()
            try:
                yield
            finally:
                ended.set()
                request = client_namenode.CompleteRequestProto(
                    src=self._file.path, clientName=self._name
                )
                with suppress(HdfsdError):  # The lease also ends by itself.
                    self._file.hdfs.call_active("complete", request)

    def _acquire(self) -> None:
        with suppress(NotLocked):
            return self.check()
        call, path = self._file.hdfs.call_active, self._file.path
        try:
            if self._file.status() is None:
                new = NewFile(FLAGS["CREATE"] | FLAGS["SHOULD_REPLICATE"], 0o600, 0o600)
                settings = self._file.clients.filesystems.settings
                call("create", create_request(path, new, self._name, settings))
            else:
                call("append", client_namenode.AppendRequestProto(src=path, clientName=self._name))
        except errors.AlreadyBeingCreated, errors.RecoveryInProgress, errors.FileAlreadyExists:
            raise NotLocked(
                f"another mirror holds {self._file}. If its machine is lost, try again in a minute"
            ) from None
        return None

    def check(self) -> None:
        """Raises NotLocked unless this process still has the lock. Any thread may call this."""
        # This clock also runs while the machine is suspended.
        now_s = time.clock_gettime(time.CLOCK_BOOTTIME)
        if now_s < self._trusted_until_s:
            return
        call = self._file.hdfs.call_active
        call("renewLease", client_namenode.RenewLeaseRequestProto(clientName=self._name))
        try:
            # The renewal proves nothing, because it also succeeds without a lease.
            self._file.hdfs.require_lease(self._file.path, self._name)
        except errors.LeaseExpired, errors.FileNotFound:
            raise NotLocked(f"this mirror no longer holds {self._file}") from None
        self._trusted_until_s = now_s + TRUSTED_S

    def _keep(self, ended: threading.Event) -> None:
        with closing(self._file.clients):
            while not ended.wait(TRUSTED_S):
                with suppress(HdfsdError):  # The next change meets the same error.
                    self.check()
