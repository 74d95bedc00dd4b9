"""Summaries, policies and settings as JSON, in the format of Hadoop 3.4.1."""

from __future__ import annotations

from hdfsd.daemons.web.webhdfs import json_file_system as whole
from hdfsd.protocol.wire.integers import uint64
from hdfsd.protocol.wire.messages import hdfs

TYPES = hdfs.StorageTypeQuotaInfosProto(
    typeQuotaInfo=[
        hdfs.StorageTypeQuotaInfoProto(type=hdfs.SSD, quota=50, consumed=4),
        hdfs.StorageTypeQuotaInfoProto(type=hdfs.DISK, quota=uint64(-1), consumed=4),
    ]
)
QUOTAS = {
    "quota": -1,
    "spaceConsumed": 12,
    "spaceQuota": 100,
    "typeQuota": {"SSD": {"consumed": 4, "quota": 50}},
}


def test_a_summary_and_a_usage() -> None:
    summary = hdfs.ContentSummaryProto(
        length=4,
        fileCount=2,
        directoryCount=3,
        quota=uint64(-1),
        spaceConsumed=12,
        spaceQuota=100,
        typeQuotaInfos=TYPES,
        erasureCodingPolicy="Replicated",
    )
    assert whole.content_summary(summary)["ContentSummary"] == QUOTAS | {
        "directoryCount": 3,
        "ecPolicy": "Replicated",
        "fileCount": 2,
        "length": 4,
        "snapshotDirectoryCount": 0,
        "snapshotFileCount": 0,
        "snapshotLength": 0,
        "snapshotSpaceConsumed": 0,
    }
    usage = hdfs.QuotaUsageProto(
        fileAndDirectoryCount=5,
        quota=uint64(-1),
        spaceConsumed=12,
        spaceQuota=100,
        typeQuotaInfos=TYPES,
    )
    assert whole.quota_usage(usage) == {"QuotaUsage": QUOTAS | {"fileAndDirectoryCount": 5}}


def test_a_storage_policy() -> None:
    types = hdfs.StorageTypesProto(storageTypes=[hdfs.RAM_DISK, hdfs.DISK])
    fallback = hdfs.StorageTypesProto(storageTypes=[hdfs.DISK])
    policy = hdfs.BlockStoragePolicyProto(
        policyId=15, name="LAZY_PERSIST", creationPolicy=types, creationFallbackPolicy=fallback
    )
    assert whole.storage_policy(policy) == {
        "copyOnCreateFile": True,
        "creationFallbacks": ["DISK"],
        "id": 15,
        "name": "LAZY_PERSIST",
        "replicationFallbacks": [],
        "storageTypes": ["RAM_DISK", "DISK"],
    }


def test_defaults() -> None:
    found = hdfs.FsServerDefaultsProto(blockSize=1 << 27, checksumType=hdfs.CHECKSUM_CRC32C)
    shown = whole.server_defaults(found)["FsServerDefaults"]
    assert (shown["blockSize"], shown["checksumType"], len(shown)) == (1 << 27, 2, 10)
