"""The DataNode that a new file is sent to."""

from __future__ import annotations

from typing import Any

from hdfsd.daemons.web.webhdfs.datanode_choice import DataNodeChoice
from hdfsd.namenode.blocks.datanodes import DataNode
from hdfsd.namenode.blocks.topology.racks import Racks
from hdfsd.protocol.wire.messages import hdfs
from simulator.ports.randomness import SimDice


class Registry:
    """Three DataNodes; `stale` ones have not been heard from."""

    def __init__(self) -> None:
        self.nodes = [DataNode(f"uuid{number}") for number in range(3)]
        self.stale: set[str] = set()
        for number, node in enumerate(self.nodes):
            node.connected = True
            node.info = hdfs.DatanodeInfoProto()
            node.info.id.datanodeUuid = node.uuid
            node.info.id.ipAddr, node.info.id.hostName = f"10.0.0.{number}", f"host{number}"
            node.info.id.xferPort = 9866

    racks = Racks({"10.9.9.9": "/r2"})

    def at_host(self, host: str) -> list[DataNode]:
        return [node for node in self.nodes if node.info and node.info.id.ipAddr == host]

    def live(self) -> list[DataNode]:
        return list(self.nodes)

    def is_avoided_by_writers(self, node: DataNode) -> bool:
        return node.suspect

    def is_stale(self, node: DataNode, now_ms: int) -> bool:
        return node.uuid in self.stale


class Clock:
    def now_ms(self) -> int:
        return 0


def chosen(registry: Registry, client: str, *excluded: str) -> set[str | None]:
    """Returns the DataNodes that are chosen over many requests."""
    parts: Any = registry, Clock(), SimDice("1")
    choice = DataNodeChoice(*parts)
    found = [choice.near(client, set(excluded)) for _ in range(50)]
    return {node and node.hostName for node in found}


def test_the_client_s_machine_comes_first() -> None:
    registry = Registry()
    assert chosen(registry, "10.0.0.1") == {"host1"}
    assert chosen(registry, "10.9.9.9") == {"host0", "host1", "host2"}


def test_excluded_and_stale_nodes_are_left_out() -> None:
    registry = Registry()
    assert chosen(registry, "10.0.0.1", "host1:9866") == {"host0", "host2"}
    assert chosen(registry, "10.0.0.1", "10.0.0.0", "host1:1") == {"host1"}
    registry.stale.add("uuid1")
    assert chosen(registry, "10.0.0.1", "host0") == {"host2"}
    assert chosen(registry, "10.0.0.1", "host0", "host2") == {None}


def test_suspected_and_disconnected_nodes_are_the_last_resort() -> None:
    registry = Registry()
    registry.nodes[0].suspect, registry.nodes[1].connected = True, False
    assert chosen(registry, "10.0.0.0") == chosen(registry, "10.0.0.1") == {"host2"}
    assert chosen(registry, "10.0.0.0", "host2") == {"host0", "host1"}


def test_the_client_s_rack_comes_next() -> None:
    registry = Registry()
    registry.live()[2].location = "/r2"
    assert chosen(registry, "10.9.9.9") == {"host2"}
