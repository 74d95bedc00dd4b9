"""A volume fails and returns with its old replicas. Those that nobody needs leave the disks."""

from __future__ import annotations

import os
from collections import Counter

import pytest

from hdfsd.testing import Cluster
from tests.support.waiting import wait_for

pytestmark = [pytest.mark.system, pytest.mark.soak]

DATA = os.urandom(10_000)
SETTINGS = {
    "dfs.datanode.failed.volumes.tolerated": "1",
    "dfs.datanode.directoryscan.interval": "-1",
}


def wait_for_copies(cluster: Cluster, blocks: int) -> None:
    """Waits until the disks have this many blocks, each once on every DataNode."""

    def is_exact() -> bool:
        found = Counter(
            (node.id, name)
            for node in cluster.datanodes
            for volume in node.dirs
            for _, _, names in os.walk(volume)
            for name in names
            if name.startswith("blk_") and "." not in name
        )
        return list(found.values()) == [1] * blocks * len(cluster.datanodes)

    wait_for(f"one copy of {blocks} blocks on each DataNode", is_exact)


@pytest.mark.parametrize("fails_over", [False, True])
def test_only_needed_replicas_stay(fails_over: bool) -> None:
    with Cluster(journalnodes=1, datanodes=2, volumes=2, faults=True, settings=SETTINGS) as cluster:
        fs, node = cluster.fs, cluster.datanodes[0]
        # A DataNode uses its volumes in turn, so each volume gets one file of each kind.
        paths = [f"/{kind}{n}" for kind in ("kept", "appended", "deleted") for n in range(2)]
        for path in paths:
            fs.pipe(path, DATA)
        wait_for_copies(cluster, 6)
        fault = node.fail_volume(0)
        fs.rm(paths[4:])
        wait_for(
            "the other volume has the remaining blocks",
            lambda: len(list(node.dirs[1].glob("current/*/current/finalized/*/*/*.meta"))) == 4,
        )
        for path in paths[2:4]:
            wait_for("two replicas", lambda path=path: len(cluster.holders(path)) == 2)
            with fs.open(path, "ab") as file:
                file.write(DATA)

        if fails_over:
            # The active NameNode can delete nothing, and its successor gets the reports as standby.
            safe_mode = cluster.enter_safe_mode()
            logged = node.log_path.read_text().count("sent a full block report")
        fault.heal()
        if fails_over:
            wait_for(
                "reports to both NameNodes",
                lambda: node.log_path.read_text().count("sent a full block report") >= logged + 2,
            )
            cluster.active.kill()
            safe_mode.heal()

        wait_for_copies(cluster, 4)
        assert [fs.cat(path) for path in paths[:4]] == [DATA, DATA, DATA * 2, DATA * 2]
