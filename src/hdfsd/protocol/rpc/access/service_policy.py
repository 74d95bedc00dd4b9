"""Core. Service-level authorization: who may use a protocol, and from where (hadoop-policy.xml).

Source: Hadoop's HDFSPolicyProvider, ServiceAuthorizationManager and AccessControlList.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from types import MappingProxyType

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import AuthorizationFailed
from hdfsd.base.ports.groups import UNKNOWN_GROUPS
from hdfsd.protocol.rpc.access.protocol_principals import refusal
from hdfsd.protocol.rpc.connection import Caller
from hdfsd.protocol.security.machine_list import MachineList, parse_machines
from hdfsd.protocol.wire import services

DEFAULT = "security.service.authorization.default"
SERVICES: Mapping[str, str] = MappingProxyType(
    {
        services.CLIENT_PROTOCOL: "security.client.protocol",
        services.CLIENT_DATANODE_PROTOCOL: "security.client.datanode.protocol",
        services.DATANODE_PROTOCOL: "security.datanode.protocol",
        services.INTER_DATANODE_PROTOCOL: "security.inter.datanode.protocol",
        services.NAMENODE_PROTOCOL: "security.namenode.protocol",
        # Hadoop has no key for the edits that a NameNode sends to its BackupNode.
        services.JOURNAL_PROTOCOL: "security.namenode.protocol",
        services.QJOURNAL_PROTOCOL: "security.qjournal.service.protocol",
        services.INTER_QJOURNAL_PROTOCOL: "security.interqjournal.service.protocol",
        services.HA_SERVICE_PROTOCOL: "security.ha.service.protocol",
        services.ZKFC_PROTOCOL: "security.zkfc.protocol",
        services.REFRESH_AUTHORIZATION_POLICY_PROTOCOL: "security.refresh.policy.protocol",
        services.REFRESH_USER_MAPPINGS_PROTOCOL: "security.refresh.user.mappings.protocol",
        services.GET_USER_MAPPINGS_PROTOCOL: "security.get.user.mappings.protocol",
        services.REFRESH_CALL_QUEUE_PROTOCOL: "security.refresh.callqueue.protocol",
        services.GENERIC_REFRESH_PROTOCOL: "security.refresh.generic.protocol",
        services.DATANODE_LIFELINE_PROTOCOL: "security.datanode.lifeline.protocol",
        services.RECONFIGURATION_PROTOCOL: "security.reconfiguration.protocol",
    }
)
"""The beginning of the keys of each protocol; `.acl`, `.acl.blocked`, `.hosts` and `.hosts.blocked`
follow. Hadoop refuses all calls of other protocols."""


@dataclass(frozen=True, slots=True)
class AccessList:
    """Users and groups: `alice,bob staff,ops`, or `*` for everybody."""

    users: frozenset[str]
    groups: frozenset[str]
    everybody: bool

    @classmethod
    def parse(cls, text: str) -> AccessList:
        """Parses a list. A text that begins with a space names only groups."""
        parts = text.split(" ", 1)
        if "*" in (part.strip() for part in parts):
            return cls(frozenset(), frozenset(), everybody=True)
        users, groups = (_names(part) for part in [*parts, ""][:2])
        return cls(users, groups, everybody=False)

    def includes(self, caller: Caller, groups: Collection[str]) -> bool:
        """Returns whether the list includes the caller. `~NAME` in the list stands for everybody
        for whom the proxy user NAME acts."""
        return (
            self.everybody
            or caller.user in self.users
            or not self.groups.isdisjoint(groups)
            or (caller.real_user is not None and f"~{caller.real_user}" in self.users)
        )

    def may_include(self, caller: Caller, groups: Collection[str]) -> bool:
        """Decides for a blacklist, which also includes a caller whose groups are incomplete."""
        return self.includes(caller, groups) or (bool(self.groups) and UNKNOWN_GROUPS in groups)


@dataclass(frozen=True, slots=True)
class ServiceRule:
    """The rule of one protocol."""

    allowed: AccessList
    blocked: AccessList
    machines: MachineList
    blocked_machines: MachineList

    @property
    def names_groups(self) -> bool:
        return bool(self.allowed.groups or self.blocked.groups)

    def check(self, protocol: str, caller: Caller, groups: Collection[str]) -> None:
        """Raises AuthorizationFailed with Hadoop's text if the rule excludes the caller."""
        # An outage of the directory must not block the daemons, whose users are usually local.
        is_of_clients = protocol in (services.CLIENT_PROTOCOL, services.CLIENT_DATANODE_PROTOCOL)
        is_blocked = self.blocked.may_include if is_of_clients else self.blocked.includes
        if not self.allowed.includes(caller, groups) or is_blocked(caller, groups):
            raise refusal(caller, protocol, "denied by configured ACL")
        address = caller.address
        if not self.machines.includes(address) or self.blocked_machines.includes(address):
            raise AuthorizationFailed(
                f"Host {address} is not authorized for protocol interface {protocol}"
            )


def service_rules(
    conf: Configuration, addresses_of: Callable[[str], Collection[str]]
) -> Mapping[str, ServiceRule]:
    """Returns the rules by protocol. `conf` includes the policy file. `addresses_of` resolves a
    host name, and returns () for an unknown one. Raises ConfigError."""

    def access(stem: str, ending: str, default: str) -> AccessList:
        return AccessList.parse(_text(conf, stem, ending, default)[1])

    def machines(stem: str, ending: str, default: str) -> MachineList:
        key, text = _text(conf, stem, ending, default)
        try:
            return parse_machines(sorted(_names(text)), addresses_of)
        except ValueError:
            raise conf.bad_value(key, "hosts, addresses or ranges such as 10.1.0.0/16") from None

    return {
        protocol: ServiceRule(
            allowed=access(stem, ".acl", "*"),
            blocked=access(stem, ".acl.blocked", ""),
            machines=machines(stem, ".hosts", "*"),
            blocked_machines=machines(stem, ".hosts.blocked", ""),
        )
        for protocol, stem in SERVICES.items()
    }


def _text(conf: Configuration, stem: str, ending: str, default: str) -> tuple[str, str]:
    """Returns the key that applies, and its value."""
    for key in (stem + ending, DEFAULT + ending):
        text = conf.get_untrimmed(key)
        if text is not None:
            return key, text
    return DEFAULT + ending, default


def _names(text: str) -> frozenset[str]:
    return frozenset(name for part in re.split("[,\n]", text) if (name := part.strip()))
