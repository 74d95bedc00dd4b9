"""Adapter. `hdfsd getconf`: values of the configuration, for scripts (Hadoop's tools.GetConf).

Addresses are looked up as Hadoop does it (DFSUtilClient.getAddressesForNsIds): a NameNode's key
ends with the ids of its nameservice and itself, and the plain key is no fallback. So
`-secondaryNameNodes` fails for a cluster with HA, and start-dfs.sh starts none there.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial

from hdfsd.base import uris
from hdfsd.base.command_syntax import (
    CONFIG,
    HELP,
    SETTING,
    Argument,
    Source,
    Syntax,
)
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.nameservices import (
    NAMENODE_RPC_PORT,
    SHARED_EDITS,
    JournalAddress,
    namenode_ids,
    nameservice_ids,
    parse_journal_uri,
    with_resolution,
)
from hdfsd.base.config.shared_names import FoundHost
from hdfsd.base.errors import ConfigError
from hdfsd.base.ids import Address
from hdfsd.base.java.hash_map_order import hash_map_order
from hdfsd.io.java_addresses import host_name
from hdfsd.io.shared_names import listed_nodes
from hdfsd.io.site import GATEWAY_FILE, KMS_FILE, configuration_of

FAILED = 255
"""Hadoop's exit code -1."""
NAMENODE_KEYS = ("dfs.namenode.servicerpc-address", "dfs.namenode.rpc-address")
SECONDARY_KEY = "dfs.namenode.secondary.http-address"
BACKUP_KEY = "dfs.namenode.backup.address"


@dataclass(frozen=True, slots=True)
class Question:
    """One option of the command."""

    answer: Callable[..., str]
    """The function that gets the configuration and the arguments. It may raise ConfigError."""
    help: str
    arguments: tuple[Argument, ...] = ()


def main(arguments: Sequence[str]) -> int:
    """Prints the requested values; returns -1 (255) if there are none, as in Hadoop."""
    files = {"httpfs.": GATEWAY_FILE, "hadoop.kms.": KMS_FILE}
    asked = (file for start, file in files.items() for word in arguments if word.startswith(start))
    conf, words = configuration_of(arguments, last=next(asked, None))
    if len(words) == 1 and words[0] in HELP:
        print(usage())
        return 0
    names = {name.lower(): name for name in COMMANDS}
    name = names.get(words[0].lower()) if words else None
    if name is None:
        return _fail(usage())
    question, rest = COMMANDS[name], words[1:]
    if question.arguments and len(rest) != len(question.arguments):
        return _fail(f"usage: {name} [{str(SYNTAX.commands[name]).lower()}]")
    if rest and not question.arguments:
        return _fail(f"Did not expect argument: {rest[0]}")
    try:
        print(question.answer(conf, *rest))
    except ConfigError as error:
        return _fail(str(error))
    return 0


def usage() -> str:
    """Lists all options with their descriptions."""
    return (
        f"Usage: hdfsd getconf {SYNTAX} OPTION\n"
        f"Prints a part of the configuration.\n{SYNTAX.help_table()}"
    )


def _fail(message: str) -> int:
    print(message, file=sys.stderr)
    return FAILED


def _value_of(conf: Configuration, key: str) -> str:
    value = conf.get(key)
    if value is None and conf.get_raw(key) is None:
        raise ConfigError(f"Configuration {key} is missing.")
    return value or ""


def _namenodes(conf: Configuration) -> list[Address]:
    """Returns the NameNodes of this cluster. With federation, dfs.internal.nameservices names its
    nameservices."""
    known = nameservice_ids(conf)
    internal = conf.get_list("dfs.internal.nameservices")
    for nameservice in internal:
        if nameservice not in known:
            raise ConfigError(f"Unknown nameservice: {nameservice}")
    found = _addresses(conf, internal or known, NAMENODE_KEYS, _default_namenode(conf))
    if not found:
        names = f"[{', '.join(filter(None, internal or known))}]"
        raise _not_configured("namenode", [f"{key}.{names}" for key in NAMENODE_KEYS])
    return found


def _default_namenode(conf: Configuration) -> str | None:
    """Returns the address in fs.defaultFS, which is used when no other address is set."""
    found = uris.default_filesystem(conf.get("fs.defaultFS") or "file:///")
    return found.authority if found.scheme == "hdfs" and found.authority else None


def _addresses(
    conf: Configuration, nameservices: Sequence[str], keys: Sequence[str], default: str | None
) -> list[Address]:
    """Returns the address of each NameNode for which one of the keys, or `default`, is set."""
    found = []
    for nameservice in nameservices:
        for node_id in namenode_ids(conf, nameservice):
            named = [".".join(filter(None, (key, nameservice, node_id))) for key in keys]
            values = ((key, conf.get(key)) for key in named)
            key, text = next(((k, v) for k, v in values if v), ("fs.defaultFS", default))
            if text is not None:
                found.append(_parsed(key, text))
    return found


def _not_configured(node: str, keys: Sequence[str]) -> ConfigError:
    return ConfigError(
        f"Incorrect configuration: {node} address {' or '.join(keys)} is not configured."
    )


def _parsed(key: str, text: str) -> Address:
    try:
        return Address.parse(text, NAMENODE_RPC_PORT if key == "fs.defaultFS" else None)
    except ValueError:
        raise ConfigError(f"Does not contain a valid host:port authority: {text} ({key})") from None


def _hosts(addresses: Sequence[Address]) -> str:
    return " ".join(host_name(address.host) for address in addresses)


def _namenode_hosts(conf: Configuration) -> str:
    return _hosts(_namenodes(conf))


def _rpc_addresses(conf: Configuration) -> str:
    return "\n".join(f"{host_name(one.host)}:{one.port}" for one in _namenodes(conf))


def _others(conf: Configuration, key: str, node: str) -> list[Address]:
    found = _addresses(conf, nameservice_ids(conf), (key,), None)
    if not found:
        raise _not_configured(node, (key,))
    return found


def _secondary_hosts(conf: Configuration) -> str:
    return _hosts(_others(conf, SECONDARY_KEY, "secondary namenode"))


def _backup_hosts(conf: Configuration) -> str:
    return _hosts(_others(conf, BACKUP_KEY, "backup node"))


def _journal_hosts(conf: Configuration) -> str:
    """Returns the hosts of the JournalNodes in the order of Java's HashSet, or "" if there are
    none."""
    found: dict[str, None] = {}
    for uri, nameservice in _journal_uris(conf).items():
        if not uri.startswith("qjournal://"):
            break
        journal = with_resolution(
            conf.scoped(nameservice, ""), parse_journal_uri(SHARED_EDITS, uri)
        )
        is_named = conf.source(SHARED_EDITS) == "-D"
        nodes = listed_nodes(journal) if is_named else _present_nodes(conf, journal)
        found.update(dict.fromkeys(map(_name_of, nodes)))
    return " ".join(hash_map_order(list(found)))


def _name_of(node: Address) -> str:
    # The reverse look-up of a host without a name of its own may give the shared name again.
    return node.host if isinstance(node, FoundHost) else host_name(node.host)


def _present_nodes(conf: Configuration, journal: JournalAddress) -> Sequence[Address]:
    """Returns the stored members and those that are joining. If no JournalNode answers, as before
    the start of a cluster, it returns those of the site file."""
    # The other questions must not wait for these imports.
    from hdfsd.tools.journals.journal_members import stored_members

    record = stored_members(conf, journal)
    if record is None:
        return listed_nodes(journal)
    if why := record.mismatch(journal.nodes, journal.journal_id):
        print(f"hdfsd getconf: these are the present JournalNodes; {why}", file=sys.stderr)
    return record.members + record.joining


def _journal_uris(conf: Configuration) -> dict[str, str]:
    """Returns the nameservice of each shared edits URI. The URI is "" if a nameservice has none
    (DFSUtil.getJournalNodeAddresses)."""
    everywhere = conf.get(SHARED_EDITS)
    if everywhere:
        return {everywhere: nameservice_ids(conf)[0]}
    found: dict[str, str] = {}
    for nameservice in conf.get_list("dfs.nameservices"):
        key = f"{SHARED_EDITS}.{nameservice}"
        ids = namenode_ids(conf, nameservice)
        uris = [uri] if (uri := conf.get(key)) else [conf.get(f"{key}.{i}") or "" for i in ids]
        found |= dict.fromkeys(uris, nameservice)
    return found


COMMANDS: Mapping[str, Question] = {
    "-namenodes": Question(_namenode_hosts, "the hosts of the NameNodes"),
    "-secondaryNameNodes": Question(_secondary_hosts, "the hosts of the SecondaryNameNodes"),
    "-backupNodes": Question(_backup_hosts, "the hosts of CheckpointNodes and BackupNodes"),
    "-journalNodes": Question(_journal_hosts, "the hosts of the JournalNodes"),
    "-includeFile": Question(
        partial(_value_of, key="dfs.hosts"), "the file that lists the DataNodes that may join"
    ),
    "-excludeFile": Question(
        partial(_value_of, key="dfs.hosts.exclude"),
        "the file that lists the DataNodes to decommission",
    ),
    "-nnRpcAddresses": Question(_rpc_addresses, "the RPC addresses of the NameNodes, one a line"),
    "-confKey": Question(_value_of, "the value of a key", (Argument("KEY", Source.KEYS),)),
}
SYNTAX = Syntax(
    CONFIG,
    SETTING,
    commands={name: Syntax(*one.arguments, description=one.help) for name, one in COMMANDS.items()},
)
