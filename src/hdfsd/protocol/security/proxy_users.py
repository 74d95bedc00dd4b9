"""Data. Who may act for whom, and from where: hadoop.proxyuser.USER.users, .groups and .hosts.

For its own callers, `hdfsd httpfs` has keys that begin with httpfs.proxyuser. Source: Hadoop
DefaultImpersonationProvider, AccessControlList and MachineList.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, replace

from hdfsd.base.config.configuration import Configuration
from hdfsd.protocol.security.machine_list import IPAddress, MachineList, parse_machines

PREFIX = "hadoop.proxyuser."
HTTPFS_PREFIX = "httpfs.proxyuser."
EVERYBODY = "*"
_PARTS = ("users", "groups", "hosts")


@dataclass(frozen=True, slots=True)
class ProxyUser:
    """The rules for one user who acts for others."""

    users: frozenset[str]
    groups: frozenset[str]
    for_everybody: bool
    machines: MachineList

    @property
    def hosts(self) -> Mapping[str, frozenset[IPAddress]]:
        """Returns the hosts that are given by name."""
        return self.machines.hosts

    def may_act_for(self, user: str, groups: Collection[str]) -> bool:
        return self.for_everybody or user in self.users or not self.groups.isdisjoint(groups)

    def may_come_from(self, address: str) -> bool:
        """Returns whether the proxy user may connect from this IP address."""
        return self.machines.includes(address)

    def with_hosts(self, found: Mapping[str, Collection[str]]) -> ProxyUser:
        """Returns the rule with the newly resolved addresses of its hosts."""
        return replace(self, machines=self.machines.with_hosts(found))


def proxy_users(
    conf: Configuration, addresses_of: Callable[[str], Collection[str]], prefix: str = PREFIX
) -> Mapping[str, ProxyUser]:
    """Reads the rules of each proxy user. `addresses_of` resolves a host name and returns () if it
    is unknown. Raises ConfigError."""
    names: dict[str, None] = {}
    for key, _ in conf.set_keys():
        name, _, part = key.removeprefix(prefix).rpartition(".")
        if key.startswith(prefix) and name and part in _PARTS:
            names[name] = None
    return {name: _proxy_user(conf, f"{prefix}{name}", addresses_of) for name in names}


def _proxy_user(
    conf: Configuration, prefix: str, addresses_of: Callable[[str], Collection[str]]
) -> ProxyUser:
    users, groups, hosts = (conf.get_list(f"{prefix}.{part}") for part in _PARTS)
    try:
        machines = parse_machines(hosts, addresses_of)
    except ValueError:
        raise conf.bad_value(
            f"{prefix}.hosts", "hosts, addresses or ranges such as 10.1.0.0/16"
        ) from None
    return ProxyUser(
        users=frozenset(users),
        groups=frozenset(groups),
        for_everybody=(EVERYBODY,) in (users, groups),
        machines=machines,
    )
