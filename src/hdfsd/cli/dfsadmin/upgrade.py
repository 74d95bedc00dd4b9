"""Adapter. `hdfsd dfsadmin -finalizeUpgrade` and `-upgrade`: asks each NameNode (DFSAdmin)."""

from __future__ import annotations

import sys
from collections.abc import Callable, Mapping, Sequence
from typing import TextIO

from hdfsd.base.command_syntax import (
    Syntax,
    one_of,
)
from hdfsd.base.errors import HdfsdError, IOFault, NoSuchMethod, StandbyError, UsageError
from hdfsd.base.ids import Address
from hdfsd.client.fs.filesystems import FileSystems, HdfsFileSystem
from hdfsd.client.namenodes.older_calls import ACTIVE_PROBE
from hdfsd.protocol.wire.messages import client_namenode, namenode
from hdfsd.protocol.wire.services import NAMENODE_PROTOCOL
from hdfsd.tools.console.daemon_calls import Command, ask_each, default_hdfs, report_each

HELP = """query: shows whether an upgrade is finalized.
\tfinalize: the same as -finalizeUpgrade."""
FINALIZE_HELP = """Finalizes an upgrade of HDFS: NameNodes, JournalNodes and DataNodes delete the
\tstate from before it, and a rollback is no longer possible."""


def run(filesystems: FileSystems, words: Sequence[str]) -> None:
    action = _ACTIONS.get(words[0].lower())
    if action is None:
        raise UsageError
    action(default_hdfs(filesystems))


def run_finalize(filesystems: FileSystems, words: Sequence[str]) -> None:
    _finalize(default_hdfs(filesystems), sys.stderr)


def report(filesystems: FileSystems, words: Sequence[str]) -> object:
    """Returns the result of `query` for `--json`."""
    if words[0].lower() != "query":
        raise UsageError("--json is valid only with query")
    filesystem = default_hdfs(filesystems)
    return report_each(filesystem, lambda node: {"upgradeFinalized": _status(filesystem, node)})


def _status(filesystem: HdfsFileSystem, address: Address) -> bool:
    request = client_namenode.UpgradeStatusRequestProto()
    try:
        return bool(filesystem.call_namenode(address, "upgradeStatus", request).upgradeFinalized)
    except NoSuchMethod:
        older = namenode.IsUpgradeFinalizedRequestProto()
        reply = filesystem.call_namenode(address, "isUpgradeFinalized", older, NAMENODE_PROTOCOL)
        return bool(reply.isUpgradeFinalized)


def _query(filesystem: HdfsFileSystem) -> None:
    def ask(address: Address) -> str:
        return f"Upgrade {'finalized' if _status(filesystem, address) else 'not finalized'}"

    ask_each(filesystem, ask, failed="Getting upgrade status failed")


def _finalize(filesystem: HdfsFileSystem, output: TextIO | None = None) -> None:
    """Finalizes the upgrade on each NameNode. Failures are printed to `output`, because Hadoop's
    two commands use different streams."""
    if filesystem.is_logical and not _has_active(filesystem):
        raise IOFault("Cannot finalize with no NameNode active")

    def ask(address: Address) -> str:
        request = client_namenode.FinalizeUpgradeRequestProto()
        filesystem.call_namenode(address, "finalizeUpgrade", request)
        return "Finalize upgrade successful"

    ask_each(
        filesystem,
        ask,
        failed="Finalize upgrade failed",
        output=output or sys.stdout,
    )


def _has_active(filesystem: HdfsFileSystem) -> bool:
    """Returns whether a NameNode is active. If none is and one has failed, raises the last failure
    (HAUtil.isAtLeastOneActive)."""
    failure: HdfsdError | None = None
    for address in filesystem.namenodes:
        try:
            filesystem.call_namenode(address, *ACTIVE_PROBE)
        except StandbyError:
            continue
        except HdfsdError as error:
            failure = error
            continue
        return True
    if failure is not None:
        raise failure
    return False


_ACTIONS: Mapping[str, Callable[[HdfsFileSystem], None]] = {"query": _query, "finalize": _finalize}
COMMANDS: Mapping[str, Command] = {
    "-finalizeUpgrade": Command(Syntax(), run_finalize, FINALIZE_HELP),
    "-upgrade": Command(
        Syntax(one_of(_ACTIONS, "<{}>", separator=" | ")),
        run,
        HELP,
        misuse=f"[-upgrade {' | '.join(_ACTIONS)}]",
        report=report,
    ),
}
