"""Adapter. The host name that belongs to a network interface (Hadoop's DNS.getDefaultHost)."""

from __future__ import annotations

import fcntl
import logging
import socket
import struct

from hdfsd.base.config.configuration import Configuration

log = logging.getLogger(__name__)
_SIOCGIFADDR = 0x8915
_IFREQ = struct.Struct("16s4x4s16x")
"""The name of an interface and its IPv4 address."""


def host_of_interface(conf: Configuration, key: str) -> str | None:
    """Returns the name of the IPv4 address of the interface that `key` names, or None for
    `default`. An address without a name stands for itself. Raises ConfigError."""
    interface = conf.get(key) or "default"
    if interface.lower() == "default":
        return None
    try:
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as sock:
            reply = fcntl.ioctl(sock, _SIOCGIFADDR, _IFREQ.pack(interface.encode(), b""))
    except OSError:
        names = ", ".join(name for _, name in socket.if_nameindex())
        raise conf.bad_value(key, f"an interface with an IPv4 address; there are {names}") from None
    address = socket.inet_ntoa(_IFREQ.unpack(reply)[1])
    try:
        return socket.gethostbyaddr(address)[0]
    except OSError as error:
        log.warning("%s: %s has no host name, so the address is used: %s", key, address, error)
        return address
