"""Core. Summaries, quotas, policies and settings as JSON (JsonUtil)."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from hdfsd.daemons.web.webhdfs.json_status import options_of
from hdfsd.protocol.erasure.policies import completed
from hdfsd.protocol.wire.integers import int64
from hdfsd.protocol.wire.messages import erasure_coding, hdfs

Json = dict[str, Any]
_STORAGE_TYPE = hdfs.StorageTypeProto.Name
REPLICATION_POLICY_ID, USER_POLICY_ID_MIN = 0, 64
"""The id that stands for replication, and the first id of policies that users add
(ErasureCodeConstants)."""
Usage = hdfs.ContentSummaryProto | hdfs.QuotaUsageProto


def content_summary(found: hdfs.ContentSummaryProto) -> Json:
    """Builds the reply to GETCONTENTSUMMARY."""
    shown = {
        "directoryCount": found.directoryCount,
        "ecPolicy": found.erasureCodingPolicy,
        "fileCount": found.fileCount,
        "length": found.length,
        "snapshotDirectoryCount": found.snapshotDirectoryCount,
        "snapshotFileCount": found.snapshotFileCount,
        "snapshotLength": found.snapshotLength,
        "snapshotSpaceConsumed": found.snapshotSpaceConsumed,
    }
    return {"ContentSummary": shown | _quotas(found)}


def quota_usage(found: hdfs.QuotaUsageProto) -> Json:
    """Builds the reply to GETQUOTAUSAGE."""
    return {"QuotaUsage": {"fileAndDirectoryCount": found.fileAndDirectoryCount} | _quotas(found)}


def _quotas(found: Usage) -> Json:
    return {
        "quota": int64(found.quota),
        "spaceConsumed": found.spaceConsumed,
        "spaceQuota": int64(found.spaceQuota),
        "typeQuota": {
            _STORAGE_TYPE(info.type): {"consumed": info.consumed, "quota": int64(info.quota)}
            for info in found.typeQuotaInfos.typeQuotaInfo
            if int64(info.quota) != -1
        },
    }


def storage_policy(policy: hdfs.BlockStoragePolicyProto) -> Json:
    return {
        "copyOnCreateFile": policy.name == "LAZY_PERSIST",
        "creationFallbacks": _types(policy.creationFallbackPolicy),
        "id": policy.policyId,
        "name": policy.name,
        "replicationFallbacks": _types(policy.replicationFallbackPolicy),
        "storageTypes": _types(policy.creationPolicy),
    }


def _types(found: hdfs.StorageTypesProto) -> list[str]:
    return [_STORAGE_TYPE(kind) for kind in found.storageTypes]


def server_defaults(found: hdfs.FsServerDefaultsProto) -> Json:
    """Builds the reply to GETSERVERDEFAULTS."""
    shown = {
        "blockSize": found.blockSize,
        "bytesPerChecksum": found.bytesPerChecksum,
        "checksumType": found.checksumType,
        "defaultStoragePolicyId": found.policyId,
        "encryptDataTransfer": found.encryptDataTransfer,
        "fileBufferSize": found.fileBufferSize,
        "keyProviderUri": found.keyProviderUri,
        "replication": found.replication,
        "trashInterval": found.trashInterval,
        "writePacketSize": found.writePacketSize,
    }
    return {"FsServerDefaults": shown}


def erasure_coding_policies(policies: Iterable[hdfs.ErasureCodingPolicyProto]) -> Json:
    """Builds the reply to GETECPOLICIES."""
    rows = [
        {
            "policy": erasure_coding_policy(policy),
            "state": hdfs.ErasureCodingPolicyState.Name(policy.state),
        }
        for policy in policies
    ]
    return {"ErasureCodingPolicies": {"ErasureCodingPolicyInfo": rows}}


def erasure_coding_policy(policy: hdfs.ErasureCodingPolicyProto) -> Json:
    """Builds the reply to GETECPOLICY from the properties of Hadoop's class ErasureCodingPolicy."""
    policy = completed(policy)
    schema = {
        "codecName": policy.schema.codecName,
        "numDataUnits": policy.schema.dataUnits,
        "numParityUnits": policy.schema.parityUnits,
    }
    return {
        **schema,
        "cellSize": policy.cellSize,
        "id": policy.id,
        "name": policy.name,
        "replicationPolicy": policy.id == REPLICATION_POLICY_ID,
        "schema": schema | {"extraOptions": options_of(policy)},
        "systemPolicy": policy.id < USER_POLICY_ID_MIN,
    }


def erasure_coding_codecs(codecs: Iterable[erasure_coding.CodecProto]) -> Json:
    """Builds the reply to GETECCODECS."""
    return {"ErasureCodingCodecs": {codec.codec: codec.coders for codec in codecs}}
