"""Daemons that send each other images and edits, fsck's repairs and a browser, in secure mode."""

from __future__ import annotations

from pathlib import Path

import pytest
from playwright.sync_api import expect, sync_playwright

from hdfsd.testing.minicluster.realm import Realm
from tests.conftest import missing
from tests.support.real import browser
from tests.support.real.deployments import SingleSite
from tests.support.real.kdc import NAME_RULES, PRINCIPALS
from tests.support.real.mini_cluster import MiniCluster, StartCluster
from tests.support.real.ports import HOST, free_ports

pytestmark = [pytest.mark.system, pytest.mark.soak]

OFTEN = {"dfs.namenode.checkpoint.check.period": 1, "dfs.namenode.checkpoint.period": 2}
NAME = "a;b.csv"


@pytest.fixture(scope="module")
def secure(kerberos: None, start_cluster: StartCluster) -> MiniCluster:
    keys = OFTEN | {"dfs.journalnode.sync.interval": 500, "fs.trash.interval": 60}
    return start_cluster("--secure", "--datanodes", "1", keys=keys)


def test_a_standby_uploads_its_checkpoint(secure: MiniCluster) -> None:
    active = secure.wait_for_active()["id"]
    secure.must("dfs", "-mkdir", "/checkpointed")
    secure.must("dfsadmin", "-rollEdits")
    secure.wait_for("an upload", lambda: " received from " in secure.log(active))


def test_a_journalnode_fetches_what_it_has_missed(secure: MiniCluster) -> None:
    def segments(name: str) -> set[str]:
        return {file.name for file in (secure.directory / "data" / name).rglob("edits_0*-*")}

    with secure.without("jn3"):
        for _ in range(2):
            secure.must("dfsadmin", "-rollEdits")
        newest = max(segments("jn1"))
        assert newest not in segments("jn3")
    secure.wait_for("the missed segment", lambda: newest in segments("jn3"))


def test_fsck_repairs_as_its_caller(secure: MiniCluster) -> None:
    alice = secure.acting_as("alice")
    alice.must("dfs", "-put", "-", "damaged", stdin=b"text")
    secure.api.datanodes[0].corrupt_replica("/user/alice/damaged")
    assert alice.run("dfs", "-cat", "damaged").returncode
    secure.wait_for("the report", lambda: "is CORRUPT" in alice.run("fsck", "/user/alice").stdout)
    secure.acting_as("bob").run("fsck", "/user/alice", "-delete")
    alice.must("dfs", "-test", "-e", "damaged")
    alice.run("fsck", "/user/alice", "-delete")
    assert alice.run("dfs", "-test", "-e", "damaged").returncode == 1


def test_a_browser_with_a_ticket_uses_the_pages(secure: MiniCluster, tmp_path: Path) -> None:
    if (program := browser.program()) is None:
        missing("no Chromium: apt-get install chromium")
    (tmp_path / NAME).write_text("from the browser")
    url = f"https://localhost:{secure.address(secure.wait_for_active()['id'], 'http').port}"
    with sync_playwright() as playwright:
        # Chromium sends no tickets from the private windows that Playwright opens otherwise.
        context = playwright.chromium.launch_persistent_context(
            tmp_path / "profile",
            executable_path=program,
            args=[*browser.QUIET, "--auth-server-allowlist=localhost"],
            env={**secure.env("alice")},
            ignore_https_errors=True,
        )
        page = context.new_page()
        expect.set_options(timeout=60_000)
        # A new profile applies the list of allowed servers only after its first requests.
        secure.wait_for("the browser's login", lambda: (reply := page.goto(url)) and reply.ok)
        expect(page.locator("#state")).to_contain_text("active")
        page.goto(f"{url}/explorer.html#/user/alice")
        expect(page.locator("#user")).to_have_attribute("placeholder", "alice")
        page.get_by_label("Upload files").set_input_files(tmp_path / NAME)
        page.get_by_role("button", name=NAME, exact=True).click()
        page.get_by_role("button", name="Show the beginning").click()
        expect(page.get_by_role("dialog").locator("pre")).to_contain_text("from the browser")
        with page.expect_download() as download:
            page.get_by_role("button", name="Download").click()
        assert download.value.suggested_filename == NAME
        assert download.value.path().read_text() == "from the browser"
        page.get_by_role("button", name="Delete").click()
        page.get_by_role("button", name="Move to the trash").click()
        expect(page.locator("#messages")).to_contain_text("was moved to the trash")
        secure.must("dfs", "-test", "-e", f"/user/alice/.Trash/Current/user/alice/{NAME}")

        secure.must("dfs", "-put", "-", "/secret", stdin=b"text")
        secure.must("dfs", "-chmod", "600", "/secret")
        page.goto(f"{url}/explorer.html#/secret")
        page.get_by_role("button", name="Download").click()
        expect(page.get_by_role("alert")).to_contain_text("Permission denied: user=alice")
        standby = secure.address(secure.wait_for_standby()["id"], "http")
        page.goto(f"https://localhost:{standby.port}/explorer.html#/user/alice")
        link = page.get_by_role("alert").get_by_role("link", name="Open the active NameNode")
        active = secure.api.active.http_url
        expect(link).to_have_attribute("href", f"{active}/explorer.html#/user/alice")
        page.locator("#user").fill("hdfs")
        page.get_by_role("button", name="Use", exact=True).click()
        expect(page.get_by_role("alert")).to_contain_text("by their Kerberos tickets")
        context.close()


@pytest.mark.parametrize("role", ["secondarynamenode", "-checkpoint", "-backup"])
def test_checkpointers_of_a_single_namenode(realm: Realm, tmp_path: Path, role: str) -> None:
    """The site leaves hadoop.http.authentication.type at `simple`."""
    rpc, http = free_ports(2)
    keys = {
        **OFTEN,
        **{kind.principal_key: name.replace("_HOST", "localhost") for kind, name in PRINCIPALS},
        "hadoop.security.authentication": "kerberos",
        "hadoop.security.auth_to_local": NAME_RULES,
        "hdfsd.kerberos.krb5.conf": realm.krb5_conf,
        "dfs.block.access.token.enable": "true",
        "dfs.namenode.keytab.file": realm.keytab("nn"),
        "dfs.secondary.namenode.kerberos.principal": "hdfs",
        "dfs.secondary.namenode.keytab.file": realm.keytab("hdfs"),
        "dfs.web.authentication.kerberos.keytab": realm.keytab("HTTP"),
        "dfs.namenode.backup.address": f"{HOST}:{rpc}",
        "dfs.namenode.backup.http-address": f"{HOST}:{http}",
    }
    with SingleSite(tmp_path, keys) as site:
        site.create()
        if role == "secondarynamenode":
            site.start(role)
        else:
            site.spawn("copy", "namenode", role, "-D", f"dfs.namenode.name.dir={tmp_path}/copy")
        namenode = site.processes["namenode"]
        site.processes.wait_for("an upload", lambda: " received from " in namenode.output())
