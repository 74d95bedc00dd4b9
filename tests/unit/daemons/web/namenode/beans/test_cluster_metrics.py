"""The metrics of DataNodes that are leaving."""

from __future__ import annotations

from hdfsd.daemons.web.namenode.beans.cluster_metrics import ClusterMetrics
from hdfsd.namenode.blocks.host_lists import HostEntry, HostLists
from hdfsd.protocol.wire.leaving_progress import LeavingProgress
from tests.support.fakes.small_namenode import HandlerRig


def test_a_decommission_has_its_blocks_and_its_time_left() -> None:
    rig = HandlerRig()
    rig.add_nodes("a")
    decommission = rig.state.blocks.decommission
    decommission.set_lists(HostLists(excluded=[HostEntry("10.0.0.1")]))
    [(node, leaving)] = decommission.leaving.items()
    leaving.progress = LeavingProgress(done=10, left=30, elapsed_ms=60_000)
    samples = [
        one for family in ClusterMetrics(rig.state, rig.clock).collect() for one in family.samples
    ]
    assert {one.name: one.value for one in samples if one.labels == {"datanode": str(node)}} == {
        "hdfsd_namenode_leaving_blocks": 30,
        "hdfsd_namenode_leaving_seconds": 180,
    }
