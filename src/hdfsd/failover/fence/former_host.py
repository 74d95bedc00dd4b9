"""Core. Decides whether a breadcrumb names another machine than the configuration does.

A breadcrumb has the host's name as its writer saw it. If the configuration has an IP address, that
is the result of a reverse look-up, which may mean nothing on other machines.
"""

from __future__ import annotations

from collections.abc import Collection
from ipaddress import IPv4Address, IPv6Address, ip_address


def is_other_machine(
    recorded: str, recorded_ips: Collection[str], configured: str, configured_ips: Collection[str]
) -> bool:
    """Returns whether two hosts differ. Each comes with the addresses that it resolves to here.

    A recorded name that does not resolve counts as the same machine if the configuration has an IP
    address. A recorded name that resolves only to loopback also counts as the same machine, unless
    the configured host resolves to another loopback address.
    """
    old, new = _addresses(recorded, *recorded_ips), _addresses(configured, *configured_ips)
    if recorded.lower() == configured.lower() or old & new:
        return False
    if not old:
        return not _addresses(configured)
    is_private = all(ip.is_loopback or ip.is_unspecified for ip in old)
    return not is_private or any(ip.is_loopback for ip in new)


def _addresses(*hosts: str) -> set[IPv4Address | IPv6Address]:
    """Returns those hosts that are IP addresses."""
    found = set()
    for host in hosts:
        try:
            found.add(ip_address(host))
        except ValueError:
            continue
    return found
