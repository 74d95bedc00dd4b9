"""Core. Counts the DataNodes that could take a new block, and those that a writer needs."""

from __future__ import annotations

from collections.abc import Generator

from hdfsd.namenode.blocks.manager import BlockManager
from hdfsd.namenode.blocks.placement.choice import storages_with_room
from hdfsd.protocol.wire.messages import hdfs


def writable_nodes(blocks: BlockManager, block_size: int) -> Generator[None, None, int]:
    """Counts the DataNodes that send heartbeats, are in service, and have room for a block. The
    default storage policy needs volumes of the type DISK, so only those count. In a cluster without
    any, all volumes count."""
    datanodes, count = blocks.datanodes, 0
    types = [kind for kind, nodes in datanodes.index.pools.items() if nodes]
    usable = [hdfs.DISK] if hdfs.DISK in types else types
    room_bytes = block_size * blocks.settings.placement.blocks_free_min
    for number, node in enumerate(datanodes.nodes(), 1):
        if node.in_service and datanodes.is_heard(node):
            count += any(storages_with_room(node, kind, block_size, room_bytes) for kind in usable)
        if number % datanodes.sizes.summed_nodes_step == 0:
            yield
    return count


def required_nodes(blocks: BlockManager, replication: int) -> int:
    """Returns the fewest DataNodes with which a file of this replication can be written."""
    return max(blocks.settings.replication_min, blocks.datanodes.pipeline_min(replication))
