"""Writing a block through the DataNode of this process, and a second one behind it."""

from __future__ import annotations

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.client import ClientSettings
from hdfsd.client.block_connection import OutgoingPacket, WriteSetup
from hdfsd.client.datanodes import DataNodes
from hdfsd.client.local_connection import LocalConnection
from hdfsd.client.pipeline import PipelineFailed, Targets
from hdfsd.datanode.data_port.local_blocks import LocalBlocks
from hdfsd.datanode.replicas.block_change import BlockStatus
from hdfsd.datanode.transfer.peers import Peers
from hdfsd.protocol.wire.messages import hdfs
from hdfsd.protocol.wire.packets import Stage, packet_header
from tests.unit.datanode.conftest import NAMESPACE, Node

BLOCK_ID = 1073741825
DATA = bytes(range(256)) * 4096


class Writing:
    """A client's side of one block on two nodes."""

    def __init__(self, first: Node, second: Node) -> None:
        conf = Configuration.parse([], {"dfs.client.socket-timeout": "5000"})
        local = LocalBlocks(first.store, Peers(first.settings, first.datanode_id))
        self.datanodes = DataNodes(ClientSettings.from_configuration(conf).data, "client", local)
        located = hdfs.LocatedBlockProto(
            offset=0, corrupt=False, locs=[first.target, second.target]
        )
        located.b.poolId, located.b.blockId = NAMESPACE.block_pool_id, BLOCK_ID
        located.b.generationStamp = 1
        token = located.blockToken
        token.identifier = token.password = b""
        token.kind = token.service = ""
        targets = Targets(tuple(located.locs), ("", ""), (hdfs.DISK, hdfs.DISK))
        setup = WriteSetup(located, Stage.PIPELINE_SETUP_CREATE)
        self.connection = LocalConnection(local, self.datanodes, targets, setup)
        self.seqno = self.offset = 0

    def send(self, data: bytes, *, last: bool = False) -> int:
        crcs = self.datanodes.checksum.crcs(data)
        head = packet_header(
            offset=self.offset,
            seqno=self.seqno,
            data_bytes=len(data),
            crcs_bytes=len(crcs),
            last=last,
        )
        self.offset += len(data)
        self.connection.send(OutgoingPacket(self.seqno, self.offset, head + crcs, data))
        self.seqno += 1
        return self.seqno - 1

    def wait_for(self, seqno: int) -> None:
        while (self.connection.acknowledged() or 0) < seqno:
            pass


@pytest.fixture
def nodes(tmp_path: Path) -> Iterator[tuple[Node, Node]]:
    made = Node(tmp_path / "1"), Node(tmp_path / "2")
    yield made
    for node in made:
        node.stop()


def content(node: Node) -> bytes:
    (path,) = node.files(f"**/blk_{BLOCK_ID}")
    return path.read_bytes()


def test_both_nodes_get_the_block(nodes: Any) -> None:
    writing = Writing(*nodes)
    writing.send(DATA)
    writing.send(DATA[:1000])
    writing.wait_for(writing.send(b"", last=True))
    with pytest.raises(PipelineFailed, match="no acknowledgement is due"):
        writing.connection.acknowledged()
    writing.connection.close()
    for node in nodes:
        node.listener.wait_for(BlockStatus.RECEIVED, BLOCK_ID)
        assert content(node) == DATA + DATA[:1000]


def test_a_lost_second_node_is_named(nodes: Any) -> None:
    writing = Writing(*nodes)
    writing.wait_for(writing.send(DATA))
    nodes[1].stop()
    with pytest.raises(PipelineFailed) as failure:
        for _ in range(100):
            writing.wait_for(writing.send(DATA))
    assert failure.value.index == 1
    writing.connection.close()
    assert content(nodes[0]).startswith(DATA)


def test_another_writer_takes_over_from_one_that_waits_for_data(nodes: Any) -> None:
    writing = Writing(*nodes)
    writing.wait_for(writing.send(DATA))
    nodes[0].store.open_replicas.stop_writer(BLOCK_ID)
    with pytest.raises(PipelineFailed, match="interrupted"):
        writing.send(DATA)
    writing.connection.close()


def test_one_that_waits_for_acknowledgements_ends_too(nodes: Any) -> None:
    writing = Writing(*nodes)
    writing.wait_for(writing.send(DATA))
    with ThreadPoolExecutor(1) as threads:
        waiting = threads.submit(writing.connection.acknowledged)
        nodes[0].store.open_replicas.stop_writer(BLOCK_ID)
        with pytest.raises(PipelineFailed, match="interrupted"):
            waiting.result(10)
    writing.connection.close()


def test_an_unreachable_second_node_is_named(nodes: Any) -> None:
    nodes[1].stop()
    with pytest.raises(PipelineFailed) as failure:
        Writing(*nodes)
    assert failure.value.index == 1
