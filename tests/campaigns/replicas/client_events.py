"""What clients and the balancer do to blocks. Each event gets the NameNode that serves."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress

from hdfsd.base.errors import HadoopIllegalArgument, IllegalArgument, RemoteFault
from hdfsd.base.ids import Block, BlockId, GenStamp
from hdfsd.namenode.blocks.located import node_info
from hdfsd.namenode.blocks.placement.verdict import Place, may_move, place_of, violation
from hdfsd.namenode.blocks.rack_copies import copy_to_another_rack
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, FILE
from hdfsd.protocol.wire.integers import int64, uint64
from hdfsd.protocol.wire.messages import client_namenode as pb
from hdfsd.protocol.wire.messages import hdfs, hdfs_server
from hdfsd.protocol.wire.messages import namenode as namenode_pb
from tests.campaigns.replicas.cluster import Cluster
from tests.campaigns.replicas.commands import BANDWIDTH, copy
from tests.campaigns.replicas.datanode import DataNode
from tests.campaigns.replicas.history import add_directory
from tests.campaigns.replicas.namenode import NameNode
from tests.campaigns.replicas.site import HEARTBEAT_MS
from tests.campaigns.replicas.works import NEXT_TICK, Steps
from tests.campaigns.replicas.writer import Writer

BLOCKS_MAX = 70


def paths(namenode: NameNode, kind: int, below: str = "/") -> list[str]:
    ns = namenode.state.namespace
    rows = (row for row in ns.rows_by_id() if ns.kinds[row] == kind and ns.is_current(row))
    return [path for path in map(ns.path_of_row, rows) if path.startswith(below) and path != "/"]


def _some(cluster: Cluster, kind: int) -> str:
    """Prefers the files that are being written or truncated, and their directories."""
    ns = cluster.leader.state.namespace
    if cluster.dice.chance(0.5) and (rows := sorted(filter(ns.is_current, ns.open_files))):
        row = cluster.dice.pick(rows)
        return ns.path_of_row(row if kind == FILE else ns.parents[row])
    return cluster.dice.pick(paths(cluster.leader, kind) or ["/missing"])


def load_directory(cluster: Cluster, active: NameNode) -> None:
    """A file is closed only after its replicas were reported, so these reports don't pause."""
    links = [
        link
        for link in cluster.links_of(active)
        if link.is_ready
        and (known := active.blocks.datanodes.get(link.node.uuid))
        and known.registered
        and known.in_service
    ]
    if links and len(active.blocks.blocks) < BLOCKS_MAX:
        layouts = [one for one in cluster.site.layouts if one.units <= len(links)]
        layout = cluster.dice.pick((None, None, *layouts))
        add_directory(active.state, [link.node for link in links], cluster.dice, layout)
        for link in links:
            link.flush_changes()


def write(cluster: Cluster, active: NameNode) -> None:
    layout = cluster.dice.pick((None, None, None, *cluster.site.layouts))
    path = f"{_some(cluster, DIRECTORY)}/w{next(cluster.names)}"
    cluster.works.start(Writer(cluster, path, layout).run(appends=False))


def append(cluster: Cluster, active: NameNode) -> None:
    cluster.works.start(Writer(cluster, _some(cluster, FILE)).run(appends=True))


def truncate(cluster: Cluster, active: NameNode) -> None:
    path, ns = _some(cluster, FILE), active.state.namespace
    length = (
        0 if path == "/missing" else sum(one.num_bytes for one in ns.blocks.of(ns.lookup(path)))
    )
    # During an upgrade, a truncation copies its block.
    active.state.upgrade_finalized = cluster.dice.chance(0.6)
    shorter = cluster.dice.below(length + 1)
    active.ask(
        "truncate", pb.TruncateRequestProto(src=path, newLength=shorter, clientName="cutter")
    )


def recover_lease(cluster: Cluster, active: NameNode) -> None:
    ns = active.state.namespace
    if rows := sorted(filter(ns.is_current, ns.open_files)):
        path = ns.path_of_row(cluster.dice.pick(rows))
        active.ask("recoverLease", pb.RecoverLeaseRequestProto(src=path, clientName="other"))


def delete(cluster: Cluster, active: NameNode) -> None:
    path = _some(cluster, cluster.dice.pick((FILE, DIRECTORY)))
    active.ask("delete", pb.DeleteRequestProto(src=path, recursive=True))


def set_replication(cluster: Cluster, active: NameNode) -> None:
    replication = cluster.dice.pick((1, 2, 3, 4, 7))
    _replicate(active, f"{_some(cluster, DIRECTORY)}/", replication)


def _replicate(active: NameNode, below: str, replication: int) -> None:
    for path in paths(active, FILE, below):
        active.ask(
            "setReplication", pb.SetReplicationRequestProto(src=path, replication=replication)
        )


def take_back_deletions(cluster: Cluster, active: NameNode) -> None:
    """Lowers the replication of all files, and raises it after the commands to delete their
    surplus replicas were lost. The NameNode must not repeat these commands."""
    _replicate(active, "/", 1)
    for link in cluster.links_of(active):
        link.replies_to_lose = 2

    def raise_later() -> Steps:
        end_ms = cluster.clock.ms + 4 * HEARTBEAT_MS
        while cluster.clock.ms < end_ms:
            yield NEXT_TICK
        if cluster.serving is not None:
            with suppress(RemoteFault):
                _replicate(cluster.serving, "/", 7)

    cluster.works.start(raise_later())


def concat(cluster: Cluster, active: NameNode) -> None:
    if len(files := paths(active, FILE, f"{_some(cluster, DIRECTORY)}/")) > 1:
        active.ask("concat", pb.ConcatRequestProto(trg=files[0], srcs=files[-1:]))


def set_storage_policy(cluster: Cluster, active: NameNode) -> None:
    name = cluster.dice.pick(("HOT", "WARM", "COLD", "ONE_SSD", "ALL_SSD"))
    path = _some(cluster, DIRECTORY)
    active.ask("setStoragePolicy", pb.SetStoragePolicyRequestProto(src=path, policyName=name))


def create_snapshot(cluster: Cluster, active: NameNode) -> None:
    cluster.create_snapshot(active)


def delete_snapshots(cluster: Cluster, active: NameNode) -> None:
    while cluster.snapshots and cluster.dice.chance(0.8):
        request = pb.DeleteSnapshotRequestProto(
            snapshotRoot="/", snapshotName=cluster.snapshots.pop()
        )
        active.ask("deleteSnapshot", request)


def report_bad_replica(cluster: Cluster, active: NameNode) -> None:
    """A reader reports a corrupt replica by the location that it was given."""
    for wanted in cluster.wanted().values():
        located = active.blocks.locations.located_block(wanted.whole.block_id, 0)
        indices = located.blockIndices or bytes(len(located.locs))
        for info, index, node in zip(located.locs, indices, cluster.nodes_of(located.locs)):
            replica = node and node.replicas.get(BlockId(wanted.whole.block_id + index))
            if replica and replica.is_corrupt:
                bad = hdfs.LocatedBlockProto(b=located.b, locs=[info])
                if wanted.layout is not None and (index or cluster.dice.chance(0.5)):
                    bad.blockIndices = bytes([index])
                active.blocks.reports.report_bad_blocks([bad])
                return


def repair_placement(cluster: Cluster, active: NameNode) -> None:
    """Does what `fsck -replicate` does."""
    for wanted in list(cluster.wanted().values())[:10]:
        blocks, block_id = active.blocks, wanted.whole.block_id
        if copy_to_another_rack(blocks, block_id) and wanted.layout is None:
            row = blocks.blocks.row(block_id)
            places = [place_of(node_info(one.node)) for one in blocks.redundancy.staying(row)]
            facts = blocks.blocks.replication(row), blocks.datanodes.index.rack_count
            assert violation(blocks.settings.placement, places, *facts)


def wish_caching(cluster: Cluster, active: NameNode) -> None:
    dice, wanted = cluster.dice, cluster.wanted()
    cluster.cache_wishes = {
        key: 1 + dice.below(3) for key in wanted if not wanted[key].layout and dice.chance(0.3)
    }
    cluster.works.start(active.blocks.cached.assign(cluster.cache_wishes), active)


def balance(cluster: Cluster, active: NameNode) -> None:
    active.ask("setBalancerBandwidth", pb.SetBalancerBandwidthRequestProto(bandwidth=BANDWIDTH))
    cluster.works.start(_move_blocks(cluster, active), active)


def _move_blocks(cluster: Cluster, namenode: NameNode) -> Steps:
    dice, source = cluster.dice, cluster.dice.pick(cluster.datanodes)
    request = namenode_pb.GetBlocksRequestProto(
        datanode=source.registration.datanodeID,
        size=0 if dice.chance(0.03) else dice.pick((1, 5000, 1 << 30)),
        minBlockSize=uint64(-1) if dice.chance(0.03) else dice.pick((0, 1000)),
    )
    hot = dice.pick((0, 2))
    try:
        answer = yield from namenode.blocks.movable.listing(request, lambda inode: inode % 3 < hot)
    except HadoopIllegalArgument:
        assert namenode.blocks.datanodes.get(request.datanode.datanodeUuid) is None
        return
    except IllegalArgument:
        assert not request.size or int64(request.minBlockSize) < 0
        return
    for entry in answer.blocks.blocks[:5]:
        assert entry.block.numBytes >= request.minBlockSize
        at = list(entry.datanodeUuids).index(request.datanode.datanodeUuid)
        block_id = BlockId(int64(entry.block.blockId) + (entry.indices[at] if entry.indices else 0))
        others = [node for node in cluster.datanodes if node.uuid not in entry.datanodeUuids]
        if not entry.indices:
            others = [node for node in others if _may_move(cluster, entry, source, node)] or others
        if others and source.is_up and (replica := source.replicas.get(block_id)):
            block = Block(block_id, replica.block.num_bytes, GenStamp(entry.block.genStamp))
            targets, kinds = [dice.pick(others)], [entry.storageTypes[at]]
            steps = copy(cluster, source, block, targets, kinds, delete_hint=source.uuid)
            cluster.works.start(steps, source)


def _may_move(
    cluster: Cluster, entry: hdfs_server.BlockWithLocationsProto, source: DataNode, target: DataNode
) -> bool:
    racks, domains = cluster.operator.racks, cluster.operator.domains
    place = {node.uuid: Place(racks[node], domains[node]) for node in cluster.datanodes}
    places = [place[uuid] for uuid in entry.datanodeUuids if uuid in place]
    policy = cluster.site.settings.blocks.placement
    return may_move(policy, places, place[source.uuid], place[target.uuid])


WEIGHTS: dict[Callable[[Cluster, NameNode], None], int] = {
    load_directory: 6,
    write: 10,
    append: 6,
    truncate: 4,
    recover_lease: 3,
    delete: 5,
    set_replication: 5,
    take_back_deletions: 2,
    concat: 1,
    set_storage_policy: 1,
    create_snapshot: 2,
    delete_snapshots: 3,
    report_bad_replica: 1,
    repair_placement: 1,
    wish_caching: 3,
    balance: 4,
}
