from __future__ import annotations

from hdfsd.protocol.wire.messages import client_namenode
from tests.unit.namenode.blocks.manager_parts.arrange import nodes


def test_figures_of_the_cluster(worlds):
    world = worlds(heartbeat_recheck_ms=1_000, heartbeat_interval_ms=100)
    nodes(world, "ab", remaining=10)
    what, lost = world.add_block(0, replication=2), world.add_block(1, replication=1)
    world.received("a", what)
    world.received("b", lost)
    world.deleted("b", lost)
    stats = world.manager.statistics.fs_stats()
    assert (stats.capacity, stats.used, stats.remaining) == (4 << 40, 1 << 40, 20)
    assert (stats.under_replicated, stats.missing_blocks) == (2, 1)
    assert (stats.missing_repl_one_blocks, stats.pending_deletion_blocks) == (1, 0)
    world.now_ms += 2_500
    world.heartbeat("a")
    world.now_ms += 600
    reports = {
        kind: [
            info.id.hostName
            for info in world.manager.statistics.datanode_report(kind, world.now_ms)
        ]
        for kind in client_namenode.DatanodeReportTypeProto.values()
    }
    assert reports == {1: ["a", "b"], 2: ["a"], 3: ["b"], 4: [], 5: [], 6: []}
    live = world.manager.statistics.datanode_storage_report(client_namenode.LIVE, world.now_ms)
    assert [proto.storageReports[0].storage.storageUuid for proto in live] == ["a-s0"]
