"""Ends all faults, and checks that the cluster comes to rest in the right state (P12, P22)."""

from __future__ import annotations

from collections.abc import Iterator

from hdfsd.base.config.sizes import OFF
from hdfsd.base.ids import BlockId
from hdfsd.namenode.history.ways_back import can_restamp
from hdfsd.namenode.namespace.state import removal
from hdfsd.protocol.erasure.layout import UNITS_MAX, group_id
from hdfsd.protocol.wire.messages import client_namenode as pb
from hdfsd.protocol.wire.replica_state import ReplicaState
from tests.campaigns.replicas.cluster import Cluster
from tests.campaigns.replicas.namenode import NameNode
from tests.campaigns.replicas.site import HEARTBEAT_MS
from tests.campaigns.replicas.wanted import Wanted, wanted_in

TICKS_MAX = 250
"""No DataNode sends a periodic report in this time, so the NameNodes must do without."""
Truth = dict[BlockId, Wanted]


def come_to_rest(cluster: Cluster) -> Truth:
    """Returns the blocks that must exist. Raises AssertionError if something stays wrong."""
    _end_faults(cluster)
    cluster.tick(HEARTBEAT_MS, OFF)  # The faults are repaired in this tick.
    for number in range(1, TICKS_MAX + _rescan_ticks(cluster.leader) + 1):
        cluster.tick(HEARTBEAT_MS, OFF)
        if number % 4 == 0 and cluster.leader.state.is_active:
            _help(cluster)
        if not (problem := next(_activities(cluster), "")):
            truth = wanted_in(cluster.leader.state.namespace, with_snapshots=True)
            for block_id in _uncut(cluster.leader):
                truth.pop(block_id, None)
            if not (problem := next(_differences(cluster, truth), "")):
                return truth
    raise AssertionError(problem)


def _rescan_ticks(namenode: NameNode) -> int:
    """Returns how long the search for misplaced blocks takes. With the smallest sizes, it visits
    only one row of the table in each tick."""
    sizes, rows = namenode.blocks.blocks.sizes, len(namenode.blocks.redundancy.table.columns.states)
    return rows // (sizes.skimmed_blocks_step * sizes.rescan_steps)


def _end_faults(cluster: Cluster) -> None:
    cluster.has_faults, cluster.works.slowness = False, 0
    cluster.operator.restore()
    for namenode in cluster.namenodes:
        cluster.operator.refresh(namenode)
    for node in cluster.datanodes:
        node.is_up = True
        for link in node.links:
            link.replies_to_lose = 0
        for kind in set(cluster.site.storage_types) - {disk.kind for disk in node.disks}:
            node.add_disk(kind)


def _help(cluster: Cluster) -> None:
    """Does what needs an operator or hours, and what the scan of cache directives does."""
    active = cluster.leader
    if all(link.is_settled for link in cluster.links_of(active)):
        for namenode in cluster.namenodes:
            if namenode.blocks.safe_mode.active:
                action = pb.SAFEMODE_FORCE_EXIT if namenode is active else pb.SAFEMODE_LEAVE
                namenode.ask("setSafeMode", pb.SetSafeModeRequestProto(action=action))
    for node in cluster.datanodes:
        if node.has_hidden_replica:  # Only a periodic report shows such a replica again.
            node.has_hidden_replica = False
            node.recovering.clear()
            node.report_all()
    if cluster.cache_wishes or len(active.blocks.cached):
        cluster.works.start(active.blocks.cached.assign(cluster.cache_wishes), active)


def _activities(cluster: Cluster) -> Iterator[str]:
    """Describes the work that has not ended. These checks are cheap, so they come first."""
    if cluster.works or cluster.serving is None:
        yield "works are running, or no NameNode serves"
    if not all(link.is_settled for node in cluster.datanodes for link in node.links):
        yield "a DataNode has more to tell"
    active, ns = cluster.leader.blocks, cluster.leader.state.namespace
    for row in ns.open_files:
        if not any(_is_damaged(cluster, block.block_id) for block in ns.blocks.of(row)):
            yield f"{ns.path_of_row(row)} is still open, with {ns.blocks.of(row)}"
    for block_id in ns.snapshots.unfinished_blocks:
        if not _is_damaged(cluster, block_id) and _is_anywhere(cluster, block_id):
            yield f"blk_{block_id} of a snapshot is not recovered"
    redundancy, uncut = active.redundancy, _uncut(cluster.leader)
    left = {
        "surplus replicas": len(set(redundancy.excess.by_block) - uncut),
        "awaited replicas": len(set(redundancy.pending.block_ids) - uncut),
        "postponed blocks": len(set(redundancy.removals.postponed) - uncut),
        # The deletion of a corrupt replica waits for as long as its block is missing.
        "deletions": sum(
            not _is_damaged(cluster, group_id(block_id) if block_id < 0 else block_id)
            and block_id not in cluster.damaged | uncut
            for node in active.datanodes.nodes()
            for block_id in node.invalidate.ids()
        ),
        "leaving DataNodes": len(active.decommission.leaving),
        "messages from the future": active.reconciler.queued_messages.count,
    }
    yield from (f"{count} {name} remain" for name, count in left.items() if count)
    for namenode in cluster.namenodes:
        state = namenode.state
        if any(node.suspect or not node.registered for node in namenode.blocks.datanodes.nodes()):
            yield "a DataNode is suspected, or has not registered"
        if state.applied_txid != cluster.journal.last_txid or removal.is_waiting(state.namespace):
            yield "a NameNode has not applied or freed everything"


def _parts(block_id: int) -> range:
    return range(block_id, block_id + (UNITS_MAX if block_id < 0 else 1))


def _is_damaged(cluster: Cluster, block_id: int) -> bool:
    """Returns whether a fault has destroyed a replica of the block, or of the one that its
    truncation copies, or a DataNode that may have had one."""
    blocks = cluster.leader.blocks.blocks
    if (construction := blocks.open.get(row := blocks.row(block_id))) is not None:
        if not all(one.node.alive for part in blocks.parts(row) for one in blocks.expected(part)):
            return True
        block_id = construction.copy_of or block_id
    return not cluster.damaged.isdisjoint(_parts(block_id))


def _is_anywhere(cluster: Cluster, block_id: int) -> bool:
    return any(part in node.replicas for node in cluster.datanodes for part in _parts(block_id))


def _differences(cluster: Cluster, truth: Truth) -> Iterator[str]:
    yield from _wrong_replicas(cluster, truth)
    for namenode in cluster.namenodes:
        role = "the active NameNode" if namenode is cluster.leader else "a standby"
        yield from (f"{role} {text}" for text in _wrong_map(cluster, namenode, truth))
    yield from _wrong_queues(cluster, truth)
    yield from _wrong_caches(cluster, truth)


def _copies(cluster: Cluster, truth: Truth) -> dict[BlockId, int]:
    nodes = cluster.datanodes
    return {key: sum(node.has_good(one.block) for node in nodes) for key, one in truth.items()}


def _uncut(namenode: NameNode) -> set[BlockId]:
    """Returns the blocks whose replicas keep the appends of a discarded history. Only the last
    block of a current file can be cut back."""
    ns, status = namenode.state.namespace, namenode.blocks.status
    return {
        block_id
        for block_id in namenode.blocks.reconciler.grown.block_ids
        if (block := status.stored(block_id))
        and not can_restamp(ns, ns.row_of(status.inode_of(block_id) or 0), block)
    }


def _unfinished(namenode: NameNode) -> set[BlockId | None]:
    """Returns the blocks whose writes or truncations faults have left unfinished."""
    ns = namenode.state.namespace
    lasts = {last.block_id for row in ns.open_files if (last := ns.blocks.last(row))}
    sources = {construction.copy_of for construction in namenode.blocks.blocks.open.values()}
    return {*lasts, *sources, *ns.snapshots.unfinished_blocks, *_uncut(namenode)}


def _wrong_replicas(cluster: Cluster, truth: Truth) -> Iterator[str]:
    """Every block has its replicas, and the disks hold nothing else."""
    copies = _copies(cluster, truth)
    lost = {key for key, one in truth.items() if not one.is_readable(lambda u: copies[u.block_id])}
    for block_id, wanted in truth.items():
        expected = min(wanted.replication, len(cluster.datanodes))
        if block_id in lost and not _is_damaged(cluster, wanted.whole.block_id):
            yield f"{wanted.whole} is lost, although no fault has touched it"
        elif block_id not in lost and copies[block_id] != expected:
            yield f"{wanted.block} has {copies[block_id]} good replicas instead of {expected}"
    unfinished = _unfinished(cluster.leader)
    for node in cluster.datanodes:
        for block_id, replica in node.replicas.items():
            if block_id in truth:
                if block_id not in lost and not node.has_good(truth[block_id].block):
                    yield f"{node.name} keeps the bad {replica}"
            elif unfinished.isdisjoint(
                (block_id, group_id(block_id)) if block_id < 0 else [block_id]
            ):
                if replica.block.num_bytes or group_id(block_id) not in truth:
                    yield f"{node.name} keeps {replica.block}, which no file has"


def _wrong_map(cluster: Cluster, namenode: NameNode, truth: Truth) -> Iterator[str]:
    """The map has exactly the blocks of the namespace, and the replicas of the disks."""
    blocks = namenode.blocks.blocks
    rows = [row for row in blocks.rows() if blocks.is_complete(row)]
    known = {blocks.block_id(row) for row in rows if blocks.length(row)}
    if leaked := known - truth.keys() - _unfinished(namenode) - _uncut(cluster.leader):
        yield f"has leaked the blocks {sorted(leaked)}"
    for block_id, wanted in truth.items():
        row = blocks.replica_row(block_id)
        if not blocks.is_complete(blocks.require_row(wanted.whole.block_id)):
            if not _is_damaged(cluster, wanted.whole.block_id):
                yield f"has not completed {wanted.whole}"
            continue
        if (blocks.block(row), blocks.replication(row)) != wanted[:2]:
            yield f"has {blocks.block(row)} {blocks.replication(row)} times, but not {wanted}"
        counted = {storage.storage_id for storage in blocks.good_holders(row)}
        # A standby judges a replica that differs from its block only when it becomes active.
        for message in namenode.blocks.reconciler.queued_messages.of_block(block_id):
            if message.block != wanted.block or message.state != ReplicaState.FINALIZED:
                counted.discard(message.storage.storage_id)
        holders = [node for node in cluster.datanodes if node.has_good(wanted.block)]
        disks = {node.replicas[block_id].disk.name: node for node in holders}
        counted |= {name for name, node in disks.items() if block_id in node.once_corrupt}
        if counted != disks.keys() and wanted.whole.block_id not in cluster.given_up:
            yield f"counts {wanted.block} on {sorted(counted)}, but it is on {sorted(disks)}"


def _wrong_queues(cluster: Cluster, truth: Truth) -> Iterator[str]:
    manager, copies = cluster.leader.blocks, _copies(cluster, truth)
    needed, blocks = manager.redundancy.needed, manager.blocks
    lacking, missing, misplaced = set(), set(), set()
    for block_id, wanted in truth.items():
        whole_id = wanted.whole.block_id
        if not blocks.is_complete(row := blocks.row(whole_id)):
            continue
        if not wanted.is_readable(lambda unit: copies[unit.block_id]):
            missing.add(whole_id)
        elif copies[block_id] < wanted.replication:
            lacking.add(whole_id)
        elif manager.redundancy.is_misplaced(row):
            misplaced.add(whole_id)
    if wrong := (missing ^ set(needed.missing())) & truth.keys():
        yield f"the queue of missing blocks is wrong about {sorted(wrong)}"
    if wrong := ((lacking | misplaced) ^ set(needed.waiting())) & truth.keys():
        yield f"the queues of repairs are wrong about {sorted(wrong)}"


def _wrong_caches(cluster: Cluster, truth: Truth) -> Iterator[str]:
    cached = cluster.leader.blocks.cached
    for block_id in {*cluster.cache_wishes, *(one for n in cluster.datanodes for one in n.cached)}:
        real = {node.uuid for node in cluster.datanodes if block_id in node.cached}
        if real != {node.uuid for node in cached.holders(block_id)}:
            yield f"blk_{block_id} is cached on {real}, not on {cached.holders(block_id)}"
        if (wanted := truth.get(block_id)) is not None:
            wished = cluster.cache_wishes.get(block_id, 0)
            roomy = [
                n for n in cluster.datanodes if n.has_good(wanted.block) and n.cache_bytes >> 20
            ]
            if not min(wished, len(roomy)) <= len(real) <= wished:
                yield f"blk_{block_id} is cached {len(real)} times instead of {wished}"
