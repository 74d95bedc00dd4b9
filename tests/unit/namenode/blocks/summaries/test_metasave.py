"""The text of `dfsadmin -metasave`; its form is Hadoop's."""

from __future__ import annotations

import re

from hdfsd.namenode.blocks.host_lists import FOR_EVER_MS, HostEntry, HostLists
from hdfsd.namenode.blocks.summaries.metasave import MetaSave


def text_of(world) -> list[str]:
    report = MetaSave(world.manager, 9, lambda inode_id: f"/f{inode_id}")
    for _ in report.run(world.now_ms, 1_700_000_000_000):
        pass
    return report.lines


def test_datanodes_in_maintenance_have_a_number_of_their_own(world) -> None:
    for name in "ab":
        world.add_node(name)
    block = world.add_block(0, replication=2)
    for name in "ab":
        world.received(name, block)
    world.manager.edits.set_replication([block.block_id], 3)
    kept = [(HostEntry("10.0.0.2"), FOR_EVER_MS)]
    world.manager.decommission.set_lists(HostLists(maintained=kept))
    (line,) = [line for line in text_of(world) if line.startswith("/f")]
    assert "live: 1 decommissioning and decommissioned: 0 " in line
    assert " maintenance mode: 1) " in line
    assert "10.0.0.2:9866(maintenance) : " in line


def test_work_on_blocks_and_datanodes(world) -> None:
    for name in "ab":
        world.add_node(name)
    low, missing, surplus = (world.add_block(number, replication=2) for number in range(3))
    world.received("a", low)
    world.manager.redundancy.evaluate(world.manager.blocks.row(missing.block_id))
    world.received("a", surplus)
    world.received("b", surplus)
    world.manager.edits.set_replication([surplus.block_id], 1)
    world.manager.decommission.set_lists(HostLists(excluded=[HostEntry("10.0.0.2")]))
    lines = text_of(world)
    assert lines[:4] == [
        "9 files and directories, 3 blocks = 12 total filesystem objects",
        "Live Datanodes: 2",
        "Dead Datanodes: 0",
        "Metasave: Blocks waiting for reconstruction: 1",
    ]
    assert lines[4] == (
        f"/f16386: {low} (replicas: live: 1 decommissioning and decommissioned: 0 corrupt: 0"
        " in excess: 0 maintenance mode: 0)  10.0.0.1:9866 : "
    )
    assert lines[5] == "Metasave: Blocks currently missing: 1"
    assert lines[6].startswith(f"/f16387: {missing} MISSING (replicas: live: 0 ")
    assert lines[7:9] == [
        "Mis-replicated blocks that have been postponed:",
        "Metasave: Blocks being reconstructed: 0",
    ]
    assert lines[9] == "Metasave: Blocks 1 waiting deletion from 1 datanodes."
    assert lines[11] == str(surplus)
    assert lines[12:14] == ["Corrupt Blocks:", "Metasave: Number of datanodes: 2"]
    assert re.match(r"10.0.0.1:9866 IN 2199023255552\(2 TB\) \d+\(512 GB\) 25.00% ", lines[14])
    assert lines[15].startswith("10.0.0.2:9866 DP ")
