"""A client that can't reach the DataNodes which its NameNode considers alive."""

from __future__ import annotations

import socket
from typing import Any

import pytest

from hdfsd.base.errors import IOFault
from hdfsd.client.block_writer import BlockWriter, WritableFile
from hdfsd.client.datanodes import DataNodes
from hdfsd.client.pipeline import PipelineFailed
from hdfsd.config.configuration import Configuration
from hdfsd.config.settings.client import ClientSettings
from hdfsd.wire.messages import Message, client_namenode, hdfs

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


def test_the_latest_failure_is_listed_last() -> None:
    """hdfsd's NameNode takes that DataNode last when it has to choose an excluded one."""
    datanodes = DataNodes(ClientSettings.from_configuration(Configuration.parse([])).data, "client")
    for uuid in "abca":
        datanodes.exclude(hdfs.DatanodeInfoProto(id=hdfs.DatanodeIDProto(datanodeUuid=uuid)))
    assert [node.id.datanodeUuid for node in datanodes.excluded] == ["b", "c", "a"]


def test_a_datanode_that_keeps_blaming_its_neighbours_is_excluded(monkeypatch) -> None:
    """The DataNode c reaches no other. The NameNode avoids the latest failures, as hdfsd's does."""
    pipelines = []

    def namenode(method: str, request: Any) -> Message:
        answer = client_namenode.AddBlockResponseProto()
        if method == "addBlock":
            excluded = [node.id.datanodeUuid for node in request.excludeNodes]
            pipelines.append("".join([*(n for n in "cab" if n not in excluded), *excluded][:2]))
            block = answer.block.b
            block.poolId, block.blockId, block.generationStamp = "BP-1", len(pipelines), 1001
            for uuid in pipelines[-1]:
                node = answer.block.locs.add().id
                node.ipAddr, node.hostName, node.datanodeUuid = "127.0.0.1", uuid, uuid
                node.xferPort = node.infoPort = node.ipcPort = 0
                answer.block.storageIDs.append(f"DS-{uuid}")
                answer.block.storageTypes.append(hdfs.DISK)
        return answer

    def connect(*_: object) -> None:
        if pipelines[-1].startswith("c"):
            raise PipelineFailed(1, "no connection from c")

    monkeypatch.setattr(BlockWriter, "_connect", connect)
    datanodes = DataNodes(ClientSettings.from_configuration(Configuration.parse([])).data, "client")
    BlockWriter(namenode, datanodes, WritableFile("/f", 16386, 1 << 20, 3)).create(None)
    assert pipelines == ["ca", "cb", "ca", "ba"]
