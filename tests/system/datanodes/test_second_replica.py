"""These tests check which DataNode failures each kind of file survives while it is written."""

from __future__ import annotations

import json
import os
from collections.abc import Iterator
from contextlib import closing
from urllib.request import urlopen

import pytest

from hdfsd.base.config.second_replica import SECOND_REPLICA_KEY
from hdfsd.testing import Cluster
from tests.support.real.commands import run_hdfsd
from tests.support.waiting import PATIENCE_S, wait_for

SETTINGS = {SECOND_REPLICA_KEY: "true", "dfs.client.datanode-restart.timeout": "1"}
DATA = os.urandom(3 << 20)


@pytest.fixture(scope="module")
def started() -> Iterator[Cluster]:
    with Cluster(settings=SETTINGS, timeout=PATIENCE_S) as made:
        yield made


@pytest.fixture
def site(started: Cluster) -> Cluster:
    started.heal()
    for path in started.fs.ls("/", detail=False):  # The open files of one test would be counted.
        started.fs.rm(path, recursive=True)
    return started


def test_a_replication_of_three_is_refused_a_single_datanode(site: Cluster) -> None:
    site.fs.pipe_file("/three", b"kept", replication=3)
    site["dn1"].kill()
    site["dn2"].kill()
    for mode, path in (("ab", "/three"), ("wb", "/new")):
        with (
            pytest.raises(OSError, match="needs two DataNodes"),
            closing(site.fs.open(path, mode)) as file,
        ):
            file.write(b"refused")
    site.heal()
    site["dn3"].kill()
    assert site.fs.cat_file("/three") == b"kept"


def test_a_replication_of_two_continues_on_one_datanode_and_is_reported(site: Cluster) -> None:
    def is_counted() -> bool:
        with urlopen(f"{site.active.http_url}/metrics") as page:
            return b'blocks{state="open_with_one_replica"} 1.0' in page.read()

    site.fs.pipe_file("/two", b"a", replication=2)
    holders = site.holders("/two")
    with site.fs.open("/two", "ab") as file:
        file.write(b"b")
        file.flush()
        assert not is_counted()
        for name in {"dn1", "dn2", "dn3"} - {holders[0].id}:
            site[name].kill()
        file.write(b"c")
        file.flush()
        wait_for("the metric", is_counted)
        report = json.loads(run_hdfsd("--config", str(site.conf_dir), "doctor", "--json").stdout)
        assert "open-blocks-with-one-replica" in [one["rule"] for one in report["findings"]]
    assert site.fs.cat_file("/two") == b"abc"
    assert not is_counted()


def test_a_striped_file_survives_as_many_losses_as_it_has_spare_units(site: Cluster) -> None:
    site.fs.mkdir("/striped")
    site.set_erasure_coding("/striped", "XOR-2-1-1024k")
    site.fs.pipe_file("/striped/whole", DATA)
    site["dn1"].kill()
    assert site.fs.cat_file("/striped/whole") == DATA
    site.fs.pipe_file("/striped/bare", DATA)
    assert len(site.holders("/striped/bare")) == 2
    strict = ("-Ddfs.client.ec.write.failed.blocks.tolerated=0", "-cp", "/striped/whole")
    refused = run_hdfsd("--config", str(site.conf_dir), "dfs", *strict, "/striped/refused")
    assert (refused.returncode, b"failed blocks = 1" in refused.stderr) == (1, True)
    site.heal()
    wait_for("the third unit", lambda: len(site.holders("/striped/bare")) == 3)
