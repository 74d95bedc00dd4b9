"""Core. Refuses a configuration that would let two NameNodes of one nameservice write (P2).

Only the shared journal keeps a second active NameNode from writing. So a NameNode whose
configuration has any sign of HA starts only with that journal. Hadoop's NameNode stays a standby
without `dfs.namenode.shared.edits.dir`, and starts as active if it does not recognise that HA is
intended.
"""

from __future__ import annotations

from collections.abc import Iterator
from difflib import get_close_matches

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import directories
from hdfsd.base.config.nameservices import (
    WILDCARDS,
    BookKeeperAddress,
    JournalAddress,
    LocalHost,
    SharedDirectory,
    SharedEdits,
    journal_of,
    namenode,
    namenode_ids,
    nameservice_ids,
)
from hdfsd.base.errors import ConfigError
from hdfsd.base.ids import Address

SHARED_EDITS = "dfs.namenode.shared.edits.dir"
NAMENODES = "dfs.ha.namenodes"
NAMENODE_ID = "dfs.ha.namenode.id"
RPC_ADDRESS = "dfs.namenode.rpc-address"
AUTOMATIC_FAILOVER = "dfs.ha.automatic-failover.enabled"
SIMILAR = 0.85
"""The cutoff for difflib, at which two letters may differ or a prefix may be missing."""
EXAMPLE = "write qjournal://host:8485;host:8485;host:8485/{}"


def check_single_writer(
    conf: Configuration, nameservice: str, node_id: str, is_local: LocalHost
) -> None:
    """Checks that this NameNode may start. Raises ConfigError with key, cause and remedy."""
    if len(namenode_ids(conf, nameservice)) > 1:
        _check_member(conf, nameservice, node_id)
        _check_journal_hosts(conf, nameservice, node_id, is_local)
        _check_identity(conf, nameservice, node_id, is_local)
    else:
        _check_single(conf, nameservice, node_id, is_local)


def _check_member(conf: Configuration, nameservice: str, node_id: str) -> None:
    """Checks one of several NameNodes, which must have the same journal as the others."""
    ids = namenode_ids(conf, nameservice)
    own = journal_of(conf, nameservice, node_id)
    if own is None:
        raise ConfigError(
            f"{SHARED_EDITS} is not set for {node_id}, one of the NameNodes {', '.join(ids)}:"
            f" {_why_missing(conf)}without it two of them could be active:"
            f" {EXAMPLE.format(nameservice)}"
        )
    for other in ids:
        theirs = journal_of(conf, nameservice, other)
        if theirs is None or _same_journal(own, theirs):
            continue
        raise ConfigError(
            f"{SHARED_EDITS} is {own.describe()} for {node_id} and {theirs.describe()} for {other}:"
            " with a journal each both could be active: write the same value for all NameNodes of"
            f" {nameservice}"
        )
    if isinstance(own, SharedDirectory) and own.path in _own_directories(
        conf.scoped(nameservice, node_id)
    ):
        raise ConfigError(
            f"{SHARED_EDITS}={own.path!r} is a directory of {node_id} alone"
            " (dfs.namenode.name.dir, dfs.namenode.edits.dir): write one that all NameNodes reach"
        )


def _check_journal_hosts(
    conf: Configuration, nameservice: str, node_id: str, is_local: LocalHost
) -> None:
    """Refuses `localhost`, which differs on each machine: two quorums might not overlap."""
    journal = journal_of(conf, nameservice, node_id)
    nodes: tuple[Address, ...] = ()
    kind = ""
    if isinstance(journal, JournalAddress):
        nodes, kind = journal.nodes, "JournalNode"
    elif isinstance(journal, BookKeeperAddress):
        nodes, kind = journal.servers, "ZooKeeper server"
    for node in nodes:
        if not _is_of_each_machine(node.host):
            continue
        for other in namenode_ids(conf, nameservice):
            host = namenode(conf, nameservice, other).rpc.host
            if not _is_of_each_machine(host) and not is_local(host):
                raise ConfigError(
                    f"{SHARED_EDITS} names {node}, which is another {kind} for {other} on"
                    f" {host}: with a quorum each both could be active: write the host's own name"
                )


def _is_of_each_machine(host: str) -> bool:
    return host.lower() == "localhost" or host in (*WILDCARDS, "::1") or host.startswith("127.")


def _same_journal(one: SharedEdits, other: SharedEdits) -> bool:
    if isinstance(one, JournalAddress) and isinstance(other, JournalAddress):
        return one.journal_id == other.journal_id and set(one.nodes) == set(other.nodes)
    if isinstance(one, BookKeeperAddress) and isinstance(other, BookKeeperAddress):
        return one.path == other.path and set(one.servers) == set(other.servers)
    return one == other


def _own_directories(conf: Configuration) -> set[str]:
    keys = ("dfs.namenode.name.dir", "dfs.namenode.edits.dir")
    return {path.rstrip("/") for key in keys for path in directories(conf, key)}


def _why_missing(conf: Configuration) -> str:
    """Names the keys whose value was probably meant for the missing one, or returns ""."""
    keys = [key for key, _ in _set_here(conf)]
    meant = [key for key in keys if key.startswith(f"{SHARED_EDITS}.")]
    meant = meant or get_close_matches(SHARED_EDITS, keys, cutoff=SIMILAR)
    return f"{' and '.join(meant)} is set instead: " if meant else ""


def _check_identity(
    conf: Configuration, nameservice: str, node_id: str, is_local: LocalHost
) -> None:
    """Refuses a copied `dfs.ha.namenode.id`: two processes would be one NameNode to fencing."""
    if conf.get(NAMENODE_ID) is None or is_local(namenode(conf, nameservice, node_id).rpc.host):
        return
    for other in namenode_ids(conf, nameservice):
        address = namenode(conf, nameservice, other).rpc
        if other != node_id and is_local(address.host):
            raise ConfigError(
                f"{NAMENODE_ID}={node_id!r}, but this machine has the address of {other}"
                f" ({address}): write {other}, or leave the key out"
            )


def _check_single(conf: Configuration, nameservice: str, node_id: str, is_local: LocalHost) -> None:
    """Checks a NameNode that is the only one in the configuration and would start as active."""
    own_key = f"{NAMENODES}.{nameservice}" if nameservice else NAMENODES
    journal = journal_of(conf, nameservice, node_id)
    listed = conf.source(own_key) != "default"
    if listed and journal is not None:
        return  # It starts as a standby, and the journal accepts only one writer.
    if listed and node_id and not _names_other_nodes(conf, nameservice, node_id):
        return  # As in Hadoop, a nameservice may have a single NameNode with an id.
    if listed:
        raise ConfigError(
            f"{own_key}={conf.get(own_key) or ''!r} names no second NameNode, and {SHARED_EDITS} is"
            " not set: if there is another one, both could be active: write the ids of all"
            f" NameNodes and set {SHARED_EDITS}, or remove {own_key} for a NameNode without HA"
        )
    for key, value in _signs_of_ha(conf, nameservice, is_local):
        raise ConfigError(
            f"{own_key} is not set, but {key}={value!r} is: this NameNode would be active beside"
            f" others: {_remedy(conf, nameservice)}, or remove {key} for a NameNode without HA"
        )


def _names_other_nodes(conf: Configuration, nameservice: str, node_id: str) -> bool:
    """Returns whether any setting besides its id indicates a second NameNode."""
    own, prefix = f"{RPC_ADDRESS}.{nameservice}.{node_id}", f"{RPC_ADDRESS}.{nameservice}."
    addresses = [key for key, _ in _set_here(conf) if key.startswith(prefix)]
    return conf.get_bool(AUTOMATIC_FAILOVER) or any(key != own for key in addresses)


def _remedy(conf: Configuration, nameservice: str) -> str:
    if not nameservice:
        return f"write dfs.nameservices=NAMESERVICE and {NAMENODES}.NAMESERVICE=nn1,nn2"
    return f"write {NAMENODES}.{nameservice}=nn1,nn2"


def _signs_of_ha(
    conf: Configuration, nameservice: str, is_local: LocalHost
) -> Iterator[tuple[str, str]]:
    """Yields the settings for HA that do not apply to this nameservice."""
    services = nameservice_ids(conf)
    for key, value in _set_here(conf):
        if key.startswith(f"{NAMENODES}."):
            service = key.removeprefix(f"{NAMENODES}.")
            if service not in services and not _is_leftover(conf, service, is_local):
                yield key, value
        if key.startswith(f"{RPC_ADDRESS}."):
            owner = key.removeprefix(f"{RPC_ADDRESS}.")
            service, dot, _ = owner.rpartition(".")
            is_meant = dot and nameservice in ("", service) and owner not in services
            if is_meant and not _is_leftover(conf, service, is_local):
                yield key, value
    journal = conf.scoped(nameservice, "").get(SHARED_EDITS)
    if journal is not None:
        yield SHARED_EDITS, journal


def _is_leftover(conf: Configuration, service: str, is_local: LocalHost) -> bool:
    """Returns whether the list of an unused nameservice gives this NameNode no partner: it has at
    most one NameNode, or all of them are on other machines and clients don't use them."""
    if conf.source(f"{NAMENODES}.{service}") == "default":
        return False
    prefix = f"{RPC_ADDRESS}.{service}."
    addressed = {key.removeprefix(prefix) for key, _ in _set_here(conf) if key.startswith(prefix)}
    ids = addressed.union(conf.get_list(f"{NAMENODES}.{service}"))
    if len(ids) <= 1:
        return True
    if ids != addressed or (conf.get("fs.defaultFS") or "").rstrip("/") == f"hdfs://{service}":
        return False
    addresses = (conf.get_address(f"{prefix}{node_id}", 0) for node_id in ids)
    return all(address is not None and not is_local(address.host) for address in addresses)


def _set_here(conf: Configuration) -> Iterator[tuple[str, str]]:
    """Yields only what files and options set, because Hadoop's defaults contain an example
    nameservice."""
    return ((key, value) for key, value in conf.set_values() if conf.source(key) != "default")
