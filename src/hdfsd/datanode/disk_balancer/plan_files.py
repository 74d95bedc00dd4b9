"""Core. Hadoop's JSON files of the disk balancer: plans, and the cluster before a plan.

Source: Hadoop's NodePlan, MoveStep, DiskBalancerVolume and DiskBalancerCluster.
"""

from __future__ import annotations

import hashlib
import json
import uuid
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from hdfsd.base.errors import RemoteFault
from hdfsd.datanode.disk_balancer.planner import Disk, Move, Node, density
from hdfsd.datanode.replicas.space import RAM_DISK

PLAN_VERSION = 1
PLAN_BYTES_MAX = 4 << 20
"""The size of the largest plan, which has room for several thousand steps."""
VOLUME_NAMES, BANDWIDTH = "DiskBalancerVolumeName", "DiskBalancerBandwidth"
"""The keys of getDiskBalancerSetting."""
STEP_CLASS = "org.apache.hadoop.hdfs.server.diskbalancer.planner.MoveStep"


class DiskBalancerError(RemoteFault):
    java_class = "org.apache.hadoop.hdfs.server.diskbalancer.DiskBalancerException"


@dataclass(frozen=True, slots=True)
class StepOptions:
    """The limits of one step. A value of 0 stands for the DataNode's setting."""

    megabytes_per_s: int = 0
    errors_max: int = 0
    tolerance_percent: int = 0


@dataclass(frozen=True, slots=True)
class Step:
    source_id: str
    target_id: str
    size_bytes: int
    options: StepOptions


@dataclass(frozen=True, slots=True)
class Plan:
    """The parts of a plan file that its execution needs."""

    host_name: str
    ipc_port: int
    node_uuid: str
    created_ms: int
    steps: Sequence[Step]


def plan_id(text: str) -> str:
    """Returns the id of a plan, which is the SHA-1 digest of its text."""
    return hashlib.sha1(text.encode(), usedforsecurity=False).hexdigest()


# -- writing


def plan_text(node: Node, moves: Sequence[Move], options: StepOptions, now_ms: int) -> str:
    limits = {"maxDiskErrors": options.errors_max, "bandwidth": options.megabytes_per_s}
    steps = [
        {
            "@class": STEP_CLASS,
            "sourceVolume": _volume(move.source, node),
            "destinationVolume": _volume(move.target, node),
            "idealStorage": move.ideal_share,
            "bytesToMove": move.size_bytes,
            "volumeSetID": _set_id(node, move.source.storage_type),
            **{name: value for name, value in limits.items() if value},
        }
        for move in moves
    ]
    return _compact(
        {
            "volumeSetPlans": steps,
            "nodeName": node.host_name,
            "nodeUUID": node.uuid,
            "port": node.ipc_port,
            "timeStamp": now_ms,
        }
    )


def cluster_text(nodes: Sequence[Node]) -> str:
    """Returns the content of NODE.before.json."""
    found = [
        {
            "nodeDataDensity": node.density,
            "volumeSets": {
                kind: {
                    "volumes": [_volume(disk, node) for disk in disks],
                    "storageType": kind,
                    "setID": _set_id(node, kind),
                    "transient": disks[0].is_transient,
                }
                for kind, disks in node.by_type().items()
            },
            "dataNodeUUID": node.uuid,
            "dataNodeIP": node.ip,
            "dataNodePort": node.ipc_port,
            "dataNodeName": node.host_name,
            "volumeCount": len(node.disks),
        }
        for node in nodes
    ]
    return _compact(
        {"exclusionList": [], "inclusionList": [], "nodes": found, "threshold": 0.0, "output": None}
    )


def _volume(disk: Disk, node: Node) -> dict[str, object]:
    return {
        "path": disk.path,
        "capacity": disk.capacity,
        "storageType": disk.storage_type,
        "used": disk.used,
        "reserved": 0,
        "uuid": disk.storage_id,
        "failed": disk.failed,
        "volumeDataDensity": density(disk, node.by_type()[disk.storage_type]),
        "skip": disk.is_skipped,
        "transient": disk.is_transient,
        "readOnly": disk.read_only,
    }


def _set_id(node: Node, storage_type: str) -> str:
    return str(uuid.uuid5(uuid.NAMESPACE_OID, f"{node.uuid} {storage_type}"))


def _compact(value: object) -> str:
    return json.dumps(value, separators=(",", ":"))


# -- reading


def parse_plan(text: str) -> Plan:
    """Reads a plan. Raises DiskBalancerError, which names the wrong field."""
    if not text:
        raise DiskBalancerError("Invalid plan.")
    try:
        if len(text) > PLAN_BYTES_MAX:
            raise ValueError(f"it has more than {PLAN_BYTES_MAX} bytes")
        found = json.loads(text)
        steps = [_step(one) for one in _field(found, "volumeSetPlans", list)]
        if not (host_name := _field(found, "nodeName", str)).isprintable():
            raise ValueError(f"nodeName is no host name: {host_name[:80]!r}")
        return Plan(
            host_name,
            _number(found, "port", 65535),
            _field(found, "nodeUUID", str),
            _number(found, "timeStamp"),
            steps,
        )
    except (ValueError, RecursionError) as error:
        raise DiskBalancerError(f"Parsing plan failed. {error}") from error


def _step(found: object) -> Step:
    source, target = (
        _field(_field(found, name, dict), "uuid", str)
        for name in ("sourceVolume", "destinationVolume")
    )
    size, *options = (
        _number(found, name)
        for name in ("bytesToMove", "bandwidth", "maxDiskErrors", "tolerancePercent")
    )
    return Step(source, target, size, StepOptions(*options))


def _field[T: (str, int, list[Any], dict[str, Any])](found: object, name: str, kind: type[T]) -> T:
    value = found.get(name) if isinstance(found, dict) else None
    if not isinstance(value, kind):
        raise ValueError(f"{name} is missing or has the wrong type")
    return value


def _number(found: Any, name: str, most: int = (1 << 63) - 1) -> int:
    """Returns a number, which may be quoted. Hadoop leaves out those that are 0."""
    text = str(found.get(name) or 0).strip()
    if not (text.isascii() and text.isdigit()) or int(text) > most:
        raise ValueError(f"{name} must be a whole number from 0 to {most}")
    return int(text)


def checked_steps(plan: Plan, node_uuid: str, storage_types: Mapping[str, str]) -> list[Step]:
    """Returns one step for each pair of volumes. `storage_types` has the type of each storage of
    the DataNode. Raises DiskBalancerError if any step can't be carried out there."""
    if plan.node_uuid != node_uuid:
        raise DiskBalancerError("Plan was generated for another node.")
    pairs: dict[tuple[str, str], Step] = {}
    for step in plan.steps:
        pair = (step.source_id, step.target_id)
        for storage_id in pair:
            if storage_id not in storage_types:
                raise DiskBalancerError(
                    f"Disk Balancer - Unable to find volume: {storage_id}. SubmitPlan failed."
                )
        kinds = sorted({storage_types[storage_id] for storage_id in pair})
        if step.source_id == step.target_id:
            raise DiskBalancerError(
                f"Disk Balancer - Source and destination volumes are same: {step.source_id}"
            )
        if RAM_DISK in kinds:
            raise DiskBalancerError("Disk Balancer - Unable to support transient storage type.")
        if len(kinds) > 1:
            raise DiskBalancerError(
                f"Disk Balancer - A step mixes the storage types {' and '.join(kinds)}."
            )
        earlier = pairs[pair].size_bytes if pair in pairs else 0
        pairs[pair] = replace(step, size_bytes=earlier + step.size_bytes)
    return list(pairs.values())
