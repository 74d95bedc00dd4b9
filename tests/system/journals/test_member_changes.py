"""The set of JournalNodes shrinks and grows again in a running cluster with controllers."""

from __future__ import annotations

import json

import pytest

from tests.support.real.mini_cluster import MiniCluster, StartCluster
from tests.system.witnesses import Watch, assert_all_there, writing

pytestmark = pytest.mark.system

FIVE = ("--journalnodes", "5")


def change(cluster: MiniCluster, command: str, *names: str) -> int:
    """Runs a command, and returns the number of members afterwards."""
    addresses = (str(cluster.address(name)) for name in names)
    return len(json.loads(cluster.must("journal", command, "--json", *addresses))["members"])


def test_clients_write_through_changes_and_a_failover(start_own_cluster: StartCluster) -> None:
    cluster = start_own_cluster(*FIVE)
    with Watch(cluster) as watch, writing(cluster, seed=7) as work:
        active = watch.wait_for_active()
        assert change(cluster, "remove", "jn1", "jn2") == 3
        with cluster.without("jn1", "jn2", "jn3"):  # These were a majority before.
            work.wait_for_more()
        assert change(cluster, "replace", "jn3", "jn1") == 3
        assert change(cluster, "add", "jn2", "jn3") == 5
        work.wait_for_more()
        assert watch.wait_for_active() == active
        assert [writer.failures for writer in work.writers if writer.failures] == []
    cluster.make_active("nn2" if active == "nn1" else "nn1")
    assert_all_there(cluster, work.writers)


@pytest.mark.soak
def test_only_the_superuser_changes_a_secure_journal(
    kerberos: None, start_own_cluster: StartCluster
) -> None:
    cluster = start_own_cluster("--secure", *FIVE, "--datanodes", "1")
    cluster.wait_for_active()
    refused = cluster.acting_as("alice").run("journal", "remove", str(cluster.address("jn1")))
    assert (refused.returncode, len(refused.stderr.splitlines())) == (1, 1)
    assert change(cluster, "remove", "jn1", "jn2") == 3
    assert change(cluster, "add", "jn1", "jn2") == 5
    cluster.must("dfs", "-mkdir", "/after")
