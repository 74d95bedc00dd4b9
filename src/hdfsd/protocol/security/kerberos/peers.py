"""Core. The servers to which a daemon must authenticate during a takeover."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from urllib.parse import urlsplit

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.nameservices import (
    WILDCARDS,
    JournalAddress,
    journal_of,
    namenodes,
    nameservice_ids,
)
from hdfsd.base.config.protection.key_provider import KeyProviderSettings, servers_of
from hdfsd.base.config.protection.security import Role, SecuritySettings
from hdfsd.base.errors import HdfsdError
from hdfsd.protocol.security.kerberos.names import ANY_HOST, PrincipalName
from hdfsd.protocol.security.spnego import SERVICE

Peer = tuple[PrincipalName, str]
"""A configured principal, and the host of a daemon that may have it."""
_WEB = PrincipalName(SERVICE, ANY_HOST)


def takeover_peers(conf: Configuration, settings: SecuritySettings, role: Role) -> list[Peer]:
    """Returns the peers of a daemon that has this role. A controller has a NameNode's role."""
    found: list[Peer] = []
    for service in nameservice_ids(conf):
        with suppress(HdfsdError):  # A daemon that needs a wrong setting reports it.
            found += _peers_in(service, conf, settings, role)
    with suppress(HdfsdError):
        # Only an active NameNode asks the KMS for the keys of new files.
        uri = KeyProviderSettings.from_configuration(conf).uri if role is Role.NAMENODE else None
        found += ((_WEB, urlsplit(url).hostname or "") for url in (servers_of(uri) if uri else ()))
    return [peer for peer in dict.fromkeys(found) if peer[1] not in WILDCARDS]


def _peers_in(
    service: str, conf: Configuration, settings: SecuritySettings, role: Role
) -> Iterator[Peer]:
    def at(server: Role, host: str) -> Iterator[Peer]:
        return ((PrincipalName.parse(text), host) for text in settings.principals_of(server))

    nodes = namenodes(conf, service)
    for node in nodes if len(nodes) > 1 else ():
        if role is not Role.JOURNALNODE:
            yield from at(Role.NAMENODE, node.rpc.host)
        if role is Role.NAMENODE:
            yield _WEB, node.http.host
        journal = journal_of(conf, service, node.node_id)
        if isinstance(journal, JournalAddress) and role is not Role.DATANODE:
            # Edits are downloaded over HTTP, also from one JournalNode to another.
            for address in journal.nodes:
                yield from at(Role.JOURNALNODE, address.host)
                yield _WEB, address.host
