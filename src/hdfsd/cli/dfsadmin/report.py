"""Adapter. `hdfsd dfsadmin -report` and `-printTopology`: the DataNodes and their space (DFSAdmin,
DatanodeInfo)."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

from hdfsd.base.command_syntax import (
    Syntax,
)
from hdfsd.base.errors import NoSuchMethod, Unsupported
from hdfsd.base.java.formats import date_text, share_text, size_with_text
from hdfsd.base.units import rough_duration
from hdfsd.client.fs.filesystems import FileSystems, HdfsFileSystem
from hdfsd.io.java_addresses import host_name, look_up_all
from hdfsd.protocol.wire.admin_states import ADMIN_STATES
from hdfsd.protocol.wire.leaving_progress import LeavingProgress
from hdfsd.protocol.wire.messages import Message, client_namenode, hdfs
from hdfsd.tools.console.daemon_calls import Command, active_namenode, default_hdfs

REPORT_HELP = """Shows the space of the cluster, blocks that need attention, and the DataNodes.
\tThe space used includes replicas, checksums and snapshots, unlike that of `dfs -du`.
\tWith options, only these DataNodes are listed."""
TOPOLOGY_HELP = "Shows the racks and their DataNodes, as the NameNode sees them."
DEFAULT_RACK = "/default-rack"

Ask = Callable[[str, Message], Any]
"""A function that calls the one NameNode from which a report takes all its figures."""

_SLOW = "-slownodes"
_KINDS: Mapping[str, tuple[str, client_namenode.DatanodeReportTypeProto]] = {
    "-live": ("Live", client_namenode.LIVE),
    "-dead": ("Dead", client_namenode.DEAD),
    "-decommissioning": ("Decommissioning", client_namenode.DECOMMISSIONING),
    "-enteringmaintenance": ("Entering maintenance", client_namenode.ENTERING_MAINTENANCE),
    "-inmaintenance": ("In maintenance", client_namenode.IN_MAINTENANCE),
}
REPORT = Syntax(*_KINDS, _SLOW)
_States = hdfs.DatanodeInfoProto
_STATUS = {
    _States.NORMAL: "Normal",
    _States.DECOMMISSION_INPROGRESS: "Decommission in progress",
    _States.DECOMMISSIONED: "Decommissioned",
    _States.ENTERING_MAINTENANCE: "Entering maintenance",
    _States.IN_MAINTENANCE: "In maintenance",
}


def run_report(filesystems: FileSystems, words: Sequence[str]) -> None:
    ask = _asking(default_hdfs(filesystems))
    print("\n".join(_figures(ask)))
    known = list(REPORT.options)
    wanted = [word for word in known if word in words]
    for word in words:
        if word not in known:
            print(f"report: {word} is not an option and has no effect", file=sys.stderr)
    for title, nodes in _lists(ask, wanted).values():
        if nodes or wanted:
            print(f"{title} datanodes ({len(nodes)}):\n")
        for text in look_up_all(node_text, nodes):
            print(f"{text}\n\n")


def json_report(filesystems: FileSystems, words: Sequence[str]) -> object:
    ask = _asking(default_hdfs(filesystems))
    stats = ask("getFsStats", client_namenode.GetFsStatusRequestProto())
    blocks = ask(
        "getFsReplicatedBlockStats", client_namenode.GetFsReplicatedBlockStatsRequestProto()
    )
    groups = ask("getFsECBlockGroupStats", client_namenode.GetFsECBlockGroupStatsRequestProto())
    wanted = [word for word in REPORT.options if word in words]
    deletions = blocks.pending_deletion_blocks + groups.pending_deletion_blocks
    return {
        "safeMode": _safe_mode(ask),
        "capacity": stats.capacity,
        "used": stats.used,
        "remaining": stats.remaining,
        "underReplicatedBlocks": stats.under_replicated,
        "corruptBlocks": blocks.corrupt_blocks + groups.corrupt_blocks,
        "missingBlocks": blocks.missing_blocks + groups.missing_blocks,
        "missingBlocksWithReplicationOne": blocks.missing_repl_one_blocks,
        "pendingDeletionBlocks": deletions if blocks.HasField("pending_deletion_blocks") else None,
        "lowRedundancyBlockGroups": groups.low_redundancy,
        "corruptBlockGroups": groups.corrupt_blocks,
        "missingBlockGroups": groups.missing_blocks,
        "bytesInFuture": stats.blocks_in_future,
        "datanodes": {
            word[1:]: [_node_json(n) for n in nodes]
            for word, (_, nodes) in _lists(ask, wanted).items()
        },
    }


def _asking(filesystem: HdfsFileSystem) -> Ask:
    """Chooses the NameNode to ask. In a nameservice that is the active one, because the others do
    not count missing blocks."""
    if not filesystem.is_logical:
        return filesystem.call_active
    active = active_namenode(filesystem)
    if active is not None:
        return lambda method, request: filesystem.call_namenode(active, method, request)
    print(
        "report: no NameNode is active: a standby answers, which counts no missing or"
        " under-replicated blocks",
        file=sys.stderr,
    )
    return filesystem.call_active


def _safe_mode(ask: Ask) -> bool:
    request = client_namenode.SetSafeModeRequestProto(
        action=client_namenode.SAFEMODE_GET, checked=False
    )
    return bool(ask("setSafeMode", request).result)


def _lists(
    ask: Ask, wanted: Sequence[str]
) -> Mapping[str, tuple[str, Sequence[hdfs.DatanodeInfoProto]]]:
    """Returns the wanted lists by their options, or else all lists that the NameNode has."""
    found = {}
    for word in wanted or REPORT.options:
        try:
            found[word] = _nodes(ask, word)
        except NoSuchMethod, Unsupported:
            if wanted:
                raise
    return found


def _nodes(ask: Ask, word: str) -> tuple[str, Sequence[hdfs.DatanodeInfoProto]]:
    """Returns the title and the DataNodes of the list that an option asks for."""
    if word == _SLOW:
        request = client_namenode.GetSlowDatanodeReportRequestProto()
        return "Slow", ask("getSlowDatanodeReport", request).datanodeInfoProto
    title, kind = _KINDS[word]
    return title, _report(ask, kind)


def _report(
    ask: Ask, kind: client_namenode.DatanodeReportTypeProto
) -> Sequence[hdfs.DatanodeInfoProto]:
    request = client_namenode.GetDatanodeReportRequestProto(type=kind)
    found: Sequence[hdfs.DatanodeInfoProto] = ask("getDatanodeReport", request).di
    return found


def _figures(ask: Ask) -> Iterator[str]:
    stats = ask("getFsStats", client_namenode.GetFsStatusRequestProto())
    if _safe_mode(ask):
        yield "Safe mode is ON"
        if stats.blocks_in_future:
            yield from (
                "\nWARNING: ",
                "Name node has detected blocks with generation stamps in future.",
                f"Forcing exit from safemode will cause {stats.blocks_in_future} byte(s) to be"
                " deleted.",
                "If you are sure that the NameNode was started with the correct metadata files"
                " then you may proceed with '-safemode forceExit'\n",
            )
    present = stats.used + stats.remaining
    yield f"Configured Capacity: {size_with_text(stats.capacity)}"
    yield f"Present Capacity: {size_with_text(present)}"
    yield f"DFS Remaining: {size_with_text(stats.remaining)}"
    yield f"DFS Used: {size_with_text(stats.used)}"
    yield f"DFS Used%: {share_text(stats.used, present)}"
    blocks = ask(
        "getFsReplicatedBlockStats", client_namenode.GetFsReplicatedBlockStatsRequestProto()
    )
    yield "Replicated Blocks:"
    yield f"\tUnder replicated blocks: {blocks.low_redundancy}"
    yield f"\tBlocks with corrupt replicas: {blocks.corrupt_blocks}"
    yield f"\tMissing blocks: {blocks.missing_blocks}"
    yield f"\tMissing blocks (with replication factor 1): {blocks.missing_repl_one_blocks}"
    yield from _last_figures(blocks)
    groups = ask("getFsECBlockGroupStats", client_namenode.GetFsECBlockGroupStatsRequestProto())
    yield "Erasure Coded Block Groups: "
    yield f"\tLow redundancy block groups: {groups.low_redundancy}"
    yield f"\tBlock groups with corrupt internal blocks: {groups.corrupt_blocks}"
    yield f"\tMissing block groups: {groups.missing_blocks}"
    yield from _last_figures(groups)
    yield "\n-------------------------------------------------"


def _last_figures(stats: Any) -> Iterator[str]:
    if stats.badly_distributed_blocks:  # Hadoop 3.5 also prints a 0, and 3.4 has no such line.
        yield f"\tBadly Distributed Blocks: {stats.badly_distributed_blocks}"
    if stats.HasField("highest_prio_low_redundancy_blocks"):
        yield (
            "\tLow redundancy blocks with highest priority to recover: "
            f"{stats.highest_prio_low_redundancy_blocks}"
        )
    if stats.HasField("pending_deletion_blocks"):
        yield f"\tPending deletion blocks: {stats.pending_deletion_blocks}"


def node_text(node: hdfs.DatanodeInfoProto) -> str:
    """Formats the report of one DataNode (DatanodeInfo.getDatanodeReport)."""
    cache_left = node.cacheCapacity - node.cacheUsed
    reported_ms = node.lastBlockReportTime
    lines = [
        f"Name: {_name(node)} ({host_name(node.id.ipAddr)})",
        f"Hostname: {node.id.hostName}",
        *([f"Rack: {node.location}"] if node.location not in ("", DEFAULT_RACK) else []),
        *([f"Upgrade domain: {node.upgradeDomain}"] if node.upgradeDomain else []),
        f"Decommission Status : {_STATUS[node.adminState]}",
        f"Configured Capacity: {size_with_text(node.capacity)}",
        f"DFS Used: {size_with_text(node.dfsUsed)}",
        f"Non DFS Used: {size_with_text(_non_dfs_used(node))}",
        f"DFS Remaining: {size_with_text(node.remaining)}",
        f"DFS Used%: {share_text(node.dfsUsed, node.capacity, 100)}",
        f"DFS Remaining%: {share_text(node.remaining, node.capacity)}",
        f"Configured Cache Capacity: {size_with_text(node.cacheCapacity)}",
        f"Cache Used: {size_with_text(node.cacheUsed)}",
        f"Cache Remaining: {size_with_text(cache_left)}",
        f"Cache Used%: {share_text(node.cacheUsed, node.cacheCapacity, 100)}",
        f"Cache Remaining%: {share_text(cache_left, node.cacheCapacity)}",
        f"Xceivers: {node.xceiverCount}",
        f"Last contact: {date_text(node.lastUpdate)}",
    ]
    if node.HasField("lastBlockReportTime"):
        lines.append(f"Last Block Report: {date_text(reported_ms) if reported_ms else 'Never'}")
    if node.HasField("numBlocks"):
        lines.append(f"Num of Blocks: {node.numBlocks}")
    if progress := LeavingProgress.of(node):
        lines.append(f"Copy progress: {_progress_text(progress)}")
    return "\n".join(lines)


def _progress_text(progress: LeavingProgress) -> str:
    done = f"{progress.done} of {progress.done + progress.left} blocks ({progress.percent}%)"
    if progress.left_ms is None:
        return f"{done}, the time left is not known yet"
    return f"{done}, about {rough_duration(progress.left_ms)} left"


def _progress_json(node: hdfs.DatanodeInfoProto) -> Mapping[str, object]:
    if (progress := LeavingProgress.of(node)) is None:
        return {}
    return {"blocksDone": progress.done, "blocksLeft": progress.left, "leftMs": progress.left_ms}


def _name(node: hdfs.DatanodeInfoProto) -> str:
    return f"{node.id.ipAddr}:{node.id.xferPort}"


def _non_dfs_used(node: hdfs.DatanodeInfoProto) -> int:
    if node.HasField("nonDfsUsed"):
        return node.nonDfsUsed
    return max(0, node.capacity - node.dfsUsed - node.remaining)


def _node_json(node: hdfs.DatanodeInfoProto) -> Mapping[str, object]:
    return {
        "address": _name(node),
        "ipcAddress": f"{node.id.ipAddr}:{node.id.ipcPort}",
        "hostName": node.id.hostName,
        "uuid": node.id.datanodeUuid,
        "softwareVersion": node.softwareVersion or None,
        "rack": node.location,
        "state": _States.AdminState.Name(node.adminState),
        "capacity": node.capacity,
        "used": node.dfsUsed,
        "nonDfsUsed": _non_dfs_used(node),
        "remaining": node.remaining,
        "cacheCapacity": node.cacheCapacity,
        "cacheUsed": node.cacheUsed,
        "xceivers": node.xceiverCount,
        "blocks": node.numBlocks if node.HasField("numBlocks") else None,
        "lastContactMs": node.lastUpdate,
        "lastBlockReportMs": node.lastBlockReportTime or None,
        **_progress_json(node),
    }


def run_topology(filesystems: FileSystems, words: Sequence[str]) -> None:
    for rack, nodes in _racks(filesystems).items():
        print(f"Rack: {rack}")
        names = look_up_all(host_name, (node.id.ipAddr for node in nodes))
        for node, name in zip(nodes, names, strict=True):
            print(f"   {_name(node)} ({name}) {ADMIN_STATES[node.adminState]}")
        print()


def json_topology(filesystems: FileSystems, words: Sequence[str]) -> object:
    return [
        {"rack": rack, "datanodes": [_node_json(node) for node in nodes]}
        for rack, nodes in _racks(filesystems).items()
    ]


def _racks(filesystems: FileSystems) -> Mapping[str, Sequence[hdfs.DatanodeInfoProto]]:
    """Returns all DataNodes by rack, with racks and DataNodes sorted."""
    filesystem = default_hdfs(filesystems)
    found: dict[str, list[hdfs.DatanodeInfoProto]] = {}
    for node in sorted(_report(filesystem.call_active, client_namenode.ALL), key=_name):
        found.setdefault(node.location or DEFAULT_RACK, []).append(node)
    return dict(sorted(found.items()))


COMMANDS: Mapping[str, Command] = {
    "-report": Command(
        REPORT, run_report, REPORT_HELP, misuse=f"[-report] {REPORT}", report=json_report
    ),
    "-printTopology": Command(Syntax(), run_topology, TOPOLOGY_HELP, report=json_topology),
}
