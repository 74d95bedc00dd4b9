"""Core. The Kerberos principals at both ends of each protocol.

A client checks the principal that a server announces, and a server keeps the protocols between
daemons for the daemons' principals, whatever hadoop-policy.xml says.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from types import MappingProxyType

from hdfsd.base.config.protection.security import Role, SecuritySettings
from hdfsd.base.errors import AuthorizationFailed, KerberosFailed
from hdfsd.base.globs import component_regex
from hdfsd.protocol.rpc.caller import Caller
from hdfsd.protocol.security.kerberos.names import ANY_HOST, PrincipalName
from hdfsd.protocol.security.sasl import AuthMethod
from hdfsd.protocol.wire import services

SERVERS: Mapping[str, tuple[Role, ...]] = MappingProxyType(
    {
        services.CLIENT_DATANODE_PROTOCOL: (Role.DATANODE,),
        services.INTER_DATANODE_PROTOCOL: (Role.DATANODE,),
        services.QJOURNAL_PROTOCOL: (Role.JOURNALNODE,),
        services.INTER_QJOURNAL_PROTOCOL: (Role.JOURNALNODE,),
        services.RECONFIGURATION_PROTOCOL: (Role.NAMENODE, Role.DATANODE),
        services.PROTOCOL_META_INFO: (Role.NAMENODE, Role.DATANODE, Role.JOURNALNODE),
    }
)
"""The daemons that serve each protocol. Servers of other protocols use the NameNode's principal."""
CLIENTS: Mapping[str, tuple[Role, ...]] = MappingProxyType(
    {
        services.DATANODE_PROTOCOL: (Role.DATANODE,),
        services.DATANODE_LIFELINE_PROTOCOL: (Role.DATANODE,),
        services.INTER_DATANODE_PROTOCOL: (Role.DATANODE,),
        services.JOURNAL_PROTOCOL: (Role.NAMENODE,),
        services.QJOURNAL_PROTOCOL: (Role.NAMENODE, Role.JOURNALNODE),
        services.INTER_QJOURNAL_PROTOCOL: (Role.JOURNALNODE,),
    }
)
"""The protocols that only daemons may call, each with these daemons."""
TOKEN_PROTOCOLS = frozenset(
    {services.CLIENT_PROTOCOL, services.CLIENT_DATANODE_PROTOCOL, services.PROTOCOL_META_INFO}
)
"""The protocols that the holder of a token may call."""


def needs_host_names(settings: SecuritySettings, protocol: str, offered: PrincipalName) -> bool:
    """Returns whether `server_principal` can only accept the offer through a name of the host."""
    return _accepted(settings, protocol, offered, ()) is None


def principal_in_realm(
    settings: SecuritySettings, protocol: str, offered: PrincipalName, realm: str
) -> str | None:
    """Returns the offered principal in the realm of its host, if a pattern accepts that. This is
    how a client reaches a cluster in another realm with the site files of its own."""
    patterns, full = dict(settings.patterns), f"{offered}@{realm}"
    for role in SERVERS.get(protocol, (Role.NAMENODE,)):
        if realm and role in patterns and component_regex(patterns[role]).fullmatch(full):
            return full
    return None


def server_principal(
    settings: SecuritySettings, protocol: str, offered: PrincipalName, host_names: Collection[str]
) -> str:
    """Returns the principal to get a ticket for, if a server whose host has these names may have
    the one that it offers. Raises KerberosFailed."""
    if (found := _accepted(settings, protocol, offered, host_names)) is not None:
        return found
    role = SERVERS.get(protocol, (Role.NAMENODE,))[0]
    configured = settings.principals_of(role)
    if not configured:
        raise KerberosFailed(
            f"Failed to specify server's Kerberos principal name: set {role.principal_key}"
        )
    hint = f"correct {role.principal_key}"
    if PrincipalName.parse(configured[0])[:2] == (offered.service, ANY_HOST):
        hint = (
            f"the host name differs from the principal's: this machine knows the server as"
            f" {', '.join(sorted(host_names))}, so correct DNS or the address, or set"
            f" {role.principal_key}.pattern"
        )
    raise KerberosFailed(
        f"Server has invalid Kerberos principal: {offered}, expecting: {configured[0]}; {hint}"
    )


def _accepted(
    settings: SecuritySettings, protocol: str, offered: PrincipalName, host_names: Collection[str]
) -> str | None:
    for role in SERVERS.get(protocol, (Role.NAMENODE,)):
        configured = [PrincipalName.parse(text) for text in settings.principals_of(role)]
        # The offer has no realm. Without a configured one, Kerberos finds it by the host.
        realm = next((one.realm for one in configured if one.service == offered.service), "")
        full = f"{offered}@{realm}"
        if (pattern := dict(settings.patterns).get(role)) is not None:
            if component_regex(pattern).fullmatch(full):
                return full
        elif any(
            one.on_host(host)[:2] == offered[:2] for one in configured for host in (*host_names, "")
        ):
            return full
    return None


def daemon_principal(
    settings: SecuritySettings, roles: Collection[Role], caller: Caller, own: str
) -> PrincipalName | None:
    """Returns the configured principal of one of these daemons that the caller has, if any. `own`
    is this daemon's principal, which also stands for daemons without a configured one."""
    if caller.auth is not AuthMethod.KERBEROS or caller.real_user is not None:
        return None
    name, own_name = PrincipalName.parse(caller.full_name), PrincipalName.parse(own)
    for role in roles:
        configured = map(PrincipalName.parse, settings.principals_of(role))
        for one in [*configured] or [own_name._replace(host=own_name.host and ANY_HOST)]:
            if one.includes(name, own_name.realm):
                return one
    return None


def require_allowed(settings: SecuritySettings, protocol: str, caller: Caller, own: str) -> bool:
    """Raises AuthorizationFailed if the caller's principal or token may not use the protocol.
    Returns whether the caller is a daemon whose principal is configured with `_HOST`."""
    if caller.auth is AuthMethod.TOKEN and protocol not in TOKEN_PROTOCOLS:
        raise refusal(caller, protocol, "this service needs Kerberos, not a token")
    roles = CLIENTS.get(protocol)
    if roles is None:
        return False
    found = daemon_principal(settings, roles, caller, own)
    if found is None:
        wanted = settings.principals_of(roles[0]) or (f"{roles[0].principal_key}, which is unset",)
        raise refusal(caller, protocol, f"this service is only accessible by {', '.join(wanted)}")
    return found.host == ANY_HOST


def refusal(caller: Caller, protocol: str, reason: str) -> AuthorizationFailed:
    return AuthorizationFailed(
        f"User {caller.described()} is not authorized for protocol interface {protocol}: {reason}"
    )
