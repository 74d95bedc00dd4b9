"""Core. Divides a long incremental report into steps (P7). Hadoop's DataNode sends all waiting
changes in one call, however many they are."""

from __future__ import annotations

from collections.abc import Callable, Generator

from hdfsd.base.errors import IOFault
from hdfsd.blocks.datanodes import DataNode
from hdfsd.wire.messages import datanode

STEP_CHANGES = 250
"""The most expensive change, a surplus unit of a block group, takes about 0.1 ms."""
Changes = datanode.BlockReceivedAndDeletedRequestProto


def is_long(request: Changes) -> bool:
    return sum(len(entry.blocks) for entry in request.blocks) > STEP_CHANGES


def process_in_steps(
    request: Changes, node: DataNode, process: Callable[[Changes], None]
) -> Generator[None, None, None]:
    """Passes the changes on in their order. Raises IOFault if the DataNode registers or begins
    another report meanwhile, because the rest could undo newer changes. It then calls again."""
    began = node.registrations, node.reports_begun
    for entry in request.blocks:
        for start in range(0, len(entry.blocks), STEP_CHANGES):
            if began != (node.registrations, node.reports_begun):
                raise IOFault(f"A newer message of {node} has overtaken its incremental report")
            part = Changes(registration=request.registration, blockPoolId=request.blockPoolId)
            part.blocks.add(
                storageUuid=entry.storageUuid,
                storage=entry.storage if entry.HasField("storage") else None,
                blocks=entry.blocks[start : start + STEP_CHANGES],
            )
            process(part)
            yield
