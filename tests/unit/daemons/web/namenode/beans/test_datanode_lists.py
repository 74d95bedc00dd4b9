"""The DataNodes in NameNodeInfo. The names in the rows are those of Hadoop 3.4.1."""

from __future__ import annotations

import json
from typing import Any

from hdfsd.base.config.sizes import ORDINARY
from hdfsd.base.ids import BlockId
from hdfsd.daemons.web.namenode.beans import datanode_lists as lists
from hdfsd.namenode.blocks.datanodes import DataNode, Storage
from hdfsd.namenode.blocks.decommission import Leaving
from hdfsd.protocol.wire.messages import hdfs
from tests.support.steps import counted, finished

MINUTE_MS = 60_000


def node(*spaces: tuple[int, int, int], host: str = "dn1") -> DataNode:
    """`spaces`: capacity, use and free space of each storage."""
    made = DataNode("uuid")
    made.ip, made.host, made.xfer_port, made.info_port = "10.0.0.1", host, 9866, 9864
    made.software_version, made.alive = "3.4.1", True
    for index, (capacity, used, remaining) in enumerate(spaces):
        storage = Storage(index, made, hdfs.DatanodeStorageProto(storageUuid=f"DS-{index}"))
        storage.capacity, storage.remaining = capacity, remaining
        storage.dfs_used = storage.block_pool_used = used
        made.storages[storage.storage_id] = storage
    return made


def text_of(rows: list[tuple[str, dict[str, Any]]]) -> Any:
    return json.loads(finished(lists.json_of_nodes(rows)))


def test_a_live_datanode() -> None:
    row = lists.live_row(node((100, 10, 90), (100, 30, 70)), 3 * MINUTE_MS)
    assert row["infoAddr"] == "10.0.0.1:9864"
    assert (row["xferaddr"], row["adminState"]) == ("10.0.0.1:9866", "In Service")
    assert (row["capacity"], row["used"], row["remaining"]) == (200, 40, 160)
    assert (row["blockPoolUsedPercent"], row["blockPoolUsedPercentStdDev"]) == (20.0, 10.0)
    assert (row["lastContact"], row["lastBlockReport"]) == (180, 3)
    assert "failedStorageIDs" not in row


def test_failed_volumes_are_named() -> None:
    broken = node()
    broken.failed_volumes, broken.failed_locations, broken.capacity_lost = 1, ("/d1",), 5
    row = lists.live_row(broken, 0)
    assert (row["volfails"], row["failedStorageIDs"]) == (1, ("/d1",))
    assert (row["estimatedCapacityLostTotal"], row["lastVolumeFailureDate"]) == (5, 0)


def test_dead_and_leaving_datanodes() -> None:
    leaving = Leaving(1_000, [BlockId(1), BlockId(2)], without_others=1, in_open_files=1)
    gone = node()
    gone.set_admin_state(hdfs.DatanodeInfoProto.DECOMMISSIONED)
    dead = lists.dead_row(gone, 5_000)
    assert (dead["decommissioned"], dead["adminState"]) == (True, "Decommissioned")
    row = lists.decommissioning_row(node(), leaving, 5_000)
    assert (row["underReplicatedBlocks"], row["decommissionOnlyReplicas"]) == (2, 1)
    assert (row["underReplicateInOpenFiles"], row["decommissionDuration"]) == (1, 4_000)
    assert lists.maintenance_row(node(), leaving)["maintenanceOnlyReplicas"] == 1


def test_names_stay_text() -> None:
    odd = node(host='</script>"')
    assert list(text_of([(lists.name_of(odd), lists.live_row(odd, 0))])) == ['</script>":9866']
    assert text_of([]) == {}


def test_usage() -> None:
    assert lists.usage_text([10.0, 30.0, 20.0]) == {
        "min": "10.00%",
        "median": "20.00%",
        "max": "30.00%",
        "stdDev": "8.16%",
    }
    assert lists.usage_text([])["max"] == "0.00%"
    assert lists.usage_text([0.125])["max"] == "0.13%"


def test_many_are_written_in_steps() -> None:
    rows = [
        (f"dn{number}:9866", {"used": number})
        for number in range(2 * ORDINARY.listed_nodes_step + 1)
    ]
    text, steps = counted(lists.json_of_nodes(rows))
    assert (json.loads(text), steps) == (dict(rows), 2)
