"""Adapter. Lets the workers of a command share one client for each cluster.

Their calls then reach the NameNode in batches. A batch costs the NameNode and its journal little
more than a single call, which matters for small files. Reads also reuse their connections.
"""

from __future__ import annotations

import threading
from collections.abc import Callable

from hdfsd.client.fs.filesystems import FileSystems, HdfsFileSystem
from hdfsd.client.fs.runners import Runner
from hdfsd.client.idle_streams import IdleStreams


class SharedClients:
    def __init__(self, model: FileSystems, workers: int, new_runner: Callable[[], Runner]) -> None:
        """The clients get the configuration of `model`."""
        self._conf, self._settings, self._new_runner = model.conf, model.settings, new_runner
        self._made: dict[str, HdfsFileSystem] = {}
        self._idle = IdleStreams(2 * workers)
        self._making = threading.Lock()

    def for_worker(self) -> FileSystems:
        """Returns the file systems of one worker, who must close them."""
        return FileSystems(self._conf, self.client_of)

    def client_of(self, authority: str) -> HdfsFileSystem:
        with self._making:
            if authority not in self._made:
                runner = self._new_runner()
                made = HdfsFileSystem(self._conf, self._settings, authority, runner=runner)
                made.datanodes.idle = self._idle
                self._made[authority] = made
            return self._made[authority]

    def close(self) -> None:
        self._idle.close()
        with self._making:
            for client in self._made.values():
                client.close()
