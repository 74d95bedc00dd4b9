"""What Hadoop 2.10 stored is upgraded, used, and finalized on NameNode and DataNode."""

from __future__ import annotations

import hashlib
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.conftest import ROOT
from tests.support.archives import unpack
from tests.support.real.deployments import SingleSite
from tests.support.waiting import wait_for

pytestmark = pytest.mark.system

GOLDEN = ROOT / "tests/golden/data/hadoop-2.10.2.tar.xz"
SUMS = {
    "/kept/a": "855d50c0c543d19902d3b3c5baef87b8",
    "/kept/later": "6b987166cd9a18735b2b77e1a43a4ad4",
    "/kept/snap/.snapshot/s1/b": "9d947e4d844845805c87fce213ec1f0a",
}
"""Their digests as Hadoop 2.10 read them."""
POOL = "BP-1241148979-127.0.0.1-1797792746269"


def status(old: SingleSite) -> str:
    return old.hdfsd("dfsadmin", "-upgrade", "query").stdout.decode().strip()


def previous(old: SingleSite) -> list[bool]:
    """Returns whether the NameNode and the DataNode still have their old state."""
    places = (old.root / "name", old.root / "data/current" / POOL)
    return [(place / "previous").exists() for place in places]


@pytest.fixture
def old(tmp_path: Path) -> Iterator[SingleSite]:
    """One NameNode and one DataNode on the files of Hadoop 2.10."""
    unpack(GOLDEN, tmp_path)
    keys = {"dfs.blockreport.intervalMsec": 1000, "dfs.heartbeat.interval": 1}
    with SingleSite(tmp_path, keys) as made:
        yield made


def test_upgraded_files_are_read_and_finalized(old: SingleSite) -> None:
    refused = old.hdfsd("namenode")
    assert refused.returncode == 1
    (line,) = (line for line in refused.stderr.decode().splitlines() if "hdfsd namenode:" in line)
    assert "old layout version -63" in line
    assert '"-upgrade" option' in line
    old.start("namenode", "-upgrade")
    old.start("datanode")

    def reads(path: str, digest: str) -> bool:
        return hashlib.md5(old.hdfsd("dfs", "-cat", path).stdout).hexdigest() == digest

    for path, digest in SUMS.items():
        wait_for(path, lambda path=path, digest=digest: reads(path, digest))
    assert status(old) == "Upgrade not finalized"
    assert previous(old) == [True, True]
    assert old.hdfsd("dfsadmin", "-finalizeUpgrade").stdout == b"Finalize upgrade successful\n"
    assert status(old) == "Upgrade finalized"
    wait_for("the DataNode finalizes too", lambda: previous(old) == [False, False])
