"""Adapter. Reserves ports for a cluster, so that no other cluster takes them.

A probe shows only that a port is free now. Its daemon binds it later, and may be down for a while.
So a cluster also binds an abstract Unix socket with the number of each port in its name. Such a
name is unique in a network namespace, as a port is. It needs no file, holds for all users, and is
released by the kernel when its process ends.
"""

from __future__ import annotations

import errno
import socket
from collections.abc import Sequence

from hdfsd.base.errors import ConfigError


class PortReservations:
    """The ports that this process, and the children that it forks, keep from other clusters."""

    def __init__(self) -> None:
        self._sockets: dict[int, socket.socket] = {}

    def __contains__(self, port: int) -> bool:
        return port in self._sockets

    def reserve(self, port: int) -> bool:
        """Reserves a port. Returns False if it is reserved already."""
        marker = None
        try:
            marker = socket.socket(socket.AF_UNIX)
            marker.bind(f"\0hdfsd-cluster-port-{port}")
        except OSError as error:
            if marker is not None:
                marker.close()
            if error.errno == errno.EADDRINUSE:
                return False
            raise ConfigError(f"port {port} can't be reserved: {error.strerror}") from error
        self._sockets[port] = marker
        return True

    def release(self, ports: Sequence[int]) -> None:
        for port in ports:
            if port in self._sockets:
                self._sockets.pop(port).close()

    def close(self) -> None:
        """Releases all ports, except in the forked processes that still hold them."""
        self.release(list(self._sockets))
