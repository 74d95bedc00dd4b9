"""A single NameNode and its SecondaryNameNode, as processes: checkpoints, wrong use, restoring."""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path
from urllib.request import urlopen

import pytest
from hdfs_native import Client
from playwright.sync_api import Page, expect

from hdfsd.testing.minicluster.site_files import site_xml
from tests.support.certificates import authority, issue
from tests.support.real.browser import layout_problems
from tests.support.real.commands import HDFSD
from tests.support.real.deployments import SingleSite
from tests.support.real.ports import HOST
from tests.support.waiting import wait_for
from tests.system.page_commands import ROOT

pytestmark = pytest.mark.system

UNFINISHED = re.compile(r"ckpt|tmp")
HELP = re.compile(r"^# HELP (\w+)", re.MULTILINE)


class Site(SingleSite):
    def __init__(self, root: Path) -> None:
        periods = {"dfs.namenode.checkpoint.check.period": 1, "dfs.namenode.checkpoint.period": 2}
        super().__init__(root, periods)
        self.secondary_http = self.ports["secondarynamenode"]

    def refusal(self, *words: str) -> str:
        """The one line with which a command fails."""
        done = self.run(*words)
        assert done.returncode == 1, done.stderr
        (line,) = [line for line in done.stderr.splitlines() if " WARNING " not in line]
        return line

    def mkdirs(self, path: str) -> None:
        self.client().mkdirs(path, 0o755, True)

    def client(self) -> Client:
        return Client(self.keys["fs.defaultFS"])

    def names(self, directory: str) -> list[str]:
        return sorted(os.listdir(self.root / directory / "current"))

    def use_tls(self) -> None:
        """From now on, daemons and commands send images with TLS only."""
        ours = authority("ours")
        (self.root / "ca.pem").write_bytes(ours.certificate_pem())
        (self.root / "key.pem").write_bytes(issue("namenode", ours).pem())
        server = {
            "ssl.server.keystore.location": f"{self.root}/key.pem",
            "ssl.server.keystore.password": "none",
        }
        client = {"ssl.client.truststore.location": f"{self.root}/ca.pem"}
        (self.root / "ssl-server.xml").write_text(site_xml(server))
        (self.root / "ssl-client.xml").write_text(site_xml(client))
        self.configure(
            {
                "dfs.http.policy": "HTTPS_ONLY",
                "dfs.https.server.keystore.resource": f"{self.root}/ssl-server.xml",
                "hadoop.ssl.client.conf": f"{self.root}/ssl-client.xml",
                "dfs.namenode.https-address": self.keys.pop("dfs.namenode.http-address"),
                "dfs.namenode.secondary.https-address": f"{HOST}:{self.secondary_http}",
            }
        )

    def images(self, directory: str) -> list[str]:
        return [n for n in self.names(directory) if re.fullmatch(r"fsimage_\d+", n)]

    def page(self, path: str) -> str:
        with urlopen(f"http://{HOST}:{self.secondary_http}{path}", timeout=30) as answer:
            text: str = answer.read().decode()
            return text


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    with Site(tmp_path_factory.mktemp("single")) as made:
        made.create()
        made.mkdirs("/first")
        yield made


@pytest.fixture(scope="module")
def secondary(site: Site) -> None:
    """Starts the SecondaryNameNode, and waits until it has sent an image."""
    site.start("secondarynamenode")
    wait_for("two checkpoints", lambda: len(site.images("name")) >= 2 and len(site.names("name")))


@pytest.mark.usefixtures("secondary")
def test_the_daemon_makes_checkpoints_and_shows_them(site: Site) -> None:
    (bean,) = json.loads(site.page("/jmx?qry=*SecondaryNameNodeInfo"))["beans"]
    assert bean["HostAndPort"] == site.keys["fs.defaultFS"].removeprefix("hdfs://")
    page = (ROOT / "docs/operators/monitoring.md").read_text()
    documented = set(re.findall(r"\bhdfsd_secondary_\w+", page))
    assert documented
    # Some exist only after the first checkpoint has ended here.
    wait_for("its metrics", lambda: documented <= set(re.findall(HELP, site.page("/metrics"))))
    assert '<h1 id="daemon">SecondaryNameNode</h1>' in site.page("/")
    assert "dfs.namenode.checkpoint.dir" in site.page("/conf")


@pytest.mark.soak
@pytest.mark.usefixtures("secondary")
def test_a_browser_shows_the_last_checkpoint(site: Site, page: Page) -> None:
    page.goto(f"http://{HOST}:{site.secondary_http}/")
    expect(page.locator("#state")).to_contain_text("waiting")
    panel = page.locator(".panel").filter(has=page.get_by_role("heading", name="Last checkpoint"))
    expect(panel).to_contain_text("taken")
    assert layout_problems(page) == []


def test_beside_the_daemon_transactions_can_be_counted_but_not_saved(site: Site) -> None:
    done = site.run("secondarynamenode", "-geteditsize")
    assert re.fullmatch(r"NameNode has \d+ uncheckpointed transactions\n", done.stdout)
    assert "checkpoints is in use by" in site.refusal("secondarynamenode", "-checkpoint", "force")


def test_killed_daemons_leave_nothing_unfinished(site: Site) -> None:
    site.processes.kill("secondarynamenode")
    site.processes.kill("namenode")
    site.use_tls()
    site.start("namenode")
    site.mkdirs("/second")
    done = site.run("secondarynamenode", "-checkpoint", "force")
    assert done.returncode == 0, done.stderr
    assert re.search(r"^Checkpoint done\. New Image Size: \d+$", done.stdout, re.MULTILINE)
    for step in ("roll the edit log", "merge", "send the new image"):
        assert step in done.stderr
    assert site.images("name")[-1] == site.images("checkpoints")[-1]
    assert not list(filter(UNFINISHED.search, site.names("name") + site.names("checkpoints")))


def test_a_checkpoint_that_is_not_due_is_skipped(site: Site) -> None:
    done = site.run("secondarynamenode", "-checkpoint")
    assert (done.returncode, done.stdout) == (0, "")
    assert re.search(r"^EditLog size \d+ transactions is smaller than configured", done.stderr)


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can mount a small file system")
def test_on_a_full_disk_nothing_stays(site: Site) -> None:
    directory = site.root / "full"
    directory.mkdir()
    script = f'mount -t tmpfs -o size=16k tmpfs {directory} && "$@"; code=$?'
    script += f"; ls {directory}/current; exit $code"
    unshare = ["unshare", "--mount", "--propagation", "private", "sh", "-c", script, "sh"]
    command = [*HDFSD, "--config", str(site.conf_dir), "secondarynamenode", "-checkpoint", "force"]
    command.append(f"-Ddfs.namenode.checkpoint.dir={directory}")
    done = subprocess.run([*unshare, *command], capture_output=True, text=True, check=False)
    assert done.returncode == 1
    assert re.search("No space left|no space left", done.stderr), done.stderr
    assert not UNFINISHED.search(done.stdout), done.stdout


def test_the_directory_of_another_cluster_is_refused(site: Site) -> None:
    other = site.root / "other"
    shutil.copytree(site.root / "checkpoints", other)
    version = other / "current/VERSION"
    version.write_text(re.sub("clusterID=.*", "clusterID=CID-other", version.read_text()))
    words = ("secondarynamenode", "-checkpoint", "force")
    line = site.refusal(*words, f"-Ddfs.namenode.checkpoint.dir={other}")
    assert "Inconsistent checkpoint fields." in line


def test_lost_directories_are_restored_from_the_checkpoint(site: Site) -> None:
    site.processes.kill("namenode")
    assert "the NameNode does not answer: " in site.refusal("secondarynamenode", "-geteditsize")
    said = "Cannot import image from a checkpoint. NameNode already contains an image in"
    assert said in site.refusal("namenode", "-importCheckpoint")
    shutil.rmtree(site.root / "name")
    site.start("namenode", "-importCheckpoint")
    site.mkdirs("/third")
    found = {row.path for row in site.client().list_status("/")}
    assert {"/first", "/second", "/third"} <= found
    segments = (site.root / "name/current").glob("edits_*")
    assert any(b"/.hdfsd-skipped-ids-" in segment.read_bytes() for segment in segments)
