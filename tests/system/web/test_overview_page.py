"""Chromium reads the verdict, the NameNodes and the graphs on the overview page."""

from __future__ import annotations

import os
import re
import signal
from pathlib import Path

import pytest
from playwright.sync_api import Page, expect

from hdfsd.io.site import current_user
from tests.support.real.browser import layout_problems
from tests.support.real.deployments import SingleSite
from tests.support.real.mini_cluster import StartCluster
from tests.support.waiting import wait_for
from tests.system.witnesses import bean, processes_in

pytestmark = pytest.mark.system

SYSTEM = "Hadoop:service=NameNode,name=FSNamesystem"
HEALTHY_BUT_FOR_SPACE = re.compile(
    "The cluster (is healthy|has 1 critical problem.*of its capacity is free)"
)
"""Other files may have nearly filled the disk of the machine that runs the tests."""


def test_a_healthy_cluster_loses_its_datanode(start_own_cluster: StartCluster, page: Page) -> None:
    soon_dead = {"dfs.heartbeat.interval": "300ms", "dfs.namenode.heartbeat.recheck-interval": 500}
    cluster = start_own_cluster("--datanodes", "1", keys={**soon_dead, "dfs.replication": 1})
    cluster.must("dfs", "-put", "-", "/<b>lost", stdin=b"data")
    cluster.wait_for_election()
    active, standby = cluster.wait_for_active(), cluster.wait_for_standby()
    errors: list[str] = []  # A violation of the Content-Security-Policy is one.
    page.on("console", lambda line: errors.append(line.text) if line.type == "error" else None)
    page.goto(f"http://{standby['http']}/")
    verdict = page.locator("#verdict")
    expect(verdict).to_contain_text(HEALTHY_BUT_FOR_SPACE)
    expect(page.get_by_role("heading", name="Nameservice hdfsd")).to_be_visible()
    row = page.locator("#nameservice").get_by_role("row").filter(has_text=active["id"])
    expect(row).to_contain_text("active")

    cluster.hold("dn1")
    cluster.kill("dn1")
    wait_for("a missing block", lambda: bean(cluster, active["id"], SYSTEM)["MissingBlocks"])
    row.get_by_role("link").click()
    expect(page).to_have_url(f"http://{active['http']}/dfshealth.html")
    expect(verdict.get_by_role("heading")).to_contain_text("critical problem")
    expect(verdict).to_contain_text("no replica")
    expect(verdict.locator(".finding", has_text="declared it dead")).to_contain_text(
        "What to do: start hdfsd datanode"
    )
    expect(page.locator(".tile .bad")).to_have_text(["1 dead", "1 missing"])
    expect(page.locator("#overview dt:text-is('Under-replicated') + dd")).to_have_text("0")
    expect(verdict).not_to_contain_text("fewer replicas")
    page.get_by_text("Files of the 1 missing block").click()
    expect(page.get_by_role("link", name="/<b>lost")).to_be_visible()
    expect(page.locator("#graphs canvas")).to_have_count(5)
    expect(page.get_by_role("img", name="Missing at most 1")).to_be_visible()
    assert layout_problems(page) == []
    assert errors == []

    cluster.hold(active["id"])
    cluster.kill(active["id"])
    expect(verdict).to_contain_text("could not be checkedThis NameNode does not answer")
    expect(page.locator("#state")).to_contain_text("out of date")
    page.get_by_role("alert").get_by_role("link", name=f"Open {standby['id']}").click()
    expect(page.locator("#state .good")).to_have_text("active")


@pytest.mark.soak
def test_only_administrators_see_it_without_ha(tmp_path: Path, page: Page) -> None:
    guarded = {
        "hadoop.security.authorization": "true",
        "hadoop.security.instrumentation.requires.admin": "true",
        "dfs.cluster.administrators": current_user(),
    }
    with SingleSite(tmp_path, guarded) as site:
        site.create()
        url = f"http://{site.keys['dfs.namenode.http-address']}/dfshealth.html"
        page.goto(url)
        verdict = page.locator("#verdict")
        expect(verdict).to_contain_text("Only the users in dfs.cluster.administrators")
        page.goto(url.replace("dfshealth", "explorer"))
        expect(page.get_by_text("This directory is empty.")).to_be_visible()
        expect(page.locator("#address")).not_to_be_empty()
        expect(page.get_by_role("alert")).to_have_count(0)
        page.goto(f"{url}?user.name={current_user()}")
        expect(verdict).to_contain_text("no DataNode is live")
        expect(verdict).not_to_contain_text("not checked")
        expect(page.locator("#nameservice")).to_contain_text("without high availability")
        (namenode,) = [pid for pid in processes_in(tmp_path) if children_of(pid)]
        (doctor,) = children_of(namenode)
        os.kill(namenode, signal.SIGKILL)
        wait_for("the doctor ends with its NameNode", lambda: not is_running(doctor))


def children_of(pid: int) -> list[int]:
    return [int(word) for word in Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]


def is_running(pid: int) -> bool:
    try:
        return bool(Path(f"/proc/{pid}/cmdline").read_bytes())  # That of a zombie is empty.
    except OSError:
        return False
