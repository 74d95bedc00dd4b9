"""Adapter. `hdfsd dfsadmin -reconfig`: changes settings of running daemons (DFSAdmin.reconfig)."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

from hdfsd.base.command_syntax import (
    Argument,
    Syntax,
    one_of,
)
from hdfsd.base.errors import HdfsdError, UsageError
from hdfsd.base.java.formats import date_text
from hdfsd.client.fs.filesystems import FileSystems
from hdfsd.protocol.wire.messages import Message, client_namenode, reconfiguration
from hdfsd.protocol.wire.services import CLIENT_DATANODE_PROTOCOL, RECONFIGURATION_PROTOCOL
from hdfsd.tools.console.daemon_calls import (
    FAILED,
    Command,
    call_daemon,
    daemon_address,
    default_hdfs,
    exception_text,
)
from hdfsd.tools.console.paths_and_commands import message_of

HELP = """start: the daemon reads its configuration again and applies what can change while it runs.
\tstatus: shows what has changed. properties: shows the keys that can change.
\t`livenodes` stands for all DataNodes that are alive,
	and `decomnodes` for those that are being decommissioned."""
PROTOCOLS = {"namenode": RECONFIGURATION_PROTOCOL, "datanode": CLIENT_DATANODE_PROTOCOL}
LIVE_NODES = "livenodes"
GROUPS = {LIVE_NODES: client_namenode.LIVE, "decomnodes": client_namenode.DECOMMISSIONING}
"""The kind of report that lists the DataNodes for each word in the place of an address."""


def run(filesystems: FileSystems, words: Sequence[str]) -> int | None:
    kind, address, operation = words
    work = _OPERATIONS.get(operation)
    if work is None:
        print(f"Unknown operation: {operation}", file=sys.stderr)
        return FAILED
    if address not in GROUPS or operation == "properties":
        return _run_one(filesystems, kind, address, work)
    if kind != "datanode":
        print("Only datanode type supports reconfiguration in bulk.", file=sys.stderr)
        return 1
    nodes = _nodes_of(filesystems, address)
    failed = sum(bool(_run_one(filesystems, kind, node, work)) for node in nodes)
    what = "Starting of reconfiguration task"
    if operation == "status":
        what = "Retrieval of reconfiguration status"
    print(f"{what} successful on {len(nodes) - failed} nodes, failed on {failed} nodes.")
    return 1 if failed else None


def report(filesystems: FileSystems, words: Sequence[str]) -> object:
    """Returns the result of `status` or `properties` for `--json`."""
    kind, address, operation = words
    if operation not in ("status", "properties") or kind not in PROTOCOLS:
        raise UsageError("--json is valid only with status or properties")
    nodes = [address]
    if address in GROUPS:
        nodes = _nodes_of(filesystems, address)
    found = []
    for node in nodes:
        row: dict[str, object] = {"node": node}
        try:
            if operation == "properties":
                row["properties"] = list(_properties(filesystems, kind, node).name)
            else:
                row |= _status_json(_status(filesystems, kind, node))
        except HdfsdError as error:
            row["error"] = message_of(error)
        found.append(row)
    return found


def _run_one(filesystems: FileSystems, kind: str, address: str, work: _Work) -> int | None:
    if kind not in PROTOCOLS:
        print(f"Node type {kind} does not support reconfiguration.", file=sys.stderr)
        return 1
    ask, show, failure = work
    try:
        answer = ask(filesystems, kind, address)
    except UsageError:
        raise
    except HdfsdError as error:
        print(f"Node [{address}] {failure}: {exception_text(error)}.", file=sys.stderr)
        return 1
    print("\n".join(show(address, answer)))
    return None


def _nodes_of(filesystems: FileSystems, group: str) -> list[str]:
    request = client_namenode.GetDatanodeReportRequestProto(type=GROUPS[group])
    nodes = default_hdfs(filesystems).call_active("getDatanodeReport", request).di
    return [f"{node.id.ipAddr}:{node.id.ipcPort}" for node in nodes]


def _call(filesystems: FileSystems, kind: str, address: str, method: str, request: Message) -> Any:
    return call_daemon(
        filesystems.settings, daemon_address(address), PROTOCOLS[kind], method, request
    )


def _start(filesystems: FileSystems, kind: str, address: str) -> Any:
    request = reconfiguration.StartReconfigurationRequestProto()
    return _call(filesystems, kind, address, "startReconfiguration", request)


def _status(filesystems: FileSystems, kind: str, address: str) -> Any:
    request = reconfiguration.GetReconfigurationStatusRequestProto()
    return _call(filesystems, kind, address, "getReconfigurationStatus", request)


def _properties(filesystems: FileSystems, kind: str, address: str) -> Any:
    request = reconfiguration.ListReconfigurablePropertiesRequestProto()
    return _call(filesystems, kind, address, "listReconfigurableProperties", request)


def _show_start(address: str, answer: Any) -> Iterator[str]:
    yield f"Started reconfiguration task on node [{address}]."


def _show_properties(address: str, answer: Any) -> Iterator[str]:
    yield f"Node [{address}] Reconfigurable properties:"
    yield from answer.name


def _show_status(address: str, answer: Any) -> Iterator[str]:
    head = f"Reconfiguring status for node [{address}]: "
    if not answer.startTime:
        yield f"{head}no task was found."
    elif not answer.endTime:
        yield f"{head}started at {date_text(answer.startTime)} and is still running."
    else:
        yield (
            f"{head}started at {date_text(answer.startTime)}"
            f" and finished at {date_text(answer.endTime)}."
        )
        for change in answer.changes:
            failed = change.HasField("errorMessage")
            new = change.newValue if change.HasField("newValue") else "null"
            yield (
                "FAILED: Change property " * failed
                + "SUCCESS: Changed property " * (not failed)
                + change.name
            )
            yield f'\tFrom: "{change.oldValue}"'
            yield f'\tTo: "{new}"'
            if failed:
                yield f"\tError: {change.errorMessage}."


def _status_json(answer: Any) -> dict[str, object]:
    return {
        "startedMs": answer.startTime or None,
        "finishedMs": answer.endTime or None,
        "changes": [
            {
                "key": change.name,
                "from": change.oldValue,
                "to": change.newValue if change.HasField("newValue") else None,
                "error": change.errorMessage if change.HasField("errorMessage") else None,
            }
            for change in answer.changes
        ],
    }


_Work = tuple[Callable[[FileSystems, str, str], Any], Callable[[str, Any], Iterator[str]], str]
"""An operation: its call, the function that formats the reply, and its words in an error
message."""
_OPERATIONS: dict[str, _Work] = {
    "start": (_start, _show_start, "reconfiguring"),
    "status": (_status, _show_status, "reloading configuration"),
    "properties": (_properties, _show_properties, "reconfiguration"),
}


SYNTAX = Syntax(
    one_of(PROTOCOLS, "<{}>"),
    Argument(f"<host:ipc_port|{LIVE_NODES}>", tuple(GROUPS)),
    one_of(_OPERATIONS, "<{}>"),
)
COMMANDS: Mapping[str, Command] = {
    "-reconfig": Command(SYNTAX, run, HELP, report=report),
}
