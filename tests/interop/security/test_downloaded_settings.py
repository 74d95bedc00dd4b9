"""Hadoop's client with the page /conf as its site files."""

from __future__ import annotations

from pathlib import Path
from urllib.request import urlopen

import pytest

from tests.interop.hadoop import Hadoop
from tests.support.real.commands import output_of
from tests.support.real.mini_cluster import SMALL, StartCluster

pytestmark = [pytest.mark.interop, pytest.mark.soak]

HIDDEN = {
    "fs.hdfs.impl": "org.apache.hadoop.hdfs.DistributedFileSystem",
    "hadoop.tokens": ",",
    "mine": "002",
    "fs.permissions.umask-mode": "${mine}",
}
"""Settings that the page hides, and with whose placeholder the client would fail."""


def test_hidden_values_do_not_break_the_client(
    hadoop: Hadoop, start_own_cluster: StartCluster, tmp_path: Path
) -> None:
    cluster = start_own_cluster(*SMALL, keys=HIDDEN)
    with urlopen(f"http://{cluster.address('nn1', 'http')}/conf") as page:
        settings = page.read()
    assert settings.count(b"<!--<redacted>-->") >= len(HIDDEN)
    for name in ("core-site.xml", "hdfs-site.xml"):
        (tmp_path / name).write_bytes(settings)
    output_of(hadoop.run(tmp_path, "org.apache.hadoop.fs.FsShell", "-put", __file__, "/copy"))
    assert cluster.must("dfs", "-cat", "/copy") == Path(__file__).read_text()
