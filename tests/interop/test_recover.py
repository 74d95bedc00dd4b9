"""Damaged edits: what our NameNode repairs loads in Hadoop's, and the other way round."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.interop import hadoop
from tests.interop.hadoop import Hadoop, free_ports, write_conf
from tests.interop.java_shell import SUPERUSER, JavaShell
from tests.support.files import files_in
from tests.support.started import wait_for_namenode

pytestmark = [pytest.mark.interop, pytest.mark.timeout(300)]

OURS, HADOOPS = "hdfsd", "hadoop"


class Site:
    """One NameNode without HA, started with either implementation."""

    def __init__(self, tools: Hadoop) -> None:
        self.tools = tools
        self.name = tools.root / "name"
        self.port, http = free_ports(2)
        self.conf = write_conf(
            tools.root / "conf",
            {"fs.defaultFS": f"hdfs://127.0.0.1:{self.port}"},
            {
                "dfs.namenode.name.dir": f"file://{self.name}",
                "dfs.namenode.rpc-address": f"127.0.0.1:{self.port}",
                "dfs.namenode.http-address": f"127.0.0.1:{http}",
                "dfs.namenode.safemode.extension": "0",
            },
        )
        self.shell = JavaShell(tools, self.conf, tools.root)

    def command(self, kind: str, *words: str) -> list[str]:
        if kind == HADOOPS:
            return self.tools.command(self.conf, hadoop.NAMENODE, *words)
        words = ("--config", str(self.conf), "namenode", *words)
        return [sys.executable, "-m", "hdfsd.cli.main", *words]

    def run(self, kind: str, *words: str, stdin: str = "") -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            self.command(kind, *words),
            input=stdin,
            capture_output=True,
            text=True,
            env=os.environ | {"HADOOP_USER_NAME": SUPERUSER},
            cwd=self.tools.root,
            timeout=120,
            check=False,
        )

    def make_directories(self, kind: str, *paths: str) -> str:
        """Starts the NameNode, makes the directories, kills it; returns what it listed before."""
        with open(self.tools.root / "log", "ab") as log:
            process = subprocess.Popen(
                self.command(kind), stdin=subprocess.DEVNULL, stdout=log, stderr=log
            )
        try:
            wait_for_namenode(self.port)
            before = self.shell.must("dfs", "-ls", "-C", "/")
            for path in paths:
                self.shell.must("dfs", "-mkdir", path)
            self.shell.must("dfsadmin", "-rollEdits")
        finally:
            process.kill()
            process.wait(30)
        return before

    def damage(self, path: str) -> None:
        """Breaks the transaction that made this directory."""
        for segment in files_in(self.name / "current", "edits_0*"):
            data = segment.read_bytes()
            at = data.find(path.encode())
            if at >= 0:
                segment.write_bytes(data[:at] + b"?" + data[at + 1 :])
                return
        raise AssertionError(f"{path} is in no segment")


@pytest.fixture(scope="module")
def site(hadoop_lib: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    made = Site(Hadoop(hadoop_lib, tmp_path_factory.mktemp("recover")))
    done = made.run(OURS, "-format", "-force", "-nonInteractive")
    assert done.returncode == 0, done.stderr
    yield made
    made.shell.close()


def questions(text: str) -> list[str]:
    """The problems and choices, without what loggers add, and with N for each number."""
    wanted = ("We failed to read", "There appears to be a gap", "Enter '", "automatically")
    text = re.sub(r"\d+", "N", text)
    return [
        line[line.index(word) :] for line in text.splitlines() for word in wanted if word in line
    ]


def test_either_repairs_what_the_other_then_loads(site: Site) -> None:
    site.make_directories(OURS, "/a", "/b", "/c")
    site.damage("/b")
    refused = site.run(OURS)
    assert refused.returncode == 1, refused.stderr
    ours = site.run(OURS, "-recover", "-force", stdin="y\n")
    assert ours.returncode == 0, ours.stderr
    assert files_in(site.name, "before-recovery-*/fsimage_*")
    assert site.make_directories(HADOOPS, "/d", "/e", "/f") == "/a\n/c\n"
    site.damage("/e")
    hadoops = site.run(HADOOPS, "-recover", "-force", stdin="y\n")
    assert hadoops.returncode == 0, hadoops.stderr
    assert site.make_directories(OURS) == "/a\n/c\n/d\n/f\n"
    assert questions(ours.stderr + ours.stdout) == questions(hadoops.stderr + hadoops.stdout)


def test_nothing_happens_without_consent(site: Site) -> None:
    before = sorted(path.name for path in files_in(site.name, "**/*"))
    for kind in (OURS, HADOOPS):
        declined = site.run(kind, "-recover", stdin="n\n")
        assert declined.returncode == 0, declined.stderr
        assert "Recovery aborted at user request." in declined.stderr
    assert sorted(path.name for path in files_in(site.name, "**/*")) == before
