"""Storage groups and blocks from the NameNode's replies."""

from __future__ import annotations

from hdfsd.protocol.wire.integers import uint64
from hdfsd.protocol.wire.messages import client_namenode, hdfs, hdfs_server
from hdfsd.tools.balancing.cluster_view import ClusterView
from tests.support.fakes.uneven_nodes import group, move

MIB = 1 << 20


def report(name: str, *kinds: int) -> client_namenode.DatanodeStorageReportProto:
    found = client_namenode.DatanodeStorageReportProto(datanodeInfo=group(name).node)
    for kind in kinds:
        storage = found.storageReports.add(capacity=100, remaining=30, blockPoolUsed=10)
        storage.storage.storageType = kind
    return found


def test_groups_add_up_the_working_storages_of_nodes_in_service() -> None:
    reports = [report("a", hdfs.DISK, hdfs.DISK, hdfs.SSD, hdfs.ARCHIVE), report("b", hdfs.DISK)]
    reports[0].storageReports[3].failed = True
    reports[1].datanodeInfo.adminState = hdfs.DatanodeInfoProto.DECOMMISSION_INPROGRESS
    groups = ClusterView(reports).groups.values()
    assert [(str(g), g.used, g.capacity) for g in groups] == [
        ("a:1:DISK", 140, 200),
        ("a:1:SSD", 70, 100),
    ]
    assert ClusterView(reports, by_pool=True).groups["a", hdfs.DISK].percent == 25


def test_each_unit_of_a_striped_block_has_its_own_id_and_size() -> None:
    view = ClusterView(report(name, hdfs.DISK) for name in "abc")
    listed = hdfs_server.BlockWithLocationsProto(
        block=hdfs.BlockProto(blockId=uint64(-32), genStamp=5, numBytes=4 * MIB + 7),
        datanodeUuids=["dead", "a", "b", "c"],
        storageTypes=[hdfs.DISK] * 4,
        indices=bytes([0, 1, 2, 4]),
        dataBlockNum=3,
        cellSize=MIB,
    )
    expected = [(-31, MIB + 7), (-30, MIB), (-28, 2 * MIB)]
    assert [(r.block_id, r.size_bytes) for r in view.listed_block(listed).replicas] == expected
    located = hdfs.LocatedBlockProto(
        b=hdfs.ExtendedBlockProto(blockId=uint64(-32), generationStamp=5, numBytes=4 * MIB + 7),
        locs=[group(name).node for name in listed.datanodeUuids],
        storageTypes=listed.storageTypes,
        blockIndices=listed.indices,
    )
    assert view.file_block(located, hdfs.ErasureCodingPolicyProto(id=2)) == view.listed_block(
        listed
    )


def test_the_block_after_a_move() -> None:
    after = move(1, group("a"), group("c"), group("b")).block_afterwards()
    assert [replica.group.uuid for replica in after.replicas] == ["b", "c"]
