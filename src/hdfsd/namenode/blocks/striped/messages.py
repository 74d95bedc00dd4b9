"""Core. Block groups in protobuf messages: located groups, and the commands for DataNodes.

A location and its index travel as a pair until the message is built, so that no filter or sort can
shift one list against the other.
"""

from __future__ import annotations

from collections.abc import Sequence

from hdfsd.base.ids import Block
from hdfsd.namenode.blocks.blockmap import BlockMap
from hdfsd.namenode.blocks.datanodes import Reconstruction, Storage
from hdfsd.namenode.blocks.located import extended_block, located_block, node_info
from hdfsd.protocol.erasure.layout import BUILT_IN, Layout
from hdfsd.protocol.wire.messages import datanode, erasure_coding, hdfs

USER_POLICY_ID = 64
"""The id in a command for any user-defined policy. DataNodes only use the schema beside it."""
_BUILT_IN_IDS = {layout: policy_id for policy_id, layout in BUILT_IN.items()}

Placed = tuple[int, Storage]
"""The index of a unit, and a storage that has it."""


def policy_proto(layout: Layout) -> hdfs.ErasureCodingPolicyProto:
    if layout in _BUILT_IN_IDS:
        return hdfs.ErasureCodingPolicyProto(id=_BUILT_IN_IDS[layout])
    schema = hdfs.ECSchemaProto(
        codecName=layout.codec, dataUnits=layout.data_units, parityUnits=layout.parity_units
    )
    return hdfs.ErasureCodingPolicyProto(
        id=USER_POLICY_ID, name=layout.name, schema=schema, cellSize=layout.cell_bytes
    )


def located_group(
    group: Block, pool: str, offset: int, units: Sequence[Placed], *, corrupt: bool = False
) -> hdfs.LocatedBlockProto:
    """Builds a located group, with an empty token for each location."""
    located = located_block(group, pool, offset, [s for _, s in units], corrupt=corrupt)
    located.blockIndices = bytes(index for index, _ in units)
    located.blockTokens.extend([located.blockToken] * len(units))
    return located


def add_unknown_units(located: hdfs.LocatedBlockProto, layout: Layout) -> None:
    """Adds an empty location for each index that has none. A writer needs a new token for each of
    its units, also for one that no DataNode has reported since a failover."""
    nowhere = hdfs.DatanodeIDProto(
        ipAddr="", hostName="", datanodeUuid="", xferPort=0, infoPort=0, ipcPort=0
    )
    for index in range(layout.units):
        if index not in located.blockIndices:
            located.blockIndices += bytes([index])
            located.locs.add(id=nowhere)
            located.isCached.append(False)
            located.storageTypes.append(hdfs.DISK)
            located.storageIDs.append("")
            located.blockTokens.append(located.blockToken)


def reconstruction_command(
    tasks: Sequence[Reconstruction], blocks: BlockMap, pool: str
) -> datanode.DatanodeCommandProto:
    """Builds the command for tasks whose groups are in the map."""
    command = datanode.DatanodeCommandProto(
        cmdType=datanode.DatanodeCommandProto.BlockECReconstructionCommand
    )
    command.blkECReconstructionCmd.blockECReconstructioninfo.extend(
        _reconstruction(task, blocks, pool) for task in tasks
    )
    return command


def _reconstruction(
    task: Reconstruction, blocks: BlockMap, pool: str
) -> erasure_coding.BlockECReconstructionInfoProto:
    """Describes one task. The message has no target indices: the DataNode takes those that are
    neither sources nor excluded, in rising order. All others are therefore excluded."""
    row = blocks.require_row(task.group_id)
    group, layout = blocks.block(row), blocks.layouts[row]
    targets = [task.targets[index] for index in sorted(task.targets)]
    others = set(layout.stored_indices(group.num_bytes)) - {*task.sources, *task.targets}
    return erasure_coding.BlockECReconstructionInfoProto(
        block=extended_block(group, pool),
        sourceDnInfos=hdfs.DatanodeInfosProto(datanodes=map(node_info, task.sources.values())),
        liveBlockIndices=bytes(task.sources.keys()),
        targetDnInfos=hdfs.DatanodeInfosProto(datanodes=[node_info(t.node) for t in targets]),
        targetStorageUuids=hdfs.StorageUuidsProto(storageUuids=[t.storage_id for t in targets]),
        targetStorageTypes=hdfs.StorageTypesProto(storageTypes=[t.storage_type for t in targets]),
        excludeReconstructedIndices=bytes(sorted(others)),
        ecPolicy=policy_proto(layout),
    )
