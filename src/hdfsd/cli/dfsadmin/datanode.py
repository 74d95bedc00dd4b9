"""Adapter. `hdfsd dfsadmin`: commands for one DataNode, at the address of its RPC server."""

from __future__ import annotations

import sys
from collections.abc import Mapping, Sequence
from typing import Any

from hdfsd.base.command_parser import parse_by_name
from hdfsd.base.command_syntax import (
    Argument,
    Option,
    Syntax,
    one_of,
)
from hdfsd.base.errors import HdfsdError, IOFault, NoSuchMethod, SaslFailed, UsageError
from hdfsd.base.java.formats import NotANumber, bytes_text, long_of
from hdfsd.base.java.versions import is_older
from hdfsd.client.fs.filesystems import FileSystems
from hdfsd.protocol.wire.hadoop_versions import SINCE, too_old
from hdfsd.protocol.wire.messages import Message, client_datanode, client_namenode, hdfs
from hdfsd.protocol.wire.services import CLIENT_DATANODE_PROTOCOL
from hdfsd.tools.console.daemon_calls import (
    FAILED,
    Command,
    call_daemon,
    daemon_address,
    default_hdfs,
    exception_text,
)

DATANODE, PLAIN_DATANODE = Argument("<datanode_host:ipc_port>"), Argument("datanode_host:ipc_port")
INCREMENTAL = Option("-incremental")
NAMENODE = Option("-namenode", Argument("<namenode_host:ipc_port>"))
FORCE, UPGRADE = "force", "upgrade"
INFO_HELP = "Shows the versions of a DataNode and how long it has been running."
VOLUMES_MISUSE = "[-getVolumeReport datanode-host:ipc_port]"
VOLUMES_HELP = "Shows the data directories of a DataNode and their space."
REPORT_HELP = """Makes a DataNode report all its blocks, or only the latest changes.
\tWithout -namenode, every NameNode gets the report."""
SHUTDOWN_HELP = (
    """Stops a DataNode. With `upgrade`, clients that write to it wait for its restart."""
)
EVICT_HELP = """Ends all writes to a DataNode; clients go on with the others.
\tThis helps when slow writers keep it from being decommissioned."""
BANDWIDTH_HELP = """Limits how fast each DataNode moves blocks to others, until it is restarted
\t(dfs.datanode.balance.bandwidthPerSec)."""
GET_BANDWIDTH_HELP = "Shows how fast a DataNode may move blocks to others."
NAMENODES_MISUSE = "[-refreshNamenodes datanode-host:ipc_port]"
NAMENODES_HELP = "Makes a DataNode read again which NameNodes it serves."
POOL_MISUSE = "[-deleteBlockPool datanode-host:ipc_port blockpoolId [force]]"
POOL_HELP = """Deletes a block pool that a DataNode no longer serves.
\tWith `force`, also if it has blocks."""


def _call(filesystems: FileSystems, address: str, method: str, request: Message) -> Any:
    return call_daemon(
        filesystems.settings, daemon_address(address), CLIENT_DATANODE_PROTOCOL, method, request
    )


def _reach(filesystems: FileSystems, address: str, method: str, request: Message) -> Any:
    """Calls a DataNode, and reports any failure with Hadoop's text "Datanode unreachable"."""
    try:
        return _call(filesystems, address, method, request)
    except UsageError, SaslFailed, NoSuchMethod:
        raise
    except HdfsdError as error:
        raise IOFault(f"Datanode unreachable. {exception_text(error)}") from error


# --- what it shows ---


def _info(filesystems: FileSystems, words: Sequence[str]) -> hdfs.DatanodeLocalInfoProto:
    request = client_datanode.GetDatanodeInfoRequestProto()
    found: hdfs.DatanodeLocalInfoProto = _reach(
        filesystems, words[0], "getDatanodeInfo", request
    ).localInfo
    return found


def run_info(filesystems: FileSystems, words: Sequence[str]) -> None:
    info = _info(filesystems, words)
    print(
        f"Uptime: {info.uptime}, Software version: {info.softwareVersion},"
        f" Config version: {info.configVersion}"
    )


def json_info(filesystems: FileSystems, words: Sequence[str]) -> object:
    info = _info(filesystems, words)
    return {
        "uptimeS": info.uptime,
        "softwareVersion": info.softwareVersion,
        "configVersion": info.configVersion,
    }


def _volumes(
    filesystems: FileSystems, words: Sequence[str]
) -> Sequence[hdfs.DatanodeVolumeInfoProto]:
    request = client_datanode.GetVolumeReportRequestProto()
    found: Sequence[hdfs.DatanodeVolumeInfoProto] = _call(
        filesystems, words[0], "getVolumeReport", request
    ).volumeInfo
    return found


def run_volumes(filesystems: FileSystems, words: Sequence[str]) -> None:
    volumes = _volumes(filesystems, words)
    print(f"Active Volumes : {len(volumes)}")
    for one in volumes:
        print(
            f"\nDirectory: {one.path}\n"
            f"StorageType: {hdfs.StorageTypeProto.Name(one.storageType)}\n"
            f"Capacity Used: {one.usedSpace}({bytes_text(one.usedSpace)})\n"
            f"Capacity Left: {one.freeSpace}({bytes_text(one.freeSpace)})\n"
            f"Capacity Reserved: {one.reservedSpace}({bytes_text(one.reservedSpace)})\n"
            f"Reserved Space for Replicas: {one.reservedSpaceForReplicas}"
            f"({bytes_text(one.reservedSpaceForReplicas)})\n"
            f"Blocks: {one.numBlocks}"
        )


def json_volumes(filesystems: FileSystems, words: Sequence[str]) -> object:
    return [
        {
            "directory": one.path,
            "storageType": hdfs.StorageTypeProto.Name(one.storageType),
            "used": one.usedSpace,
            "left": one.freeSpace,
            "reserved": one.reservedSpace,
            "reservedForReplicas": one.reservedSpaceForReplicas,
            "blocks": one.numBlocks,
        }
        for one in _volumes(filesystems, words)
    ]


def _bandwidth(filesystems: FileSystems, words: Sequence[str]) -> int:
    request = client_datanode.GetBalancerBandwidthRequestProto()
    return int(_reach(filesystems, words[0], "getBalancerBandwidth", request).bandwidth)


def run_get_bandwidth(filesystems: FileSystems, words: Sequence[str]) -> None:
    print(f"Balancer bandwidth is {_bandwidth(filesystems, words)} bytes per second.")


def json_bandwidth(filesystems: FileSystems, words: Sequence[str]) -> object:
    return {"bytesPerSecond": _bandwidth(filesystems, words)}


# --- what it does ---


def run_set_bandwidth(filesystems: FileSystems, words: Sequence[str]) -> int | None:
    """Sends the limit to the active NameNode, which passes it on to its DataNodes."""
    try:
        bandwidth = long_of(words[0])
    except NotANumber as error:
        raise UsageError(f"NumberFormatException: {error}") from None
    except ValueError as error:
        raise UsageError(str(error)) from None
    if bandwidth < 0:
        print("Bandwidth should be a non-negative integer", file=sys.stderr)
        return FAILED
    request = client_namenode.SetBalancerBandwidthRequestProto(bandwidth=bandwidth)
    filesystem = default_hdfs(filesystems)
    try:
        filesystem.call_active("setBalancerBandwidth", request)
    except HdfsdError:
        print("Balancer bandwidth is set failed.", file=sys.stderr)
        raise
    print(f"Balancer bandwidth is set to {bandwidth}")
    return None


def run_trigger_report(filesystems: FileSystems, words: Sequence[str]) -> int | None:
    rest = list(words)
    request = client_datanode.TriggerBlockReportRequestProto(incremental=INCREMENTAL.name in rest)
    if request.incremental:
        rest.remove(INCREMENTAL.name)
    to = ""
    line = parse_by_name(Syntax(NAMENODE), rest)
    namenode, rest = line.get(NAMENODE.name), line.arguments
    if namenode is not None:
        request.nnAddress = str(daemon_address(namenode))
        to = f" to namenode {namenode}"
    address = next((word for word in rest if not word.startswith("-")), None)
    if address is None:
        print("You must specify a host:port pair.", file=sys.stderr)
        return 1
    rest.remove(address)
    if rest:
        print(f"Can't understand arguments: {' '.join(rest)}", file=sys.stderr)
        return 1
    try:
        field = "TriggerBlockReportRequestProto.nnAddress"  # An older DataNode would ignore it.
        if namenode and is_older(_info(filesystems, [address]).softwareVersion, SINCE[field]):
            raise too_old(NAMENODE.name, field)
        _call(filesystems, address, "triggerBlockReport", request)
    except UsageError:
        raise
    except HdfsdError as error:
        print(f"triggerBlockReport error: {exception_text(error)}", file=sys.stderr)
        return 1
    kind = "an incremental" if request.incremental else "a full"
    print(f"Triggering {kind} block report on {address}{to}.")
    return None


def run_shutdown(filesystems: FileSystems, words: Sequence[str]) -> None:
    if words[1:] and words[1].lower() != UPGRADE:
        raise UsageError
    request = client_datanode.ShutdownDatanodeRequestProto(forUpgrade=bool(words[1:]))
    _call(filesystems, words[0], "shutdownDatanode", request)
    print(f"Submitted a shutdown request to datanode {words[0]}")


def run_evict_writers(filesystems: FileSystems, words: Sequence[str]) -> None:
    _reach(filesystems, words[0], "evictWriters", client_datanode.EvictWritersRequestProto())
    print(f"Requested writer eviction to datanode {words[0]}")


def run_refresh_namenodes(filesystems: FileSystems, words: Sequence[str]) -> None:
    request = client_datanode.RefreshNamenodesRequestProto()
    _call(filesystems, words[0], "refreshNamenodes", request)


def run_delete_pool(filesystems: FileSystems, words: Sequence[str]) -> None:
    if words[2:] and words[2] != FORCE:
        raise UsageError
    request = client_datanode.DeleteBlockPoolRequestProto(blockPool=words[1], force=bool(words[2:]))
    _call(filesystems, words[0], "deleteBlockPool", request)


COMMANDS: Mapping[str, Command] = {
    "-refreshNamenodes": Command(
        Syntax(PLAIN_DATANODE), run_refresh_namenodes, NAMENODES_HELP, misuse=NAMENODES_MISUSE
    ),
    "-getVolumeReport": Command(
        Syntax(PLAIN_DATANODE),
        run_volumes,
        VOLUMES_HELP,
        misuse=VOLUMES_MISUSE,
        report=json_volumes,
    ),
    "-deleteBlockPool": Command(
        Syntax(PLAIN_DATANODE, Argument("blockpoolId"), one_of([FORCE], optional=True)),
        run_delete_pool,
        POOL_HELP,
        misuse=POOL_MISUSE,
    ),
    "-setBalancerBandwidth": Command(
        Syntax(Argument("<bandwidth in bytes per second>")), run_set_bandwidth, BANDWIDTH_HELP
    ),
    "-getBalancerBandwidth": Command(
        Syntax(DATANODE), run_get_bandwidth, GET_BANDWIDTH_HELP, report=json_bandwidth
    ),
    "-shutdownDatanode": Command(
        Syntax(DATANODE, one_of([UPGRADE], optional=True)), run_shutdown, SHUTDOWN_HELP
    ),
    "-evictWriters": Command(Syntax(DATANODE), run_evict_writers, EVICT_HELP),
    "-getDatanodeInfo": Command(Syntax(DATANODE), run_info, INFO_HELP, report=json_info),
    "-triggerBlockReport": Command(
        Syntax(INCREMENTAL, DATANODE, NAMENODE), run_trigger_report, REPORT_HELP
    ),
}
