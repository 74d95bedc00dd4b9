"""The election of a secure site without ha.zookeeper.acl, while its controllers are replaced."""

from __future__ import annotations

from contextlib import closing

import pytest
from kazoo.client import KazooClient

from hdfsd.io.zookeeper.closing import acl_at
from hdfsd.protocol.security.znode_access import OPEN
from hdfsd.testing.minicluster.realm import Realm
from tests.interop.clusters import MixedCluster, other_than
from tests.interop.hadoop import HADOOP, HDFSD, NAMESERVICE, NewHadoop
from tests.interop.security.secure_cluster import SecureCluster, java_options, superuser_variables
from tests.support.real.zookeeper import SASL_LINES

pytestmark = [pytest.mark.interop, pytest.mark.zookeeper, pytest.mark.soak]

KINDS = dict.fromkeys(("jn1", "nn1", "nn2", "zkfc-nn1"), HDFSD) | {"zkfc-nn2": HADOOP}
ELECTION = f"/hadoop-ha/{NAMESERVICE}"


class WithoutJaas(SecureCluster):
    """Hadoop's controller has no login. ZooKeeper admits it, and keeps the hosts of principals."""

    def _choose_logins(self) -> None:
        for name in self.named("zkfc"):
            self.environments[name] |= java_options(self.realm)

    def start_zookeeper(self, *lines: str) -> None:
        MixedCluster.start_zookeeper(self, SASL_LINES[0], *lines)


def fail_over_and_back(cluster: SecureCluster) -> None:
    for _ in range(2):
        old = cluster.active()
        words = ("haadmin", "-failover", old, other_than(old))
        cluster.processes.wait_for(
            "a failover",
            lambda words=words: cluster.shell_of(HDFSD).run(*words).code == 0,  # type: ignore[misc]
        )


def test_the_election_is_closed_only_while_all_controllers_can_log_in(
    new_hadoop: NewHadoop, realm: Realm, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name, value in superuser_variables(realm).items():
        monkeypatch.setenv(name, value)
    with WithoutJaas(new_hadoop(), KINDS, realm, {"hdfsd.ha.heartbeat.timeout": "0"}) as cluster:
        del cluster.core_site["ha.zookeeper.acl"]
        cluster.start_zookeeper()
        cluster.prepare("zkfc-nn2", "-formatZK", "-force", kind=HADOOP)
        monkeypatch.setattr(cluster, "start_zookeeper", lambda: None)
        cluster.create()
        with closing(KazooClient(cluster.at("zk"))) as stranger:
            stranger.start(60)
            try:
                fail_over_and_back(cluster)
                assert acl_at(stranger, ELECTION) == OPEN

                cluster.stop("zkfc-nn2")
                cluster.start("zkfc-nn2", kind=HDFSD)
                cluster.processes.wait_for("an ACL", lambda: acl_at(stranger, ELECTION) != OPEN)
                fail_over_and_back(cluster)
                names = {one.identity for one in acl_at(stranger, f"{ELECTION}/ActiveBreadCrumb")}
                assert names == {"anyone", "nn/localhost@HDFSD.TEST"}

                cluster.core_site["ha.zookeeper.acl"] = "world:anyone:rwcda"
                cluster.stop("zkfc-nn2", "zkfc-nn1")
                cluster.start("zkfc-nn1")
                cluster.processes.wait_for("no ACL", lambda: acl_at(stranger, ELECTION) == OPEN)
                cluster.start("zkfc-nn2", kind=HADOOP)
                fail_over_and_back(cluster)
            finally:
                stranger.stop()
