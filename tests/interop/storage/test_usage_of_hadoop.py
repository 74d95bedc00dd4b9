"""`hdfsd usage` on a running NameNode of Hadoop, against Hadoop's own -count and -du."""

from __future__ import annotations

import json
import random

import pytest

from tests.interop.clusters import SingleCluster
from tests.interop.hadoop import HADOOP, HDFSD, Hadoop
from tests.support.waiting import wait_for

pytestmark = [pytest.mark.soak, pytest.mark.interop, pytest.mark.slow]

POLICY = "XOR-2-1-1024k"
DIRECTORIES = ("/d/a", "/d/a/x", "/d/b", "/d/striped")
SETTINGS = {"dfs.namenode.accesstime.precision": "0", "dfs.blocksize": str(1 << 20)}


def test_the_totals_are_those_of_hadoops_shell(hadoop: Hadoop) -> None:
    kinds = {"nn": HADOOP} | dict.fromkeys(("dn0", "dn1", "dn2"), HDFSD)
    with SingleCluster(hadoop, kinds, SETTINGS) as cluster:
        cluster.create()
        theirs, ours, dice = cluster.shell_of(HADOOP), cluster.shell_of(HDFSD), random.Random(1)

        def run(line: str, size: int = 0) -> str:
            return theirs.must(*line.split(), stdin=bytes(size))

        run(f"dfs -mkdir -p {' '.join(DIRECTORIES)}")
        ours.must("ec", "-enablePolicy", "-policy", POLICY)
        ours.must("ec", "-setPolicy", "-path", "/d/striped", "-policy", POLICY)
        run("dfsadmin -allowSnapshot /d")
        for snapshot in range(2):
            for directory in DIRECTORIES:
                for name in ("kept", "gone"):
                    run(
                        f"dfs -put - {directory}/{name}{snapshot}", dice.randrange(1 << 20, 3 << 20)
                    )
            run(f"dfs -createSnapshot /d s{snapshot}")
            run(f"dfs -rm -skipTrash /d/b/gone{snapshot} /d/striped/gone{snapshot}")
        run("dfs -rm -r -skipTrash /d/a/x")
        run(f"dfs -truncate {1 << 20} /d/a/kept0")
        run("dfs -setrep 2 /d/a/kept1")
        for line in ("-safemode enter", "-saveNamespace", "-safemode leave"):
            run(f"dfsadmin {line}")

        def shows_the_checkpoint() -> bool:
            bean = cluster.bean("nn", "FSNamesystem")
            return bool(bean["FilesTotal"] > 1 and bean["TransactionsSinceLastCheckpoint"] == 1)

        wait_for("Hadoop's metrics, which it caches for 10 s", shows_the_checkpoint)
        for path in ("/", "/d/a", "/d/b", "/d/striped"):
            found = json.loads(ours.must("usage", "--json", path))
            whole = found["total"]
            present = {
                key: whole[key] - whole[f"snapshot_{key}"]
                for key in whole
                if f"snapshot_{key}" in whole
            }
            for flag, total in (("", whole), ("-x", present)):
                counted = run(f"dfs -count {flag} {path}").split()[:3]
                assert counted == [str(total[key]) for key in ("directories", "files", "bytes")]
                used = run(f"dfs -du -s {flag} {path}").split()[:2]
                assert used == [str(total["bytes"]), str(total["disk_bytes"])]
            assert whole["snapshot_files"] > 0
        image = found["image"]
        assert (image["access_times"], image["later_transactions"]) == ("off", 1)
        assert image["newest_change_ms"] <= image["saved_ms"]
