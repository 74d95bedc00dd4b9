"""Adapter. Lets the workers of a copy share one client for each cluster.

Their calls then reach the NameNode in batches. A batch costs the NameNode and its journal little
more than a single call, which matters for small files. Reads also reuse their connections.
"""

from __future__ import annotations

import threading

from hdfsd.client.fs.filesystems import FileSystems, HdfsFileSystem
from hdfsd.client.fs.runners import BatchingRunner
from hdfsd.client.idle_streams import IdleStreams


class SharedClients:
    def __init__(self, model: FileSystems, workers: int) -> None:
        """The clients get the configuration of `model`."""
        self._conf, self._settings = model.conf, model.settings
        # While one half of the workers waits for the NameNode, the other can move data.
        self._batch_size = max(1, workers // 2)
        self._made: dict[str, HdfsFileSystem] = {}
        self._idle = IdleStreams(2 * workers)
        self._making = threading.Lock()

    def for_worker(self) -> FileSystems:
        """Returns the file systems of one worker, who must close them."""
        return FileSystems(self._conf, self._client_of)

    def _client_of(self, authority: str) -> HdfsFileSystem:
        with self._making:
            if authority not in self._made:
                runner = BatchingRunner(self._batch_size)
                made = HdfsFileSystem(self._conf, self._settings, authority, runner=runner)
                made.datanodes.idle = self._idle
                self._made[authority] = made
            return self._made[authority]

    def close(self) -> None:
        self._idle.close()
        with self._making:
            for client in self._made.values():
                client.close()
