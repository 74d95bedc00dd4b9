"""Adapter. Host names and addresses as Java's InetSocketAddress formats them, for Hadoop's
messages."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable
from contextlib import suppress

from hdfsd.base.ids import Address
from hdfsd.base.ip_literals import is_ip
from hdfsd.io import resolver
from hdfsd.protocol.transfer.threads import ThreadPool

LOOK_UP_S = 1.0
"""The time limit for looking up a name during a failover."""
LOOK_UPS_AT_ONCE = 32


def look_up_all[T, R](look_up: Callable[[T], R], hosts: Iterable[T]) -> list[R]:
    """Runs a function that asks the name service for many hosts at once, and keeps their order.
    An old cluster lists hundreds of retired machines, for which the service often answers late."""
    with ThreadPool(LOOK_UPS_AT_ONCE, "look-up") as pool:
        return list(pool.map(look_up, hosts))


def host_name(host: str) -> str:
    """Returns the name of an IP address if that name resolves to the address again, like
    InetSocketAddress.getHostName. Hadoop's controllers compare the bytes that are made from it."""
    if is_ip(host):
        for name in resolver.names_of_address(host)[:1]:
            with suppress(OSError):
                if host in resolver.addresses(name, strict=True):
                    return name
    return host


def java_address(address: Address, *, named: bool = False) -> str:
    """Formats an address as `host/10.0.0.1:8020` or `host/<unresolved>:8020`. With `named`, an IP
    address gets its name."""
    if is_ip(address.host):
        return f"{host_name(address.host) if named else ''}/{address}"
    try:
        return f"{address.host}/{first_ip(address.host)}:{address.port}"
    except OSError, UnicodeError:
        return _unresolved(address)


def first_ip(host: str) -> str:
    """Returns the address that Java uses for a host; Java prefers IPv4. Raises OSError or
    UnicodeError."""
    return all_ips(host)[0]


def all_ips(host: str) -> list[str]:
    """Returns the addresses of a host, IPv4 first. Raises OSError or UnicodeError."""
    return resolver.addresses(host)


async def resolved_address(address: Address) -> str:
    """Works like `java_address`, with a time limit for the look-up. Fencing scripts get the result,
    so it has no address that the name service has withdrawn."""
    if is_ip(address.host):
        return java_address(address)
    ips = await resolved_ips(address.host)
    return f"{address.host}/{ips[0]}:{address.port}" if ips else _unresolved(address)


async def resolved_ips(host: str) -> list[str]:
    """Works like `all_ips`, with a time limit. Returns no address if the look-up fails."""
    try:
        async with asyncio.timeout(LOOK_UP_S):
            return (await resolver.locate(host, strict=True)).ips
    except OSError:
        return []


def _unresolved(address: Address) -> str:
    return f"{address.host}/<unresolved>:{address.port}"
