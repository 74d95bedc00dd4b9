"""Adapter. The commands of `hdfsd namenode` that do one job and end, without starting a NameNode.

Options, questions and exit codes are Hadoop's: 0 for success, 1 if not confirmed or failed; a
bootstrap has its own code for each kind of failure.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Mapping, Sequence
from functools import partial

from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.daemons.namenode.bootstrap import bootstrap_standby
from hdfsd.daemons.namenode.format import format_namenode
from hdfsd.daemons.namenode.name_directories import FormatOptions, parse_options
from hdfsd.daemons.namenode.recover import recover
from hdfsd.daemons.namenode.shared_edits import initialize_shared_edits
from hdfsd.daemons.namenode.upgrade import print_metadata_version, roll_back, upgrade_only
from hdfsd.daemons.real_ports import RealPorts

Work = Callable[[NameNodeSettings, Sequence[str], str, RealPorts], int]


def _with_ports(
    work: Callable[[NameNodeSettings, Sequence[str], RealPorts, str], Awaitable[int]],
) -> Work:
    def run(settings: NameNodeSettings, words: Sequence[str], user: str, ports: RealPorts) -> int:
        async def life() -> int:
            try:
                return await work(settings, words, ports, user)
            finally:
                await ports.http_client.close()

        return asyncio.run(life())

    return run


def _command(
    work: Callable[[NameNodeSettings, FormatOptions, RealPorts, str], Awaitable[int]],
    *,
    ignores_names: bool = False,
) -> Work:
    parse = partial(parse_options, ignores_names=ignores_names)
    return _with_ports(
        lambda settings, words, ports, user: work(settings, parse(words), ports, user)
    )


COMMANDS: Mapping[str, Work] = {
    "-format": _command(format_namenode, ignores_names=True),
    "-bootstrapStandby": _command(bootstrap_standby),
    "-initializeSharedEdits": _command(initialize_shared_edits),
    "-upgradeOnly": _with_ports(upgrade_only),
    "-rollback": _with_ports(roll_back),
    "-metadataVersion": _with_ports(print_metadata_version),
    "-recover": _command(recover),
}
