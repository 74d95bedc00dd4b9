"""Adapter. The threads of a listening socket: each accepts a connection and then serves it.

Some threads stay for later connections. So a connection usually waits neither for the start of a
thread nor for a hand-over between two.
"""

from __future__ import annotations

import logging
import socket
import threading
import time
from collections.abc import Callable

log = logging.getLogger(__name__)
ACCEPT_PAUSE_MS = 1_000
IDLE_THREADS_MAX = 16
"""Writers of small files connect in bursts. With fewer idle threads, most connections would wait
for a thread to start."""


class ConnectionThreads:
    """The threads of one socket. From `start` to `stop`, at least one of them waits for
    connections."""

    def __init__(
        self, listener: socket.socket, serve: Callable[[socket.socket, str], None]
    ) -> None:
        """Prepares the threads. `serve` gets a connection and the peer's address; the connection is
        closed when it returns."""
        self._listener = listener
        self._serve = serve
        self._lock = threading.Lock()
        self._idle = 0
        self._stopped = False

    def start(self) -> None:
        with self._lock:
            self._add_thread()

    def stop(self) -> None:
        """Closes the listening socket. Busy threads end with their connections."""
        self._stopped = True
        self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()

    def _add_thread(self) -> None:
        threading.Thread(target=self._run, name="data-port", daemon=True).start()
        self._idle += 1

    def _run(self) -> None:
        while (accepted := self._next_connection()) is not None:
            sock, peer = accepted
            with sock:
                self._serve(sock, peer)
            with self._lock:
                if self._idle >= IDLE_THREADS_MAX:
                    return
                self._idle += 1

    def _next_connection(self) -> tuple[socket.socket, str] | None:
        """Waits for a connection; returns None after `stop`."""
        while True:
            try:
                return self._accept()
            except (OSError, RuntimeError) as error:
                if self._stopped:
                    return None
                # No descriptor or thread is available: other connections have to end first.
                log.error("can't accept a connection on the data port: %s", error)
                time.sleep(ACCEPT_PAUSE_MS / 1000)

    def _accept(self) -> tuple[socket.socket, str]:
        """Accepts a connection. Raises OSError, and RuntimeError if no other thread can be started
        to wait for the next one."""
        sock, peer = self._listener.accept()
        try:
            with self._lock:
                if self._idle == 1:
                    self._add_thread()
                self._idle -= 1
        except RuntimeError:
            sock.close()
            raise
        return sock, f"{peer[0]}:{peer[1]}" if isinstance(peer, tuple) else ""
