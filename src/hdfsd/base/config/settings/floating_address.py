"""Data. The settings of the address that follows the active NameNode."""

from __future__ import annotations

from contextlib import suppress
from ipaddress import IPv4Address

from hdfsd.base.config.configuration import Configuration

ADDRESS_KEY, TICKLER_PORT_KEY = "hdfsd.ha.address", "hdfsd.ha.tickler.port"


def floating_address(conf: Configuration) -> IPv4Address:
    """Returns the address. Raises ConfigError if it is missing or no machine could have it."""
    text = conf.require(ADDRESS_KEY, "write the IPv4 address that follows the active NameNode")
    with suppress(ValueError):
        ip = IPv4Address(text)
        if not (ip.is_loopback or ip.is_multicast or ip.is_unspecified or ip.is_reserved):
            return ip
    raise conf.bad_value(
        ADDRESS_KEY, "a free IPv4 address in the subnet of the NameNodes, without a prefix length"
    )


def tickler_port(conf: Configuration) -> int:
    port = conf.get_int(TICKLER_PORT_KEY)
    if not 0 < port < 1 << 16:
        raise conf.bad_value(TICKLER_PORT_KEY, "a port from 1 to 65535")
    return port
