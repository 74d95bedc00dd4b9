"""The requests of a model DataNode, in the encodings of Hadoop's versions and of hdfsd."""

from __future__ import annotations

from collections.abc import Iterable

from hdfsd.base.ids import Block
from hdfsd.datanode.namenodes.reporter import encode_report
from hdfsd.datanode.replicas.block_change import BlockChange, BlockStatus
from hdfsd.namenode.blocks.located import block_proto, extended_block
from hdfsd.protocol.wire.integers import uint64
from hdfsd.protocol.wire.messages import datanode, hdfs
from hdfsd.protocol.wire.repair_room import RepairRoom, offer_room
from hdfsd.protocol.wire.replica_state import ReplicaState
from simulator.ports.randomness import SimDice
from tests.campaigns.replicas.datanode import CAPACITY, DataNode, Disk, Replica
from tests.campaigns.replicas.site import BLOCK_BYTES
from tests.support.fakes.small_namenode import POOL

_UNKNOWN_TEXT = b"\x0a\x01x"
"""The block id as a text, which protobuf treats like an unknown field."""


def heartbeat(node: DataNode, *, wants_lease: bool) -> datanode.HeartbeatRequestProto:
    request = datanode.HeartbeatRequestProto(
        registration=node.registration,
        xceiverCount=node.load,
        requestFullBlockReportLease=wants_lease,
        cacheCapacity=node.cache_bytes,
        cacheUsed=min(node.cache_bytes, BLOCK_BYTES * len(node.cached)),
    )
    for disk in [*node.disks, *node.failed] if node.is_hadoop else node.disks:
        report = request.reports.add()
        report.storageUuid = report.storage.storageUuid = disk.name
        report.storage.storageType, report.failed = disk.kind, disk in node.failed
        report.capacity, report.remaining = CAPACITY, disk.free_bytes
        report.dfsUsed = CAPACITY - disk.free_bytes
    if node.slow_peer:
        request.slowPeers.add(dataNodeId=node.slow_peer, aggregateLatency=50)
        request.slowDisks.add(basePath="/data", meanReadIoLatency=node.number)
    if not node.is_hadoop:
        offer_room(request, RepairRoom(node.dice.pick((0, 3, 16, 16)), 1 << 20, 2))
    return request


def changes(
    node: DataNode, taken: Iterable[BlockChange]
) -> datanode.BlockReceivedAndDeletedRequestProto:
    request = datanode.BlockReceivedAndDeletedRequestProto(
        registration=node.registration, blockPoolId=POOL
    )
    disks, entries = {disk.name: disk for disk in (*node.disks, *node.failed)}, {}
    for change in taken:
        if (name := change.storage_id) not in entries:
            entries[name] = request.blocks.add(storageUuid=name)
            if not node.is_hadoop or disks[name].kind != hdfs.DISK:
                entries[name].storage.CopyFrom(disks[name].described())
        if change.was_corrupt:
            for status in [change.status] * bool(change.moved_from) + [BlockStatus.DELETED]:
                entries[name].blocks.add(status=status.value, block=block_proto(change.block))
        added = entries[name].blocks.add(
            status=change.status.value,
            block=block_proto(change.block),
            deleteHint=change.delete_hint or None,
        )
        if node.is_hadoop and node.dice.chance(0.01):
            added.block.MergeFromString(_UNKNOWN_TEXT + node.dice.pick((b"", b"\x0a\x01\x80")))
    return request


def full_report(node: DataNode, lease: int) -> list[datanode.BlockReportRequestProto]:
    """Returns one call for all disks, or one for each."""
    reports = [_report_of(node, disk) for disk in node.disks]
    parts = [reports] if node.dice.chance(0.7) else [[report] for report in reports]
    return [
        datanode.BlockReportRequestProto(
            registration=node.registration,
            blockPoolId=POOL,
            reports=part,
            context={"totalRpcs": len(parts), "curRpc": index, "id": 1, "leaseId": lease},
        )
        for index, part in enumerate(parts)
    ]


def _report_of(node: DataNode, disk: Disk) -> datanode.StorageBlockReportProto:
    report = datanode.StorageBlockReportProto(storage=disk.described())
    rows = [
        (one.block.block_id, one.block.num_bytes, one.block.gen_stamp, _state_of(node, one))
        for one in node.replicas.values()
        if one.disk is disk
    ]
    if not (node.is_hadoop and node.dice.chance(0.3)):
        report.numberOfBlocks, buffers = encode_report(rows)
        report.blocksBuffers.extend(buffers)
    elif rows:
        finalized = [row[:3] for row in rows if row[3] is ReplicaState.FINALIZED]
        others = [row for row in rows if row[3] is not ReplicaState.FINALIZED]
        parts = [(len(finalized), len(others)), *finalized, (-1, -1, -1), *others]
        report.blocks.extend(uint64(number) for part in parts for number in part)
    return report


def _state_of(node: DataNode, replica: Replica) -> ReplicaState:
    """DataNodes of earlier versions report that a replica is under recovery."""
    is_marked = node.is_hadoop and replica.block.block_id in node.recovering
    is_final = replica.state is ReplicaState.FINALIZED
    if is_marked and not is_final:
        node.has_hidden_replica = True
        return ReplicaState.RUR
    return replica.state


def break_report(report: datanode.StorageBlockReportProto, dice: SimDice) -> None:
    """Makes a report invalid. The replicas that can still be read from it are true."""
    if report.HasField("numberOfBlocks"):
        report.numberOfBlocks += 1
        endings = (b"", b"\x02\x80", b"\x02\x01\x01\x0f", b"\xff" * 11 + b"\x01" * 4)
        report.blocksBuffers.append(dice.pick(endings))
    else:
        none = uint64(-1)
        longs = ([0], [1, 0], [0, 0, 1, 2, 3], [0, 1, none, none, none, 1, 1, 1, 15])
        report.blocks[:] = dice.pick(longs)


def bad_block(node: DataNode, block: Block) -> hdfs.LocatedBlockProto:
    where = hdfs.DatanodeInfoProto(id=node.registration.datanodeID)
    return hdfs.LocatedBlockProto(b=extended_block(block, POOL), locs=[where])
