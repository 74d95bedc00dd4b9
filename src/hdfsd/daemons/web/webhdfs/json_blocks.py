"""Core. Blocks and their DataNodes as JSON (JsonUtil, DFSUtilClient.locatedBlocks2Locations)."""

from __future__ import annotations

from typing import Any

from hdfsd.protocol.security.tokens.encoding import from_proto, to_url_string
from hdfsd.protocol.wire.integers import int64
from hdfsd.protocol.wire.messages import hdfs, security

Json = dict[str, Any]
_STORAGE_TYPE = hdfs.StorageTypeProto.Name


def located_blocks(found: hdfs.LocatedBlocksProto) -> Json:
    """Builds the reply to GET_BLOCK_LOCATIONS."""
    shown = {
        "fileLength": found.fileLength,
        "isLastBlockComplete": found.isLastBlockComplete,
        "isUnderConstruction": found.underConstruction,
        "lastLocatedBlock": _located(found.lastBlock) if found.HasField("lastBlock") else None,
        "locatedBlocks": [_located(block) for block in found.blocks],
    }
    return {"LocatedBlocks": shown}


def _located(block: hdfs.LocatedBlockProto) -> Json:
    return {
        "block": {
            "blockId": int64(block.b.blockId),
            "blockPoolId": block.b.poolId,
            "generationStamp": block.b.generationStamp,
            "numBytes": block.b.numBytes,
        },
        "blockToken": {"urlString": token_text(block.blockToken)},
        "cachedLocations": [_datanode(node) for node in _cached(block)],
        "isCorrupt": block.corrupt,
        "locations": [_datanode(node) for node in block.locs],
        "startOffset": block.offset,
        "storageTypes": [_STORAGE_TYPE(kind) for kind in block.storageTypes],
    }


def _cached(block: hdfs.LocatedBlockProto) -> list[hdfs.DatanodeInfoProto]:
    return [node for node, cached in zip(block.locs, block.isCached, strict=False) if cached]


def _datanode(node: hdfs.DatanodeInfoProto) -> Json:
    shown = {
        "adminState": hdfs.DatanodeInfoProto.AdminState.Name(node.adminState),
        "blockPoolUsed": node.blockPoolUsed,
        "cacheCapacity": node.cacheCapacity,
        "cacheUsed": node.cacheUsed,
        "capacity": node.capacity,
        "dfsUsed": node.dfsUsed,
        "hostName": node.id.hostName,
        "infoPort": node.id.infoPort,
        "infoSecurePort": node.id.infoSecurePort,
        "ipAddr": node.id.ipAddr,
        "ipcPort": node.id.ipcPort,
        "lastBlockReportMonotonic": int64(node.lastBlockReportMonotonic),
        "lastBlockReportTime": int64(node.lastBlockReportTime),
        "lastUpdate": int64(node.lastUpdate),
        "lastUpdateMonotonic": int64(node.lastUpdateMonotonic),
        "name": _transfer_address(node),
        "networkLocation": node.location,
        "remaining": node.remaining,
        "storageID": node.id.datanodeUuid,
        "xceiverCount": node.xceiverCount,
        "xferPort": node.id.xferPort,
    }
    return shown | ({"upgradeDomain": node.upgradeDomain} if node.upgradeDomain else {})


def _transfer_address(node: hdfs.DatanodeInfoProto) -> str:
    return f"{node.id.ipAddr}:{node.id.xferPort}"


def block_locations(found: hdfs.LocatedBlocksProto) -> Json:
    """Builds the reply to GETFILEBLOCKLOCATIONS."""
    rows = [
        {
            "cachedHosts": [node.id.hostName for node in _cached(block)],
            "corrupt": block.corrupt,
            "hosts": [node.id.hostName for node in block.locs],
            "length": block.b.numBytes,
            "names": [_transfer_address(node) for node in block.locs],
            "offset": block.offset,
            "storageTypes": [_STORAGE_TYPE(kind) for kind in block.storageTypes],
            "topologyPaths": [f"{node.location}/{_transfer_address(node)}" for node in block.locs],
        }
        for block in found.blocks
    ]
    return {"BlockLocations": {"BlockLocation": rows}}


def token_text(token: security.TokenProto) -> str:
    return to_url_string(from_proto(token))
