"""`diskbalancer` of Hadoop and of hdfsd, against both clusters; each runs the other's plans."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Iterator
from typing import Any

import pytest

from tests.interop.clusters import SingleCluster
from tests.interop.hadoop import HADOOP, HDFSD, Hadoop
from tests.interop.java_shell import JavaShell, Shell
from tests.interop.our_shell import OurShell
from tests.support.waiting import wait_for

pytestmark = [pytest.mark.interop, pytest.mark.soak, pytest.mark.timeout(600)]

PLAN = ("diskbalancer", "-plan", "127.0.0.1", "-thresholdPercentage", "0.001", "-bandwidth", "500")


@pytest.fixture(params=[HDFSD, HADOOP])
def cluster(hadoop: Hadoop, request: pytest.FixtureRequest) -> Iterator[SingleCluster]:
    """A DataNode that has got a second, empty volume. Its volumes are as small as possible, because
    plans are computed with four decimals of their capacity."""
    disk = os.statvfs(hadoop.root)
    capacity = (disk.f_bfree - disk.f_bavail) * disk.f_frsize + (4 << 30)
    settings = {
        "dfs.datanode.du.reserved": str(disk.f_blocks * disk.f_frsize - capacity),
        "dfs.datanode.hostname": "127.0.0.1",
        "dfs.blocksize": "1m",
    }
    with SingleCluster(hadoop, dict.fromkeys(("nn", "dn"), request.param), settings) as cluster:
        cluster.create()
        (hadoop.root / "source").write_bytes(os.urandom(capacity // 3300))
        ours = OurShell(cluster.conf, hadoop.root)
        ours.must("dfs", "-put", "source", "/file")
        cluster.stop("dn")
        first = cluster.directory("dn")
        cluster.own_settings["dn"]["dfs.datanode.data.dir"] = f"{first},{first}2"
        cluster.start("dn")
        wait_for("both volumes", lambda: "2 volumes" in ours.must("diskbalancer", "-report"))
        wait_for("the blocks", lambda: "is HEALTHY" in ours.run("fsck", "/").out)
        yield cluster


def comparable(shell: Shell, path: str) -> Any:
    """Returns a plan without the figures that differ from one plan to the next, and without the
    state of volumes, which Hadoop shows as it will be afterwards."""
    text = shell.must("dfs", "-cat", path)
    return json.loads(
        re.sub(r'"(timeStamp|volumeSetID|used|volumeDataDensity|skip)":[^,}]+', r'"\1":0', text)
    )


def without_sizes(text: str) -> str:
    return re.sub(r"\d+/\d{6,}", "", text)


def test_both_tools_agree_and_run_each_others_plans(cluster: SingleCluster) -> None:
    ours = OurShell(cluster.conf, cluster.root)
    java = JavaShell(cluster.hadoop, cluster.conf, cluster.root)
    address = cluster.at("dn")

    def same(*words: str) -> str:
        expected, found = (shell.must("diskbalancer", *words) for shell in (java, ours))
        assert without_sizes(found).rstrip() == without_sizes(expected).rstrip()
        return found

    same("-report")
    same("-report", "-top", "x")
    same("-report", "-node", "127.0.0.1")
    same("-report", "-node", "nobody")
    assert "Result: NO_PLAN" in same("-query", address, "-v")
    printed = java.must(*PLAN, "-v", "-out", "/java")
    assert ours.must(*PLAN, "-v", "-out", "/ours") == printed.replace("/java/", "/ours/")
    plans = ["/java/127.0.0.1.plan.json", "/ours/127.0.0.1.plan.json"]
    expected, found = (comparable(ours, plan) for plan in plans)
    # The files of the first plan may count as used in the second.
    step = expected["volumeSetPlans"][0]
    step["bytesToMove"] = pytest.approx(step["bytesToMove"], abs=10_000)
    assert found == expected
    for shell, plan in zip((ours, java), plans, strict=True):
        before = set(cluster.root.glob("data/dn2/**/blk_*.meta"))
        shell.must("diskbalancer", "-execute", plan)
        wait_for("the end", lambda: "PLAN_DONE" in ours.must("diskbalancer", "-query", address))
        status = same("-query", address, "-v")
        moved = json.loads(status[status.index("[") :])[0]["workItem"]["blocksCopied"]
        assert len(set(cluster.root.glob("data/dn2/**/blk_*.meta")) - before) == moved > 0
        same("-cancel", plan)
    assert ours.ask("dfs", "-cat", "/file")[1] == (cluster.root / "source").read_bytes()

    text = ours.must("dfs", "-cat", plans[1])
    for change, reason in [
        ({"nodeUUID": "another"}, "Plan was generated for another node."),
        ({"timeStamp": 1}, "Plan was generated more than 1d ago"),
    ]:
        ours.must(
            "dfs", "-put", "-f", "-", "/bad", stdin=json.dumps(json.loads(text) | change).encode()
        )
        answer = ours.run("diskbalancer", "-execute", "/bad")
        assert (answer.code, answer.err) == (1, f"diskbalancer: {reason}\n")
        assert java.run("diskbalancer", "-execute", "/bad").code != 0
    assert "PLAN_DONE" in same("-query", address)
    assert "No plan generated" in ours.must("diskbalancer", "-plan", "127.0.0.1")
