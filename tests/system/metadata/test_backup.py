"""A cluster comes back from the backup that docs/operators/backup.md describes."""

from __future__ import annotations

import json
import os
import re
import shlex
import shutil
import subprocess
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import pytest

from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.deployments import Deployment, SingleSite
from tests.support.real.mini_cluster import SMALL, MiniCluster, StartCluster
from tests.support.waiting import wait_for
from tests.system.page_commands import commands_of

pytestmark = pytest.mark.system

CONTENT = "kept" * 1000
KEEPS_BLOCKS = {"dfs.namenode.startup.delay.block.deletion.sec": 3600}
"""The setting that stands in for an operator who stops the DataNodes in time."""


def follow(title: str, cluster: MiniCluster, daemon: str, root: Path, *more: str) -> str:
    """Runs a block of the page with the site files of a daemon, and returns its last output."""
    (block,) = [b for b in commands_of("docs/operators/backup.md") if b.title == title]
    text = block.text.replace("/etc/", f"{root}/").replace("/backups/", f"{root}/")
    text = text.replace("runuser -u hdfs -- ", "").replace(" hdfs: ", f" {os.getuid()} ")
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


def facts_of(site: Deployment, *words: str | Path) -> Any:
    """Runs `hdfsd backup` with --json, and returns the facts of the only namespace and the rest."""
    facts = json.loads(site.must("backup", *map(str, words), "--json"))
    (namespace,) = facts.pop("namespaces")
    return namespace | facts


def next_millisecond() -> str:
    """Returns a time after all past edits and before all further ones."""

    def now() -> str:
        return datetime.now(UTC).isoformat(timespec="milliseconds")

    past = now()
    return str(wait_for("the clock", lambda: (time := now()) > past and time))


@pytest.mark.soak
def test_without_ha_a_deletion_is_undone_although_a_checkpoint_has_it(tmp_path: Path) -> None:
    with SingleSite(tmp_path, KEEPS_BLOCKS | {"dfs.replication": 1}) as site:
        site.create()
        site.start("datanode")
        wait_for("a DataNode", lambda: "Live datanodes (1)" in site.must("dfsadmin", "-report"))
        site.must("dfs", "-put", "-", "/file", stdin=CONTENT.encode())
        before = ("--before-time", next_millisecond())
        site.must("dfs", "-rm", "-r", "-skipTrash", "/file")
        site.must("dfs", "-put", "-", "/later", stdin=b"lost")
        site.processes.kill("datanode")
        site.must("dfsadmin", "-safemode", "enter")
        site.must("dfsadmin", "-saveNamespace")

        newest, older, role = tmp_path / "newest", tmp_path / "older", ("--role", "namenode")
        assert facts_of(site, "create", newest)["lastDeletions"] == []
        assert (
            "already contains" in site.run("backup", "restore", str(newest), *role, *before).stderr
        )
        absent = site.run("backup", "create", str(older), "--image-txid", "1")
        assert (absent.returncode, list(tmp_path.glob("older*"))) == (1, [])
        created = facts_of(site, "create", older, "--image-txid", "0")
        assert created == facts_of(site, "verify", older)
        (deletion,) = created["lastDeletions"]
        preview = facts_of(site, "restore", older, *role, *before)
        assert (preview["firstLost"][0], preview["written"]) == (deletion, False)
        assert preview["obstacles"]

        site.processes.kill("namenode")
        (tmp_path / "name").rename(tmp_path / "old")
        assert facts_of(site, "restore", older, *role, *before, "--yes")["written"]
        site.start("namenode")
        site.start("datanode")
        # The block of /later is newer than the restored namespace.
        wait_for("the block", lambda: site.run("dfs", "-cat", "/file").stdout == CONTENT)
        assert "ON" in site.must("dfsadmin", "-safemode", "get")
        site.must("dfsadmin", "-safemode", "forceExit")
        site.must("dfs", "-put", "-", "/later", stdin=b"new")
        assert site.must("dfs", "-cat", "/file", "/later") == f"{CONTENT}new"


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

    cluster.must("key", "roll", "sales")
    versions = re.search(r"version: (\d+)", cluster.must("key", "list", "-metadata"))
    assert versions is not None
    assert int(versions[1]) > 1 << 20, "the numbers of lost versions are skipped"

    # Without this file, a new key gets the name of an old version, as if there had been no restore.
    next((cluster.directory / "data/kms").rglob("*.restored")).unlink()
    cluster.must("key", "delete", "sales", "-f")
    cluster.must("key", "create", "sales")
    shutil.rmtree(tmp_path / "monday")
    with pytest.raises(AssertionError, match="has a different key named sales@0"):
        follow("regularly", cluster, "kms", tmp_path)
    passphrase = ("--passphrase-file", str(tmp_path / "hdfsd-passphrase"))
    verify = ("backup", "verify", str(tmp_path / "monday"), *passphrase)
    assert [run_hdfsd(*verify, *more).returncode for more in ((), ("--without-keys",))] == [3, 0]


@pytest.mark.soak
def test_a_journalnode_that_was_restored_to_another_transaction_is_named(
    start_own_cluster: StartCluster, tmp_path: Path
) -> None:
    cluster = start_own_cluster("--journalnodes", "3", "--datanodes", "1")
    cluster.must("dfs", "-mkdir", "/kept")
    cluster.must("dfs", "-rm", "-r", "-skipTrash", "/kept")
    (deletion,) = facts_of(cluster, "create", tmp_path / "backup")["lastDeletions"]
    for name in (*cluster.ids("namenode"), *cluster.ids("journalnode")):
        cluster[name].kill()
        shutil.rmtree(cluster.directory / "data" / name)
        stop = () if name == "jn3" else ("--before-txid", deletion.split()[1])
        words = ("restore", str(tmp_path / "backup"), "--role", cluster[name].role, *stop, "--yes")
        cluster.must("--config", str(cluster.conf_dir / name), "backup", *words)
    for name in cluster.ids("journalnode"):
        cluster[name].heal()
    refused = cluster.run("--config", str(cluster.conf_dir / "nn1"), "namenode")
    assert refused.returncode == 1
    assert f"but JournalNode {cluster.address('jn3')} (which ends at" in refused.stderr

    cluster["jn3"].kill()
    shutil.rmtree(cluster.directory / "data/jn3")
    cluster.down()
    cluster.up()
    cluster.must("dfs", "-mkdir", "/kept/after")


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


@pytest.mark.soak
def test_one_nameservice_of_a_federation_returns_to_a_time(
    start_own_cluster: StartCluster, tmp_path: Path
) -> None:
    cluster = start_own_cluster("--nameservices", "2", *SMALL, keys=KEEPS_BLOCKS)
    first, second = cluster.record.plan.options.nameservice_ids
    cluster.must("dfs", "-put", "-", f"hdfs://{second}/file", stdin=CONTENT.encode())
    before = ("--nameservice", second, "--before-time", next_millisecond())
    cluster.must("dfs", "-rm", "-r", "-skipTrash", f"hdfs://{second}/file")
    follow("once", cluster, "", tmp_path)
    follow("regularly", cluster, "", tmp_path)
    assert facts_of(cluster, "create", tmp_path / "one", *before[:2])["nameservice"] == second
    cluster.must("dfs", "-put", "-", f"hdfs://{first}/later", stdin=CONTENT.encode())

    cluster.down()
    for namenode in cluster.record.plan.of_role("namenode", second):
        (cluster.directory / "data" / namenode.id).rename(tmp_path / f"old-{namenode.id}")
        follow("on each namenode", cluster, namenode.id, tmp_path, *before)
    (cluster.directory / "data/jn1" / second).rename(tmp_path / "old-journal")
    follow("on each journalnode", cluster, "jn1", tmp_path, *before)
    cluster.up()
    paths = (f"hdfs://{first}/later", f"hdfs://{second}/file")
    assert cluster.must("dfs", "-cat", *paths) == 2 * CONTENT


@pytest.mark.soak
def test_a_shared_directory_is_backed_up_with_and_without_its_mount_and_restored(
    start_own_cluster: StartCluster, tmp_path: Path
) -> None:
    key, shared = "dfs.namenode.shared.edits.dir", tmp_path / "shared"
    cluster = start_own_cluster(*SMALL, keys={key: shared.as_uri()} | KEEPS_BLOCKS)
    cluster.must("dfs", "-put", "-", "/file", stdin=CONTENT.encode())
    cluster.must("dfs", "-rm", "-r", "-skipTrash", "/file")
    elsewhere = facts_of(cluster, "create", tmp_path / "b", f"-D{key}=file://{tmp_path}/unmounted")
    assert "the active NameNode's copy" in elsewhere["warnings"][0]
    cluster.kill_active()
    follow("once", cluster, "", tmp_path)
    follow("regularly", cluster, "", tmp_path)
    (deletion,) = elsewhere["lastDeletions"]

    cluster.down()
    shared.rename(tmp_path / "old-shared")
    for name in cluster.ids("namenode"):
        (cluster.directory / "data" / name).rename(tmp_path / f"old-{name}")
        follow("on each namenode", cluster, name, tmp_path, "--before-txid", deletion.split()[1])
    site = ("--config", str(cluster.conf_dir / "nn1"))
    output_of(run_hdfsd(*site, "namenode", "-initializeSharedEdits"))
    cluster.up()
    cluster.must("dfs", "-mkdir", "/after")
    cluster.kill_active()
    assert cluster.must("dfs", "-cat", "/file") == CONTENT
    cluster.must("dfs", "-ls", "/after")


@pytest.mark.soak
@pytest.mark.usefixtures("kerberos")
def test_with_kerberos_a_keytab_or_the_ticket_of_the_superuser_is_enough(
    start_own_cluster: StartCluster, tmp_path: Path
) -> None:
    cluster = start_own_cluster("--secure", *SMALL)
    cluster.must("dfs", "-mkdir", "/kept")
    cluster.must("dfsadmin", "-safemode", "enter")
    follow("once", cluster, "", tmp_path)
    secret = ("--passphrase-file", str(tmp_path / "hdfsd-passphrase"))
    no_keytabs = [
        f"-Ddfs.{role}.keytab.file={tmp_path}/none" for role in ("namenode", "journalnode")
    ]

    no_ticket = cluster.env() | {"KRB5CCNAME": f"FILE:{tmp_path}/none"}
    output_of(run_hdfsd("backup", "create", str(tmp_path / "keytab"), *secret, env=no_ticket))
    for env, cause in ((no_ticket, b"run kinit"), (cluster.env("alice"), b"Superuser privilege")):
        done = run_hdfsd("backup", "create", str(tmp_path / "no"), *secret, *no_keytabs, env=env)
        assert (done.returncode, list(tmp_path.glob("no*"))) == (1, []), done.stderr
        assert cause in done.stderr
    facts = facts_of(cluster, "create", tmp_path / "monday", *secret, *no_keytabs)
    assert "the active NameNode's copy" in facts["warnings"][0]

    restore(cluster, tmp_path)
    cluster.must("dfs", "-mkdir", "/kept/after")
