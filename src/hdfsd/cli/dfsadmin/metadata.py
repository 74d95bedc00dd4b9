"""Adapter. `hdfsd dfsadmin`: commands for a NameNode's images, edits and open files."""

from __future__ import annotations

import sys
from collections.abc import Iterator, Mapping, Sequence

from hdfsd.base.command_parser import parse_by_name
from hdfsd.base.command_syntax import (
    PATH,
    Argument,
    Option,
    Syntax,
    one_of,
)
from hdfsd.base.errors import HdfsdError, StandbyError, UsageError
from hdfsd.base.ids import Address
from hdfsd.client.fs.filesystems import FileSystems, HdfsFileSystem
from hdfsd.io.java_addresses import java_address
from hdfsd.protocol.wire.hadoop_versions import too_old
from hdfsd.protocol.wire.messages import client_namenode
from hdfsd.tools.console.daemon_calls import (
    FAILED,
    Command,
    ask_each,
    default_hdfs,
    raise_all,
    report_each,
)
from hdfsd.tools.console.paths_and_commands import absolute

SAVE_HELP = """Saves an image of the namespace. Hadoop's NameNode requires safe mode for it.
\tWith -beforeShutdown, only if the last image is older than a few checkpoint periods
\t(dfs.namenode.missing.checkpoint.periods.before.shutdown)."""
ROLL_HELP = "Ends the current segment of the edit log and starts the next one."
RESTORE_HELP = "Sets or shows whether failed name directories are used again once they work."
METASAVE_HELP = """Writes the DataNodes, and all blocks that wait to be copied or deleted,
\tto a file in the log directory of the NameNode. An existing file is replaced."""
OPEN_FILES_HELP = """Lists the files that are being written, with their clients.
\tWith -blockingDecommission, only those that keep a DataNode from being decommissioned."""
BEFORE_SHUTDOWN = Option("-beforeShutdown")
RESTORE = one_of(("true", "false", "check"))
BLOCKING, BELOW = Option("-blockingDecommission"), Option("-path", PATH)


def run_save(filesystems: FileSystems, words: Sequence[str]) -> None:
    filesystem = default_hdfs(filesystems)
    request = client_namenode.SaveNamespaceRequestProto()
    if BEFORE_SHUTDOWN.name in words:
        request = _only_if_due(filesystems)
        print(
            "Do checkpoint if necessary before stopping namenode. The time window is"
            f" {request.timeWindow} seconds, and the transaction gap is {request.txGap}"
        )

    def ask(address: Address) -> str:
        reply = filesystem.call_namenode(address, "saveNamespace", request)
        if BEFORE_SHUTDOWN.name in words and not reply.HasField("saved"):
            why = too_old(BEFORE_SHUTDOWN.name, "SaveNamespaceRequestProto.timeWindow").message
            print(f"saveNamespace: {why}, so it has saved in any case", file=sys.stderr)
        return "Save namespace successful" if reply.saved else "No extra checkpoint has been made"

    ask_each(filesystem, ask, failed="Save namespace failed")


def _only_if_due(filesystems: FileSystems) -> client_namenode.SaveNamespaceRequestProto:
    conf = filesystems.conf
    periods = conf.get_int("dfs.namenode.missing.checkpoint.periods.before.shutdown")
    period_s = conf.get_duration_ms("dfs.namenode.checkpoint.period", "s") // 1000
    txns = conf.get_int("dfs.namenode.checkpoint.txns")
    return client_namenode.SaveNamespaceRequestProto(
        timeWindow=period_s * periods, txGap=txns * periods
    )


def run_roll(filesystems: FileSystems, words: Sequence[str]) -> None:
    filesystem = default_hdfs(filesystems)
    answer = filesystem.call_active("rollEdits", client_namenode.RollEditsRequestProto())
    print(f"Successfully rolled edit logs.\nNew segment starts at txid {answer.newSegmentTxId}")


# --- failed name directories ---


def run_restore(filesystems: FileSystems, words: Sequence[str]) -> int | None:
    if words[0] not in RESTORE.choices:
        print(f"restoreFailedStorage valid args are {RESTORE}", file=sys.stderr)
        return FAILED
    filesystem = default_hdfs(filesystems)

    def ask(address: Address) -> str:
        is_set = _restores(filesystem, address, words[0])
        return f"restoreFailedStorage is set to {str(is_set).lower()}"

    ask_each(filesystem, ask, failed="restoreFailedStorage failed")
    return None


def json_restore(filesystems: FileSystems, words: Sequence[str]) -> object:
    if words != ["check"]:
        raise UsageError("--json is valid only with check")
    filesystem = default_hdfs(filesystems)
    return report_each(
        filesystem, lambda node: {"restoresFailedStorage": _restores(filesystem, node, "check")}
    )


def _restores(filesystem: HdfsFileSystem, address: Address, word: str) -> bool:
    request = client_namenode.RestoreFailedStorageRequestProto(arg=word)
    return bool(filesystem.call_namenode(address, "restoreFailedStorage", request).result)


# --- what a NameNode knows about blocks ---


def run_metasave(filesystems: FileSystems, words: Sequence[str]) -> None:
    filesystem, name = default_hdfs(filesystems), words[0]
    request = client_namenode.MetaSaveRequestProto(filename=name)
    created = f"Created metasave file {name} in the log directory of namenode"
    if not filesystem.is_logical:
        filesystem.call_active("metaSave", request)
        print(f"{created} {filesystem.uri}")
        return
    failures: list[HdfsdError] = []
    for address in filesystem.namenodes:
        where = java_address(address, named=True)
        try:
            filesystem.call_namenode(address, "metaSave", request)
        except StandbyError:
            print("Skip Standby NameNode, since it cannot perform metasave operation")
        except HdfsdError as error:
            print(f"{created} {where} failed", file=sys.stderr)
            failures.append(error)
        else:
            print(f"{created} {where}")
    raise_all(failures)


# --- open files ---


def run_open_files(filesystems: FileSystems, words: Sequence[str]) -> None:
    default_hdfs(filesystems)  # Another file system is refused before the heading.
    print(f"{'Client Host':<20}\t{'Client Name':<20}\tOpen File Path")
    try:
        for entry in _open_files(filesystems, words):
            print(f"{entry.clientMachine:<20}\t{entry.clientName:<20}\t{entry.path:>20}")
    except HdfsdError:
        print("List open files failed.", file=sys.stderr)
        raise


def json_open_files(filesystems: FileSystems, words: Sequence[str]) -> object:
    return [
        {"path": entry.path, "clientName": entry.clientName, "clientHost": entry.clientMachine}
        for entry in _open_files(filesystems, words)
    ]


def _open_files(
    filesystems: FileSystems, words: Sequence[str]
) -> Iterator[client_namenode.OpenFilesBatchResponseProto]:
    filesystem = default_hdfs(filesystems)
    kind = client_namenode.ALL_OPEN_FILES
    if BLOCKING.name in words:
        kind = client_namenode.BLOCKING_DECOMMISSION
    yield from filesystem.open_files(_path_of(filesystem, words), kind)


def _path_of(filesystem: HdfsFileSystem, words: Sequence[str]) -> str:
    """Returns the absolute path that follows `-path`, or the root without that option."""
    path = parse_by_name(Syntax(BELOW), words).get(BELOW.name)
    return "/" if path is None else absolute(filesystem, path.strip() or "/")


COMMANDS: Mapping[str, Command] = {
    "-saveNamespace": Command(Syntax(BEFORE_SHUTDOWN), run_save, SAVE_HELP),
    "-rollEdits": Command(Syntax(), run_roll, ROLL_HELP),
    "-restoreFailedStorage": Command(
        Syntax(RESTORE),
        run_restore,
        RESTORE_HELP,
        misuse=f"[-restoreFailedStorage {RESTORE} ]",
        report=json_restore,
    ),
    "-metasave": Command(Syntax(Argument("filename")), run_metasave, METASAVE_HELP),
    "-listOpenFiles": Command(
        Syntax(BLOCKING, BELOW), run_open_files, OPEN_FILES_HELP, report=json_open_files
    ),
}
