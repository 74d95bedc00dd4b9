"""Core. The addresses and ports at which a cluster is reached from outside its container."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from ipaddress import IPv4Address

from hdfsd.base.errors import ConfigError

HOST = "127.0.0.1"
"""The default address of all daemons, at which only this machine reaches them (D16)."""
EVERY_ADDRESS = "0.0.0.0"
STANDARD_PORTS: Mapping[str, Mapping[str, int]] = {
    "journalnode": {"rpc": 8485, "http": 8480},
    "namenode": {"rpc": 8020, "http": 9870},
    "zkfc": {"rpc": 8019, "http": 8018},
    "datanode": {"data": 9866, "http": 9864, "rpc": 9867},
    "kdc": {"rpc": 1088},  # Only root could use Kerberos's own port, 88.
    "kms": {"http": 9600},
    "s3": {"http": 9879, "data": 9878},
}
"""The default ports of each role, which its first daemon gets with --standard-ports."""
STANDARD_STEP = 10
"""The distance between the standard ports of a daemon and those of the next one of its role."""
_HOST_NAME = re.compile(r"(?!-)[A-Za-z0-9-]{1,63}(?:\.[A-Za-z0-9-]{1,63})*")
"""Matches the names that java.net.URI accepts as a host. They have no underscore."""


def standard_port(role: str, number: int, name: str) -> int:
    """Returns a port of the daemon with this number, counted from 1 within its role."""
    return STANDARD_PORTS[role][name] + STANDARD_STEP * (number - 1)


def check_bind(address: str) -> None:
    """Raises ConfigError unless a cluster can work at this address."""
    try:
        parsed = IPv4Address(address)
    except ValueError:
        raise ConfigError(
            f"--bind {address}: write an IPv4 address, such as {EVERY_ADDRESS} for all of them"
        ) from None
    if parsed.is_loopback and address != HOST:
        # DataNodes would connect from 127.0.0.1, and the NameNode would send clients there.
        raise ConfigError(f"--bind {address}: the only supported loopback address is {HOST}")


def check_advertised(name: str) -> None:
    """Raises ConfigError unless clients can use the name as the host of a URL."""
    if name == EVERY_ADDRESS or not _HOST_NAME.fullmatch(name):
        raise ConfigError(
            f"--advertise {name}: write the host name or IPv4 address that clients connect to,"
            " without a scheme, a port or an underscore"
        )


def inner_host(bind: str, advertised_here: Sequence[str]) -> str:
    """Returns the address at which daemons and clients on this machine reach the cluster.

    `advertised_here` are the addresses of the advertised name that belong to this machine. Such an
    address is preferred, because a NameNode gives clients the address from which a DataNode calls.
    """
    if bind != EVERY_ADDRESS:
        return bind
    return next((one for one in advertised_here if not IPv4Address(one).is_loopback), HOST)
