"""A long incremental report is processed in steps, and never undoes a newer one."""

from __future__ import annotations

import asyncio

import pytest

from hdfsd.base.config.sizes import ORDINARY
from hdfsd.base.errors import IOFault
from hdfsd.namenode.blocks.manager_parts.reports import Changes
from tests.support.fakes.driven_namenode import DrivenNameNode
from tests.support.fakes.small_namenode import call
from tests.unit.namenode.blocks.conftest import DELETED, RECEIVED


@pytest.mark.parametrize("is_overtaken", [False, True])
def test_a_long_report_pauses_and_gives_way_to_a_newer_one(is_overtaken):
    node = DrivenNameNode()
    node.add_nodes("a")
    blocks = [node.create(f"/f{number}") for number in range(2 * ORDINARY.single_changes_step + 1)]
    (sender,) = node.blocks.datanodes.nodes()

    def send(status, some):
        request = Changes(registration=node.nodes["a"])
        add = request.blocks.add(storageUuid="a-s0").blocks.add
        for one in some:
            add(status=status, block={"blockId": one.block_id, "genStamp": 1000, "numBytes": 1})
        return node.datanode.block_received_and_deleted(request, call("getFileInfo", "hdfs"))

    rest = send(RECEIVED, blocks)
    assert sender.num_blocks == 0
    if is_overtaken:
        send(DELETED, blocks[-1:])
        with pytest.raises(IOFault, match="overtaken"):
            asyncio.run(rest)
    else:
        asyncio.run(rest)
    assert sender.num_blocks == (0 if is_overtaken else len(blocks))
    assert not sender.open_reports


def test_reports_that_arrive_together_take_turns():
    node, names = DrivenNameNode(), "abc"
    node.add_nodes(*names)
    blocks = [node.create(f"/f{number}") for number in range(100)]

    def send(name):
        request = Changes(registration=node.nodes[name])
        add = request.blocks.add(storageUuid=f"{name}-s0").blocks.add
        for one in blocks:
            add(status=RECEIVED, block={"blockId": one.block_id, "genStamp": 1000, "numBytes": 1})
        return node.datanode.block_received_and_deleted(request, call("getFileInfo", "hdfs"))

    async def counts_between_iterations():
        replies, counts = asyncio.gather(*map(send, names)), set()
        while not replies.done():
            counts.add(sum(one.num_blocks for one in node.blocks.datanodes.nodes()))
            await asyncio.sleep(0)
        return counts

    assert asyncio.run(counts_between_iterations()) == {0, 100, 200, 300}
