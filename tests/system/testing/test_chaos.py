"""A client writes while `Cluster.chaos` runs, and loses nothing."""

from __future__ import annotations

import json
import os
from pathlib import PurePosixPath

import pytest

from hdfsd.testing import Cluster
from tests.support.real.mini_cluster import FINDS_FROZEN

pytestmark = pytest.mark.system

HDFS_CLUSTER = {"settings": FINDS_FROZEN}


@pytest.mark.parametrize("rounds", [5, pytest.param(80, marks=pytest.mark.soak)])
def test_acknowledged_files_survive_and_the_faults_are_recorded(
    hdfs_cluster: Cluster, hdfs_tmp_path: PurePosixPath, rounds: int
) -> None:
    fs, written = hdfs_cluster.fs, {}
    with hdfs_cluster.chaos(seed=rounds, rounds=rounds, seconds=0.2) as chaos:
        while chaos.running:
            path, data = hdfs_tmp_path / str(len(written)), os.urandom(3000)
            fs.pipe_file(path, data)
            written[path] = data
    assert {path: fs.cat_file(path) for path in written} == written
    assert [event.round for event in chaos.events] == list(range(1, rounds + 1))
    assert hdfs_cluster.faults == []
    lines = (hdfs_cluster.directory / "logs/chaos.jsonl").read_text().splitlines()[-rounds:]
    assert [json.loads(line)["description"] for line in lines] == [
        event.description for event in chaos.events
    ]
