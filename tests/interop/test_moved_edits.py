"""One cluster moves its edits from kind to kind with -initializeSharedEdits: to JournalNodes, to a
shared directory, and back to a single NameNode. After each move, Hadoop's NameNode continues."""

from __future__ import annotations

import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from hdfs_native import Client

from tests.interop import hadoop
from tests.support.namenode_pair import SERVICE, NameNodePair, hdfsd
from tests.support.started import wait_for_namenode
from tests.support.waiting import wait_for

pytestmark = [pytest.mark.interop, pytest.mark.timeout(600)]

JOURNAL_PORTS = 2


class Site(NameNodePair):
    """The NameNodes, the edits' places, and what was written."""

    def __init__(self, programs: hadoop.Hadoop) -> None:
        super().__init__(programs.root)
        self.hadoop = programs
        self.journal_rpc, self.journal_http = hadoop.free_ports(JOURNAL_PORTS)
        self.quorum = f"qjournal://{hadoop.HOST}:{self.journal_rpc}/{SERVICE}"
        self.directory = f"file://{self.root}/nas"
        self.made: set[str] = set()

    def must(self, conf: Path, *words: str) -> None:
        assert self.run(conf, *words, "-nonInteractive") == ""

    @contextmanager
    def serving(
        self, journal: str | None, node: str = "nn1", *, java: bool = False
    ) -> Iterator[Client]:
        """An active NameNode, which is killed at the end."""
        conf = self.conf(journal, node)
        command = hdfsd(conf, "namenode")
        if java:
            command = self.hadoop.command(conf, hadoop.NAMENODE, heap="512m")
        with (
            open(self.root / f"{conf.name}-{java}.log", "wb") as log,
            subprocess.Popen(command, stdout=log, stderr=log, cwd=self.root) as process,
        ):
            try:
                wait_for_namenode(self.rpc[node])
                if journal is not None:
                    self.wait_until_active(node)
                yield self.client(node)
            finally:
                process.kill()

    def last_words(self, journal: str, *, java: bool = False) -> str:
        """What nn2 logs when it has an old configuration and is asked to become active: it ends."""
        conf = self.conf(journal, "nn2")
        command = hdfsd(conf, "namenode")
        if java:
            command = self.hadoop.command(conf, hadoop.NAMENODE, heap="512m")
        path = self.root / f"late-{java}.log"
        with (
            path.open("wb") as log,
            subprocess.Popen(command, stdout=log, stderr=log, cwd=self.root) as process,
        ):
            try:
                wait_for_namenode(self.rpc["nn2"])
                wait_for(
                    "its end", lambda: not self.becomes_active("nn2") and process.poll() is not None
                )
            finally:
                process.kill()
        return path.read_text(errors="replace")

    def check_and_write(self, client: Client, name: str) -> None:
        """Everything that was ever acknowledged is there; then something new is."""
        assert {row.path for row in client.list_status("/", False)} == self.made
        client.mkdirs(f"/{name}", 0o755, True)
        self.made.add(f"/{name}")


@pytest.fixture
def site(hadoop_lib: Path, tmp_path: Path) -> Iterator[Site]:
    made = Site(hadoop.Hadoop(hadoop_lib, tmp_path))
    values = {
        "dfs.journalnode.edits.dir": f"{tmp_path}/jn",
        "dfs.journalnode.rpc-address": f"{hadoop.HOST}:{made.journal_rpc}",
        "dfs.journalnode.http-address": f"{hadoop.HOST}:{made.journal_http}",
    }
    conf = hadoop.write_conf(tmp_path / "conf-jn", {}, values)
    with subprocess.Popen(hdfsd(conf, "journalnode"), stderr=subprocess.DEVNULL) as journal:
        try:
            hadoop.wait_for_port(made.journal_rpc)
            yield made
        finally:
            journal.kill()


def test_the_edits_move_from_kind_to_kind(site: Site) -> None:
    site.must(site.conf(None), "-format")
    with site.serving(None) as client:
        site.check_and_write(client, "alone")

    site.must(site.conf(site.quorum), "-initializeSharedEdits")
    with site.serving(site.quorum, java=True) as client:
        site.check_and_write(client, "hadoop-with-journalnodes")
    with site.serving(site.quorum) as client:
        site.check_and_write(client, "with-journalnodes")
        site.must(site.conf(site.quorum, "nn2"), "-bootstrapStandby")
    with site.serving(site.quorum, "nn2") as client:
        site.check_and_write(client, "by-the-other-namenode")

    # nn1 lacks the last edits: they come from the JournalNodes.
    refused = site.run(site.conf(site.directory))
    assert f"edits of this NameNode are in {site.quorum}, but" in refused
    site.must(site.conf(site.directory), "-initializeSharedEdits")
    with site.serving(site.directory, java=True) as client:
        site.check_and_write(client, "hadoop-with-a-directory")

    refused = site.run(site.conf(None))
    assert "run `hdfsd namenode -initializeSharedEdits`" in refused
    site.must(site.conf(None), "-initializeSharedEdits")
    with site.serving(None, java=True) as client:
        site.check_and_write(client, "hadoop-alone")

    assert "its edits were moved to another place" in site.last_words(site.quorum)
    assert "epoch: -9223372036854775808" in site.last_words(site.quorum, java=True)
    command = site.hadoop.command(
        site.conf(site.quorum), hadoop.NAMENODE, "-initializeSharedEdits", "-force"
    )
    subprocess.run(command, check=True, capture_output=True, cwd=site.root, timeout=120)
    with site.serving(site.quorum, java=True) as client:
        site.check_and_write(client, "hadoop-with-journalnodes-again")
