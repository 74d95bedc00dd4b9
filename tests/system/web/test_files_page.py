"""Chromium uses the page Files, and the page tells the truth about what it does."""

from __future__ import annotations

import getpass
import re
import shlex
from pathlib import Path

import pytest
from playwright.sync_api import Locator, Page, Route, expect

from tests.support.real.browser import held_requests, layout_problems
from tests.support.real.mini_cluster import SMALL, MiniCluster, StartCluster

pytestmark = pytest.mark.system

SUPERUSER = getpass.getuser()
TRASH = f"/user/{SUPERUSER}/.Trash/Current"
BLOCK_BYTES = 1 << 20


@pytest.fixture(scope="module")
def cluster(start_cluster: StartCluster) -> MiniCluster:
    """The page loads five batches at once, so 15 entries fill its first listing."""
    keys = {"fs.trash.interval": 60, "dfs.ls.limit": 3, "dfs.replication": 1}
    return start_cluster(*SMALL, keys=keys | {"dfs.blocksize": BLOCK_BYTES})


def browse(cluster: MiniCluster, page: Page, path: str, user: str = SUPERUSER) -> None:
    page.goto(f"{cluster.api.active.http_url}/explorer.html#{path}")
    page.get_by_label("User").fill(user)
    page.get_by_role("button", name="Use", exact=True).click()
    expect(page.get_by_label("User")).to_have_attribute("placeholder", user)


def press(within: Page | Locator, name: str) -> None:
    within.get_by_role("button", name=name, exact=True).click()


def details(page: Page, name: str) -> Locator:
    page.get_by_role("button", name=re.compile(f"^(Details of )?{re.escape(name)}$")).click()
    return page.get_by_role("dialog")


def move(dialog: Locator, target: str) -> None:
    dialog.get_by_label("Move or rename to").fill(target)
    press(dialog, "Move")


def rows(page: Page, table: str) -> Locator:
    return page.get_by_role("table", name=table).locator("tbody tr")


def test_the_dialog_follows_a_moved_file(cluster: MiniCluster, page: Page) -> None:
    files = cluster.api.fs
    files.pipe({"/move/f": b"new", "/move/into/kept": b"kept", f"{TRASH}/move": b"in the way"})
    browse(cluster, page, "/move")
    dialog = details(page, "f")
    move(dialog, "/move/into")
    expect(dialog.get_by_role("heading", level=2)).to_have_text("/move/into/f")
    move(dialog, "kept")
    expect(dialog.get_by_role("alert")).to_contain_text("/move/into/kept already exists")
    move(dialog, "plain")
    expect(dialog.get_by_role("heading", level=2)).to_have_text("/move/into/plain")

    press(dialog, "Delete …")
    expect(dialog).to_contain_text("Move the file /move/into/plain (3 B) to the trash?")
    assert layout_problems(page) == []
    press(dialog, "Move to the trash")
    link = page.locator("#messages").get_by_role("link")
    expect(link).to_have_text(re.compile(rf"{TRASH}/move\d+/into/plain"))
    assert files.cat_file(link.inner_text()) == b"new"
    assert files.find("/move") == ["/move/into/kept"]

    link.click()
    press(dialog, "Delete …")
    expect(dialog).to_contain_text("(3 B) for good? It is in the trash already.")


def test_delete_removes_no_more_than_its_question_says(cluster: MiniCluster, page: Page) -> None:
    files = cluster.api.fs
    files.pipe({"/grows/d/sub/a": b"12345", "/grows/f": b"old", "/grows/gone": b""})
    browse(cluster, page, "/grows")
    dialog = details(page, "d")
    press(dialog, "Delete …")
    press(dialog, "Skip the trash …")
    expect(dialog).to_contain_text("/grows/d with 1 file and 1 subdirectory (5 B) for good?")
    files.pipe_file("/grows/d/sub/b", b"6")
    press(dialog, "Delete for good")
    expect(dialog.get_by_role("alert")).to_contain_text("Nothing was deleted")
    expect(dialog).to_contain_text("with 2 files and 1 subdirectory (6 B)")
    assert len(files.find("/grows/d")) == 2
    press(dialog, "Delete for good")
    expect(page.get_by_role("link", name="d", exact=True)).to_have_count(0)
    assert not files.exists("/grows/d")
    assert not files.exists(f"{TRASH}/grows")

    press(details(page, "f"), "Delete …")
    expect(dialog).to_contain_text("Move the file")
    files.rm_file("/grows/f")
    files.pipe_file("/grows/f/inner", b"new")
    press(dialog, "Move to the trash")
    expect(dialog.get_by_role("alert")).to_contain_text("has been replaced by another entry")
    assert files.exists("/grows/f/inner")
    press(dialog, "Close")

    press(details(page, "gone"), "Delete …")
    expect(dialog).to_contain_text("Move the file")
    files.rm_file("/grows/gone")
    press(dialog, "Move to the trash")
    expect(dialog.get_by_role("alert")).to_contain_text("/grows/gone no longer exists")


def test_a_failed_move_to_the_trash_deletes_nothing(cluster: MiniCluster, page: Page) -> None:
    files = cluster.api.fs
    files.pipe_file("/homeless/f", b"data")
    files.chown("/homeless", "nohome")
    browse(cluster, page, "/homeless", "nohome")
    dialog = details(page, "f")
    press(dialog, "Delete …")
    press(dialog, "Move to the trash")
    expect(dialog.get_by_role("alert")).to_contain_text("to the trash failed: Permission denied")
    assert files.exists("/homeless/f")


def test_a_download_has_its_name_and_leaves_no_rights(cluster: MiniCluster, page: Page) -> None:
    cluster.api.fs.pipe("/private/a;b.csv", b"secret", permission=0o600)
    browse(cluster, page, "/private")
    dialog = details(page, "a;b.csv")
    with page.expect_download() as download:
        press(dialog, "Download")
    assert download.value.suggested_filename == "a;b.csv"
    assert download.value.path().read_bytes() == b"secret"
    press(dialog, "Where are its blocks?")
    expect(dialog.get_by_role("table")).to_contain_text("blk_")
    expect(dialog.get_by_role("alert")).to_have_count(0)
    press(dialog, "Close")
    assert page.context.cookies() == []

    page.get_by_label("User").fill("")
    expect(page.get_by_label("User")).to_have_attribute("placeholder", "dr.who")
    press(details(page, "a;b.csv"), "Download")
    expect(dialog.get_by_role("alert")).to_contain_text("not downloaded. Permission denied")


@pytest.mark.soak
def test_a_download_names_a_lost_block(cluster: MiniCluster, page: Page) -> None:
    """The first attempt finds the damage, of which the NameNode knows at the second."""
    cluster.api.fs.pipe_file("/damaged/f", bytes(BLOCK_BYTES) + b"second")
    cluster.api.datanodes[0].corrupt_replica("/damaged/f", block=1)
    browse(cluster, page, "/damaged")
    dialog = details(page, "f")
    press(dialog, "Download")
    alert = dialog.get_by_role("alert")
    expect(alert).to_contain_text("at byte 1,048,576 can't be read", timeout=60_000)
    cluster.wait_for("the report", lambda: "is CORRUPT" in cluster.run("fsck", "/damaged").stdout)
    press(dialog, "Download")
    expect(alert).to_contain_text("all replicas are corrupt")


def test_the_filter_searches_the_shown_text_of_all_entries(
    cluster: MiniCluster, page: Page
) -> None:
    files = cluster.api.fs
    for number in range(11):
        files.touch(f"/eleven/file-{number:02}")
    browse(cluster, page, "/eleven")
    field, shown = page.get_by_role("searchbox"), rows(page, "Files of")
    changed = shown.first.locator("[data-title=Changed]").inner_text()
    field.fill(changed)
    expect(shown.first).to_contain_text("file-00")
    field.fill(str(round(files.modified("/eleven/file-00").timestamp()))[:8])
    expect(shown).to_have_count(0)
    field.fill("file-03")
    dialog = details(page, "file-03")
    press(dialog, "Delete …")
    press(dialog, "Move to the trash")
    expect(page.get_by_text("0 of 10")).to_be_visible()
    field.fill("")
    expect(shown).to_have_count(10)

    for number in range(50):
        files.mkdir(f"/fifty/dir-{number:02}")
    page.goto(f"{cluster.api.active.http_url}/explorer.html#/fifty")
    expect(shown).to_have_count(15)
    with held_requests(page, "startAfter"):
        page.get_by_role("button", name="Load more").dblclick()
    expect(shown.get_by_role("link")).to_have_text([f"dir-{number:02}" for number in range(30)])
    field.fill("dir-49")
    expect(page.get_by_text("1 of 50", exact=True)).to_be_visible()


def test_uploads_queue_and_guard_the_page(cluster: MiniCluster, page: Page, tmp_path: Path) -> None:
    cluster.api.fs.mkdir("/up")
    for name in ("one", "two"):
        (tmp_path / name).write_text(name)
    tab = page.context.new_page()  # The fixture's page counts every question as a fault.
    browse(cluster, tab, "/up")
    chooser, uploads = tab.get_by_label("Upload files"), tab.locator(".upload")
    with held_requests(tab, "op=CREATE"):
        chooser.set_input_files(tmp_path / "one")
        chooser.set_input_files(tmp_path / "two")
        expect(uploads).to_contain_text(["one", "two"])
        with tab.expect_event("dialog") as question:
            tab.close(run_before_unload=True)
        assert question.value.type == "beforeunload"
        question.value.dismiss()
    expect(rows(tab, "Files of")).to_contain_text(["one", "two"])
    assert cluster.api.fs.cat_file("/up/two") == b"two"

    chooser.set_input_files(tmp_path / "one")
    expect(uploads.last).to_contain_text("not uploaded: /up/one exists")
    box = tab.locator("#path").bounding_box()
    assert box is not None
    dragged = {"items": [], "files": [str(tmp_path)], "dragOperationsMask": 1}
    session = tab.context.new_cdp_session(tab)
    for kind in ("dragEnter", "dragOver", "drop"):
        place = {"x": box["x"] + 5, "y": box["y"] + 5}
        session.send("Input.dispatchDragEvent", {"type": kind, "data": dragged, **place})
    expect(uploads.last).to_contain_text("This is a folder")
    with tab.expect_event("close"):
        tab.close(run_before_unload=True)


def test_versions_are_ordered_by_id_and_differ(cluster: MiniCluster, page: Page) -> None:
    def snapshot(name: str) -> None:
        cluster.must("dfs", "-createSnapshot", "/v", name)

    def as_with_ordered_deletion(route: Route) -> None:
        answer = route.fetch().json()
        for one in answer["SnapshotList"]:
            if one["dirStatus"]["pathSuffix"] == "new":
                one["deletionStatus"] = "DELETED"
        route.fulfill(json=answer)

    files = cluster.api.fs
    files.pipe({f"/v/d/{name}": b"1" for name in ("edited", "same", "before", "left", "lost")})
    cluster.must("dfsadmin", "-allowSnapshot", "/v")
    snapshot("first")
    files.pipe_file("/v/d/edited", b"22")
    snapshot("new")
    cluster.must("dfs", "-renameSnapshot", "/v", "first", "old")
    files.pipe_file("/v/d/edited", b"333")
    files.mv("/v/d/before", "/v/d/after")
    files.mv("/v/d/left", "/v/elsewhere")
    files.rm_file("/v/d/lost")

    browse(cluster, page, "/v/d")
    expect(rows(page, "Deleted entries")).to_have_text([re.compile("^lostnew")])
    expect(rows(page, "Renamed entries")).to_have_text(["before/v/d/after", "left/v/elsewhere"])
    assert layout_problems(page) == []
    dialog = details(page, "same")
    expect(dialog).to_contain_text("No snapshot has another version")
    press(dialog, "Close")
    names = rows(page, "Earlier versions").locator("td:first-child")
    details(page, "edited")
    expect(names).to_have_text(["new", "old"])
    press(dialog, "Close")
    page.route(re.compile("GETSNAPSHOTLIST"), as_with_ordered_deletion)
    details(page, "edited")
    expect(names).to_have_text(["old"])
    page.unroute_all(behavior="wait")


def test_the_commands_restore_a_rewritten_directory(cluster: MiniCluster, page: Page) -> None:
    def paste(row: Locator) -> None:
        cluster.must(*shlex.split(row.locator("code").inner_text())[1:])

    files = cluster.api.fs
    files.pipe({"/lake/table/part-a": b"a", "/lake/table/part-b": b"b"})
    cluster.must("dfsadmin", "-allowSnapshot", "/lake")
    cluster.must("dfs", "-createSnapshot", "/lake", "good")
    files.rm("/lake/table", recursive=True)
    files.pipe_file("/lake/table/part-c", b"c")
    browse(cluster, page, "/lake/table")
    paste(rows(page, "Deleted entries").filter(has_text="part-a"))
    assert files.ls("/lake/table", detail=False) == ["/lake/table/part-a", "/lake/table/part-c"]
    page.locator("#path").get_by_role("link", name="lake").click()
    details(page, "table")
    paste(rows(page, "Earlier versions"))
    assert files.ls("/lake/table", detail=False) == ["/lake/table/part-a", "/lake/table/part-b"]


def test_a_standby_sends_writers_to_the_active_namenode(
    cluster: MiniCluster, page: Page, tmp_path: Path
) -> None:
    active = cluster.api.active
    link = {"name": f"Open the active NameNode, {active.id}"}
    page.goto(f"{cluster.api.standby.http_url}/explorer.html#/user")
    expect(page.get_by_role("alert").get_by_role("link", **link)).to_be_visible()
    page.get_by_label("New directory").fill("new")
    press(page, "Create")
    refusal = f"is not the active one. {link['name']}"
    expect(page.locator("[data-about=change]")).to_contain_text(refusal)
    (tmp_path / "f").touch()
    page.get_by_label("Upload files").set_input_files(tmp_path / "f")
    expect(page.locator(".upload")).to_contain_text(refusal)
    assert layout_problems(page) == []
    page.locator("header").get_by_role("link", **link).click()
    expect(page).to_have_url(f"{active.http_url}/explorer.html#/user")


@pytest.mark.parametrize("name", ["explorer.html", "dfshealth.html"])
def test_the_page_of_a_silent_namenode_is_out_of_date(
    cluster: MiniCluster, page: Page, name: str
) -> None:
    """The browser's clock is moved, so that the test need not wait for the time limit."""

    def is_out_of_date() -> bool:
        page.clock.run_for(5000)
        return "has not answered for 10 s" in page.locator("#messages").inner_text()

    active, standby = cluster.api.active, cluster.api.standby
    page.clock.install()
    page.goto(f"{active.http_url}/{name}")
    expect(page.locator("#state .good")).to_have_text("active")
    with page.expect_request(re.compile("NameNodeStatus")):  # Then the first refresh has ended.
        page.clock.run_for(3000)
    # The page must know the other NameNodes before this one falls silent.
    page.evaluate("import('/static/failures.js').then((module) => module.askNameNodes())")
    with held_requests(page, "/jmx"):
        cluster.wait_for("the time limit", is_out_of_date)
        expect(page.locator("#state")).to_have_text(re.compile(r"^out of date last updated \d+ "))
        link = page.locator("[data-about=refresh]").get_by_role("link", name=f"Open {standby.id}")
        expect(link).to_have_attribute("href", f"{standby.http_url}/{name}")
    expect(page.locator("#state .good")).to_have_text("active")
    expect(page.get_by_role("alert")).to_have_count(0)


@pytest.mark.soak
def test_files_survive_a_frozen_and_a_dead_namenode(
    start_own_cluster: StartCluster, page: Page
) -> None:
    cluster = start_own_cluster(*SMALL)
    cluster.wait_for_election()
    first, second = cluster.api.active, cluster.api.standby
    page.goto(f"{first.http_url}/explorer.html#/")
    expect(page.get_by_text("Listed at")).to_be_visible()
    with first.freeze():
        expect(page.locator("#state")).to_contain_text("out of date")
        expect(page.get_by_role("alert")).to_contain_text("has not answered for 10 s")
    with first.kill():
        press(page, "List again")
        failure = page.locator("[data-about=files]")
        expect(failure).to_contain_text("can't be reached. ")
        assert cluster.wait_for_active()["id"] == second.id
    expect(page.locator("#state")).to_have_text("standby")
    failure.get_by_role("link", name=f"Open the active NameNode, {second.id}").click()
    expect(page.locator("#state .good")).to_have_text("active")
