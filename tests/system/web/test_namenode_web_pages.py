"""Chromium uses the NameNode's pages as a person would; names contain HTML."""

from __future__ import annotations

import json
import re
import subprocess
from pathlib import Path
from typing import Any

import pytest
from playwright.sync_api import Locator, Page, Route, expect

from hdfsd.protocol.wire.messages import client_namenode
from tests.support.real.browser import layout_problems
from tests.support.real.mini_cluster import MiniCluster, StartCluster
from tests.support.waiting import wait_for
from tests.system.witnesses import ask_active, bean, break_volume, wait_for_replicas

pytestmark = pytest.mark.system

OWNER = "<i>owner</i>"
STRANGE = "<img src=x onerror=alert(1)> 50% #?&+é.txt"
TEXT = "first line\n<b>no markup</b>\n" + "…\n" * 20_000 + "last line\n"
PARTS = (
    *("overview", "datanode", "datanode-volume-failures", "snapshot", "startup-progress"),
    "failover",
)


@pytest.fixture(scope="module")
def excluded(tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = tmp_path_factory.mktemp("hosts") / "excluded"
    path.touch()
    return path


@pytest.fixture(scope="module")
def cluster(start_cluster: StartCluster, excluded: Path) -> MiniCluster:
    started = start_cluster(
        *("--racks", "2", "-D", f"dfs.hosts.exclude={excluded}"),
        *("--volumes", "2", "-D", "dfs.datanode.failed.volumes.tolerated=1"),
        *("-D", "dfs.namenode.decommission.interval=1s"),
        *("--datanodes", "2", "-D", "dfs.replication=2"),
        *("-D", "dfs.webhdfs.rest-csrf.enabled=true"),
    )
    assert started.hdfsd("dfs", "-mkdir", "/shared").returncode == 0
    assert started.hdfsd("dfs", "-chmod", "777", "/shared").returncode == 0
    # No command of a shell accepts such an owner; the protocol does.
    owned = client_namenode.SetOwnerRequestProto(src="/shared", username=OWNER)
    ask_active(started, "setOwner", owned)
    return started


def address(cluster: MiniCluster, path: str = "") -> str:
    return f"http://{cluster.wait_for_active()['http']}{path}"


@pytest.mark.soak
def test_the_broken_datanode_is_found(cluster: MiniCluster, page: Page) -> None:
    page.goto(address(cluster))
    expect(page.locator("#state")).to_contain_text("active")
    broken = cluster.daemon("dn1")
    break_volume(broken.dirs[0])

    def failed() -> Any:
        # Only writes and reads make a DataNode look at its disks.
        cluster.hdfsd("dfs", "-put", "-f", "-", "/shared/written", stdin=b"data")
        return bean(cluster, "dn1", "Hadoop:service=DataNode,name=FSDatasetState")[
            "NumFailedVolumes"
        ]

    wait_for("dn1 leaves the volume out", failed)
    state = (cluster.wait_for_active()["id"], "Hadoop:service=NameNode,name=FSNamesystemState")
    wait_for("a heartbeat with the failure", lambda: bean(cluster, *state)["VolumeFailuresTotal"])
    page.get_by_role("link", name="Volume failures").click()
    row = page.get_by_role("row").filter(has_text=str(broken.ports["data"]))
    expect(row).to_contain_text(broken.dirs[0])
    page.get_by_role("link", name="DataNodes", exact=True).click()
    expect(row.locator(".bad")).to_have_text("1")
    row.get_by_role("link").click()
    expect(page).to_have_url(f"http://127.0.0.1:{broken.ports['http']}/datanode.html")
    expect(page.locator("#state")).to_contain_text("1 failed volume")
    expect(page.get_by_role("alert")).to_contain_text(broken.dirs[0])
    assert layout_problems(page) == []


@pytest.mark.soak
def test_disks_are_equally_full_on_all_pages(cluster: MiniCluster, page: Page) -> None:
    """Each disk has 1 % in blocks and 7 % in other files, and 64 % are reserved for root."""
    disk = {"capacity": 1000, "used": 10, "nonDfsUsedSpace": 70, "remaining": 280}
    sums = {"CapacityTotal": 1000, "CapacityUsed": 10, "CapacityRemaining": 280}
    sums |= {"Capacity": 1000, "DfsUsed": 10, "Remaining": 280}
    of_type = {"capacityTotal": 1000, "capacityUsed": 10, "capacityRemaining": 280}

    def with_such_disks(route: Route) -> None:
        answer = route.fetch().json()
        for one in answer["beans"]:
            one |= {key: value for key, value in sums.items() if key in one}
            for row in one.get("StorageTypeStats", ()):
                row["value"] |= of_type
            if "LiveNodes" in one:
                nodes = json.loads(one["LiveNodes"])
                one["LiveNodes"] = json.dumps({name: row | disk for name, row in nodes.items()})
        route.fulfill(json=answer)

    page.route("**/jmx?*", with_such_disks)
    page.goto(address(cluster))
    expect(page.locator(".tile .figure").nth(1)).to_have_text("72.0 % full")
    expect(page.locator("#overview .meter")).to_have_text(["72.0 % full", "72.0 %"])
    page.get_by_role("link", name="DataNodes", exact=True).click()
    expect(page.locator("#datanodes .meter")).to_have_text(["72.0 %", "72.0 %"])
    expect(page.get_by_role("img", name="70\N{EN DASH}75 %: 2")).to_be_visible()
    assert layout_problems(page) == []
    page.locator("#datanodes").get_by_role("link").first.click()
    expect(page.locator(".meter")).to_have_text("72.0 % full")
    page.unroute_all(behavior="ignoreErrors")


@pytest.mark.soak
def test_racks_and_misplaced_blocks(cluster: MiniCluster, page: Page) -> None:
    def with_misplaced_blocks(route: Route) -> None:
        answer = route.fetch().json()
        for one in answer["beans"]:
            if "BadlyDistributedBlocks" in one:
                one |= {"UnderReplicatedBlocks": 8, "BadlyDistributedBlocks": 5}
                one |= {"MissingBlocks": 1}
        route.fulfill(json=answer)

    def fact(name: str) -> Locator:
        return page.locator(f"#overview dt:has-text('{name}') + dd")

    page.goto(address(cluster))
    expect(fact("Racks")).to_have_text("2")
    expect(fact("Misplaced")).to_have_text("0")
    page.route("**/jmx?*", with_misplaced_blocks)
    page.reload()
    expect(fact("Misplaced")).to_have_text("5")
    expect(fact("Under-replicated")).to_have_text("2")
    expect(page.locator(".tile .warn")).to_have_text(["2 under-replicated", "5 misplaced"])
    page.unroute_all(behavior="ignoreErrors")
    page.get_by_role("link", name="Racks").click()
    expect(page.locator("body")).to_contain_text(cluster.api.datanodes[1].rack)


@pytest.mark.soak
def test_the_progress_of_a_decommission(cluster: MiniCluster, page: Page, excluded: Path) -> None:
    """No other DataNode can take the replicas, so a block is done only when it needs no copy."""

    def exclude(text: str) -> None:
        excluded.write_text(text)
        cluster.must("dfsadmin", "-refreshNodes")

    for name in ("/stays", "/goes"):
        cluster.must("dfs", "-put", "-", name, stdin=b"data")
        wait_for_replicas(cluster, name, 2)
    exclude(f"127.0.0.1:{cluster.daemon('dn2').ports['data']}")
    try:
        page.goto(address(cluster, "/dfshealth.html#tab-datanode"))
        table = page.get_by_role("table", name="Decommissioning DataNodes")
        expect(table.get_by_role("columnheader")).to_contain_text(["Done", "Time left"])
        cells = table.locator("tbody td")
        expect(cells.nth(-6)).to_have_text(re.compile("[2-9]"))
        expect(cells.nth(-3)).to_have_text("0 %")
        expect(cells.nth(-2)).to_have_text("\N{EN DASH}")
        cluster.must("dfs", "-rm", "-skipTrash", "/goes")
        expect(cells.nth(-3)).to_have_text(re.compile(r"[1-9]\d %"))
        expect(cells.nth(-2)).to_have_text(re.compile(r"\d"))
        assert layout_problems(page) == []
    finally:
        exclude("")
        cluster.must("dfs", "-rm", "-f", "-skipTrash", "/stays", "/goes")


def test_a_file_with_a_strange_name(cluster: MiniCluster, page: Page, tmp_path: Path) -> None:
    (tmp_path / STRANGE).write_text(TEXT)
    (tmp_path / "second").write_bytes(b"")
    page.goto(address(cluster, "/explorer.html"))
    row = page.get_by_role("row").filter(has_text="shared")
    expect(row).to_contain_text(OWNER)
    page.get_by_label("User").fill("alice")
    page.get_by_role("button", name="Use").click()
    row.get_by_role("link", name="shared").click()
    page.get_by_label("Upload files").set_input_files([tmp_path / STRANGE, tmp_path / "second"])
    expect(page.get_by_role("button", name="second", exact=True)).to_be_visible()

    page.get_by_role("button", name=STRANGE, exact=True).click()
    dialog = page.get_by_role("dialog")
    expect(dialog.get_by_role("heading", name=f"/shared/{STRANGE}")).to_be_visible()
    expect(dialog).to_contain_text("alice")
    dialog.get_by_role("button", name="Show the beginning").click()
    expect(dialog.locator("pre")).to_contain_text("<b>no markup</b>")
    dialog.get_by_role("button", name="Show the end").click()
    expect(dialog.locator("pre")).to_contain_text("last line")
    dialog.get_by_role("button", name="Where are its blocks?").click()
    expect(dialog.get_by_role("table")).to_contain_text("blk_")
    assert layout_problems(page) == []
    with page.expect_download() as download:
        dialog.get_by_role("button", name="Download").click()
    assert download.value.path().read_text() == TEXT

    dialog.get_by_label("Permissions").fill("600")
    dialog.get_by_role("button", name="Set").first.click()
    expect(dialog).to_contain_text("-rw-------")
    moved = f"/shared/moved {STRANGE}"
    dialog.get_by_label("Move or rename to").fill(moved)
    dialog.get_by_role("button", name="Move").click()
    expect(dialog.get_by_role("heading", name=moved)).to_be_visible()
    dialog.get_by_role("button", name="Delete").click()
    expect(dialog).to_contain_text("for good? This cluster has no trash.")
    dialog.get_by_role("button", name="Delete for good").click()
    expect(dialog).to_be_hidden()
    expect(page.get_by_role("button", name="second", exact=True)).to_be_visible()
    expect(page.get_by_role("button", name=f"moved {STRANGE}", exact=True)).to_have_count(0)
    page.get_by_label("New directory").fill("sub")
    page.get_by_role("button", name="Create").click()
    expect(page.get_by_role("link", name="sub")).to_be_visible()


def test_a_deletion_is_undone_from_the_page(cluster: MiniCluster, page: Page) -> None:
    def download(row: Locator) -> str:
        with page.expect_download() as started:
            row.get_by_role("button", name="Download").click()
        return started.value.path().read_text()

    def paste_command(row: Locator) -> None:
        line = row.locator("code").inner_text().removeprefix("hdfsd")
        words = subprocess.check_output(["bash", "-c", f"printf '%s\\0' {line}"]).decode()
        cluster.must(*words.split("\0")[:-1])

    name, snapshot = f'it\'s "$HOME" `id`\t{STRANGE}', "<b>Monday's"
    files, path = cluster.api.fs, f"/kept/{name}"
    files.pipe_file(path, b"first")
    files.pipe_file("/kept/gone/inner", b"deep")
    cluster.must("dfsadmin", "-allowSnapshot", "/kept")
    for taken, data in {"same": b"", snapshot: b"second", "after": b""}.items():
        cluster.must("dfs", "-createSnapshot", "/kept", taken)
        if data:
            files.pipe_file(path, data)
    files.rm_file(path)
    files.rm("/kept/gone", recursive=True)

    page.goto(address(cluster, "/explorer.html#/kept"))
    deleted = page.get_by_role("table", name="Deleted entries").get_by_role("row")
    expect(deleted).to_have_count(3)
    assert layout_problems(page) == []
    row = deleted.filter(has_text=STRANGE)
    assert download(row) == "second"
    paste_command(row)
    assert files.cat_file(path) == b"second"

    page.reload()
    expect(deleted).to_have_count(2)
    page.get_by_role("button", name=STRANGE).click()
    versions = page.get_by_role("table", name="Earlier versions").get_by_role("row")
    expect(versions).to_contain_text(["Snapshot", snapshot])
    expect(versions.last).to_contain_text("--overwrite")
    assert layout_problems(page) == []
    assert download(versions.last) == "first"
    paste_command(versions.last)
    assert files.cat_file(path) == b"first"

    page.get_by_role("dialog").get_by_role("button", name="Close").click()
    deleted.get_by_role("link", name="gone").click()
    assert download(deleted.filter(has_text="inner")) == "deep"
    page.locator("#history").get_by_role("link", name="Browse").first.click()
    expect(page.get_by_role("button", name="inner")).to_be_visible()


@pytest.mark.soak
def test_a_slow_directory_does_not_get_into_the_next_one(cluster: MiniCluster, page: Page) -> None:
    assert (
        cluster.hdfsd("dfs", "-mkdir", "-p", "/shared/slow/inner", "/shared/quick").returncode == 0
    )
    held: list[Route] = []
    page.route(re.compile("/slow[?]op=LISTSTATUS"), held.append)
    page.goto(address(cluster, "/explorer.html#/shared/slow"))
    wait_for("the slow directory is asked for", lambda: page.wait_for_timeout(50) or held)
    page.evaluate("location.hash = '#/shared/quick'")
    expect(page.get_by_text("This directory is empty.")).to_be_visible()
    with page.expect_response(re.compile("/slow[?]")) as answer:
        held[0].continue_()
    answer.value.finished()
    page.wait_for_timeout(200)
    expect(page.get_by_text("This directory is empty.")).to_be_visible()
    expect(page.locator("#path")).to_contain_text("quick")


@pytest.mark.soak
def test_a_refusal_is_shown(cluster: MiniCluster, page: Page, tmp_path: Path) -> None:
    page.goto(address(cluster, "/explorer.html"))
    page.get_by_label("New directory").fill("forbidden")
    page.get_by_role("button", name="Create").click()
    expect(page.get_by_role("alert")).to_contain_text("Permission denied: user=dr.who")
    expect(page.get_by_label("User")).to_have_attribute("placeholder", "dr.who")
    page.get_by_role("button", name="Close").click()
    expect(page.get_by_role("alert")).to_have_count(0)
    page.get_by_role("button", name="Create").click()
    expect(page.get_by_role("alert")).to_contain_text("Permission denied: user=dr.who")
    (tmp_path / "unwanted").write_text("data")
    page.get_by_label("Upload files").set_input_files(tmp_path / "unwanted")
    expect(page.locator("#uploads")).to_contain_text("not uploaded: Permission denied")


@pytest.mark.soak
def test_an_upload_replaces_a_file_only_when_it_is_complete(
    cluster: MiniCluster, page: Page, tmp_path: Path
) -> None:
    def files() -> list[tuple[int, int]]:
        return [(one["mode"], one["size"]) for one in fs.ls("/replaced")]

    fs, old = cluster.api.fs, [(0o100600, 3)]
    fs.pipe("/replaced/f", b"old", permission=0o600)
    for path in ("/replaced", "/replaced/f"):
        fs.chown(path, "dr.who")
    (tmp_path / "f").write_bytes(bytes(8 << 20))
    page.goto(address(cluster, "/explorer.html#/replaced"))
    expect(page.get_by_role("button", name="f", exact=True)).to_be_visible()
    page.get_by_label("replace files that exist").check()
    uploads, chooser = page.locator("#uploads"), page.get_by_label("Upload files")

    cluster.must("dfsadmin", "-setSpaceQuota", "1k", "/replaced")
    chooser.set_input_files(tmp_path / "f")
    expect(uploads).to_contain_text("not uploaded")
    wait_for("only the old file", lambda: files() == old)
    cluster.must("dfsadmin", "-clrSpaceQuota", "/replaced")

    network = page.context.new_cdp_session(page)
    network.send("Network.enable")
    limits = {"offline": False, "latency": 0, "downloadThroughput": -1}
    network.send("Network.emulateNetworkConditions", limits | {"uploadThroughput": 50_000})
    chooser.set_input_files(tmp_path / "f")
    wait_for("the hidden file", lambda: len(files()) == 2)
    page.get_by_role("button", name="Cancel the upload of f").click()
    expect(uploads).to_contain_text("not uploaded: cancelled")
    wait_for("only the old file", lambda: files() == old)

    network.send("Network.emulateNetworkConditions", limits | {"uploadThroughput": -1})
    chooser.set_input_files(tmp_path / "f")
    expect(uploads.get_by_role("status")).to_have_text("uploaded")
    assert files() == [(0o100600, 8 << 20)]


@pytest.mark.soak
def test_the_keyboard_is_enough(cluster: MiniCluster, page: Page) -> None:
    page.goto(address(cluster))
    page.keyboard.press("Tab")
    expect(page.get_by_text("Skip to the content")).to_be_focused()
    page.keyboard.press("Enter")
    expect(page.locator("main")).to_be_focused()
    more = page.locator("summary").filter(has_text="More")
    more.focus()
    page.keyboard.press("Enter")
    expect(page.get_by_role("link", name="Configuration")).to_be_visible()
    page.keyboard.press("Escape")
    expect(page.get_by_role("link", name="Configuration")).to_be_hidden()
    expect(more).to_be_focused()


@pytest.mark.soak
def test_a_closed_message_stays_away(cluster: MiniCluster, page: Page) -> None:
    page.goto(address(cluster))
    expect(page.locator("#overview .panel").first).to_be_visible()
    page.wait_for_load_state("networkidle")
    page.route("**/jmx?*", lambda route: route.abort())
    link = page.get_by_role("alert").get_by_role("link", name="Open")
    link.focus()
    with page.expect_event("requestfailed"):
        pass
    page.wait_for_timeout(200)
    expect(link).to_be_focused()
    page.get_by_role("button", name="Close").click()
    with page.expect_event("requestfailed"):
        pass
    page.wait_for_timeout(200)
    expect(page.get_by_role("alert")).to_have_count(0)


@pytest.mark.soak
def test_the_layout_fits_phones_and_screens(cluster: MiniCluster, page: Page) -> None:
    found = {}
    for part in PARTS:
        page.goto(address(cluster, f"/dfshealth.html#tab-{part}"))
        expect(page.locator(f"[data-tab=tab-{part}] .panel").first).to_be_visible()
        found[part] = layout_problems(page)
    assert cluster.hdfsd("dfs", "-touch", "/shared/listed").returncode == 0
    page.goto(address(cluster, "/explorer.html#/shared"))
    expect(page.get_by_role("table")).to_be_visible()
    found["explorer"] = layout_problems(page)
    assert {name: each for name, each in found.items() if each} == {}


def test_a_failover_is_followed_live(cluster: MiniCluster, page: Page) -> None:
    active = cluster.wait_for_active()
    standby = cluster.wait_for_standby()
    cluster.wait_for_election()
    page.goto(f"http://{standby['http']}/dfshealth.html#tab-failover")
    expect(page.get_by_text(f"{active['id']} is active")).to_be_visible()
    cluster.hold(active["id"])
    cluster.kill(active["id"])
    expect(page.get_by_text(f"{standby['id']} is active")).to_be_visible()
    expect(page.get_by_role("heading", name=f"How {standby['id']} became active")).to_be_visible()
    expect(page.locator("#failovers")).to_contain_text("without an active NameNode")
    expect(page.locator("#failovers")).to_contain_text(f"the process of {active['id']} was dead")
    expect(page.locator("#failovers")).not_to_contain_text("the lock was freed")
    expect(page.locator(".timeline .gap").first).to_be_visible()
    expect(page.locator("#state")).to_contain_text("active")


def test_the_checks_of_the_layout_find_faults(page: Page) -> None:
    page.set_content(
        "<p style='width: 900px'>wide</p><p style='color: #999; background: #fff'>pale</p>"
        "<div class='scroll' style='overflow: auto'><p style='width: 900px'>table</p></div>"
        "<p style='position: absolute; top: 0; left: 0'>over it</p><button></button>"
    )
    found = "\n".join(layout_problems(page))
    for complaint in ("scrolls sideways", 'contrast of p "pale"', "overlaps", "has no name"):
        assert complaint in found
    assert 'the table div "table" is wider than a phone' in found
