"""Data. Storage groups, blocks and settings for the tests of the balancer's and mover's cores."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from hdfsd.base.config.configuration import Configuration
from hdfsd.protocol.wire.messages import hdfs
from hdfsd.tools.balancing.cluster_view import Group, LocatedBlock, Move, Replica
from hdfsd.tools.balancing.schedule import Schedule
from hdfsd.tools.balancing.settings import MoveSettings


def group(
    name: str, used: int = 0, *, rack: str = "/r1", kind: int = hdfs.DISK, capacity: int = 1000
) -> Group:
    identity = hdfs.DatanodeIDProto(
        ipAddr=name, hostName=f"{name}.Example", datanodeUuid=name, xferPort=1
    )
    node = hdfs.DatanodeInfoProto(id=identity, location=rack)
    return Group(node, kind, capacity, used, capacity - used)


def block(number: int, *holders: Group, size: int = 10) -> LocatedBlock:
    return LocatedBlock(number, 1001, tuple(Replica(holder, number, size) for holder in holders))


def move(number: int, source: Group, target: Group, *others: Group, size: int = 10) -> Move:
    moved = block(number, source, *others, size=size)
    return Move(moved, moved.replicas[0], target)


def schedule(**settings: Any) -> Schedule:
    return Schedule(replace(MoveSettings.of_balancer(Configuration.defaults()), **settings))
