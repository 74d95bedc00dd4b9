"""The read-only requests that clients and operators send to a NameNode, and checks of the answers.

While faults are injected, a NameNode's knowledge may be outdated. The argument `truth` is None
then, and a function checks only that the answer does not contradict itself or the block map. After
the cluster has recovered, `truth` holds the blocks that must exist, and the answer must also agree
with these blocks and with the disks of the model DataNodes.
"""

from __future__ import annotations

from collections.abc import Callable

from hdfsd.base.ids import BlockId
from hdfsd.namenode.blocks.summaries.datanode_totals import totals_of
from hdfsd.namenode.blocks.summaries.metasave import MetaSave
from hdfsd.namenode.blocks.summaries.stop_impact import stop_impact
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY
from hdfsd.protocol.wire.messages import client_namenode as pb
from hdfsd.protocol.wire.messages import hdfs
from tests.campaigns.replicas.client_events import paths
from tests.campaigns.replicas.cluster import Cluster
from tests.campaigns.replicas.namenode import NameNode
from tests.campaigns.replicas.safety import check_counters
from tests.campaigns.replicas.wanted import Wanted
from tests.campaigns.replicas.works import Steps
from tests.support.fakes.small_namenode import block_of
from tests.support.steps import finished

type Truth = dict[BlockId, Wanted] | None


def recount(cluster: Cluster, namenode: NameNode, truth: Truth) -> Steps:
    check_counters(namenode.blocks)
    yield


def locate(cluster: Cluster, namenode: NameNode, truth: Truth) -> Steps:
    """Readers get no replica that is known to be bad or lost, unless all are marked as corrupt."""
    blocks, dice = namenode.blocks.blocks, cluster.dice
    reader = dice.pick(("10.1.0.1", dice.pick(cluster.datanodes).ip))
    for directory in paths(namenode, DIRECTORY)[:3]:
        for status in finished(namenode.list_located(directory, reader)).partialListing:
            for located in status.locations.blocks:
                row = blocks.require_row(block_of(located).block_id)
                if blocks.is_complete(row) and not located.corrupt:
                    parts = blocks.parts(row)
                    good = {
                        s.storage_id for p in parts for s in blocks.good_holders(p) if not s.failed
                    }
                    assert good >= set(located.storageIDs), f"{located} names a bad replica"
                    _compare_locations(cluster, located, truth)
    yield


def _compare_locations(cluster: Cluster, located: hdfs.LocatedBlockProto, truth: Truth) -> None:
    if truth is not None and (wanted := truth.get(block_of(located).block_id)):
        nodes = cluster.datanodes
        real = {node for unit in wanted.units() for node in nodes if node.has_good(unit)}
        doubted = {n for unit in wanted.units() for n in real if unit.block_id in n.once_corrupt}
        assert set(cluster.nodes_of(located.locs)) | doubted == real, f"{located} lacks a replica"


def save_metadata(cluster: Cluster, namenode: NameNode, truth: Truth) -> Steps:
    blocks = namenode.blocks
    report, missing = MetaSave(blocks, 0, str), blocks.redundancy.needed.missing_count
    yield from report.run(cluster.clock.ms, cluster.clock.wall_ms())
    assert f"Metasave: Blocks currently missing: {missing}" in report.lines
    if truth is not None:
        assert f"Live Datanodes: {len(cluster.datanodes)}" in report.lines
        assert sum(" MISSING " in line for line in report.lines) >= missing


def plan_stop(cluster: Cluster, namenode: NameNode, truth: Truth) -> Steps:
    stopping = [node for node in cluster.datanodes if cluster.dice.chance(0.4)]
    impact = yield from stop_impact(namenode.blocks, [f"{node.ip}:9866" for node in stopping])
    assert bool(impact.unreadable) == bool(impact.example)
    is_doubtful = any(node.once_corrupt for node in cluster.datanodes)
    if truth is not None and not namenode.blocks.blocks.open and not is_doubtful:
        staying = [node for node in cluster.datanodes if node not in stopping]
        unreadable = {
            one.whole
            for one in truth.values()
            if any(node.has_good(one.block) for node in stopping)
            and not one.is_readable(lambda part: any(node.has_good(part) for node in staying))
        }
        # A group that is lost already counts too if a stopping DataNode has one of its empty units.
        lost = cluster.leader.blocks.statistics.striped().missing
        assert len(unreadable) <= impact.unreadable <= len(unreadable) + lost
        assert impact.remaining == len(staying)


def sum_up(cluster: Cluster, namenode: NameNode, truth: Truth) -> Steps:
    """Asks for the figures of `dfsadmin -report` and of the beans."""
    blocks, now_ms = namenode.blocks, cluster.clock.ms
    statistics = blocks.statistics
    replicated, striped, stats = (
        statistics.replicated(),
        statistics.striped(),
        statistics.fs_stats(),
    )
    assert min(*replicated, *striped) >= 0, f"{replicated} and {striped}"
    assert replicated.missing + striped.missing == stats.missing_blocks
    kinds = pb.DatanodeReportTypeProto.values()
    listed = {kind: len(statistics.datanode_report(kind, now_ms)) for kind in kinds}
    assert listed[pb.ALL] == listed[pb.LIVE] + listed[pb.DEAD]
    assert len(statistics.datanode_storage_report(pb.LIVE, now_ms)) == listed[pb.LIVE]
    assert bool(blocks.safe_mode.message(now_ms)) == blocks.safe_mode.active
    slow = blocks.slow.peers_report(now_ms) or []
    assert (
        len(blocks.slow.nodes(now_ms)) <= len(slow)
        or len(slow) == blocks.settings.slow_reported_max
    )
    latencies = [disk["Latencies"]["READ"] for disk in blocks.slow.disks_report(now_ms) or ()]
    assert latencies == sorted(latencies, reverse=True)
    totals = yield from totals_of(blocks, now_ms)
    assert totals.in_service <= totals.live
    if truth is not None:
        free_bytes = sum(disk.free_bytes for node in cluster.datanodes for disk in node.disks)
        assert totals.in_service == listed[pb.LIVE] == len(cluster.datanodes)
        assert totals.space.remaining >= free_bytes


def find_blocking_files(cluster: Cluster, namenode: NameNode, truth: Truth) -> Steps:
    """Asks which files keep DataNodes from leaving, as `dfsadmin -listOpenFiles` does."""
    decommission, blocks = namenode.blocks.decommission, namenode.blocks.blocks
    held = [row for row in blocks.rows() if decommission.is_held_by(blocks.block_id(row))]
    assert decommission.leaving or not (held or decommission.blocking_files())
    assert decommission.blocking_files() <= set(map(blocks.inode_id, blocks.rows()))
    yield


WEIGHTS: dict[Callable[[Cluster, NameNode, Truth], Steps], int] = {
    recount: 4,
    locate: 3,
    save_metadata: 2,
    plan_stop: 2,
    sum_up: 2,
    find_blocking_files: 1,
}
