"""Data. A client's request for a new block, in the form that the extension handles."""

from __future__ import annotations

from typing import Any

from hdfsd.protocol.wire.messages import data_transfer, hdfs, security
from tests.support.fakes.token_cluster import BLOCK_ID, POOL


def new_block_request(token: security.TokenProto, **fields: Any) -> data_transfer.OpWriteBlockProto:
    block = hdfs.ExtendedBlockProto(poolId=POOL, blockId=BLOCK_ID, generationStamp=1001)
    usual: dict[str, Any] = {
        "header": {"baseHeader": {"block": block, "token": token}, "clientName": "client"},
        "stage": "PIPELINE_SETUP_CREATE",
        "pipelineSize": 1,
        "minBytesRcvd": 0,
        "maxBytesRcvd": 0,
        "latestGenerationStamp": 0,
        "requestedChecksum": {"type": "CHECKSUM_CRC32C", "bytesPerChecksum": 512},
    }
    return data_transfer.OpWriteBlockProto(**usual | fields)
