"""Adapter. Serves dfs.domain.socket.path: the operations of the data port, and short circuits."""

from __future__ import annotations

import errno
import logging
import os
import socket
import stat
from contextlib import suppress
from pathlib import PurePosixPath

from hdfsd.base.config.replicas.data_port import SOCKET_PATH_KEY, DomainSocketSettings
from hdfsd.base.errors import ConfigError
from hdfsd.datanode.data_port.connection_threads import ConnectionThreads
from hdfsd.datanode.data_port.xceiver import LISTEN_BACKLOG, XceiverServer
from hdfsd.datanode.short_circuit.operations import DomainOperations, DomainStream
from hdfsd.datanode.short_circuit.segments import PoolSlots, Segments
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


# --- the socket's path ---
#
# Creates the domain socket, at a path where no other user could put a socket instead.
#
# Source: Hadoop's DomainSocket.validateSocketPathSecurity0, whose messages operators search for.

PATH_BYTES_MAX = 107
_ADVICE = "For more information: https://wiki.apache.org/hadoop/SocketPathSecurity"


def listen_at(path: str) -> socket.socket:
    """Returns a socket to which every user may connect. It replaces the socket of a process
    that has ended. Raises ConfigError."""
    if problem := problem_of(path):
        raise ConfigError(f"{SOCKET_PATH_KEY}: {problem}")
    listener = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
    try:
        with suppress(FileNotFoundError):
            if stat.S_ISSOCK(os.lstat(path).st_mode) and not _is_served(path):
                os.unlink(path)
        listener.bind(path)
        os.chmod(path, 0o666)
        listener.listen(LISTEN_BACKLOG)
    except OSError as error:
        listener.close()
        raise ConfigError(
            f"{SOCKET_PATH_KEY}: bind(2) error: {error.strerror} when trying to bind to '{path}'"
        ) from error
    return listener


def _is_served(path: str) -> bool:
    with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as probe:
        probe.setblocking(False)
        return probe.connect_ex(path) in (0, errno.EAGAIN)


def problem_of(path: str) -> str:
    """Returns why a socket must not have this path, or "" if it may."""
    if path.endswith("/"):
        return f"bad socket path '{path}'.  The socket path must not end in a slash."
    if not path.startswith("/"):
        return f"bad socket path '{path}'.  The socket path must be absolute."
    if len(os.fsencode(path)) > PATH_BYTES_MAX:
        return (
            "path too long.  The longest UNIX domain socket path possible on this host is"
            f" {PATH_BYTES_MAX} bytes."
        )
    for directory in map(str, reversed(PurePosixPath(path).parents)):
        try:
            found = os.stat(directory)
        except OSError as error:
            return (
                f"failed to stat a path component: '{directory}' in '{path}'. error code"
                f" {error.errno} ({error.strerror}). Ensure that the path is configured correctly."
            )
        if reason := exposure_of(directory, found, os.geteuid()):
            return (
                f"The path component: '{directory}' in '{path}' has permissions"
                f" 0{found.st_mode & 0o777:03o} uid {found.st_uid} and gid {found.st_gid}."
                f" It is not protected because it is {reason}. {_ADVICE}"
            )
    return ""


def exposure_of(directory: str, found: os.stat_result, uid: int) -> str:
    """Returns why users other than root and `uid` can change a directory, or "" if they can't."""
    if found.st_mode & stat.S_IWOTH:
        return f"world-writable. This might help: 'chmod o-w {directory}'"
    if found.st_mode & stat.S_IWGRP and found.st_gid != 0:
        return (
            "group-writable and not owned by root."
            f" This might help: 'chmod g-w {directory}' or 'chown root {directory}'"
        )
    if found.st_uid not in (0, uid):
        return (
            f"owned by a user who is not root and not the effective user: '{uid}'."
            f" This might help: 'chown root {directory}' or 'chown {uid} {directory}'"
        )
    return ""
