"""Data. The registration of a DataNode, as it sends it to NameNodes."""

from __future__ import annotations

from hdfsd.protocol.wire.messages import datanode, hdfs, hdfs_server


def registration(
    name: str, number: int, *, cluster: str = "CID-x", ip: str = "", c_time: int = 1234
) -> datanode.DatanodeRegistrationProto:
    """`number`: the last part of its address, unless `ip` is given."""
    return datanode.DatanodeRegistrationProto(
        datanodeID=hdfs.DatanodeIDProto(
            ipAddr=ip or f"10.0.0.{number}",
            hostName=name,
            datanodeUuid=f"uuid-{name}",
            xferPort=9866,
            infoPort=9864,
            ipcPort=9867,
        ),
        storageInfo=hdfs_server.StorageInfoProto(
            layoutVersion=(-57) & 0xFFFFFFFF, namespceID=77, clusterID=cluster, cTime=c_time
        ),
        keys=hdfs_server.ExportedBlockKeysProto(
            isBlockTokenEnabled=False,
            keyUpdateInterval=0,
            tokenLifeTime=0,
            currentKey=hdfs_server.BlockKeyProto(keyId=0, expiryDate=0),
        ),
        softwareVersion="3.4.1",
    )
