"""Striped files, as the test API, fsck, the metrics, doctor and the pages show them."""

from __future__ import annotations

import json
import random
from typing import Any
from urllib.request import urlopen

import pytest
from playwright.sync_api import Page, expect

from hdfsd.testing import Cluster, ClusterError
from tests.support.real.browser import layout_problems
from tests.support.real.commands import run_hdfsd
from tests.support.real.mini_cluster import StartCluster
from tests.support.real.units import check_units
from tests.support.waiting import wait_for

pytestmark = pytest.mark.system

POLICY = "XOR-2-1-4k"
HDFS_CLUSTER = {
    "erasure_coding": POLICY.lower(),
    "journalnodes": 1,
    "storage_types": ["DISK", "ARCHIVE"],
    "settings": {"dfs.blocksize": 4096, "dfs.client.retry.window.base": 1},
}
GROUP_BYTES = 8192
DATA = random.Random(1).randbytes(2 * GROUP_BYTES + 100)


def said(cluster: Cluster, *words: str) -> str:
    return run_hdfsd(*words, env=cluster.env).stdout.decode()


def fetched(cluster: Cluster, path: str) -> str:
    with urlopen(f"{cluster.active.http_url}{path}") as reply:
        return str(reply.read().decode())


def bean(cluster: Cluster, name: str) -> Any:
    return json.loads(fetched(cluster, f"/jmx?qry=Hadoop:service=NameNode,name={name}"))["beans"][0]


def test_the_test_api_finds_and_damages_units(hdfs_cluster: Cluster) -> None:
    cluster = hdfs_cluster
    cluster.fs.pipe_file("/api", DATA)
    check_units(cluster, "/api", DATA)
    assert cluster.holders("/api") == cluster.datanodes
    assert [len(cluster.holders("/api", 2, unit=index)) for index in range(3)] == [1, 0, 1]
    with pytest.raises(ClusterError, match="units 0 to 2, not 3"):
        cluster.holders("/api", unit=3)
    cluster.holders("/api", 1, unit=2)[0].corrupt_replica("/api", 1)
    assert cluster.fs.cat_file("/api") == DATA
    with pytest.raises(AssertionError, match=f"unit 2 of the group at {GROUP_BYTES} is wrong"):
        check_units(cluster, "/api", DATA)
    cluster.heal()
    check_units(cluster, "/api", DATA)
    cluster.fs.rm("/api")


def test_the_mover_moves_every_unit(hdfs_cluster: Cluster) -> None:
    cluster = hdfs_cluster
    cluster.fs.pipe_file("/cold", DATA)
    said(cluster, "storagepolicies", "-setStoragePolicy", "-path", "/cold", "-policy", "COLD")
    assert "Moved 8 replicas" in said(cluster, "mover", "-p", "/cold")
    words = ("fsck", "/cold", "-files", "-blocks", "-locations")
    wait_for("ARCHIVE only", lambda: said(cluster, *words).count(",ARCHIVE]") == 8)
    check_units(cluster, "/cold", DATA)
    cluster.fs.rm("/cold")


def test_doctor_explains_a_policy_that_is_too_wide(hdfs_cluster: Cluster) -> None:
    cluster = hdfs_cluster
    verdict = json.loads(bean(cluster, "NameNodeInfo")["VerifyECWithTopologyResult"])
    assert verdict == {
        "isSupported": "false",
        "resultMessage": "9 DataNodes are required for the erasure coding policies:"
        f" RS-6-3-1024k, {POLICY}. The number of DataNodes is only 3.",
    }
    assert bean(cluster, "ECBlockGroupsState")["UsedEcPolicies"] == POLICY
    cluster.fs.mkdir("/wide")
    cluster.set_erasure_coding("/wide", "RS-6-3-1024k")
    assert "fewer than 6" in " ".join(said(cluster, "doctor").split())
    assert 'ec_policy_supported{policy="RS-6-3-1024k"} 0.0' in fetched(cluster, "/metrics")
    cluster.set_erasure_coding("/wide", None)
    assert bean(cluster, "ECBlockGroupsState")["UsedEcPolicies"] == POLICY


@pytest.mark.soak
def test_a_lost_group_is_shown_everywhere(hdfs_cluster: Cluster, page: Page) -> None:
    cluster = hdfs_cluster
    cluster.fs.pipe_file("/lost", DATA)
    for node in [cluster.holders("/lost", 1, unit=index)[0] for index in (0, 1)]:
        node.corrupt_replica("/lost", 1)

    def is_missing() -> bool:
        assert run_hdfsd("dfs", "-cat", "/lost", env=cluster.env).returncode == 1
        return bool(bean(cluster, "ECBlockGroupsState")["MissingECBlockGroups"] == 1)

    wait_for("the group is missing", is_missing)
    system = bean(cluster, "FSNamesystem")
    kinds = ("Blocks", "ECBlockGroups", "ReplicatedBlocks")
    assert [system[f"Missing{kind}"] for kind in kinds] == [1, 1, 0]
    assert [system[f"Corrupt{kind}"] for kind in kinds] == [1, 1, 0]
    assert (system["TotalECBlockGroups"], system["TotalReplicatedBlocks"]) == (3, 0)
    assert 'hdfsd_namenode_block_groups{state="missing"} 1.0' in fetched(cluster, "/metrics")
    assert "Missing block groups: 1" in said(cluster, "dfsadmin", "-report")
    report = json.loads(said(cluster, "dfsadmin", "-report", "--json"))
    assert report["missingBlocks"] == report["missingBlockGroups"] == 1

    page.goto(cluster.active.http_url)
    panel = page.locator(".panel", has_text="Policies in use")
    expect(panel.locator("dt:text-is('Missing') + dd")).to_have_text("1")
    page.get_by_text("Files of the 1 missing block").click()
    assert not layout_problems(page)
    page.get_by_role("link", name="/lost", exact=True).click()
    row = page.get_by_role("row").filter(has_text="lost")
    expect(row).to_contain_text(POLICY)
    row.get_by_text("lost").click()
    expect(page.locator("#details dt:text-is('Erasure coding') + dd")).to_have_text(POLICY)
    expect(page.locator("#details").get_by_label("Replication")).to_have_count(0)
    expect(page.locator("#details")).not_to_contain_text("false")
    page.get_by_role("button", name="Where are its blocks?").click()
    expect(page.get_by_text("too few good units to read it")).to_have_count(1)

    assert "CORRUPT BLOCK GROUPS: \t1" in said(cluster, "fsck", "/lost", "-move")
    saved = [cluster.fs.cat_file(f"/lost+found/lost/{number}") for number in (0, 1)]
    assert saved == [DATA[:GROUP_BYTES], DATA[2 * GROUP_BYTES :]]


@pytest.mark.soak
def test_cluster_up_starts_a_datanode_for_each_unit(start_own_cluster: StartCluster) -> None:
    cluster = start_own_cluster("--erasure-coding", "RS-10-4-1024k").api
    assert len(cluster.datanodes) == 14
    data = random.Random(2).randbytes((9 << 20) + 1)
    with cluster.fs.open("/wide", "wb") as file:
        file.write(data)
    check_units(cluster, "/wide", data)
