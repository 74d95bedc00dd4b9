"""A cluster comes back from the backup that docs/operators/backup.md describes."""

from __future__ import annotations

import json
import shlex
import subprocess
from pathlib import Path

import pytest

from tests.support.real.commands import run_hdfsd
from tests.support.real.mini_cluster import MiniCluster, StartCluster
from tests.system.page_commands import commands_of

pytestmark = pytest.mark.system

CONTENT = "kept" * 1000


def follow(title: str, cluster: MiniCluster, daemon: str, root: Path, *more: str) -> str:
    """Runs a block of the page with the site files of a daemon, and returns its last output."""
    (block,) = [b for b in commands_of("docs/operators/backup.md") if b.title == title]
    text = block.text.replace("/etc/", f"{root}/").replace("/backups/", f"{root}/")
    output = ""
    for line in text.splitlines()[1:]:
        if not line.startswith("hdfsd "):
            subprocess.run(["bash", "-euc", line], check=True)
            continue
        site = ("--config", str(cluster.conf_dir / daemon))
        done = run_hdfsd(*site, *shlex.split(line)[1:], *more, env=cluster.environment())
        assert done.returncode == 0, done.stderr.decode()
        assert b"warning" not in done.stderr, done.stderr.decode()
        output = done.stdout.decode()
    return output


def restore(cluster: MiniCluster, root: Path, *more: str) -> None:
    cluster.down()
    for role, title in (("namenode", "each"), ("journalnode", "each"), ("kms", "the")):
        for daemon in cluster.ids(role):
            (cluster.directory / "data" / daemon).rename(root / f"old-{daemon}")
            follow(f"on {title} {role}", cluster, daemon, root, *(() if role == "kms" else more))
    cluster.up()


def test_a_secure_cluster_with_a_zone_returns_to_the_moment_before_a_deletion(
    start_own_cluster: StartCluster, tmp_path: Path
) -> None:
    cluster = start_own_cluster("--secure", "--kms", "--journalnodes", "1", "--datanodes", "1")
    cluster.must("key", "create", "sales")
    cluster.must("dfs", "-mkdir", "/zone")
    cluster.must("crypto", "-createZone", "-keyName", "sales", "-path", "/zone")
    cluster.must("dfs", "-put", "-", "/zone/file", stdin=CONTENT.encode())
    cluster.hold("dn1")
    cluster.kill("dn1")
    cluster.must("dfs", "-rm", "-r", "-skipTrash", "/zone")
    cluster.must("dfsadmin", "-safemode", "enter")

    follow("once", cluster, "kms", tmp_path)
    refused = cluster.run("backup", "create", str(tmp_path / "plain"))
    assert (refused.returncode, "--passphrase-file" in refused.stderr) == (1, True)
    report = json.loads(follow("regularly", cluster, "kms", tmp_path, "--json"))
    assert (report["encrypted"], report["keyStore"]) == (True, True)
    (deletion,) = report["namespaces"][0]["lastDeletions"]
    before = ("--before-txid", deletion.split()[1])
    preview = follow("first", cluster, "nn1", tmp_path, *before)
    assert "OP_DELETE '/zone'" in preview
    assert "move that away first" in preview
    with pytest.raises(AssertionError, match="overwrites nothing"):
        follow("on each namenode", cluster, "nn1", tmp_path)
    with pytest.raises(AssertionError, match="overwrites nothing"):
        follow("on the kms", cluster, "kms", tmp_path)

    restore(cluster, tmp_path, *before)
    assert cluster.must("dfs", "-cat", "/zone/file") == CONTENT
    cluster.must("dfs", "-mkdir", "/after")


@pytest.mark.soak
def test_a_federation_is_restored_after_a_change_of_its_journalnodes(
    start_own_cluster: StartCluster, tmp_path: Path
) -> None:
    cluster = start_own_cluster("--nameservices", "2", "--journalnodes", "5", "--datanodes", "1")
    first, second = cluster.record.plan.options.nameservice_ids
    cluster.must(
        "journal", "remove", "-ns", first, *(str(cluster.address(j)) for j in ("jn1", "jn2"))
    )
    cluster.must("dfs", "-mkdir", f"hdfs://{first}/kept", f"hdfs://{second}/kept")
    follow("once", cluster, "", tmp_path)
    follow("regularly", cluster, "", tmp_path)
    cluster.must("dfs", "-mkdir", f"hdfs://{first}/later")

    restore(cluster, tmp_path)
    cluster.must("dfs", "-ls", f"hdfs://{first}/kept", f"hdfs://{second}/kept")
    cluster.must("dfs", "-mkdir", f"hdfs://{first}/later")
