"""Work that outlasts the time-outs of `hdfsd init` succeeds for Hadoop's client."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from hdfsd.base.config.client_timeouts import RECOMMENDED
from hdfsd.testing.minicluster.realm import Realm
from tests.interop.clusters import MixedCluster
from tests.interop.hadoop import HADOOP, HDFSD, NewHadoop
from tests.interop.outages import slow_namenode
from tests.interop.security.secure_cluster import SecureCluster, superuser_variables
from tests.support.real.commands import output_of

pytestmark = [pytest.mark.soak, pytest.mark.interop, pytest.mark.timeout(600)]

KINDS = dict.fromkeys(("jn0", "nn1", "nn2"), HDFSD)
FAIR = "org.apache.hadoop.ipc.FairCallQueue"
CROWD = 80
"""These clients give the slow NameNode work for twice their time-out."""


def restart_slowly(cluster: MixedCluster) -> None:
    """Replaces the active NameNode by a slow one, for which a client must wait from the start."""
    cluster.shell.must("dfs", "-mkdir", "-p", "/tree/below", "/doomed")
    cluster.shell.must("dfs", "-touchz", "/file")
    cluster.kill("nn1")
    command = [sys.executable, slow_namenode.__file__, "--config", cluster.conf_of("nn1")]
    environment = cluster.environments["nn1"]
    cluster.processes.start("nn1", [*command, "namenode"], env=environment, cwd=cluster.root)
    with ThreadPoolExecutor() as threads:
        early = threads.submit(cluster.shell.must, "dfs", "-mkdir", "/early")
        cluster.wait_until_serving("nn1")
        cluster.shell_of(HDFSD).must("haadmin", "-transitionToActive", "nn1")
        early.result()


@pytest.fixture(scope="module")
def cluster(new_hadoop: NewHadoop) -> Iterator[MixedCluster]:
    with MixedCluster(new_hadoop(), KINDS, RECOMMENDED) as made:
        made.create()
        restart_slowly(made)
        yield made


def times_begun(cluster: MixedCluster, work: str) -> int:
    return cluster.log("nn1").count(f"{slow_namenode.BEGUN} {work}\n")


def test_a_client_waits_for_a_namenode_that_starts_slowly(cluster: MixedCluster) -> None:
    cluster.shell.must("dfs", "-test", "-d", "/early")


def test_a_long_summary_is_made_once(cluster: MixedCluster) -> None:
    assert cluster.shell.must("dfs", "-count", "/tree").split() == ["2", "0", "0", "/tree"]
    assert times_begun(cluster, "summary of /tree") == 1


def test_a_long_deletion_is_made_once(cluster: MixedCluster) -> None:
    assert "Deleted /doomed" in cluster.shell.must("dfs", "-rm", "-r", "-skipTrash", "/doomed")
    assert times_begun(cluster, "deletion") == 1


def assert_saves(cluster: MixedCluster) -> None:
    before = cluster.newest_image("nn1")
    assert cluster.shell.must("dfsadmin", "-saveNamespace").count("successful") == 2
    assert cluster.newest_image("nn1") != before


def test_a_long_save_succeeds_although_dfsadmin_does_not_retry(cluster: MixedCluster) -> None:
    assert_saves(cluster)


def test_a_save_that_fails_late_fails_in_both_clients(cluster: MixedCluster) -> None:
    (full := Path(cluster.root, slow_namenode.FULL_DISK)).touch()
    words = "dfsadmin", "-saveNamespace"
    with ThreadPoolExecutor() as threads:
        ours = threads.submit(cluster.shell_of(HDFSD).run, *words)
        theirs = cluster.shell.run(*words)
    full.unlink()
    assert slow_namenode.NO_SPACE in ours.result().err
    assert theirs.code != 0
    assert f"can't show why: {slow_namenode.NO_SPACE}" in cluster.log("nn1")


@pytest.mark.parametrize("queue", [None, FAIR])
def test_every_call_succeeds_under_overload(cluster: MixedCluster, queue: str | None) -> None:
    if queue is not None:
        cluster.own_settings["nn1"][f"ipc.{cluster.ports['nn1']['rpc']}.callqueue.impl"] = queue
        cluster.conf_of("nn1")
        cluster.shell.must("dfsadmin", "-refreshCallQueue")
    output_of(cluster.hadoop.run(cluster.conf, "Crowd", str(CROWD), "1", "blockSize", "/file"))


def test_hadoops_datanode_waits_for_its_long_report(new_hadoop: NewHadoop) -> None:
    with MixedCluster(new_hadoop(), KINDS | {"dn0": HADOOP}, RECOMMENDED) as cluster:
        cluster.create()
        restart_slowly(cluster)
        cluster.wait_until_writable("nn1")
        logged = len(cluster.log("dn0"))
        before = times_begun(cluster, "report")

        def has_begun_two_reports() -> bool:
            cluster.shell.must("dfsadmin", "-triggerBlockReport", cluster.at("dn0"))
            return times_begun(cluster, "report") >= before + 2

        # The DataNode sends a report only after it has the outcome of the previous one.
        cluster.processes.wait_for("two reports", has_begun_two_reports)
        assert "SocketTimeoutException" not in cluster.log("dn0")[logged:]


@pytest.mark.parametrize("protection", ["integrity", "privacy"])
def test_long_work_succeeds_on_a_protected_connection(
    new_hadoop: NewHadoop, realm: Realm, monkeypatch: pytest.MonkeyPatch, protection: str
) -> None:
    for name, value in superuser_variables(realm).items():
        monkeypatch.setenv(name, value)
    with SecureCluster(new_hadoop(), KINDS, realm, RECOMMENDED) as cluster:
        cluster.core_site["hadoop.rpc.protection"] = protection
        cluster.conf_of("client")
        cluster.create()
        restart_slowly(cluster)
        assert_saves(cluster)
        cluster.shell.must("dfs", "-count", "/tree")
        assert times_begun(cluster, "summary of /tree") == 1
