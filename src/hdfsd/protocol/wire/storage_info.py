"""Data. StorageInfo and NamespaceInfo in Hadoop's messages."""

from __future__ import annotations

from hdfsd import HADOOP_VERSION
from hdfsd.base.ids import NamespaceInfo, StorageInfo
from hdfsd.protocol.wire.integers import int32, uint32
from hdfsd.protocol.wire.messages import hdfs_server

SOFTWARE_VERSION = HADOOP_VERSION
"""The Hadoop release whose protocols hdfsd implements. Hadoop's daemons compare this with their
minimum."""

BUILD_VERSION = "4d7825309348956336b8f06a08322b78422849b1"
"""The revision of that release. Hadoop's CheckpointNode and BackupNode work only with a NameNode
that has the same revision as they do."""


def from_storage_message(message: hdfs_server.StorageInfoProto) -> StorageInfo:
    return StorageInfo(
        int32(message.layoutVersion), int32(message.namespceID), message.cTime, message.clusterID
    )


def storage_message(storage: StorageInfo) -> hdfs_server.StorageInfoProto:
    return hdfs_server.StorageInfoProto(
        layoutVersion=uint32(storage.layout_version),
        namespceID=uint32(storage.namespace_id),
        clusterID=storage.cluster_id,
        cTime=storage.ctime_ms,
    )


def from_namespace_message(message: hdfs_server.NamespaceInfoProto) -> NamespaceInfo:
    return NamespaceInfo(from_storage_message(message.storageInfo), message.blockPoolID)


def namespace_message(namespace: NamespaceInfo) -> hdfs_server.NamespaceInfoProto:
    return hdfs_server.NamespaceInfoProto(
        buildVersion=SOFTWARE_VERSION,
        unused=0,
        blockPoolID=namespace.block_pool_id,
        softwareVersion=SOFTWARE_VERSION,
        storageInfo=storage_message(namespace.storage),
    )
