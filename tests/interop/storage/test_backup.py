"""`hdfsd backup` reads from Hadoop's daemons, and they start from its restore."""

from __future__ import annotations

import json
import re
from pathlib import Path

import pytest

from tests.interop.clusters import Cluster, MixedCluster, SingleCluster
from tests.interop.hadoop import HADOOP, HDFSD, Hadoop, all_of
from tests.support.real.commands import output_of, run_hdfsd
from tests.support.waiting import wait_for

pytestmark = [pytest.mark.interop, pytest.mark.soak]

CONTENT = "kept" * 1000
KEEPS_BLOCKS = {"dfs.namenode.startup.delay.block.deletion.sec": "3600"}


def backup(cluster: Cluster, daemon: str, verb: str, path: Path, *options: str) -> str:
    site = ("--config", str(cluster.conf_of(daemon)))
    return output_of(run_hdfsd(*site, "backup", verb, str(path), *options))


def undo_a_deletion(cluster: Cluster, namenode: str, path: Path) -> None:
    """Follows the steps of docs/operators/backup.md up to the start of the daemons."""
    shell = cluster.shell
    cluster.save(namenode)
    shell.must("dfs", "-put", "-", "/file", stdin=CONTENT.encode())
    shell.must("dfs", "-rm", "-r", "-skipTrash", "/file")
    cluster.kill(*cluster.named("dn"))
    shell.must("dfsadmin", "-safemode", "enter")
    if not cluster.named("jn"):
        with pytest.raises(AssertionError, match="try again outside of safe mode"):
            backup(cluster, "client", "create", path)
        shell.must("dfsadmin", "-safemode", "leave")
    (facts,) = json.loads(backup(cluster, "client", "create", path, "--json"))["namespaces"]
    (deletion,) = facts["lastDeletions"]
    cluster.kill(*cluster.kind_of)
    for prefix, role in (("nn", "namenode"), ("jn", "journalnode")):
        for name in cluster.named(prefix):
            cluster.directory(name).rename(cluster.root / f"old-{name}")
            options = ("--role", role, "--before-txid", deletion.split()[1], "--yes")
            backup(cluster, name, "restore", path, *options)


@pytest.mark.parametrize(
    ("source", "has_cache"), [(HADOOP, "false"), (HADOOP, "true"), (HDFSD, "true")]
)
def test_hadoops_daemons_with_ha_start_from_a_restore(
    hadoop: Hadoop, tmp_path: Path, source: str, has_cache: str
) -> None:
    settings = KEEPS_BLOCKS | {"dfs.ha.tail-edits.in-progress": has_cache}
    settings["dfs.ha.log-roll.period"] = "1h"
    with MixedCluster(hadoop, all_of(source, journalnodes=3) | {"dn0": HDFSD}, settings) as cluster:
        cluster.create()
        undo_a_deletion(cluster, "nn1", tmp_path / "backup")
        cluster.start(*cluster.named("jn"), kind=HADOOP)
        cluster.start("nn1", "nn2", kind=HADOOP)
        cluster.start("dn0")
        for namenode in ("nn2", "nn1"):
            cluster.activate(namenode)
            assert cluster.shell.must("dfs", "-cat", "/file") == CONTENT
            cluster.shell.must("dfs", "-mkdir", f"/{namenode}")
        cluster.shell.must("dfs", "-ls", "/nn1", "/nn2")


def test_hadoops_namenode_without_ha_starts_from_a_restore(hadoop: Hadoop, tmp_path: Path) -> None:
    with SingleCluster(hadoop, {"nn": HADOOP, "dn": HDFSD}, KEEPS_BLOCKS) as cluster:
        cluster.create()
        undo_a_deletion(cluster, "nn", tmp_path / "backup")
        cluster.start("nn", "dn")
        cluster.wait_until_writable("nn")
        assert cluster.shell.must("dfs", "-cat", "/file") == CONTENT
        cluster.shell.must("dfs", "-mkdir", "/after")
        cluster.save("nn", leave=False)
        assert "with 3 files" in backup(cluster, "client", "create", tmp_path / "in-safe-mode")


@pytest.mark.parametrize("datanode", [HADOOP, HDFSD])
def test_hadoop_continues_after_skipped_ids_and_an_undone_append(
    hadoop: Hadoop, tmp_path: Path, datanode: str
) -> None:
    with SingleCluster(hadoop, {"nn": HDFSD, "dn": datanode}, {}) as cluster:
        cluster.create()
        shell = cluster.shell
        shell.must("dfs", "-put", "-", "/file", stdin=CONTENT.encode())
        backup(cluster, "client", "create", tmp_path / "backup")
        shell.must("dfs", "-appendToFile", "-", "/file", stdin=b"discarded")
        cluster.kill("nn", "dn")
        cluster.directory("nn").rename(cluster.root / "old")
        backup(cluster, "nn", "restore", tmp_path / "backup", "--role", "namenode", "--yes")
        cluster.start("nn", "dn")
        wait_for("the replica", lambda: "is HEALTHY" in str(shell.run("fsck", "/")))
        assert shell.must("dfs", "-cat", "/file") == CONTENT
        shell.must("dfsadmin", "-safemode", "forceExit")
        shell.must("dfs", "-appendToFile", "-", "/file", stdin=b"new")
        for kind in (HADOOP, HDFSD, HADOOP):  # These load the edits, and then each other's images.
            cluster.kill("nn")
            cluster.start("nn", kind=kind)
            cluster.wait_until_writable("nn")
            shell.must("dfs", "-cp", "-f", "/file", "/copy")
            assert shell.must("dfs", "-cat", "/copy") == f"{CONTENT}new"
            assert re.search(r"blk_\d{16}_\d{16}", shell.must("fsck", "/copy", "-files", "-blocks"))
            cluster.save("nn")
