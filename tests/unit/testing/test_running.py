"""The names of the clusters of one process."""

from __future__ import annotations

from hdfsd.testing import Cluster
from hdfsd.testing.running import Names


def test_a_shared_cluster_takes_its_name_only_from_the_tests_that_use_it() -> None:
    names, shared, own = Names(), Cluster(), Cluster()
    assert names.choose(shared, "a") == "a"
    fixtures: dict[str, object] = {}
    names.begin_test(fixtures)
    assert names.choose(own, "a") == "a"
    names.release(own)
    fixtures["hdfs_cluster"] = shared
    assert names.choose(own, "a") == "a-2"
    assert names.choose(Cluster(), "a") == "a-3"
    fixtures["own"] = own
    assert names.repeated() == set()
    names.hold(own, "a")
    assert names.repeated() == {"a"}
