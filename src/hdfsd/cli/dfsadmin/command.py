"""Adapter. `hdfsd dfsadmin`: commands for administrators (hdfs.tools.DFSAdmin)."""

from __future__ import annotations

import json
import sys
from collections.abc import Mapping, Sequence

from hdfsd.base.command_syntax import Argument, Source, Syntax
from hdfsd.base.errors import HdfsdError, UsageError
from hdfsd.cli.dfsadmin import datanode as admin_datanode
from hdfsd.cli.dfsadmin import fetch_image, rolling_upgrade, safe_mode, upgrade
from hdfsd.cli.dfsadmin import metadata as admin_metadata
from hdfsd.cli.dfsadmin import quota as admin_quota
from hdfsd.cli.dfsadmin import reconfig as admin_reconfig
from hdfsd.cli.dfsadmin import refresh as admin_refresh
from hdfsd.cli.dfsadmin import report as admin_report
from hdfsd.cli.dfsadmin import snapshots as admin_snapshots
from hdfsd.client.fs.filesystems import FileSystems
from hdfsd.io.site import configuration_of
from hdfsd.tools.console.daemon_calls import FAILED, Command
from hdfsd.tools.console.hints import print_cure, wants_all_cures
from hdfsd.tools.console.paths_and_commands import message_of

JSON = "--json"
_FOUND: Mapping[str, Command] = {
    **admin_report.COMMANDS,
    **safe_mode.COMMANDS,
    **admin_metadata.COMMANDS,
    **admin_quota.COMMANDS,
    **upgrade.COMMANDS,
    **rolling_upgrade.COMMANDS,
    **admin_refresh.COMMANDS,
    **admin_reconfig.COMMANDS,
    **admin_datanode.COMMANDS,
    **fetch_image.COMMANDS,
    **admin_snapshots.COMMANDS,
}
_ORDER = """
    report safemode saveNamespace rollEdits restoreFailedStorage refreshNodes setQuota clrQuota
    setSpaceQuota clrSpaceQuota finalizeUpgrade rollingUpgrade upgrade refreshServiceAcl
    refreshUserToGroupsMappings refreshSuperUserGroupsConfiguration refreshCallQueue refresh
    reconfig printTopology refreshNamenodes getVolumeReport deleteBlockPool setBalancerBandwidth
    getBalancerBandwidth fetchImage allowSnapshot disallowSnapshot provisionSnapshotTrash
    shutdownDatanode evictWriters getDatanodeInfo metasave triggerBlockReport listOpenFiles"""
"""The commands in the order in which Hadoop lists them."""
COMMANDS: Mapping[str, Command] = {f"-{name}": _FOUND[f"-{name}"] for name in _ORDER.split()}
SYNTAX = Syntax(
    commands={word: command.syntax for word, command in COMMANDS.items()}
    | {"-help": Syntax(Argument("cmd", Source.COMMANDS, optional=True))}
)


def main(arguments: Sequence[str]) -> int:
    """Returns 0 or 255, and for some commands 1."""
    conf, words = configuration_of(arguments)
    if not words:
        print(usage(), file=sys.stderr)
        return FAILED
    word = words.pop(0)
    if word == "-help":
        return _help(words)
    command = COMMANDS.get(word)
    if command is None:
        print(f"{word[1:]}: Unknown command\n{usage()}", file=sys.stderr)
        return FAILED
    as_json = JSON in words
    if as_json:
        words.remove(JSON)
    if len(words) not in (command.word_counts or command.syntax.word_counts):
        print(_usage_of(word), file=sys.stderr)
        return FAILED
    filesystems = FileSystems(conf)
    try:
        if as_json:
            return _print_json(command, filesystems, words)
        return command.run(filesystems, words) or 0
    except UsageError as error:
        if str(error):
            print(f"{word[1:]}: {error}", file=sys.stderr)
        print(_usage_of(word), file=sys.stderr)
        return FAILED
    except HdfsdError as error:
        print(f"{word[1:]}: {message_of(error)}", file=sys.stderr)
        if wants_all_cures():  # Scripts poll daemons with dfsadmin, and expect its errors.
            print_cure(f"{word[1:]}: {message_of(error)}")
        return FAILED
    finally:
        filesystems.close()


def _print_json(command: Command, filesystems: FileSystems, words: Sequence[str]) -> int:
    if command.report is None:
        able = " ".join(word for word, other in COMMANDS.items() if other.report is not None)
        raise UsageError(f"{JSON} is valid only with these commands: {able}")
    found = command.report(filesystems, words)
    print(json.dumps(found, indent=2))
    rows = found if isinstance(found, list) else []
    return FAILED if any(isinstance(row, dict) and row.get("error") for row in rows) else 0


def _help(names: Sequence[str]) -> int:
    wanted = [f"-{name.removeprefix('-')}" for name in names] or list(COMMANDS)
    for word in wanted:
        if word in COMMANDS:
            print(f"{_with_usage(word)}:\n\t{COMMANDS[word].help}\n")
        else:
            print(usage())
    return 0


def _usage_of(word: str) -> str:
    return f"Usage: hdfs dfsadmin {COMMANDS[word].misuse or f'[{_with_usage(word)}]'}"


def _with_usage(word: str) -> str:
    return SYNTAX.commands[word].after(word)


def usage() -> str:
    """Lists all commands with their options."""
    lines = [f"\t[{_with_usage(word)}]" for word in SYNTAX.commands]
    return "\n".join(
        [
            "Usage: hdfs dfsadmin",
            "Note: Administrative commands can only be run as the HDFS superuser.",
            *lines,
        ]
    )
