"""`hdfsd doctor` looks at a cluster of Hadoop's daemons."""

from __future__ import annotations

import json

import pytest

from tests.interop.clusters import MixedCluster
from tests.interop.hadoop import HADOOP, Hadoop, all_of, controllers_of
from tests.support.real.commands import IGNORE_SPACE, run_hdfsd
from tests.support.waiting import wait_for

pytestmark = [pytest.mark.interop, pytest.mark.soak, pytest.mark.slow, pytest.mark.timeout(1200)]


@pytest.fixture
def peer(hadoop: Hadoop) -> MixedCluster:
    kinds = all_of(HADOOP, journalnodes=3) | controllers_of(HADOOP)
    cluster = MixedCluster(hadoop, kinds, tuning={})
    cluster.launch_all()
    cluster.wait_until_serving(*cluster.kind_of)
    return cluster


def test_the_doctor_knows_hadoops_daemons(peer: MixedCluster) -> None:
    def diagnosis() -> dict[str, str]:
        """The subject of each rule's last finding."""
        # The cluster has one DataNode, and so one replica.
        options = ("--json", "--timeout", "20", "--ignore", "dangerous-value", *IGNORE_SPACE)
        done = run_hdfsd("--config", str(peer.conf), "doctor", *options)
        return {found["rule"]: found["subject"] for found in json.loads(done.stdout)["findings"]}

    wait_for("no findings", lambda: not diagnosis(), details=diagnosis)
    peer.kill("jn2", "zkfc-nn2", "nn2", "dn0")
    expected = {
        "journalnode-unreachable": f"JournalNode {peer.at('jn2')}",
        "controller-unreachable": "failover controller of nn2",
        "namenode-unreachable": f"nn2 ({peer.at('nn2')})",
        "no-successor": "mycluster",
        "datanode-dead": f"DataNode {peer.at('dn0', 'data')}",
    }
    wait_for("every fault", lambda: expected.items() <= diagnosis().items(), details=diagnosis)
