from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from hdfsd.base.config.web_addresses import TlsAddress
from hdfsd.base.errors import StorageError
from hdfsd.base.ids import Address, Block, BlockId, GenStamp, NamespaceInfo, StorageInfo
from hdfsd.datanode.namenodes import messages
from hdfsd.datanode.replicas.block_change import BlockChange, BlockStatus
from hdfsd.datanode.replicas.dataset import StorageUsage
from hdfsd.datanode.replicas.replica import Replica
from hdfsd.protocol.wire.messages import datanode, hdfs_server
from hdfsd.protocol.wire.replica_state import ReplicaState

NAMESPACE = NamespaceInfo(StorageInfo(-67, 42, 1_700_000_000_000, "CID-1"), "BP-1-127.0.0.1-1")
PORTS = messages.DataNodeAddresses("127.0.0.1", "host", 9866, 9864, 9867)
REGISTERED = messages.registration(PORTS, "uuid", NAMESPACE)
BLOCK = Block(BlockId(1073741825), 5, GenStamp(1001))
POOL = "BP-1-x-1"


def usage(storage_id: str = "DS-1", kind: str = "SSD") -> StorageUsage:
    return StorageUsage(storage_id, kind, "/data", 100, 10, 80, 5)


@given(st.integers(-(1 << 63), (1 << 63) - 1))
def test_block_ids_are_signed(number: int) -> None:
    block = Block(BlockId(number), 9, GenStamp(3))
    assert messages.block_of(messages.block_message(block)) == block
    message = messages.extended_block_message(block, "BP-1")
    assert messages.extended_block_of(message) == block
    assert message.poolId == "BP-1"


def test_ports_of_web_pages() -> None:
    plain, tls = Address("0.0.0.0", 1), TlsAddress("0.0.0.0", 2)
    for addresses, ports in (
        ((plain, None), (1, 0)),
        ((tls, None), (0, 2)),
        ((plain, tls), (1, 2)),
    ):
        registered = messages.registration(PORTS.with_pages(*addresses), "uuid", NAMESPACE)
        assert (registered.datanodeID.infoPort, registered.datanodeID.infoSecurePort) == ports


def test_namespace_of_a_namenode() -> None:
    message = hdfs_server.NamespaceInfoProto(
        buildVersion="b", unused=0, blockPoolID=NAMESPACE.block_pool_id, softwareVersion="3.4.1"
    )
    message.storageInfo.layoutVersion = -67 & 0xFFFFFFFF
    message.storageInfo.namespceID = 42
    message.storageInfo.cTime = 1_700_000_000_000
    message.storageInfo.clusterID = "CID-1"
    message.capabilities = 1
    assert messages.namespace_of(message) == NAMESPACE
    message.capabilities = 0
    with pytest.raises(StorageError, match="does not support block report buffers"):
        messages.namespace_of(message)


def test_registration_is_complete() -> None:
    assert REGISTERED.IsInitialized()
    assert REGISTERED.storageInfo.layoutVersion == 0xFFFFFFC7
    assert (REGISTERED.datanodeID.xferPort, REGISTERED.datanodeID.ipcPort) == (9866, 9867)


def test_heartbeat() -> None:
    request = messages.heartbeat(
        REGISTERED, [usage(), usage("DS-2", "DISK")], copies=2, transfers=3, wants_lease=True
    )
    assert request.IsInitialized()
    assert request.requestFullBlockReportLease
    assert [r.storage.storageUuid for r in request.reports] == ["DS-1", "DS-2"]
    assert (request.reports[0].capacity, request.reports[0].remaining) == (100, 80)
    assert (request.xmitsInProgress, request.xceiverCount, request.failedVolumes) == (2, 3, 0)


def test_incremental_report_is_grouped_by_storage() -> None:
    changes = [
        BlockChange("DS-1", BlockStatus.RECEIVED, BLOCK, "other"),
        BlockChange("DS-2", BlockStatus.DELETED, BLOCK),
        BlockChange("DS-1", BlockStatus.RECEIVING, BLOCK),
    ]
    types = {"DS-1": "SSD", "DS-2": "DISK"}
    request = messages.incremental_report(REGISTERED, "BP-1", changes, types)
    assert request.IsInitialized()
    rows = [
        (p.storage.storageUuid, [(b.status, b.deleteHint) for b in p.blocks])
        for p in request.blocks
    ]
    assert rows == [("DS-1", [(2, "other"), (1, "")]), ("DS-2", [(3, "")])]


def test_a_replica_that_is_good_again_is_reported_as_new() -> None:
    changes = [BlockChange("DS-1", BlockStatus.RECEIVED, BLOCK, was_corrupt=True)]
    request = messages.incremental_report(REGISTERED, "BP-1", changes, {"DS-1": "DISK"})
    assert [line.status for line in request.blocks[0].blocks] == [3, 2]


def test_full_report_has_corrupt_replicas_too() -> None:
    replicas = [
        Replica(BlockId(1), GenStamp(2), ReplicaState.FINALIZED, 3, 3, "DS-1"),
        Replica(BlockId(4), GenStamp(5), ReplicaState.RWR, 6, 6, "DS-1", corrupt="short"),
    ]
    report = messages.storage_report(usage(), replicas)
    assert report.numberOfBlocks == 2
    assert report.blocksBuffers == [bytes([2, 3, 2, 0, 8, 6, 5, 2])]
    empty = messages.storage_report(usage(), [])
    assert (empty.numberOfBlocks, list(empty.blocksBuffers)) == (0, [b""])
    assert datanode.BlockReportRequestProto(
        registration=REGISTERED, blockPoolId="BP-1", reports=[report, empty]
    ).IsInitialized()


def test_bad_block_names_this_node_and_storage() -> None:
    request = messages.corrupt_replica_report(REGISTERED, "BP-1", BLOCK, usage())
    assert request.IsInitialized()
    (located,) = request.blocks
    assert located.locs[0].id.datanodeUuid == "uuid"
    assert list(located.storageIDs) == ["DS-1"]


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        (None, None, None),
        (None, (POOL, False), True),
        (None, (POOL, True), False),
        ((POOL, False), None, True),
        ((POOL, False), (POOL, True), False),
        (None, ("BP-2-x-2", False), None),
    ],
)
def test_rolling_upgrade_of_either_field(
    old: tuple[str, bool] | None, new: tuple[str, bool] | None, expected: bool | None
) -> None:
    answer = datanode.HeartbeatResponseProto()
    for name, value in (("rollingUpgradeStatus", old), ("rollingUpgradeStatusV2", new)):
        if value is not None:
            getattr(answer, name).blockPoolId, getattr(answer, name).finalized = value
    assert messages.rolling_upgrade_of(answer, POOL) is expected
