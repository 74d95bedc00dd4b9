"""Adapter. The commands of `hdfsd journal` that show and change the set of JournalNodes."""

from __future__ import annotations

import asyncio
import json
import sys
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace

from hdfsd.base.command_parser import ARGUMENT, Messages, Types, parse_line
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.nameservices import (
    JOURNALNODE_RPC_PORT,
    SHARED_EDITS,
    JournalAddress,
    journal_of,
    namenodes,
    nameservice_ids,
)
from hdfsd.base.config.settings.client import ClientSettings
from hdfsd.base.config.settings.namenode import QuorumSettings
from hdfsd.base.errors import (
    ConfigError,
    HdfsdError,
    IllegalArgument,
    LinkError,
    NoSuchProtocol,
    QuorumLost,
    UsageError,
)
from hdfsd.base.ids import Address, NamespaceInfo, StorageInfo
from hdfsd.daemons.real_ports import RealPorts, journal_reader_login, ports_of
from hdfsd.journal.quorum.channels import JournalChannels
from hdfsd.journal.rules.members import Membership, listed
from hdfsd.protocol.wire.extension_ids import JOURNAL_MEMBERS
from hdfsd.protocol.wire.messages import generic_refresh
from hdfsd.protocol.wire.services import GENERIC_REFRESH_PROTOCOL
from hdfsd.tools.console.command_lines import JOURNAL
from hdfsd.tools.console.daemon_calls import call_daemon
from hdfsd.tools.deploy.survey import journal_nodes, journal_record

COMMANDS = ("add", "remove", "replace", "resume", "undo", "members")
_UNKNOWN = "unknown option {word!r}, or its value is missing"
MESSAGES = Messages(unknown_option=_UNKNOWN, missing_value=_UNKNOWN)
STATE_MS = 10_000
GLANCE_MS = 2_000
CHANGE_MS = 24 * 3_600_000
"""The time limit of a change, which copies the whole journal."""


def main(conf: Configuration, command: str, words: Sequence[str]) -> int:
    """Runs one of COMMANDS and returns its exit code."""
    try:
        nameservice, nodes, as_json = _parse(conf, command, words)
        addresses = namenodes(conf, nameservice)
        journal = journal_of(conf, nameservice, addresses[0].node_id) if addresses else None
        if not isinstance(journal, JournalAddress):
            raise ConfigError(f"{SHARED_EDITS} names no JournalNodes")
    except (ConfigError, ValueError) as error:
        print(f"hdfsd journal {command}: {error}", file=sys.stderr)
        return 2
    try:
        if command == "members":
            ports = ports_of(conf, journal_reader_login(conf))
            record = asyncio.run(_read_members(conf, journal, ports))
        else:
            record = _change(conf, [one.for_servers for one in addresses], [command, *nodes])
    except HdfsdError as error:
        print(
            f"hdfsd journal {command}: {' '.join(str(getattr(error, 'message', error)).split())}",
            file=sys.stderr,
        )
        return 1
    _print(record, journal, as_json=as_json)
    return 0


def _parse(conf: Configuration, command: str, words: Sequence[str]) -> tuple[str, list[str], bool]:
    services = list(nameservice_ids(conf))

    def select(name: str) -> str:
        if name not in services:
            raise UsageError(f"{name!r} is not in dfs.nameservices")
        services[:] = [name]
        return name

    types: Types = {"-ns": select, ARGUMENT: lambda word: Address.parse(word, JOURNALNODE_RPC_PORT)}
    line = parse_line(JOURNAL.commands[command], words, MESSAGES, types)
    nodes = [str(node) for node in line.arguments]
    is_unpaired = command == "replace" and len(nodes) % 2
    if bool(nodes) != (command in ("add", "remove", "replace")) or is_unpaired:
        raise UsageError(f"the arguments are {JOURNAL.commands[command]}")
    if len(services) != 1:
        raise UsageError("name one nameservice with -ns")
    return services[0], nodes, "--json" in line


async def known_members(
    conf: Configuration, journal: JournalAddress, ports: RealPorts
) -> Membership:
    """Returns the highest record that any JournalNode shows, also without a quorum."""
    channels = _channels(conf, journal, ports)
    try:
        with suppress(QuorumLost):
            await channels.locate(STATE_MS)
        if channels.nodes.has_seats and channels.known.seating is None:
            return Membership(await journal_nodes(journal, ports))
        return channels.nodes.membership
    finally:
        await channels.close()


def stored_members(conf: Configuration, journal: JournalAddress) -> Membership | None:
    """Returns the highest record that JournalNodes show within a short time, or None. It needs no
    quorum, and reports no errors."""

    async def follow(ports: RealPorts) -> Membership | None:
        record, nodes = None, await journal_nodes(journal, ports)
        while found := await journal_record(nodes, journal.journal_id, ports, GLANCE_MS):
            if record is not None and found.rank <= record.rank:
                break
            record, nodes = found, found.members + found.joining
        return record

    try:
        return asyncio.run(follow(ports_of(conf, journal_reader_login(conf))))
    except HdfsdError:
        return None  # This user can't log in.


async def _read_members(
    conf: Configuration, journal: JournalAddress, ports: RealPorts
) -> Membership:
    channels = _channels(conf, journal, ports)
    try:
        await channels.locate(STATE_MS)
        return channels.nodes.membership
    finally:
        await channels.close()
        await ports.http_client.close()


def _channels(conf: Configuration, journal: JournalAddress, ports: RealPorts) -> JournalChannels:
    return JournalChannels(
        journal.nodes,
        journal.journal_id,
        NamespaceInfo(StorageInfo(0, 0, 0, ""), ""),
        network=ports.network,
        clock=ports.clock,
        dice=ports.dice,
        user=ports.user,
        settings=QuorumSettings.from_configuration(conf),
        names=journal,
    )


def _change(conf: Configuration, addresses: Sequence[Address], words: list[str]) -> Membership:
    settings, active = ClientSettings.from_configuration(conf), []
    for address in addresses:
        try:
            state = _ask(replace(settings, rpc_timeout_ms=STATE_MS), address, ["state"])
        except LinkError:
            continue  # A NameNode that is down finds the new set when it starts.
        if state is None and words[0] != "undo":
            raise HdfsdError(
                f"{address} is a NameNode of Hadoop or of an older hdfsd, which can't follow a"
                " change of the JournalNodes: stop it, or run this release there"
            )
        if state == "active":
            active.append(address)
    if len(active) != 1:
        raise HdfsdError(f"one NameNode must be active, and {len(active)} are: try again")
    try:
        answer = _ask(replace(settings, rpc_timeout_ms=CHANGE_MS), active[0], words)
    except LinkError as error:
        raise HdfsdError(f"{error}: `hdfsd journal members` shows the outcome") from error
    return Membership.from_json(json.loads(answer or "null"))


def _ask(settings: ClientSettings, address: Address, words: list[str]) -> str | None:
    """Returns a NameNode's answer, or None if it does not know the request."""
    request = generic_refresh.GenericRefreshRequestProto(identifier=JOURNAL_MEMBERS, args=words)
    try:
        reply = call_daemon(settings, address, GENERIC_REFRESH_PROTOCOL, "refresh", request)
    except IllegalArgument, NoSuchProtocol:
        return None
    return next((str(one.userMessage) for one in reply.responses if not one.exitStatus), None)


def _print(record: Membership, journal: JournalAddress, *, as_json: bool) -> None:
    uri, is_outdated = record.uri(journal.journal_id), set(record.members) != set(journal.nodes)
    is_outdated = is_outdated and bool(record.version)  # Version 0 comes from the site file.
    if as_json:
        print(json.dumps({**record.as_json(), "uri": uri, "siteFileOutdated": is_outdated}))
        return
    print(f"Members (version {record.version}): {listed(record.members)}")
    if record.is_joint:
        print(f"The next active NameNode finishes the change to {listed(record.target)}.")
    elif record.target:
        print(
            f"The change to {listed(record.target)} is unfinished. Unless it is running, run"
            " `hdfsd journal resume` or `hdfsd journal undo`."
        )
    elif is_outdated:
        print(f"Set {SHARED_EDITS} to {uri} on all machines.")
