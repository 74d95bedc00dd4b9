"""A NameNode's /jmx and /metrics show who copies it."""

from __future__ import annotations

from prometheus_client import CollectorRegistry, generate_latest

from hdfsd.base.ids import TxId
from hdfsd.daemons.web.namenode.beans.backup_node_metrics import SubordinatePages
from hdfsd.protocol.wire.messages import hdfs_server
from hdfsd.protocol.wire.storage_info import storage_message
from tests.support.fakes.small_namenode import INFO, LivingNameNode, on_virtual_time

Node = hdfs_server.NamenodeRegistrationProto


def test_each_node_is_shown_with_its_stream() -> None:
    async def story(made: LivingNameNode) -> None:
        for role, address in ((Node.BACKUP, "bn:50100"), (Node.CHECKPOINT, "cn:50100")):
            made.subordinates.register(
                Node(
                    rpcAddress=address,
                    httpAddress="x:1",
                    storageInfo=storage_message(INFO.storage),
                    role=role,
                )
            )
        made.subordinates.start_segment(TxId(7))
        made.subordinates.write(TxId(7), 1, b"12345")
        pages = SubordinatePages(made.subordinates)
        backup, checkpoint = pages.bean()["Nodes"]
        assert (backup["Role"], backup["Following"], backup["QueuedBytes"]) == (
            "Backup Node",
            True,
            5,
        )
        assert checkpoint == {
            "Role": "Checkpoint Node",
            "RpcAddress": "cn:50100",
            "HttpAddress": "x:1",
            "CheckpointTxId": 0,
        }
        registry = CollectorRegistry()
        registry.register(pages)
        text = generate_latest(registry).decode()
        assert 'hdfsd_namenode_backup_following{node="bn:50100"} 1.0' in text
        assert 'hdfsd_namenode_backup_queued_bytes{node="bn:50100"} 5.0' in text
        await made.subordinates.close()

    on_virtual_time(story, ha=False)
