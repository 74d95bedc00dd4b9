"""`hdfsd prepare` on three hosts, which are directories and ports of this machine."""

from __future__ import annotations

import os
import pwd
import shutil
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.interop.clusters import MixedCluster
from tests.interop.hadoop import HDFSD, NAMESERVICE, without_jars
from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.deployments import write_keys
from tests.support.real.ports import HOST, free_ports
from tests.support.real.processes import Process
from tests.support.real.zookeeper import ZooKeeper

pytestmark = pytest.mark.system
HOSTS = ("1", "2", "3")


@pytest.fixture
def site(tmp_path: Path) -> Iterator[MixedCluster]:
    """Every host has a JournalNode, and the first two have a NameNode."""
    journals = {f"jn{host}": HDFSD for host in HOSTS}
    keys = {"dfs.ha.automatic-failover.enabled": "true", "hdfsd.ha.lock.dir": f"{tmp_path}/lock"}
    with MixedCluster(without_jars(tmp_path), journals, keys, tuning={}) as made:
        for host in HOSTS:
            own = made.settings_of(f"jn{host}") | made.settings_of(f"nn{host}")
            own["fs.defaultFS"] = made.core_site["fs.defaultFS"]
            write_keys(tmp_path / host, made.hdfs_site | own)
        yield made


def start(site: MixedCluster, host: str, command: str) -> Process:
    return site.processes.hdfsd(f"{command}{host}", "--config", site.root / host, command)


def run(site: MixedCluster, host: str, *words: str) -> tuple[int, str]:
    done = run_hdfsd("--config", str(site.root / host), *words)
    return done.returncode, (done.stdout + done.stderr).decode()


def identity_in(directory: Path) -> set[str]:
    lines = (directory / "current/VERSION").read_text().splitlines()
    return {line for line in lines if line.startswith(("clusterID", "namespaceID"))}


def test_hosts_prepare_at_once_and_new_disks_are_copied(site: MixedCluster) -> None:
    assert run(site, "3", "prepare", "journalnode")[0] == 0
    first, second = (start(site, host, "prepare") for host in "12")
    first.wait_for_output("namenode: waiting for the whole shared journal")
    second.wait_for_output("namenode: waiting for NameNode nn1")
    journals = [start(site, host, "journalnode") for host in HOSTS]
    assert first.wait() == 0
    assert "namenode: formatted" in first.output()
    namenode = start(site, "1", "namenode")
    assert second.wait() == 0
    assert "namenode: copied" in second.output()
    identity = identity_in(site.directory("nn1"))
    assert identity_in(site.directory("nn2")) == identity
    code, said = run(site, "1", "prepare")
    assert (code, said.count("nothing to do")) == (0, 3)

    namenode.stop()
    shutil.rmtree(site.directory("nn1"))
    code, said = run(site, "1", "prepare", "namenode", "--timeout", "0")
    assert code == 1
    assert "a namespace exists in the shared journal" in said
    start(site, "2", "namenode")
    assert run(site, "1", "prepare", "namenode")[0] == 0
    assert identity_in(site.directory("nn1")) == identity

    journals[2].stop()
    shutil.rmtree(site.directory("jn3"))
    code, said = run(site, "3", "prepare", "journalnode")
    assert (code, "journalnode: copied" in said) == (0, True), said
    assert identity_in(site.directory("jn3") / NAMESERVICE) == identity


def test_a_namenode_without_ha_is_not_formatted_beside_blocks(tmp_path: Path) -> None:
    keys = {
        "fs.defaultFS": f"hdfs://{HOST}:{free_ports(1)[0]}",
        "dfs.namenode.name.dir": tmp_path / "name",
        "dfs.datanode.data.dir": tmp_path / "data",
    }
    prepare = ("--config", str(write_keys(tmp_path, keys)), "prepare")
    assert "namenode: formatted" in output_of(run_hdfsd(*prepare))
    (tmp_path / "name/current/VERSION").unlink()
    assert b"no complete namespace" in run_hdfsd(*prepare).stderr
    shutil.rmtree(tmp_path / "name")
    (tmp_path / "data/current/BP-1").mkdir(parents=True)
    refused = run_hdfsd(*prepare)
    assert refused.returncode == 1
    assert f"a namespace exists in {tmp_path}/data" in refused.stderr.decode()
    assert not (tmp_path / "name").exists()


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can change its user")
def test_root_prepares_the_directories_that_the_service_user_will_use() -> None:
    with tempfile.TemporaryDirectory() as name:  # Other users can't enter pytest's directories.
        root = Path(name)
        root.chmod(0o755)
        keys = {
            "fs.defaultFS": f"hdfs://{HOST}:{free_ports(1)[0]}",
            "hadoop.tmp.dir": f"{root}/${{user.name}}",
            "hdfsd.service.user": "nobody",
        }
        output_of(run_hdfsd("--config", str(write_keys(root, keys)), "prepare", "datanode"))
        assert (root / "nobody/dfs/data").stat().st_uid == pwd.getpwnam("nobody").pw_uid
        refused = run_hdfsd(
            "--config", name, "prepare", "datanode", f"-Ddfs.datanode.data.dir={name}"
        )
        assert (refused.returncode, b"chown -RH nobody:" in refused.stderr) == (1, True)
        assert root.stat().st_uid == 0


@pytest.mark.parametrize(
    "words", [("secondary",), ("--timeout", "soon"), ("--timeout=-1",), ("--force",)]
)
def test_bad_arguments_are_refused(words: tuple[str, ...]) -> None:
    done = run_hdfsd("prepare", *words)
    assert (done.returncode, b"hdfsd prepare: error" in done.stderr) == (2, True)


@pytest.mark.zookeeper
def test_a_running_election_is_neither_cleared_nor_overlooked(
    site: MixedCluster, zookeeper: ZooKeeper
) -> None:
    from kazoo.client import KazooClient

    from hdfsd.io.zookeeper.format import format_znode

    quorum, znode = zookeeper.quorum, f"/hadoop-ha/{NAMESERVICE}"
    prepare = ("prepare", "-D", f"ha.zookeeper.quorum={quorum}")
    assert run(site, "2", *prepare, "zkfc") == (0, f"zkfc: formatted: {znode} was missing\n")
    client = KazooClient(quorum)
    client.start()
    try:
        client.create(f"{znode}/ActiveBreadCrumb", b"nn2")
        format_znode(client, znode, [], keep=True)  # The host that lost the race.
        assert client.exists(f"{znode}/ActiveBreadCrumb")
    finally:
        client.stop()
        client.close()
    code, said = run(site, "1", *prepare, "namenode", "--timeout", "0")
    assert (code, "a namespace exists in the lock service" in said) == (1, True), said
