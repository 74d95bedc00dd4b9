"""A long incremental report is processed in steps, and never undoes a newer one."""

from __future__ import annotations

import asyncio

import pytest

from bench.age.jobs_namenode import DrivenNameNode
from hdfsd.base.errors import IOFault
from hdfsd.blocks.manager_parts.reports import STEP_CHANGES, Changes
from tests.support.fakes.small_namenode import call
from tests.unit.blocks.conftest import DELETED, RECEIVED


@pytest.mark.parametrize("is_overtaken", [False, True])
def test_a_long_report_pauses_and_gives_way_to_a_newer_one(is_overtaken):
    node = DrivenNameNode()
    node.add_nodes("a")
    blocks = [node.create(f"/f{number}") for number in range(2 * STEP_CHANGES + 1)]
    (sender,) = node.blocks.datanodes.nodes()

    def send(status, some):
        request = Changes(registration=node.nodes["a"])
        add = request.blocks.add(storageUuid="a-s0").blocks.add
        for one in some:
            add(status=status, block={"blockId": one.block_id, "genStamp": 1000, "numBytes": 1})
        return node.datanode.block_received_and_deleted(request, call("getFileInfo", "hdfs"))

    rest = send(RECEIVED, blocks)
    assert sender.num_blocks == STEP_CHANGES
    if is_overtaken:
        send(DELETED, blocks[-1:])
        with pytest.raises(IOFault, match="overtaken"):
            asyncio.run(rest)
    else:
        asyncio.run(rest)
    assert sender.num_blocks == (STEP_CHANGES if is_overtaken else len(blocks))
    assert not sender.open_reports
