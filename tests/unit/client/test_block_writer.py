"""A client that can't reach the DataNodes which its NameNode considers alive."""

from __future__ import annotations

import socket
from itertools import permutations
from typing import Any

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.client import ClientSettings
from hdfsd.base.errors import IOFault
from hdfsd.client.block_writer import BlockWriter, WritableFile
from hdfsd.client.datanodes import DataNodes
from hdfsd.client.pipeline import PipelineFailed
from hdfsd.protocol.wire.messages import Message, client_namenode, hdfs

ATTEMPTS_MAX = 10


def test_unreachable_datanodes_are_tried_twice() -> None:
    calls = []
    with socket.socket() as unheard:
        # The socket is bound but does not listen: every connection is refused.
        unheard.bind(("127.0.0.1", 0))
        port = unheard.getsockname()[1]

        def namenode(method: str, request: Message) -> Any:
            calls.append(method)
            assert calls.count("addBlock") <= ATTEMPTS_MAX, "it would go on for ever"
            if not isinstance(request, client_namenode.AddBlockRequestProto):
                return None
            if request.excludeNodes:
                raise IOFault("could only be written to 0 of the 1 minReplication nodes")
            answer = client_namenode.AddBlockResponseProto()
            block = answer.block.b
            block.poolId, block.blockId, block.generationStamp = "BP-1", 5, 1001
            node = answer.block.locs.add()
            node.id.ipAddr, node.id.xferPort, node.id.datanodeUuid = "127.0.0.1", port, "dn"
            node.id.hostName, node.id.infoPort, node.id.ipcPort = "localhost", 0, 0
            answer.block.storageIDs.append("DS-1")
            answer.block.storageTypes.append(hdfs.DISK)
            return answer

        settings = ClientSettings.from_configuration(Configuration.parse([]))
        datanodes = DataNodes(settings.data, "client")
        writer = BlockWriter(namenode, datanodes, WritableFile("/f", 16386, 1 << 20, 1))
        with pytest.raises(IOFault, match=f"0 of the 1 .*127.0.0.1:{port}"):
            writer.create(None)
        for use in (lambda: writer.send(b"x"), writer.finish):
            with pytest.raises(IOFault, match="an earlier write has failed"):
                use()
    assert calls == ["addBlock", "abandonBlock", "addBlock"] * 2


def datanode(uuid: str) -> hdfs.DatanodeInfoProto:
    node = hdfs.DatanodeIDProto(ipAddr="127.0.0.1", hostName=uuid, datanodeUuid=uuid)
    node.xferPort = node.infoPort = node.ipcPort = 0
    return hdfs.DatanodeInfoProto(id=node)


def pipeline_of_new_block(
    monkeypatch, order: str, failed_before: str, *, cut: str = "", dead: str = "", stuck: str = ""
) -> str:
    """Returns the DataNodes that get a new block. Those in `cut` reach only the client, those
    in `dead` reach nobody, and those in `stuck` answer only probes. Like hdfsd's NameNode, this one
    uses excluded DataNodes to get two. It picks them in a fixed `order`, so that the writer can't
    succeed by luck."""
    pipelines = []

    def namenode(method: str, request: Any) -> Message:
        answer = client_namenode.AddBlockResponseProto()
        if method == "addBlock":
            excluded = {node.id.datanodeUuid for node in request.excludeNodes}
            ranked = sorted(order, key=excluded.__contains__)
            pipelines.append("".join(ranked[: max(2, len(order) - len(excluded))][:3]))
            block = answer.block.b
            block.poolId, block.blockId, block.generationStamp = "BP-1", len(pipelines), 1001
            for uuid in pipelines[-1]:
                answer.block.locs.append(datanode(uuid))
                answer.block.storageIDs.append(f"DS-{uuid}")
                answer.block.storageTypes.append(hdfs.DISK)
        return answer

    def connect(*_: object) -> None:
        for index, uuid in enumerate(pipelines[-1]):
            if uuid in dead:
                raise PipelineFailed(index, "the DataNode is dead")
            if uuid in stuck:
                raise PipelineFailed(index or None, "no answer in time")
            if uuid in cut:
                raise PipelineFailed(max(1, index), "the link is cut")

    datanodes = DataNodes(ClientSettings.from_configuration(Configuration.parse([])).data, "client")
    monkeypatch.setattr(BlockWriter, "_connect", connect)
    monkeypatch.setattr(datanodes, "is_reachable", lambda node, _: node.id.datanodeUuid not in dead)
    for uuid in failed_before:
        datanodes.exclude(datanode(uuid))
    BlockWriter(namenode, datanodes, WritableFile("/f", 16386, 1 << 20, 3)).create(None)
    return "".join(sorted(pipelines[-1]))


@pytest.mark.parametrize("failed_before", ["", "a", "ab", "ac", "abc"])
def test_a_new_block_gets_around_a_datanode_with_a_cut_link(monkeypatch, failed_before) -> None:
    for order in map("".join, permutations("abc")):
        assert pipeline_of_new_block(monkeypatch, order, failed_before, cut="c") == "ab"


@pytest.mark.parametrize("failed_before", ["", "a", "ab", "ac", "abc"])
def test_a_datanode_that_reports_dead_neighbours_stays_in_use(monkeypatch, failed_before) -> None:
    for order in map("".join, permutations("abcd")):
        assert pipeline_of_new_block(monkeypatch, order, failed_before, dead="cd") == "ab"


def test_a_time_out_is_blamed_on_the_first_datanode_if_all_answer_probes(monkeypatch) -> None:
    for order in map("".join, permutations("abc")):
        assert pipeline_of_new_block(monkeypatch, order, "", stuck="c") == "ab"
