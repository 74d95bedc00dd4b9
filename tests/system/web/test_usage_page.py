"""The usage of a real cluster: the command, the page in Chromium, and the metrics."""

from __future__ import annotations

import getpass
import json
import urllib.error
import urllib.request
from pathlib import Path
from typing import Any

import pytest
from playwright.sync_api import Page, expect

from tests.support.real.browser import layout_problems
from tests.support.real.mini_cluster import MiniCluster, StartCluster

pytestmark = pytest.mark.system

STRANGE = "<img src=x onerror=alert(1)> #&é"
SUPERUSER = getpass.getuser()
_OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


@pytest.fixture(scope="module")
def cluster(start_cluster: StartCluster) -> MiniCluster:
    started = start_cluster(
        *("--datanodes", "1", "--journalnodes", "1", "-D", "dfs.replication=1"),
        *("-D", "dfs.cluster.administrators=ann admins"),
        *("-D", "hadoop.user.group.static.mapping.overrides=cy=admins;eve=staff"),
        *("-D", "hdfsd.namenode.usage.metrics.top.hdfsd.nn1=2"),
        *("-D", "dfs.namenode.accesstime.precision=0"),
    )
    started.must("dfs", "-mkdir", "-p", "/app/heap", f"/lake/{STRANGE}")
    started.must("dfs", "-touchz", *(f"/app/heap/f{number}" for number in range(30)))
    for path, mib in ((f"/lake/{STRANGE}/f", 3), ("/lake/deleted", 2), ("/app/large", 1)):
        started.must("dfs", "-put", "-", path, stdin=bytes(mib << 20))
    started.must("dfsadmin", "-allowSnapshot", "/lake")
    started.must("dfs", "-createSnapshot", "/lake", "monday")
    started.must("dfs", "-rm", "-skipTrash", "/lake/deleted")
    save(started)
    return started


def save(cluster: MiniCluster) -> None:
    for words in ("-safemode enter", "-saveNamespace", "-safemode leave"):
        cluster.must("dfsadmin", *words.split())


def get(cluster: MiniCluster, path: str, namenode: str = "nn1") -> tuple[int, str]:
    try:
        with _OPENER.open(f"http://{cluster.address(namenode, 'http')}{path}") as reply:
            return reply.status, reply.read().decode()
    except urllib.error.HTTPError as error:
        with error:
            return error.code, error.read().decode()


def finished(cluster: MiniCluster) -> dict[str, Any]:
    def answer() -> dict[str, Any] | None:
        found = json.loads(get(cluster, f"/usage?user.name={SUPERUSER}")[1])
        return None if found["is_working"] else found

    return cluster.wait_for("the report", answer)


def test_the_command_finds_the_heap_and_the_snapshot(cluster: MiniCluster) -> None:
    found = json.loads(cluster.must("usage", "--json"))
    for row in (found["total"], *found["directories"]):
        counted = cluster.must("dfs", "-count", row["path"]).split()[:3]
        assert counted == [str(row[key]) for key in ("directories", "files", "bytes")]
    assert found["image"]["access_times"] == "off"
    text = cluster.must("usage")
    assert "30         100 %  /app/heap" in text
    assert "2 MB      1  /lake/.snapshot/monday" in text
    cluster.must("dfs", "-mkdir", "/later")
    assert "transactions" in cluster.hdfsd("usage", "/later").stderr.decode()


def test_only_administrators_get_the_data(cluster: MiniCluster) -> None:
    users = (SUPERUSER, "ann", "cy", "eve", "")
    statuses = [get(cluster, f"/usage?user.name={user}")[0] for user in users]
    assert statuses == [200, 200, 200, 403, 403]
    assert get(cluster, "/usage?user.name=eve", "nn2")[0] == 403


def test_only_the_namenode_with_the_setting_has_metrics(cluster: MiniCluster) -> None:
    wanted = 'hdfsd_namenode_usage_directory_files{path="/"} 33.0'
    cluster.wait_for("the metrics", lambda: wanted in get(cluster, "/metrics")[1])
    assert get(cluster, "/metrics")[1].count("hdfsd_namenode_usage_directory_bytes{") == 3
    assert "namenode_usage" not in get(cluster, "/metrics", "nn2")[1]


def test_an_administrator_clicks_through_the_map(cluster: MiniCluster, page: Page) -> None:
    page.goto(f"http://{cluster.address('nn2', 'http')}/dfshealth.html")
    page.get_by_role("link", name="Usage").click()
    expect(page.get_by_role("heading", name="Only for administrators")).to_be_visible()
    page.goto(f"http://{cluster.address('nn1', 'http')}/dfshealth.html#tab-usage")
    page.get_by_label("User").fill(SUPERUSER)
    page.get_by_role("button", name="Use").click()

    treemap, heading = page.locator(".treemap"), page.locator("#usage h2.path")
    strange = treemap.get_by_role("link", name=f"/lake/{STRANGE}")
    expect(strange.locator("svg")).to_have_class("shade-0")
    expect(treemap.locator(".shade-snapshot")).to_have_count(1)
    expect(page.get_by_role("region", name="Only in snapshots")).to_contain_text("monday")
    expect(page.get_by_text("Access times are off")).to_be_visible()
    assert layout_problems(page) == []

    strange.click()
    expect(heading).to_have_text(f"All / lake / {STRANGE}")
    heading.get_by_role("button", name="All").click()
    page.get_by_label("Area").select_option("files")
    page.get_by_label("Colour").select_option("small")
    heap = treemap.get_by_role("link", name="/app/heap")
    expect(heap.locator("svg")).to_have_class("shade-5")
    heap.press("Enter")
    expect(heading).to_have_text("All / app / heap")
    assert page.locator("#usage img").count() == 0


@pytest.mark.soak
def test_a_new_cluster_says_how_to_get_a_report(
    start_own_cluster: StartCluster, page: Page
) -> None:
    cluster = start_own_cluster("--datanodes", "1", "--journalnodes", "1")
    cluster.must("dfs", "-put", "-", "/d/f", stdin=b"data")
    page.goto(f"{cluster.api.active.http_url}/dfshealth.html?user.name={SUPERUSER}#tab-usage")
    cluster.must(*page.locator("#usage .command").inner_text().split()[1:])
    expect(page.locator(".treemap")).to_be_visible()


@pytest.mark.soak
def test_a_failed_report_disturbs_no_checkpoint(start_own_cluster: StartCluster) -> None:
    cluster = start_own_cluster("--datanodes", "1", "--journalnodes", "1")
    (image,) = Path(cluster.daemon("nn1").dirs[0], "current").glob("fsimage_*[0-9].md5")
    image.write_text(f"{'0' * 32} *{image.stem}\n")
    answer = finished(cluster)
    assert "MD5 digest differs" in answer["failure"]
    assert "report" not in answer
    cluster.must("dfs", "-mkdir", "/new")
    cluster.make_active("nn1")
    save(cluster)
    answer = finished(cluster)
    assert (answer["failure"], [row["name"] for row in answer["tree"]]) == ("", ["", "new"])
