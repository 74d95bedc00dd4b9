"""`hdfsd prepare` on three hosts, which are directories and ports of this machine."""

from __future__ import annotations

import os
import pwd
import shutil
import tempfile
from pathlib import Path

import pytest

from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.deployments import write_keys
from tests.support.real.ports import HOST, free_ports
from tests.support.real.processes import Process, Processes
from tests.support.real.zookeeper import ZooKeeper

pytestmark = pytest.mark.system
HOSTS = ("1", "2", "3")


class Site:
    """Every host has a JournalNode, and the first two have a NameNode."""

    def __init__(self, root: Path, processes: Processes) -> None:
        self.root, self.processes = root, processes
        addresses = [f"{HOST}:{port}" for port in free_ports(10)]
        journals = {host: addresses.pop() for host in HOSTS}
        self.keys = {
            "fs.defaultFS": "hdfs://ns",
            "dfs.nameservices": "ns",
            "dfs.ha.namenodes.ns": "nn1,nn2",
            "dfs.namenode.shared.edits.dir": f"qjournal://{';'.join(journals.values())}/ns",
            "dfs.ha.automatic-failover.enabled": "true",
            "hdfsd.ha.lock.dir": str(root / "lock"),
        }
        for node in ("nn1", "nn2"):
            self.keys[f"dfs.namenode.rpc-address.ns.{node}"] = addresses.pop()
            self.keys[f"dfs.namenode.http-address.ns.{node}"] = addresses.pop()
        for host in HOSTS:
            own = {
                "dfs.ha.namenode.id": f"nn{host}",
                "dfs.journalnode.rpc-address": journals[host],
                "dfs.journalnode.http-address": addresses.pop(),
                "dfs.journalnode.edits.dir": root / host / "journal",
                "dfs.namenode.name.dir": root / host / "name",
            }
            write_keys(root / host, self.keys | own)

    def start(self, host: str, *words: str) -> Process:
        name = f"{words[0]}{host}"
        return self.processes.hdfsd(name, "--config", self.root / host, *words)

    def run(self, host: str, *words: str) -> tuple[int, str]:
        done = run_hdfsd("--config", str(self.root / host), *words)
        return done.returncode, (done.stdout + done.stderr).decode()

    def identity(self, host: str, directory: str) -> set[str]:
        lines = (self.root / host / directory / "current/VERSION").read_text().splitlines()
        return {line for line in lines if line.startswith(("clusterID", "namespaceID"))}


def test_hosts_prepare_at_once_and_new_disks_are_copied(
    tmp_path: Path, processes: Processes
) -> None:
    site = Site(tmp_path, processes)
    assert site.run("3", "prepare", "journalnode")[0] == 0
    first, second = (site.start(host, "prepare") for host in "12")
    first.wait_for_output("namenode: waiting for the whole shared journal")
    second.wait_for_output("namenode: waiting for NameNode nn1")
    journals = [site.start(host, "journalnode") for host in HOSTS]
    assert first.wait() == 0
    assert "namenode: formatted" in first.output()
    namenode = site.start("1", "namenode")
    assert second.wait() == 0
    assert "namenode: copied" in second.output()
    identity = site.identity("1", "name")
    assert site.identity("2", "name") == identity
    code, said = site.run("1", "prepare")
    assert (code, said.count("nothing to do")) == (0, 3)

    namenode.stop()
    shutil.rmtree(tmp_path / "1/name")
    code, said = site.run("1", "prepare", "namenode", "--timeout", "0")
    assert code == 1
    assert "a namespace exists in the shared journal" in said
    site.start("2", "namenode")
    assert site.run("1", "prepare", "namenode")[0] == 0
    assert site.identity("1", "name") == identity

    journals[2].stop()
    shutil.rmtree(tmp_path / "3/journal")
    code, said = site.run("3", "prepare", "journalnode")
    assert (code, "journalnode: copied" in said) == (0, True), said
    assert site.identity("3", "journal/ns") == identity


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
    tmp_path: Path, processes: Processes, zookeeper: ZooKeeper
) -> None:
    from kazoo.client import KazooClient

    from hdfsd.io.zookeeper.format import format_znode

    site, quorum = Site(tmp_path, processes), f"{HOST}:{zookeeper.port}"
    prepare = ("prepare", "-D", f"ha.zookeeper.quorum={quorum}")
    assert site.run("2", *prepare, "zkfc") == (0, "zkfc: formatted: /hadoop-ha/ns was missing\n")
    client = KazooClient(quorum)
    client.start()
    try:
        client.create("/hadoop-ha/ns/ActiveBreadCrumb", b"nn2")
        format_znode(client, "/hadoop-ha/ns", [], keep=True)  # The host that lost the race.
        assert client.exists("/hadoop-ha/ns/ActiveBreadCrumb")
    finally:
        client.stop()
        client.close()
    code, said = site.run("1", *prepare, "namenode", "--timeout", "0")
    assert (code, "a namespace exists in the lock service" in said) == (1, True), said
