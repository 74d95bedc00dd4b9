"""`hdfsd dfs` reads a file that is being written, from a DataNode."""

from __future__ import annotations

import random
from typing import Any, cast

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.client import ClientSettings
from hdfsd.base.errors import ConnectFailed, IOFault
from hdfsd.base.ids import Address
from hdfsd.client.datanodes import DataNodes
from hdfsd.client.file_reader import read_file
from hdfsd.datanode.namenodes.messages import extended_block_message
from hdfsd.datanode.namenodes.nameservice import Nameservice
from hdfsd.datanode.services import ClientDatanodeService
from hdfsd.io.clock import RealClock
from hdfsd.protocol.rpc.server import Call
from hdfsd.protocol.wire.messages import Message, hdfs

DATA = random.Random(6).randbytes(1500)
POOL = "BP-1-127.0.0.1-1"


def located(node: Any, *blocks: Any, complete: bool = False) -> hdfs.LocatedBlocksProto:
    """As a NameNode answers for an open file: a last block that is not complete adds nothing to the
    length."""
    found = hdfs.LocatedBlocksProto(
        fileLength=0, underConstruction=True, isLastBlockComplete=complete
    )
    for block in blocks:
        into = found.blocks.add(offset=found.fileLength, corrupt=False)
        found.fileLength += block.num_bytes
        into.b.CopyFrom(extended_block_message(block, POOL))
        into.blockToken.identifier = into.blockToken.password = b""
        into.blockToken.kind = into.blockToken.service = ""
        into.locs.append(node.target)
    found.lastBlock.CopyFrom(found.blocks[-1])
    return found


def read(node: Any, found: hdfs.LocatedBlocksProto, call: Any = None) -> bytes:
    service = ClientDatanodeService(
        node.store,
        cast(Nameservice, None),
        RealClock(),
        balance_bandwidth=0,
        administrators=cast(Any, None),
        orders=cast(Any, None),
        reconfiguration=cast(Any, None),
    )

    def call_datanode(_: Address, method: str, request: Any) -> Any:
        assert method == "getReplicaVisibleLength"
        return service.get_replica_visible_length(request, cast(Call, None))

    def namenode(method: str, request: Message) -> Any:
        raise AssertionError(method)

    settings = ClientSettings.from_configuration(Configuration.parse([])).data
    pieces = read_file(
        namenode, call or call_datanode, DataNodes(settings, "reader"), "/log", found
    )
    return b"".join(pieces)


def test_flushed_data_can_be_read(lab: Any) -> None:
    node = lab.start()
    lab.write([node], lab.block(5), b"first")
    writing = lab.Writing([node], lab.block())
    writing.send(0, DATA)
    writing.ack()
    assert read(node, located(node, lab.block(5, size=5), lab.block())) == b"first" + DATA


def test_a_block_that_no_datanode_has_yet_is_empty(lab: Any) -> None:
    node = lab.start()
    assert read(node, located(node, lab.block())) == b""


def test_a_last_block_that_is_complete_is_read_once(lab: Any) -> None:
    node = lab.start()
    lab.write([node], lab.block(), DATA)
    assert read(node, located(node, lab.block(size=len(DATA)), complete=True)) == DATA


def test_silent_datanodes_do_not_make_a_file_shorter(lab: Any) -> None:
    def unreachable(address: Address, method: str, request: Message) -> Any:
        raise ConnectFailed("refused")

    node = lab.start()
    with pytest.raises(IOFault, match=r"Cannot obtain block length for .*refused"):
        read(node, located(node, lab.block()), unreachable)
