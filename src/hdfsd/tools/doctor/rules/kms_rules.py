"""Core. Finds the faults of the key servers that the configuration names."""

from __future__ import annotations

from collections.abc import Iterator

from hdfsd.protocol.kms.store_status import BEAN
from hdfsd.tools.doctor.description import NO_PAGE, Bean, Cluster, Contact, OtherDaemon, number
from hdfsd.tools.doctor.findings import Finding, critical, warning

FREE_BYTES_MIN = 1 << 20
SAME_STORE = "mount the key store that the other servers use, or restore a backup"


def _store(server: OtherDaemon) -> Bean:
    """Returns the state of a server's key store. Hadoop's KMS does not report it."""
    return (server.page.value or NO_PAGE).bean(BEAN)


def _name(server: OtherDaemon) -> str:
    return f"KMS {server.http}"


def _is_down(server: OtherDaemon) -> bool:
    return server.page.contact in (Contact.UNREACHABLE, Contact.SILENT)


def _lost(cluster: Cluster, server: OtherDaemon, problem: str, remedy: str) -> Finding:
    if all(_is_down(one) or _store(one).get("Failure") for one in cluster.key_servers):
        problem += ", so encrypted files can be neither read nor written"
        return critical(_name(server), problem, remedy)
    return warning(_name(server), problem, remedy)


def kms_unreachable(cluster: Cluster) -> Iterator[Finding]:
    for server in filter(_is_down, cluster.key_servers):
        yield _lost(
            cluster,
            server,
            f"it {server.page.contact.value} ({server.page.detail})",
            f"if its log says that it can't open its keys, {SAME_STORE}. Then start `hdfsd kms` on"
            f" {server.http.host}",
        )


def key_store_unreadable(cluster: Cluster) -> Iterator[Finding]:
    for server in cluster.key_servers:
        if failure := _store(server).get("Failure"):
            yield _lost(cluster, server, f"it can't read its keys: {failure}", SAME_STORE)


def key_store_unwritable(cluster: Cluster) -> Iterator[Finding]:
    for server in cluster.key_servers:
        store = _store(server)
        free = number(store, "FreeBytes", FREE_BYTES_MIN)
        if free < FREE_BYTES_MIN and not store.get("Failure"):
            state, remedy = "is full", "free space there"
            if free < 0:
                state, remedy = "can't be written", "mount it writable for the user of the KMS"
            yield warning(
                _name(server),
                f"the directory of {store.get('Path')} {state}, so it can't create or roll keys",
                remedy,
            )


def key_stores_differ(cluster: Cluster) -> Iterator[Finding]:
    """Reports the servers whose store differs from the one with the most key versions."""
    servers = [server for server in cluster.key_servers if _store(server).get("Digest")]
    most = max(servers, key=lambda server: number(_store(server), "Versions"), default=None)
    for server in servers:
        if most is not None and (own := _store(server))["Digest"] != _store(most)["Digest"]:
            yield critical(
                _name(server),
                f"its key store {own.get('Path')} has {own.get('Versions')} key versions, and"
                f" differs from that of {most.http} with {_store(most).get('Versions')}: new keys"
                " would exist on only some servers",
                "create and roll no keys. Keep a copy of each store, because it may have the only"
                " copy of a key, and then mount the same key store on all servers",
            )


RULES = (kms_unreachable, key_store_unreadable, key_stores_differ, key_store_unwritable)
PASSING = (kms_unreachable, key_stores_differ)
"""The rules for states that are normal for a moment."""
