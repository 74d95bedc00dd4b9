"""Core. The DataNodes in the attributes of the bean NameNodeInfo: LiveNodes, DeadNodes, DecomNodes,
EnteringMaintenanceNodes. Each is a JSON object in a string, as in Hadoop.

A cluster may have thousands of DataNodes, so they are written in steps.
"""

from __future__ import annotations

import json
import math
from collections.abc import Generator, Iterable, Mapping, Sequence
from typing import Any

from hdfsd.base.config.sizes import ORDINARY
from hdfsd.base.java.formats import percent_text, percentage
from hdfsd.daemons.web.server.jackson_text import LongText, encoded_part
from hdfsd.namenode.blocks.datanodes import DataNode
from hdfsd.namenode.blocks.decommission import Leaving
from hdfsd.namenode.blocks.located import node_info
from hdfsd.protocol.wire.admin_states import ADMIN_STATES
from hdfsd.protocol.wire.messages import hdfs

_States = hdfs.DatanodeInfoProto
Row = dict[str, Any]


def json_of_nodes(
    rows: Iterable[tuple[str, Row]], step: int = ORDINARY.listed_nodes_step
) -> Generator[None, None, str]:
    """Encodes the rows as a JSON object, in steps. Each row comes with its node's `host:port`."""
    parts, encoded = ["{"], ["{"]
    for number, (name, row) in enumerate(rows):
        comma = "," if number else ""
        part = f"{comma}{json.dumps(name)}:{json.dumps(row, separators=(',', ':'))}"
        parts.append(part)
        encoded.append(encoded_part(part))
        if number % step == step - 1:
            yield
    return LongText.of([*parts, "}"], [*encoded, "}"])


def name_of(node: DataNode) -> str:
    return f"{node.host}:{node.xfer_port}"


def live_row(node: DataNode, now_ms: int) -> Row:
    """Describes a live DataNode, like FSNamesystem.getLiveNodes."""
    sums, storages = node_info(node), node.storages.values()
    usages = [percentage(s.block_pool_used, s.capacity, empty=100.0) for s in storages]
    row = {
        "infoAddr": f"{node.ip}:{node.info_port}",
        "infoSecureAddr": f"{node.ip}:{node.info_secure_port}",
        "xferaddr": node.xfer_address,
        "location": node.location,
        "uuid": node.uuid,
        "lastContact": _seconds_since(node, now_ms),
        "usedSpace": sums.dfsUsed,
        "adminState": ADMIN_STATES[node.admin_state],
        "nonDfsUsedSpace": sums.nonDfsUsed,
        "capacity": sums.capacity,
        "numBlocks": node.num_blocks,
        "version": node.software_version,
        "used": sums.dfsUsed,
        "remaining": sums.remaining,
        "blockScheduled": node.scheduled,
        "blockPoolUsed": sums.blockPoolUsed,
        "blockPoolUsedPercent": percentage(sums.blockPoolUsed, sums.capacity, empty=100.0),
        "volfails": node.failed_volumes,
        "lastBlockReport": (now_ms - node.last_report_ms) // 60_000,
        "blockPoolUsedPercentStdDev": deviation(usages),
    }
    if node.failed_volumes:
        row["failedStorageIDs"] = node.failed_locations
        row["lastVolumeFailureDate"] = node.last_volume_failure_wall_ms
        row["estimatedCapacityLostTotal"] = node.capacity_lost
    if node.upgrade_domain:
        row["upgradeDomain"] = node.upgrade_domain
    return row


def dead_row(node: DataNode, now_ms: int) -> Row:
    """Describes a dead DataNode, like FSNamesystem.getDeadNodes."""
    return {
        "lastContact": _seconds_since(node, now_ms),
        "decommissioned": node.admin_state == _States.DECOMMISSIONED,
        "adminState": ADMIN_STATES[node.admin_state],
        "xferaddr": node.xfer_address,
        "location": node.location,
        "uuid": node.uuid,
    }


def decommissioning_row(node: DataNode, leaving: Leaving, now_ms: int) -> Row:
    """Describes a DataNode that is being decommissioned, like FSNamesystem.getDecomNodes."""
    row = _leaving_row(node, leaving, "decommissionOnlyReplicas")
    return row | {"decommissionDuration": now_ms - leaving.since_ms}


def maintenance_row(node: DataNode, leaving: Leaving) -> Row:
    """Describes a DataNode that is entering maintenance, like
    FSNamesystem.getEnteringMaintenanceNodes."""
    return _leaving_row(node, leaving, "maintenanceOnlyReplicas")


def _leaving_row(node: DataNode, leaving: Leaving, without_others: str) -> Row:
    return {
        "xferaddr": node.xfer_address,
        "location": node.location,
        "uuid": node.uuid,
        "underReplicatedBlocks": len(leaving.blocks),
        without_others: leaving.without_others,
        "underReplicateInOpenFiles": leaving.in_open_files,
        "progressPercent": leaving.progress.percent,
        "timeLeftMs": leaving.progress.left_ms,
    }


def unheard_row(info: hdfs.DatanodeInfoProto, now_ms: int) -> tuple[str, Row]:
    """Returns the name and row of a DataNode that is in the include list but has never
    registered."""
    return f"{info.id.hostName}:{info.id.xferPort}", {
        "lastContact": now_ms // 1000,
        "decommissioned": info.adminState == _States.DECOMMISSIONED,
        "adminState": ADMIN_STATES[info.adminState],
        "xferaddr": f"{info.id.ipAddr}:{info.id.xferPort}",
        "location": info.location,
        "uuid": "",
    }


def _seconds_since(node: DataNode, now_ms: int) -> int:
    return (now_ms - node.last_update_ms) // 1000


def usage_text(usages: Sequence[float]) -> Mapping[str, str]:
    """Describes how evenly the DataNodes are filled, like FSNamesystem.getNodeUsage."""
    ordered = sorted(usages) or [0.0]
    values = {
        "min": ordered[0],
        "median": ordered[len(ordered) // 2],
        "max": ordered[-1],
        "stdDev": deviation(ordered),
    }
    return {name: percent_text(value) for name, value in values.items()}


def deviation(values: Sequence[float]) -> float:
    """Returns the standard deviation; 0 for no values."""
    if not values:
        return 0.0
    mean = sum(values) / len(values)
    return math.sqrt(sum((value - mean) ** 2 for value in values) / len(values))
