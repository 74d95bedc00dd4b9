"""Adapter. Opens the sockets of a port, for RPC and for HTTP."""

from __future__ import annotations

import socket

from hdfsd.base.errors import ConfigError
from hdfsd.base.ids import Address
from hdfsd.io import resolver
from hdfsd.protocol.transfer.hosts import listening_sockets


async def listen_at(
    address: Address, backlog: int, *, may_be_dual: bool = False
) -> list[socket.socket]:
    """Listens by the rule of `transfer.hosts`. Raises ConfigError."""
    try:
        found, _ = await resolver.endpoints(address.host, address.port)
        ips = [ip for ip, _ in found]
        return listening_sockets(ips, address.port, backlog, may_be_dual=may_be_dual)
    except OSError as error:
        raise ConfigError(f"can't listen on {address}: {error.strerror or error}") from error
