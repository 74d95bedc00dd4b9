"""Storage policies with other projects' clients: the storage types of replicas, the quotas by type
and the policies in snapshots equal those that Hadoop 3.4.1 gives for the same calls."""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from tests.interop.clusters import SingleCluster
from tests.interop.hadoop import DATA, HADOOP, HDFSD, Hadoop, NewHadoop
from tests.interop.hdfs_clients.other_clients import OtherClient, directory_of, environment_for
from tests.support.real.commands import output_of
from tests.support.waiting import wait_for

pytestmark = [pytest.mark.interop, pytest.mark.timeout(600)]

EXPECTED = DATA / "policy-answers.txt"
TYPES = ("DISK", "SSD", "ARCHIVE", "NVDIMM")
SETTINGS = {
    "dfs.storage.policy.satisfier.mode": "external",
    "dfs.storage.policy.satisfier.recheck.timeout.millis": "1000",
    "dfs.storage.policy.satisfier.self.retry.timeout.millis": "3000",
    "dfs.namenode.redundancy.considerLoad": "false",
    "dfs.namenode.redundancy.interval.seconds": "1",
    "dfs.replication": "3",
}
QUICK = ("-Ddfs.heartbeat.interval=100ms", "-Ddfs.namenode.redundancy.interval.seconds=100ms")
"""Options that shorten our satisfier's wait for the DataNodes' reports."""
SATISFIER = "org.apache.hadoop.hdfs.server.sps.ExternalStoragePolicySatisfier"


@contextmanager
def typed_cluster(hadoop: Hadoop, kind: str) -> Iterator[SingleCluster]:
    kinds = dict.fromkeys(("nn", "dn0", "dn1", "dn2"), kind)
    with SingleCluster(hadoop, kinds, SETTINGS) as cluster:
        for name in cluster.named("dn"):
            cluster.give_volumes(name, TYPES)
        cluster.create()
        yield cluster


@pytest.fixture(scope="module")
def ours(new_hadoop: NewHadoop) -> Iterator[SingleCluster]:
    with typed_cluster(new_hadoop(), HDFSD) as cluster:
        yield cluster


def answers_of(cluster: SingleCluster) -> list[str]:
    printed = output_of(cluster.hadoop.run(cluster.conf, "PolicyAnswers"))
    return [line for line in printed.splitlines() if " => " in line]


def test_javas_client_gets_hadoops_answers(ours: SingleCluster) -> None:
    assert answers_of(ours) == EXPECTED.read_text().splitlines()


def three_types(cluster: SingleCluster, path: str) -> list[str]:
    """Waits until the only block below the path has three replicas; returns their sorted types."""

    def types() -> list[str]:
        report = cluster.shell_of(HDFSD).must("fsck", path, "-files", "-blocks", "-locations")
        found = re.findall(r"DatanodeInfoWithStorage\[[^]]*,(\w+)\]", report)
        return found if len(found) == 3 else []

    return sorted(wait_for("three replicas", types))


def set_policy(cluster: SingleCluster, path: str, policy: str) -> None:
    words = ("-setStoragePolicy", "-path", path, "-policy", policy)
    cluster.shell_of(HDFSD).must("storagepolicies", *words)


def test_hdfs_native_writes_under_each_policy(ours: SingleCluster) -> None:
    top = directory_of("hdfs_native")
    ours.shell_of(HDFSD).must("dfs", "-mkdir", "-p", top)
    client = OtherClient("hdfs_native", ours.hadoop, environment_for(ours.conf, ours.hadoop.lib))
    assert client.ask("connect") == "ok"
    for policy, types in re.findall(r"^([A-Z_]+) => \[(.*)\]", EXPECTED.read_text(), re.MULTILINE):
        set_policy(ours, top, policy)
        assert client.ask(f"write {policy} text") == "ok"
        assert client.ask(f"read {policy}") == "ok text"
        assert three_types(ours, f"{top}/{policy}") == sorted(types.split(", "))
    assert client.ask("count") == "ok 7"


def satisfy_with(cluster: SingleCluster, kind: str) -> None:
    """Checks that a satisfier of this kind moves the blocks of a directory and ends the request."""
    shell, top = cluster.shell_of(HDFSD), f"/satisfied-by-{kind}"
    summary = ("fsck", top, "-files", "-blocks", "-storagepolicies")
    (cluster.local / "f").write_text("text")
    shell.must("dfs", "-mkdir", "-p", f"{top}/d")
    shell.must("dfs", "-put", "f", f"{top}/d/f")
    assert three_types(cluster, top) == ["DISK"] * 3
    set_policy(cluster, top, "WARM")
    assert "Blocks NOT satisfying" in shell.must(*summary)
    shell.must("storagepolicies", "-satisfyStoragePolicy", "-path", top)
    assert "user.hdfs.sps" in shell.must("dfs", "-getfattr", "-d", top)
    if kind == HADOOP:
        satisfier = cluster.hadoop.start("sps", cluster.conf, SATISFIER)
    else:
        words = ["--config", cluster.conf, "sps", *QUICK]
        satisfier = cluster.processes.start("sps", words, fork=True)
    satisfier.wait_for("the end", lambda: "sps" not in shell.must("dfs", "-getfattr", "-d", top))
    wait_for("the moves", lambda: three_types(cluster, top) == ["ARCHIVE", "ARCHIVE", "DISK"])
    report = shell.must(*summary)
    assert "DISK:1,ARCHIVE:2(WARM)" in report
    assert "All blocks satisfy specified storage policy." in report
    assert shell.must("storagepolicies", "-isSatisfierRunning") == "yes\n"
    satisfier.stop()
    shell.must("dfs", "-rm", "-f", "/system/mover.id")


@pytest.mark.parametrize("kind", [HDFSD, pytest.param(HADOOP, marks=pytest.mark.soak)])
def test_satisfiers_on_our_cluster(ours: SingleCluster, kind: str) -> None:
    satisfy_with(ours, kind)


@pytest.mark.soak
def test_the_recorded_answers_are_hadoops_and_our_satisfier_works_there(hadoop: Hadoop) -> None:
    with typed_cluster(hadoop, HADOOP) as cluster:
        answers = answers_of(cluster)
        assert answers == EXPECTED.read_text().splitlines()
        satisfy_with(cluster, HDFSD)
