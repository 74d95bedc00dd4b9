"""Adapter. `hdfsd groups`: the groups of users as the NameNode knows them (tools.GetGroups)."""

from __future__ import annotations

import asyncio
import sys
from collections.abc import AsyncIterator, Sequence

from hdfsd.base.command_syntax import (
    CONFIG,
    HELP,
    SETTING,
    Argument,
    Syntax,
)
from hdfsd.base.errors import HdfsdError
from hdfsd.client.fs.filesystems import FileSystems
from hdfsd.client.fs.namenode_calls import namenode_proxy
from hdfsd.client.namenodes.proxy import NameNodeProxy
from hdfsd.io.security.login import login_of
from hdfsd.io.site import configuration_of
from hdfsd.protocol.wire.messages import get_user_mappings
from hdfsd.protocol.wire.services import GET_USER_MAPPINGS_PROTOCOL
from hdfsd.tools.console.daemon_calls import default_hdfs
from hdfsd.tools.console.paths_and_commands import message_of

SYNTAX = Syntax(CONFIG, SETTING, Argument("USER", optional=True, repeated=True))
USAGE = f"""\
Usage: hdfsd groups {SYNTAX}
Prints the groups of users as the NameNode knows them; permissions depend on these.
Without a user, prints your own."""


def main(arguments: Sequence[str]) -> int:
    """Returns 0, or 1 if the NameNode does not answer."""
    conf, words = configuration_of(arguments)
    if HELP.intersection(words[:1]):
        print(USAGE)
        return 0
    filesystems = FileSystems(conf)
    try:
        addresses = default_hdfs(filesystems).namenodes
        proxy = namenode_proxy(addresses, filesystems.settings, protocol=GET_USER_MAPPINGS_PROTOCOL)
        asyncio.run(_print(proxy, words or [login_of(filesystems.settings.security).user]))
    except HdfsdError as error:
        print(f"groups: {message_of(error)}", file=sys.stderr)
        return 1
    finally:
        filesystems.close()
    return 0


async def _print(proxy: NameNodeProxy, users: Sequence[str]) -> None:
    try:
        async for line in lines(proxy, users):
            print(line, flush=True)
    finally:
        await proxy.close()


async def lines(proxy: NameNodeProxy, users: Sequence[str]) -> AsyncIterator[str]:
    """Yields `USER : GROUP GROUP` for each user. An unknown user has no groups."""
    for user in users:
        request = get_user_mappings.GetGroupsForUserRequestProto(user=user)
        found = await proxy.call("getGroupsForUser", request)
        yield " ".join((user, ":", *found.groups))
