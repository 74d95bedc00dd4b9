"""A model DataNode carries out commands. Each deletion is first checked against the truth."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING

from hdfsd.base.errors import RemoteFault
from hdfsd.base.ids import Block, BlockId, GenStamp
from hdfsd.datanode.replicas import recovery
from hdfsd.protocol.erasure.layout import layout_of
from hdfsd.protocol.wire.integers import int64
from hdfsd.protocol.wire.messages import datanode, erasure_coding, hdfs, hdfs_server
from tests.campaigns.replicas.datanode import DataNode, Replica
from tests.campaigns.replicas.safety import check_deletion
from tests.campaigns.replicas.works import NEXT_TICK, Steps
from tests.support.fakes.small_namenode import block_of, call

if TYPE_CHECKING:
    from tests.campaigns.replicas.cluster import Cluster
    from tests.campaigns.replicas.link import Link

BANDWIDTH = 1 << 20


def obey(cluster: Cluster, link: Link, command: datanode.DatanodeCommandProto) -> None:
    node, order = link.node, command.blkCmd
    for at, proto in enumerate(order.blocks):
        block = Block(BlockId(int64(proto.blockId)), proto.numBytes, GenStamp(proto.genStamp))
        if order.action == order.TRANSFER:
            targets, kinds = order.targets[at], order.targetStorageTypes[at]
            steps = copy(
                cluster, node, block, cluster.nodes_of(targets.datanodes), kinds.storageTypes
            )
            cluster.works.start(steps, node)
        elif (
            found := node.replicas.get(block.block_id)
        ) and found.block.gen_stamp == block.gen_stamp:
            check_deletion(cluster, link, found)
            node.delete(block.block_id)
    for task in command.blkECReconstructionCmd.blockECReconstructioninfo:
        cluster.works.start(_rebuild(cluster, task), node)
    for recovering in command.recoveryCmd.blocks:
        cluster.works.start(_recover(cluster, recovering), node)
    assert command.balancerCmd.bandwidth in (0, BANDWIDTH)
    named = {BlockId(int64(one)) for one in command.blkIdCmd.blockIds}
    if command.blkIdCmd.action == command.blkIdCmd.CACHE:
        node.cached |= named & node.replicas.keys()
    else:
        node.cached -= named


def _delay(cluster: Cluster) -> Steps:
    if cluster.has_faults and cluster.dice.chance(0.5):
        yield cluster.dice.pick((None, NEXT_TICK))


def copy(
    cluster: Cluster,
    source: DataNode,
    block: Block,
    targets: Sequence[DataNode | None],
    kinds: Sequence[int],
    *,
    delete_hint: str = "",
) -> Steps:
    yield from _delay(cluster)
    replica = source.replicas.get(block.block_id)
    if replica is not None and replica.is_corrupt:
        source.find_corrupt(block.block_id)
    elif source.has_good(block):
        for target, kind in zip(targets, kinds):
            _receive(target, block, kind, delete_hint)


def _receive(target: DataNode | None, block: Block, kind: int, delete_hint: str = "") -> None:
    """A DataNode refuses a copy unless its own replica is older."""
    if target is None or not target.is_up:
        return
    if (own := target.replicas.get(block.block_id)) is not None:
        if own.block.gen_stamp >= block.gen_stamp:
            return
        target.delete(block.block_id)
    target.store(Replica(block, target.disk_of(kind)), delete_hint=delete_hint)


def _rebuild(cluster: Cluster, task: erasure_coding.BlockECReconstructionInfoProto) -> Steps:
    yield from _delay(cluster)
    group, layout = block_of(hdfs.LocatedBlockProto(b=task.block)), layout_of(task.ecPolicy)
    readable = 0
    for index, source in zip(task.liveBlockIndices, cluster.nodes_of(task.sourceDnInfos.datanodes)):
        if source is not None and source.is_up:
            readable += source.has_good(layout.unit(group, index))
            source.find_corrupt(BlockId(group.block_id + index))
    if readable >= layout.used_data_units(group.num_bytes):
        others = task.liveBlockIndices + task.excludeReconstructedIndices
        lacking = [index for index in layout.stored_indices(group.num_bytes) if index not in others]
        targets, kinds = task.targetDnInfos.datanodes, task.targetStorageTypes.storageTypes
        for index, target, kind in zip(lacking, cluster.nodes_of(targets), kinds, strict=True):
            _receive(target, layout.unit(group, index), kind)


def _recover(cluster: Cluster, task: hdfs_server.RecoveringBlockProto) -> Steps:
    """Decides by the rules of hdfsd's DataNode, and reports the result to the active NameNode."""
    block, stamp = block_of(task.block), GenStamp(task.newGenStamp)
    nodes = cluster.nodes_of(task.block.locs)
    indices = task.blockIndices or bytes(len(nodes))
    for node, index in zip(nodes, indices):
        if node is not None and node.is_up:
            node.recovering.add(BlockId(block.block_id + index))
    yield from _delay(cluster)
    nodes = cluster.nodes_of(task.block.locs)
    found = {
        at: (node, replica)
        for at, node in enumerate(nodes)
        if node and node.is_up
        and (replica := node.replicas.get(BlockId(block.block_id + indices[at])))
    }  # fmt: skip
    if any(replica.block.gen_stamp >= stamp for _, replica in found.values()):
        return
    try:
        decision = _decide(task, nodes, {at: replica for at, (_, replica) in found.items()})
    except RemoteFault:
        return
    if decision.delete:  # A snapshot keeps such a block, although it has no data.
        cluster.damaged.update(BlockId(block.block_id + index) for index in (0, *indices))
        cluster.given_up.add(block.block_id)
    result_id = int64(task.truncateBlock.blockId) or block.block_id
    agreed = Block(BlockId(result_id), decision.length, stamp)
    layout = layout_of(task.ecPolicy) if task.blockIndices else None
    request = datanode.CommitBlockSynchronizationRequestProto(
        block=task.block.b,
        newGenStamp=stamp,
        newLength=decision.length,
        closeFile=True,
        deleteBlock=decision.delete,
    )
    places = (
        {indices[at]: at for at in decision.nodes} if layout else dict(enumerate(decision.nodes))
    )
    for position in range(layout.units if layout else len(places)):
        if position not in places:
            request.newTaragets.add()
            request.newTargetStorages.append("")
            continue
        node, replica = found[places[position]]
        new = layout.unit(agreed, position) if layout else agreed
        node.store(replace(Replica(new, replica.disk), is_corrupt=replica.is_corrupt))
        request.newTaragets.append(node.registration.datanodeID)
        request.newTargetStorages.append(replica.disk.name)
        if replica.is_corrupt:
            cluster.damaged.add(new.block_id)
            node.once_corrupt.add(new.block_id)
    yield from _delay(cluster)
    if (active := cluster.serving) is not None:
        with suppress(RemoteFault):
            active.datanode_service.commit_block_synchronization(request, call())
    for node, replica in found.values():
        if replica.is_corrupt:
            node.find_corrupt(agreed.block_id if layout is None else replica.block.block_id)
        if replica.block.block_id in node.recovering and cluster.dice.chance(0.7):
            # A periodic report shows the replica that the recovery has left out.
            for link in node.links:
                link.trigger_report()


def _decide(
    task: hdfs_server.RecoveringBlockProto,
    nodes: Sequence[DataNode | None],
    replicas: dict[int, Replica],
) -> recovery.BlockRecoveryDecision:
    block = block_of(task.block)
    silent = [at for at, node in enumerate(nodes) if node is None or not node.is_up]
    answers = [
        recovery.ReplicaRecoveryInfo(at, one.state, one.block.num_bytes, one.block.gen_stamp, True)
        for at, one in replicas.items()
    ]
    if task.blockIndices:
        layout, indices = layout_of(task.ecPolicy), task.blockIndices
        return recovery.decide_striped(
            layout, indices, answers, silent=silent, gen_stamp=block.gen_stamp
        )
    return recovery.decide(
        answers,
        node_count=len(nodes),
        failed=len(silent),
        gen_stamp=block.gen_stamp,
        truncate_to=task.truncateBlock.numBytes if task.HasField("truncateBlock") else None,
    )
