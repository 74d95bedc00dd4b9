"""Damaged edits: what our NameNode repairs loads in Hadoop's, and the other way round."""

from __future__ import annotations

import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.interop.clusters import SingleCluster
from tests.interop.hadoop import HADOOP, HDFSD, UNATTENDED, NewHadoop
from tests.support.real.files import files_in

pytestmark = [pytest.mark.interop, pytest.mark.soak, pytest.mark.timeout(300)]


class Site(SingleCluster):
    """One NameNode without HA, started with either implementation."""

    @property
    def name(self) -> Path:
        return self.directory("nn")

    def namenode(self, kind: str, *words: str, stdin: str = "") -> subprocess.CompletedProcess[str]:
        done = self.run("nn", *words, kind=kind, typed=stdin)
        out, err = done.stdout.decode(), done.stderr.decode()
        return subprocess.CompletedProcess(done.args, done.returncode, out, err)

    def make_directories(self, kind: str, *paths: str) -> str:
        """Starts the NameNode, makes the directories, kills it; returns what it listed before."""
        self.start("nn", kind=kind)
        before = self.shell.must("dfs", "-ls", "-C", "/")
        for path in paths:
            self.shell.must("dfs", "-mkdir", path)
        self.shell.must("dfsadmin", "-rollEdits")
        self.kill("nn")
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
def site(new_hadoop: NewHadoop) -> Iterator[Site]:
    with Site(new_hadoop(), {"nn": HDFSD}) as made:
        made.prepare("nn", "-format", *UNATTENDED)
        yield made


def questions(text: str) -> list[str]:
    """The problems and choices, without what loggers add, and with N for each number."""
    wanted = ("We failed to read", "There appears to be a gap", "Enter '", "automatically")
    text = re.sub(r"\d+", "N", text)
    return [
        line[line.index(word) :] for line in text.splitlines() for word in wanted if word in line
    ]


def test_either_repairs_what_the_other_then_loads(site: Site) -> None:
    site.make_directories(HDFSD, "/a", "/b", "/c")
    site.damage("/b")
    refused = site.namenode(HDFSD)
    assert refused.returncode == 1, refused.stderr
    ours = site.namenode(HDFSD, "-recover", "-force", stdin="y\n")
    assert ours.returncode == 0, ours.stderr
    assert files_in(site.name, "before-recovery-*/fsimage_*")
    assert site.make_directories(HADOOP, "/d", "/e", "/f") == "/a\n/c\n"
    site.damage("/e")
    hadoops = site.namenode(HADOOP, "-recover", "-force", stdin="y\n")
    assert hadoops.returncode == 0, hadoops.stderr
    assert site.make_directories(HDFSD) == "/a\n/c\n/d\n/f\n"
    segments = files_in(site.name / "current", "edits_0*")
    assert any(b"/.hdfsd-skipped-ids-" in segment.read_bytes() for segment in segments)
    assert questions(ours.stderr + ours.stdout) == questions(hadoops.stderr + hadoops.stdout)


def test_nothing_happens_without_consent(site: Site) -> None:
    before = sorted(path.name for path in files_in(site.name, "**/*"))
    for kind in (HDFSD, HADOOP):
        declined = site.namenode(kind, "-recover", stdin="n\n")
        assert declined.returncode == 0, declined.stderr
        assert "Recovery aborted at user request." in declined.stderr
    assert sorted(path.name for path in files_in(site.name, "**/*")) == before
