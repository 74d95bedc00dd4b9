"""Adapter. `hdfsd diskbalancer`: evens out the volumes of a DataNode.

Options, results and exit codes are those of Hadoop's DiskBalancerCLI.
"""

from __future__ import annotations

import json
import re
import sys
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import closing
from dataclasses import replace
from decimal import ROUND_HALF_UP, Decimal
from typing import Any

from hdfsd.base import uris
from hdfsd.base.command_parser import Messages, parse_line
from hdfsd.base.command_syntax import Argument, Option, Source, Syntax, one_of
from hdfsd.base.errors import HdfsdError, IOFault, UsageError
from hdfsd.base.ids import Address
from hdfsd.base.texts import plain_text
from hdfsd.base.units import human_size
from hdfsd.client.fs.filesystem_types import status_or_none
from hdfsd.client.fs.filesystems import FileSystems
from hdfsd.datanode.disk_balancer import plan_files
from hdfsd.datanode.disk_balancer.planner import Disk, Move, Node, plan_moves
from hdfsd.datanode.disk_balancer.progress import Result
from hdfsd.io.site import configuration_of
from hdfsd.io.small_files import read_small
from hdfsd.namenode.blocks.host_lists import words_of
from hdfsd.protocol.wire.messages import Message, client_datanode, client_namenode, hdfs
from hdfsd.protocol.wire.services import CLIENT_DATANODE_PROTOCOL
from hdfsd.tools.console.daemon_calls import call_daemon, daemon_address, default_hdfs
from hdfsd.tools.console.paths_and_commands import absolute, message_of
from hdfsd.tools.console.valued_options import integer

Values = Mapping[str, str]
"""The value of each option of a command line; it is empty for an option without one."""
DEFAULT_TOP = 100
DEFAULT_DIRECTORY = "/system/diskbalancer"
THRESHOLD_KEY = "dfs.disk.balancer.plan.threshold.percent"


def _option(name: str, value: str, description: str) -> Option:
    kind = Source.PATHS if value == "<path>" else ()
    return Option(name, *([Argument(value, kind)] if value else []), description=description)


COMMANDS = {
    "-plan": Syntax(
        Argument("<node>"),
        _option(
            "-out", "<path>", f"a new directory for the plan (default: in {DEFAULT_DIRECTORY})"
        ),
        _option("-thresholdPercentage", "<percent>", "how far a volume may be from the average"),
        _option("-bandwidth", "<MB/s>", "the speed of the moves"),
        _option("-maxerror", "<count>", "the failed moves that a step tolerates"),
        _option("-v", "", "print the steps"),
        description="Writes a plan for the DataNode with this host name, IP address or UUID.",
    ),
    "-execute": Syntax(
        Argument("<planfile>", Source.PATHS),
        _option("-skipDateCheck", "", "accept a plan of any age"),
        description="Hands a plan to its DataNode, which moves the blocks in the background.",
    ),
    "-query": Syntax(
        Argument("<host[:ipc_port]>"),
        _option("-v", "", "print the progress of each step"),
        description="Shows the state of a DataNode's latest plan.",
    ),
    "-cancel": Syntax(
        Argument("<planfile | planID>", Source.PATHS),
        _option("-node", "<host:ipc_port>", "the DataNode, if the plan is named by its ID"),
        description="Stops a running plan. Blocks that were moved stay where they are.",
    ),
    "-report": Syntax(
        _option("-top", "<count>", f"the number of DataNodes to list (default: {DEFAULT_TOP})"),
        _option(
            "-node", "<nodes>", "show the volumes of these DataNodes: NAME,NAME or file://PATH"
        ),
        description="Lists the DataNodes whose volumes are filled most unevenly.",
    ),
}
_TOPIC = one_of([name[1:] for name in COMMANDS], optional=True)
SYNTAX = Syntax(
    commands={**COMMANDS, "-help": Syntax(_TOPIC, description="Shows the options of a command.")}
)
_ALL_OPTIONS = Syntax(
    *(Option(name, *syntax.arguments) for name, syntax in SYNTAX.commands.items()),
    *(option for syntax in COMMANDS.values() for option in syntax.options.values()),
)


def usage(topic: str = "") -> str:
    """Returns the help of one command, or of the whole tool."""
    name = f"-{topic.strip().lower()}"
    if (syntax := COMMANDS.get(name)) is not None:
        head = f"usage: hdfsd diskbalancer {syntax.after(name)}"
        return f"{head}\n{syntax.description}\n{syntax.help_table()}"
    return (
        "usage: hdfsd diskbalancer [command] [options]\n"
        "Moves blocks between the volumes of a DataNode to fill them evenly.\n"
        f"{SYNTAX.help_table(2)}"
    )


def main(arguments: Sequence[str]) -> int:
    """Returns 0, or 1 after any error."""
    conf, words = configuration_of(arguments)
    try:
        values = _values_of(words)
        names = [name for name in COMMANDS if name in values]
        if "-help" in values or not names:
            print(usage(values.get("-help", "")))
            return 0 if "-help" in values else 1
        name = names[0]
        if wrong := [one for one in values if one not in (name, *COMMANDS[name].options)]:
            raise UsageError(f"Invalid argument found for command {name[1:]} : {wrong[0][1:]}")
        with closing(FileSystems(conf)) as filesystems:
            RUNNERS[name](filesystems, values)
    except (HdfsdError, OSError) as error:
        print(f"diskbalancer: {message_of(error)}", file=sys.stderr)
        return 1
    return 0


def _values_of(words: Sequence[str]) -> Values:
    """Parses options, which may have two hyphens and stand in any order. Raises UsageError."""
    spellings = {f"-{name}": name for name in _ALL_OPTIONS.options} | {"-h": "-help"}
    messages = Messages(
        unknown_option="Unrecognized option: {word}",
        missing_value="Missing argument for option: {name}",
        extra_argument="Invalid or extra Arguments: {word}",
    )
    names = _ALL_OPTIONS.options
    types = dict.fromkeys(names, lambda value="": None if value in names else value)
    return parse_line(_ALL_OPTIONS, (spellings.get(word, word) for word in words), messages, types)


def _call(filesystems: FileSystems, address: Address, method: str, request: Message) -> Any:
    return call_daemon(filesystems.settings, address, CLIENT_DATANODE_PROTOCOL, method, request)


# -- the cluster


def _live_nodes(filesystems: FileSystems) -> list[Node]:
    request = client_namenode.GetDatanodeStorageReportRequestProto(type=client_namenode.LIVE)
    answer = default_hdfs(filesystems).call_active("getDatanodeStorageReport", request)
    nodes = []
    for report in answer.datanodeStorageReports:
        found, disks = report.datanodeInfo.id, [_disk(one) for one in report.storageReports]
        nodes.append(Node(found.datanodeUuid, found.hostName, found.ipAddr, found.ipcPort, disks))
    return nodes


def _disk(report: hdfs.StorageReportProto) -> Disk:
    return Disk(
        report.storage.storageUuid or report.storageUuid,
        hdfs.StorageTypeProto.Name(report.storage.storageType),
        report.capacity,
        report.dfsUsed,
        failed=report.failed,
        read_only=report.storage.state == hdfs.DatanodeStorageProto.READ_ONLY_SHARED,
    )


def _named(nodes: Sequence[Node], name: str) -> list[Node]:
    return [n for n in nodes if name.lower() in (n.host_name.lower(), n.ip, n.uuid.lower())]


def _with_paths(filesystems: FileSystems, node: Node) -> Node:
    request = client_datanode.DiskBalancerSettingRequestProto(key=plan_files.VOLUME_NAMES)
    answer = _call(filesystems, Address(node.ip, node.ipc_port), "getDiskBalancerSetting", request)
    paths = json.loads(answer.value)
    return replace(node, disks=[replace(d, path=paths.get(d.storage_id)) for d in node.disks])


# -- commands


def run_plan(filesystems: FileSystems, values: Values) -> None:
    name, threshold = values["-plan"], _threshold(filesystems, values)
    options = plan_files.StepOptions(_count(values, "-bandwidth"), _count(values, "-maxerror"))
    nodes = _live_nodes(filesystems)
    found = _named(nodes, name)
    if not found:
        raise UsageError(f"Unable to find the specified node. {name}")
    if len(found) > 1:
        uuids = ", ".join(node.uuid for node in found)
        raise UsageError(f"{name} has several DataNodes; name one by its UUID: {uuids}")
    node = _with_paths(filesystems, found[0])
    moves = plan_moves(node, threshold)
    typed = values.get("-out") or f"{DEFAULT_DIRECTORY}/{time.strftime('%Y-%b-%d-%H-%M-%S')}"
    filesystem = filesystems.of(typed)
    directory = absolute(filesystem, typed)
    if status_or_none(filesystem, directory) is not None:
        raise IOFault(f"Another DiskBalancer files already exist at the target location. {typed}")
    filesystem.make_directory(directory, 0o777, True)
    files = {f"{name}.before.json": plan_files.cluster_text(nodes)}
    if moves:
        now_ms = time.time_ns() // 1_000_000
        files[f"{name}.plan.json"] = plan_files.plan_text(node, moves, options, now_ms)
    for file_name, text in files.items():
        filesystem.write(f"{directory}/{file_name}", iter([text.encode()]), False)
    if "-v" in values:
        print(plan_table(moves))
    if moves:
        print(f"Writing plan to:\n{typed.rstrip('/')}/{name}.plan.json")
    else:
        print(
            f"No plan generated. DiskBalancing not needed for node: {name}"
            f" threshold used: {threshold}"
        )


def _threshold(filesystems: FileSystems, values: Values) -> float:
    text = values.get("-thresholdPercentage", "0")
    try:
        percent = float(text)
    except ValueError:
        raise UsageError(f'-thresholdPercentage: For input string: "{text}"') from None
    if 0 < percent <= 100:
        return percent
    if percent:
        print(f"{text} is no percentage, so {THRESHOLD_KEY} applies", file=sys.stderr)
    if not 0 < (percent := float(filesystems.conf.value(THRESHOLD_KEY))) <= 100:
        raise filesystems.conf.bad_value(THRESHOLD_KEY, "a percentage above 0")
    return percent


def _count(values: Values, option: str) -> int:
    if (count := integer(values.get(option, "0"))) < 0:
        raise UsageError(f"{option} must not be negative")
    return count


def _read_plan(filesystems: FileSystems, typed: str) -> tuple[str, Address]:
    """Returns the text of a plan file and the address of its DataNode."""
    if not typed:
        raise UsageError("Invalid plan file specified.")
    filesystem = filesystems.of(typed)
    path = absolute(filesystem, typed)
    if filesystem.length(path) > plan_files.PLAN_BYTES_MAX:
        raise UsageError(f"{typed} is no plan: it has more than {plan_files.PLAN_BYTES_MAX} bytes")
    try:
        text = plain_text(b"".join(filesystem.read(path)))
    except UnicodeDecodeError:
        raise UsageError(f"{typed} is no plan: it is neither UTF-8 nor UTF-16") from None
    plan = plan_files.parse_plan(text)
    host = f"[{plan.host_name}]" if ":" in plan.host_name else plan.host_name
    return text, daemon_address(f"{host}:{plan.ipc_port}")


def run_execute(filesystems: FileSystems, values: Values) -> None:
    text, address = _read_plan(filesystems, values["-execute"])
    request = client_datanode.SubmitDiskBalancerPlanRequestProto(
        planID=plan_files.plan_id(text),
        plan=text,
        planVersion=plan_files.PLAN_VERSION,
        ignoreDateCheck="-skipDateCheck" in values,
        planFile=values["-execute"],
    )
    _call(filesystems, address, "submitDiskBalancerPlan", request)


def run_query(filesystems: FileSystems, values: Values) -> None:
    address = _datanode_address(filesystems, values["-query"])
    request = client_datanode.QueryPlanStatusRequestProto()
    found = _call(filesystems, address, "queryDiskBalancerPlan", request)
    print(f"Plan File: {found.planFile}\nPlan ID: {found.planID}")
    print(f"Result: {Result(found.result).name}")
    if "-v" in values:
        print(found.currentStatus)


def _datanode_address(filesystems: FileSystems, text: str) -> Address:
    if not re.search(r":[0-9]+$", text):
        text = f"{text}:{filesystems.conf.value('dfs.datanode.ipc.address').port}"
    return daemon_address(text)


def run_cancel(filesystems: FileSystems, values: Values) -> None:
    if "-node" in values:
        plan_id, address = values["-cancel"], _datanode_address(filesystems, values["-node"])
    else:
        text, address = _read_plan(filesystems, values["-cancel"])
        plan_id = plan_files.plan_id(text)
    request = client_datanode.CancelPlanRequestProto(planID=plan_id)
    _call(filesystems, address, "cancelDiskBalancerPlan", request)


def run_report(filesystems: FileSystems, values: Values) -> None:
    nodes = _live_nodes(filesystems)
    if "-node" in values:
        lines = _volumes_report(filesystems, nodes, values["-node"])
    else:
        lines = top_report(nodes, values.get("-top", ""), DEFAULT_TOP)
    print("Processing report command", *lines, "", sep="\n")


def _volumes_report(filesystems: FileSystems, nodes: Sequence[Node], typed: str) -> list[str]:
    """Returns the lines about some DataNodes. As in Hadoop, an unknown name is no error."""
    if not typed.strip():
        return ["The value for '-node' is neither specified or empty."]
    lines = [
        "Reporting volume information for DataNode(s)."
        f" These DataNode(s) are parsed from '{typed}'."
    ]
    listed = typed
    if typed.startswith("file://"):
        try:
            listed = plain_text(read_small(uris.file_path(typed)), "replace")
        except UnicodeDecodeError as error:
            return [*lines, f"{typed}: {error.reason}"]
        except FileNotFoundError:
            return [
                *lines,
                f"The input host file path '{typed}' is not a valid path."
                " Please make sure the host file exists.",
            ]
    found = {name: _named(nodes, name) for name in sorted(words_of(listed))}
    if unknown := ",".join(name for name, matches in found.items() if not matches):
        return [
            *lines,
            f"The node(s) '{unknown}' not found."
            f" Please make sure that '{unknown}' exists in the cluster.",
        ]
    for matches in found.values():
        for node in matches:
            lines += node_report(_with_paths(filesystems, node))
    return lines


RUNNERS: Mapping[str, Callable[[FileSystems, Values], None]] = {
    "-plan": run_plan,
    "-execute": run_execute,
    "-query": run_query,
    "-cancel": run_cancel,
    "-report": run_report,
}


# --- the reports, in the formats of Hadoop's tool ---

RULE = "=" * 80


def plan_table(moves: Sequence[Move]) -> str:
    head = f"{'Source Disk':^30}{'Dest.Disk':^30}{'Size':^10}{'Type':^10}"
    rows = [
        f"{move.source.path!s:^30} {move.target.path!s:^30}"
        f" {human_size(move.size_bytes, 1):^10} {move.target.storage_type:^10}"
        for move in moves
    ]
    return "\n".join(["\nPlan :\n", RULE, head, *rows, RULE])


def top_report(nodes: Sequence[Node], top: str, default: int) -> list[str]:
    """Lists the DataNodes with the highest densities. `top` is their number as it was typed. Raises
    UsageError if that is not positive."""
    lines = []
    try:
        count = integer(top)
    except UsageError:
        reason = "Top limit input is not numeric" if top.strip() else "No top limit specified"
        lines.append(f"{reason}, using default top value {default}.")
        count = default
    if count <= 0:
        raise UsageError("Top limit input should be a positive numeric value")
    worst = sorted(nodes, key=lambda node: -node.density)[:count]
    return [
        *lines,
        f"Reporting top {len(worst)} DataNode(s) benefiting from running DiskBalancer.",
        *(f"{rank}/{len(worst)} {_node_line(node)}" for rank, node in enumerate(worst, 1)),
    ]


def node_report(node: Node) -> list[str]:
    return [_node_line(node), *sorted(map(_disk_line, node.disks)), ""]


def _node_line(node: Node) -> str:
    return (
        f"{node.host_name}[{node.ip}:{node.ipc_port}] - <{node.uuid}>: {len(node.disks)} volumes"
        f" with node data density {_rounded(node.density)}."
    )


def _disk_line(disk: Disk) -> str:
    used, free = (
        f"{_rounded(size / disk.capacity if disk.capacity else 0)} {name}: {size}/{disk.capacity}"
        for name, size in (("used", disk.used), ("free", disk.capacity - disk.used))
    )
    return (
        f"[{disk.storage_type}: volume-{disk.path}] - {used}, {free}, isFailed: {disk.failed},"
        f" isReadOnly: {disk.read_only}, isSkip: {disk.is_skipped},"
        f" isTransient: {disk.is_transient}."
    )


def _rounded(share: float) -> Decimal:
    """Rounds like Java's `%.2f`."""
    return Decimal(repr(share)).quantize(Decimal("0.01"), ROUND_HALF_UP)
