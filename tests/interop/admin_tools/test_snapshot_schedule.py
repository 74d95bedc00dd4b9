"""Snapshot policies on Hadoop's NameNode with low limits, and with deletions in order."""

from __future__ import annotations

import json

import pytest

from hdfsd.base.snapshot_policy import HOUR_MS, Policy, scheduled_among
from hdfsd.tools.copying.places import snapshots_of
from hdfsd.tools.mirror.target import now_ms
from hdfsd.tools.snapshots import schedule
from hdfsd.tools.snapshots.capacity import DIRECTORY_KEY, FILE_SYSTEM_KEY, ORDERED_KEY
from tests.interop.clusters import SingleCluster
from tests.interop.hadoop import HADOOP, Hadoop
from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.trees import root_of

pytestmark = [pytest.mark.interop, pytest.mark.soak, pytest.mark.timeout(300)]


def test_limits_that_only_the_namenode_knows(hadoop: Hadoop) -> None:
    with SingleCluster(hadoop, {"nn": HADOOP}) as cluster:
        cluster.own_settings["nn"] = {
            DIRECTORY_KEY: "30",
            FILE_SYSTEM_KEY: "40",
            ORDERED_KEY: "true",
            "dfs.namenode.snapshot.trashroot.enabled": "true",
        }
        cluster.create()
        snapshots = ("--config", str(cluster.conf), "snapshots")

        def refusal(*words: str) -> str:
            done = run_hdfsd(*snapshots, "keep", *words)
            assert done.returncode == 1
            return done.stderr.decode()

        with root_of(cluster.conf) as root:
            for name in "ab":
                (root / name).handle.make_directory()
            assert f"{DIRECTORY_KEY} allows 30" in refusal("/a", "--hourly=28")
            assert "room for 52 snapshots" in refusal("/a", "--hourly=2", "--daily=3")
            output_of(run_hdfsd(*snapshots, "keep", "/a", "--hourly=2", "--daily=2"))
            assert root.hdfs.status("/a/.Trash").mode == 0o1777
            assert f"{FILE_SYSTEM_KEY} allows 40" in refusal("/b", "--hourly=11")

            # Behind this snapshot, Hadoop only marks the expired ones.
            root.hdfs.snapshots.rename("/a", *snapshots_of(root / "a"), "kept")
            verbs: list[str] = []
            for hours in range(-6, 0):
                at_ms = now_ms() + hours * HOUR_MS
                schedule.run(root / "a", Policy(2, 1), at_ms, lambda verb, _: verbs.append(verb))
            names = snapshots_of(root / "a")
            assert (verbs.count("took"), verbs.count("deleted"), len(names)) == (6, 4, 7)
            assert len([*scheduled_among(names)]) == 2
            assert output_of(run_hdfsd(*snapshots, "run")).startswith("took ")
            (row,) = json.loads(output_of(run_hdfsd(*snapshots, "list", "--json")))
            assert (row["newest"].endswith("Z-7"), row["overdue"]) == (True, False)
