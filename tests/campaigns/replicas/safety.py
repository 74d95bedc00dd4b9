"""The checks that hold at every moment, whatever the faults are."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from hdfsd.base.ids import Block
from hdfsd.namenode.blocks.datanodes import Storage
from hdfsd.namenode.blocks.manager import BlockManager
from hdfsd.protocol.wire.messages import hdfs
from tests.campaigns.replicas.datanode import DataNode, Replica
from tests.campaigns.replicas.namenode import NameNode

if TYPE_CHECKING:
    from tests.campaigns.replicas.cluster import Cluster
    from tests.campaigns.replicas.link import Link


def _others(cluster: Cluster, namenode: NameNode, node: DataNode | None, block: Block) -> int:
    """Counts the good replicas elsewhere, and those whose loss the NameNode can't know yet."""
    links = (link for link in cluster.links_of(namenode) if link.node is not node)
    return sum(link.node.has_good(block) or link.hides(block.block_id) for link in links)


def check_deletion(cluster: Cluster, link: Link, replica: Replica) -> None:
    """A good replica goes only if enough others remain (P5, B4)."""
    wanted = cluster.wanted().get(replica.block.block_id)
    if wanted is None or not link.node.has_good(wanted.block):
        return
    if wanted.block.block_id in link.node.once_corrupt:
        remains = wanted.is_readable(
            lambda part: _others(
                cluster, link.namenode, link.node if part == wanted.block else None, part
            )
        )
        assert remains, f"{link.node.name} must delete the last good replica of {wanted.block}"
        return
    others = _others(cluster, link.namenode, link.node, wanted.block)
    assert others >= wanted.replication, (
        f"{link.node.name} must delete {wanted.block}, of which {others} of"
        f" {wanted.replication} replicas would remain"
    )


def check_departures(cluster: Cluster, namenode: NameNode, gone: set[str]) -> None:
    """A DataNode is decommissioned only when its blocks can be read elsewhere. `gone` has the uuids
    of those that were checked already."""
    for node in cluster.datanodes:
        known = namenode.blocks.datanodes.get(node.uuid)
        if known is None or known.admin_state != hdfs.DatanodeInfoProto.DECOMMISSIONED:
            gone.discard(node.uuid)
        elif node.uuid not in gone:
            gone.add(node.uuid)
            for block_id in node.replicas.keys() - cluster.damaged if known.alive else ():
                if (wanted := cluster.wanted().get(block_id)) and node.has_good(wanted.block):
                    assert _others(cluster, namenode, node, wanted.block), (
                        f"{node.name} is decommissioned with the only replica of {wanted.block}"
                    )


def check_lost_disks(namenode: NameNode, counts: dict[Storage, int]) -> None:
    """A failed disk gets no further replica. `counts` has the numbers from the last check."""
    for storage in namenode.blocks.blocks.storages:
        if storage.failed:
            count = storage.rows.count
            assert count <= counts.get(storage, count), f"the failed {storage} has got a replica"
            counts[storage] = count
        elif storage in counts:
            del counts[storage]


def check_counters(manager: BlockManager) -> None:
    """The counters and the indexes of a NameNode equal a recount."""
    blocks, redundancy, removals = manager.blocks, manager.redundancy, manager.redundancy.removals
    rows = list(blocks.rows())
    complete = list(filter(blocks.is_complete, rows))
    parts = [part for row in rows for part in blocks.parts(row)]
    held = {(part, storage.index) for part in parts for storage in blocks.holders(part)}
    excess = {
        (blocks.replica_row(block_id), index)
        for block_id, indexes in redundancy.excess.by_block.items()
        for index in indexes
    }
    queued = manager.reconciler.queued_messages
    messages = [one for block_id in queued.block_ids for one in queued.of_block(block_id)]
    queues = (*redundancy.needed.queues, *redundancy.groups.queues)
    waiting = Counter(row for queue in queues for row in queue.rows)
    minimum = blocks.safe_replication
    recounts = {
        "blocks": (len(blocks), len(rows)),
        "rows by id": ([blocks.row(blocks.block_id(row)) for row in rows], rows),
        "groups": (len(blocks.layouts), sum(row in blocks.layouts for row in rows)),
        "complete": (blocks.complete_count, len(complete)),
        "safe": (blocks.safe_count, sum(blocks.has_minimum(row, minimum) for row in complete)),
        "corrupt": (blocks.corrupt_count, len(set(map(blocks.owner, blocks.corrupt)))),
        "replicas": ({(row, one.index) for one in blocks.storages for row in one.rows}, held),
        "surplus": (redundancy.excess.count, len(excess & held)),
        "messages": (queued.count, len(messages)),
        "queued bytes": (queued.size_bytes, sum(one.size_bytes for one in messages)),
        "queued blocks": (redundancy.needed.count, len(waiting.keys() & complete)),
        "queued ids": (
            {block_id for queue in queues for block_id in queue},
            {
                one
                for one in map(blocks.block_id, complete)
                if any(one in queue for queue in queues)
            },
        ),
        "postponed blocks": (removals.postponed_count, len(set(removals.postponed_blocks()))),
        "deletions": (
            removals.deletion_count,
            sum(len(node.invalidate.ids()) for node in manager.datanodes.nodes()),
        ),
    }
    for name, (counted, recounted) in recounts.items():
        assert counted == recounted, f"the {name} are {counted}, but a recount finds {recounted}"
