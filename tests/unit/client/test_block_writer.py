"""A client that can't reach the DataNodes which its NameNode considers alive."""

from __future__ import annotations

import socket
from typing import Any

import pytest

from hdfsd.base.errors import IOFault
from hdfsd.client.block_writer import BlockWriter, WritableFile
from hdfsd.client.datanodes import DataNodes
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
