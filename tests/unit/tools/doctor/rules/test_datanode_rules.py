"""Each fault of DataNodes and blocks is recognised, and only that one."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

import pytest

from tests.support.fakes.described_cluster import (
    GIB,
    Case,
    check,
    datanode_with,
    healthy,
    namenode_says,
    row_with,
    rules_of,
    with_attributes,
)

HEALTHY = healthy()
PAGE = HEALTHY.nameservices[0].datanodes[0].page


def without_datanodes() -> Case:
    cluster = HEALTHY
    for index in range(3):
        for namenode in range(2):
            cluster = row_with(cluster, index, of=namenode, is_dead=True)
    return cluster, "no DataNode is live"


def one_left() -> Case:
    cluster = row_with(HEALTHY, state="DECOMMISSION_INPROGRESS")
    return row_with(
        cluster, of=1, state="DECOMMISSION_INPROGRESS"
    ), "the decommission of 1 can never finish"


def dead_for_both() -> Case:
    return row_with(row_with(HEALTHY, is_dead=True), of=1, is_dead=True), "10.0.0.1:9866"


CASES: Mapping[str, Case] = {
    "blocks-missing": (
        namenode_says(HEALTHY, "=FSNamesystem", MissingBlocks=3, UnderReplicatedBlocks=3),
        "3 blocks",
    ),
    "open-files-damaged": (
        namenode_says(HEALTHY, "=OpenFiles", DamagedBlocks=2, DamagedFiles=["/a", "/b"]),
        "damaged: /a, /b",
    ),
    "open-blocks-with-one-replica": (
        namenode_says(HEALTHY, "=FSNamesystem", OpenBlocksWithOneReplica=2),
        "2 open blocks",
    ),
    "blocks-corrupt": (namenode_says(HEALTHY, "=FSNamesystem", CorruptBlocks=2), "2 blocks"),
    "blocks-under-replicated": (
        namenode_says(HEALTHY, "=FSNamesystem", UnderReplicatedBlocks=4),
        "4 blocks",
    ),
    "blocks-misplaced": (
        namenode_says(HEALTHY, "=FSNamesystem", UnderReplicatedBlocks=5, BadlyDistributedBlocks=5),
        "5 blocks are in too few racks",
    ),
    "topology-script-fails": (
        namenode_says(HEALTHY, "=FSNamesystem", NumUnresolvedHosts=2),
        "has failed for 2 hosts",
    ),
    "datanode-without-rack": (
        row_with(row_with(HEALTHY, rack="/default-rack"), of=1, rack="/default-rack"),
        "10.0.0.1:9866",
    ),
    "racks-differ": (row_with(row_with(HEALTHY, rack="/a"), of=1, rack="/b"), "but in /b for nn2"),
    "no-datanode": without_datanodes(),
    "datanode-dead": dead_for_both(),
    "datanode-stale": (
        row_with(namenode_says(HEALTHY, "=FSNamesystem", StaleDataNodes=1), 2, heard_ms=5),
        "10.0.0.3:9866",
    ),
    "datanode-slow": (
        namenode_says(HEALTHY, "NameNodeStatus", SlowPeersReport='[{"SlowNode": "10.0.0.2:9866"}]'),
        "DataNode 10.0.0.2:9866",
    ),
    "disk-slow": (
        namenode_says(HEALTHY, "NameNodeStatus", SlowDisksReport='[{"SlowDiskID": "node1:/d3"}]'),
        "disk node1:/d3",
    ),
    "datanode-unknown-to-standby": (row_with(HEALTHY, 1, of=1, is_dead=True), "nn2 does not know"),
    "host-lists-differ": (
        row_with(HEALTHY, of=1, state="DECOMMISSIONED"),
        "NORMAL for nn1, but DECOMMISSIONED for nn2",
    ),
    "too-few-datanodes": one_left(),
    "volume-failed": (
        datanode_with(
            HEALTHY,
            page=with_attributes(
                PAGE, "FSDatasetState", NumFailedVolumes=1, FailedStorageLocations=["/data/3"]
            ),
        ),
        "1 of its volumes failed: /data/3",
    ),
    "volume-hangs": (
        datanode_with(
            HEALTHY,
            page=with_attributes(
                PAGE, "Health", HangingVolumes=[{"Path": "/data/3", "Millis": 7_400}]
            ),
        ),
        "its volume /data/3 hangs: it has not answered in time for 7 s",
    ),
    "cluster-nearly-full": (
        namenode_says(HEALTHY, "=FSNamesystem", CapacityRemaining=3 * GIB),
        "1 % of its capacity is free (3 GiB)",
    ),
    "volume-nearly-full": (
        row_with(HEALTHY, volumes=((100 * GIB, 60 * GIB), (100 * GIB, 2 * GIB))),
        "/data is nearly full: 2 %",
    ),
    "domain-socket-not-served": (
        datanode_with(
            HEALTHY, page=with_attributes(PAGE, "=Health", DomainSocketFailure="'/run/x' is gone")
        ),
        "over TCP: '/run/x' is gone",
    ),
    "cache-full": (
        datanode_with(
            HEALTHY,
            page=with_attributes(PAGE, "FSDatasetState", CacheCapacity=GIB, CacheUsed=GIB - 9),
        ),
        "1023 of 1024 MiB",
    ),
    "damaged-blocks-found": (
        datanode_with(
            HEALTHY, page=with_attributes(PAGE, "Activity-node", BlockVerificationFailures=6)
        ),
        "6 checks",
    ),
}
CONSEQUENCES = {
    "no-datanode": {"datanode-dead"},
    "datanode-dead": {"too-few-datanodes"},
}


@pytest.mark.parametrize("rule", CASES)
def test_the_fault_is_recognised(rule: str) -> None:
    check(rule, CASES[rule], CONSEQUENCES)


def test_a_suspected_datanode_is_named() -> None:
    cluster = namenode_says(HEALTHY, "=Suspicion", DataNodes=["10.0.0.2:9866"])
    check("datanode-stale", (cluster, "DataNode 10.0.0.2:9866"), CONSEQUENCES)


def test_a_datanode_in_maintenance_may_be_away() -> None:
    away = {"is_dead": True, "state": "IN_MAINTENANCE"}
    cluster = row_with(row_with(HEALTHY, **away), of=1, **away)
    assert rules_of(cluster) == {"too-few-datanodes"}


def test_blocks_that_are_being_copied_are_no_fault() -> None:
    first = CASES["blocks-under-replicated"][0]
    fewer = namenode_says(HEALTHY, "=FSNamesystem", UnderReplicatedBlocks=3)
    assert rules_of(replace(fewer, earlier=first)) == set()
    assert rules_of(replace(first, earlier=first)) == {"blocks-under-replicated"}


def test_lost_block_groups_are_named_apart() -> None:
    cluster = namenode_says(HEALTHY, "=FSNamesystem", MissingBlocks=3, MissingECBlockGroups=2)
    text = "1 blocks have no replica, and 2 block groups have too few units"
    check("blocks-missing", (cluster, text), CONSEQUENCES)
