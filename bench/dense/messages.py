"""Data. The names of blocks, and the commands of a NameNode, as fields of protobuf messages."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

Fields = dict[str, Any]

CLUSTER, POOL = "dense", "BP-1-127.0.0.1-1"
FIRST_BLOCK, GEN_STAMP = 1 << 30, 1001
MIB, SMALL_BYTES = 1 << 20, 4096
DATA_UNITS, PARITY_UNITS = 6, 3
LIVE_UNITS = range(1, DATA_UNITS + PARITY_UNITS)


def unsigned(block: int) -> int:
    return block % (1 << 64)


def extended_block(block: int, size_bytes: int) -> Fields:
    return {
        "poolId": POOL,
        "blockId": unsigned(block),
        "generationStamp": GEN_STAMP,
        "numBytes": size_bytes,
    }


def deletion(blocks: Iterable[int]) -> Fields:
    return _block_command(blocks, SMALL_BYTES, action="INVALIDATE")


def copy(block: int, size_bytes: int, target: Fields) -> Fields:
    return _block_command(
        [block],
        size_bytes,
        action="TRANSFER",
        targets=[{"datanodes": [target]}],
        targetStorageTypes=[{"storageTypes": ["DISK"]}],
        targetStorageUuids=[{"storageUuids": [""]}],
    )


def _block_command(blocks: Iterable[int], size_bytes: int, **fields: Any) -> Fields:
    named = [{"blockId": one, "genStamp": GEN_STAMP, "numBytes": size_bytes} for one in blocks]
    return {"cmdType": "BlockCommand", "blkCmd": {"blockPoolId": POOL, "blocks": named, **fields}}


def reconstruction(group: int, unit_bytes: int, source: Fields, target: Fields) -> Fields:
    """Returns the command to rebuild unit 0 of a group whose other units are on one DataNode."""
    schema = {"codecName": "rs", "dataUnits": DATA_UNITS, "parityUnits": PARITY_UNITS}
    task = {
        "block": extended_block(group, DATA_UNITS * unit_bytes),
        "ecPolicy": {"id": 1, "name": "RS-6-3-1024k", "cellSize": MIB, "schema": schema},
        "liveBlockIndices": bytes(LIVE_UNITS),
        "sourceDnInfos": {"datanodes": [source] * len(LIVE_UNITS)},
        "targetDnInfos": {"datanodes": [target]},
        "targetStorageUuids": {"storageUuids": [""]},
        "targetStorageTypes": {"storageTypes": ["DISK"]},
    }
    return {
        "cmdType": "BlockECReconstructionCommand",
        "blkECReconstructionCmd": {"blockECReconstructioninfo": [task]},
    }
