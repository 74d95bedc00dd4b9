from __future__ import annotations

import asyncio

from hdfsd.namenode.background.monitors import watch_datanodes
from tests.support.fakes.driven_namenode import DrivenNameNode


def test_the_time_after_a_cancelled_watch_is_no_stall():
    node = DrivenNameNode()

    async def watch_briefly():
        task = asyncio.create_task(watch_datanodes(node.state, node.clock, None))
        await asyncio.sleep(0)
        assert node.blocks.datanodes.stalls.between(0, 1 << 60)
        task.cancel()

    asyncio.run(watch_briefly())
    assert not node.blocks.datanodes.stalls.between(0, 1 << 60)
