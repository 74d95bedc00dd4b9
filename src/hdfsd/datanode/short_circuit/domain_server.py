"""Adapter. Serves dfs.domain.socket.path: the operations of the data port, and short circuits."""

from __future__ import annotations

import logging
import os
import socket
from contextlib import suppress

from hdfsd.base.config.replicas.data_port import SOCKET_PATH_KEY, DomainSocketSettings
from hdfsd.datanode.data_port.connection_threads import ConnectionThreads
from hdfsd.datanode.data_port.xceiver import XceiverServer
from hdfsd.datanode.short_circuit.operations import DomainOperations, DomainStream
from hdfsd.datanode.short_circuit.segments import PoolSlots, Segments
from hdfsd.datanode.short_circuit.socket_path import listen_at
from hdfsd.datanode.transfer.peers import Peers
from hdfsd.datanode.volumes.store import Store

log = logging.getLogger(__name__)


class DomainServer:
    """The domain socket of a DataNode. Its connections share the limits of the data port."""

    def __init__(
        self, path: str, store: Store, peers: Peers, xceivers: XceiverServer, *, short_circuit: bool
    ) -> None:
        """Starts listening. Raises ConfigError."""
        self._path = path
        self._peers = peers
        self._xceivers = xceivers
        listener = listen_at(path)
        self._file = os.stat(path)
        self.segments = Segments(peers.settings.transfers_max) if short_circuit else None
        self.add_pool(store)
        self._threads: ConnectionThreads | None = ConnectionThreads(listener, self._serve)
        self._threads.start()
        log.info("Listening on UNIX domain socket: %s", path)

    def add_pool(self, store: Store) -> None:
        """Makes clients drop their descriptors whenever a replica of this store changes."""
        if self.segments is not None:
            store.watch_finalized(PoolSlots(self.segments, store).invalidate)

    def _serve(self, sock: socket.socket, _: str) -> None:
        stream = DomainStream(sock, f"unix:{self._path}", self._peers.settings.timeout_ms)
        local = DomainOperations(stream, self.segments, self._peers.activity)
        self._xceivers.serve(sock, stream, local)

    def stop(self) -> None:
        """Removes the socket and frees all segments; stopping twice does nothing more."""
        threads, self._threads = self._threads, None
        if threads is None:
            return
        with suppress(OSError):
            if os.path.samestat(os.stat(self._path), self._file):
                os.unlink(self._path)
        threads.stop()
        if self.segments is not None:
            self.segments.close()


def start_domain_server(
    settings: DomainSocketSettings, port: int, store: Store, peers: Peers, xceivers: XceiverServer
) -> DomainServer | None:
    """Starts the server if the settings ask for one. `port` is that of the data port. Raises
    ConfigError."""
    if settings.short_circuit and not settings.path:
        log.warning(
            "Although short-circuit local reads are configured, they are disabled because you"
            " didn't configure %s",
            SOCKET_PATH_KEY,
        )
    if not settings.path or not (settings.short_circuit or settings.data_traffic):
        return None
    path = settings.path_of(port)
    return DomainServer(path, store, peers, xceivers, short_circuit=settings.short_circuit)
