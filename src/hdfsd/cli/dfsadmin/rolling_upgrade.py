"""Adapter. `hdfsd dfsadmin -rollingUpgrade` (DFSAdmin.RollingUpgradeCommand)."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from hdfsd.base.command_syntax import (
    Syntax,
    one_of,
)
from hdfsd.base.errors import UsageError
from hdfsd.base.java.formats import date_text
from hdfsd.client.fs.filesystems import FileSystems, HdfsFileSystem
from hdfsd.protocol.wire.messages import client_namenode
from hdfsd.tools.console.daemon_calls import Command, default_hdfs

HELP = """Shows, begins or ends a rolling upgrade.
\t   query: query the current rolling upgrade status.
\t prepare: prepare a new rolling upgrade.
\tfinalize: finalize the current rolling upgrade."""
QUERY = "query"
_ACTIONS = {
    QUERY: client_namenode.QUERY,
    "prepare": client_namenode.START,
    "finalize": client_namenode.FINALIZE,
}


def run(filesystems: FileSystems, words: Sequence[str]) -> None:
    """Runs the action that the word names; the default is `query`."""
    word = words[0].lower() if words else QUERY
    if word not in _ACTIONS:
        raise UsageError(f'Failed to convert "{words[0]}" to RollingUpgradeAction')
    filesystem = default_hdfs(filesystems)
    print(f"{word.upper()} rolling upgrade ...", flush=True)
    print(describe(_ask(filesystem, word)))


def report(filesystems: FileSystems, words: Sequence[str]) -> object:
    """Returns the result of `query` for `--json`."""
    if words and words[0].lower() != QUERY:
        raise UsageError("--json is valid only with query")
    info = _ask(default_hdfs(filesystems), QUERY)
    if info is None or not info.startTime:
        return {"inProgress": False}
    return {
        "inProgress": not info.finalizeTime,
        "blockPoolId": info.status.blockPoolId,
        "startedMs": info.startTime,
        "finalizedMs": info.finalizeTime or None,
        "hasRollbackImage": info.createdRollbackImages,
    }


def _ask(filesystem: HdfsFileSystem, word: str) -> client_namenode.RollingUpgradeInfoProto | None:
    request = client_namenode.RollingUpgradeRequestProto(action=_ACTIONS[word])
    response = filesystem.call_active("rollingUpgrade", request)
    return response.rollingUpgradeInfo if response.HasField("rollingUpgradeInfo") else None


def describe(info: client_namenode.RollingUpgradeInfoProto | None) -> str:
    """Describes the upgrade in Hadoop's words. Scripts wait for `Proceed with rolling upgrade`."""
    if info is None or not info.startTime:
        return (
            "There is no rolling upgrade in progress or rolling upgrade has already been finalized."
        )
    if info.finalizeTime:
        state = "Rolling upgrade is finalized."
    elif info.createdRollbackImages:
        state = "Proceed with rolling upgrade:"
    else:
        state = (
            "Preparing for upgrade. Data is being saved for rollback.\n"
            'Run "dfsadmin -rollingUpgrade query" to check the status\n'
            "for proceeding with rolling upgrade"
        )
    return (
        f"{state}\n"
        f"  Block Pool ID: {info.status.blockPoolId}\n"
        f"     Start Time: {_moment(info.startTime)}\n"
        f"  Finalize Time: {_moment(info.finalizeTime) if info.finalizeTime else '<NOT FINALIZED>'}"
    )


def _moment(wall_ms: int) -> str:
    return f"{date_text(wall_ms)} (={wall_ms})"


COMMANDS: Mapping[str, Command] = {
    "-rollingUpgrade": Command(
        Syntax(one_of(_ACTIONS, "<{}>", optional=True)), run, HELP, report=report
    ),
}
