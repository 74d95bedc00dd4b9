"""`hdfsd journal add`, `remove` and `replace` on real processes, and Hadoop's daemons around it."""

from __future__ import annotations

import pytest

from tests.interop.hadoop import HADOOP, HDFSD, NAMESERVICE, Hadoop
from tests.support.real.journal_members import FIRST, SPARE, ChangingCluster

pytestmark = [pytest.mark.soak, pytest.mark.interop, pytest.mark.timeout(600)]


def test_outdated_namenodes_follow_a_set_that_is_replaced(hadoop: Hadoop) -> None:
    cluster = ChangingCluster(hadoop)
    cluster.create()
    cluster.hdfsd("dfs", "-mkdir", "/before")
    cluster.kill("nn2")
    assert "is a member already" in cluster.hdfsd("journal", "add", "jn1", code=1)
    obstacle = cluster.directory("jn4") / NAMESERVICE
    obstacle.touch()  # The JournalNode can't create its directory.
    assert "is unfinished" in cluster.hdfsd("journal", "add", "jn3", "jn4", code=1)
    assert "is unfinished" in cluster.hdfsd("doctor", code=None)
    cluster.hdfsd("journal", "undo")
    assert "is unfinished" in cluster.hdfsd("journal", "add", "jn3", "jn4", code=1)
    obstacle.unlink()
    cluster.hdfsd("journal", "resume")
    cluster.hdfsd("journal", "remove", "jn0", "jn1")
    cluster.kill("jn0", "jn2")
    assert "on all machines" in cluster.hdfsd("journal", "replace", "jn2", "jn5")
    cluster.hdfsd("dfs", "-mkdir", "/after")
    assert set(cluster.members()["members"]) == set(map(cluster.at, SPARE))
    assert "is outdated" in cluster.hdfsd("doctor", code=None)

    # Of the three JournalNodes in the site file, only one runs, and that one is retired.
    cluster.start("nn2")
    cluster.kill("nn1")
    cluster.activate("nn2")
    cluster.hdfsd("dfs", "-mkdir", "/before/x", "/after/x")


def test_hadoop_prevents_a_change_and_uses_its_result(hadoop: Hadoop) -> None:
    cluster = ChangingCluster(hadoop)
    cluster.kind_of |= {"nn2": HADOOP, "jn2": HADOOP}
    cluster.create()
    cluster.hdfsd("dfs", "-mkdir", "/before")
    pairs = [name for pair in zip(FIRST, SPARE) for name in pair]
    assert "NameNode of Hadoop" in cluster.hdfsd("journal", "replace", *pairs, code=1)
    cluster.kill("nn2")
    assert "JournalNode of Hadoop" in cluster.hdfsd("journal", "add", *SPARE[:2], code=1)
    cluster.kill("jn2")
    cluster.start("jn2", kind=HDFSD)
    cluster.hdfsd("journal", "replace", *pairs)
    cluster.hdfsd("dfs", "-mkdir", "/after")

    # The retired JournalNodes refuse Hadoop's NameNode, which still has the old site file.
    cluster.start("nn2")
    cluster.kill("nn1")
    cluster.hdfsd("haadmin", "-transitionToActive", "--forceactive", "nn2", code=255)
    assert "outdated set of JournalNodes" in cluster.log("nn2")

    cluster.kill("nn2", *FIRST, *SPARE)
    cluster.configure(*SPARE)
    cluster.kind_of["jn5"] = HADOOP
    cluster.start(*SPARE, "nn2")
    cluster.kill("jn3")  # The quorum now needs a JournalNode of each kind.
    cluster.activate("nn2")
    cluster.hdfsd("dfs", "-mkdir", "/before/x", "/after/x")
    assert (cluster.directory("jn5") / NAMESERVICE / "current/hdfsd-members").exists()

    cluster.start("nn1")
    cluster.kill("nn2")
    cluster.activate("nn1")
    cluster.hdfsd("dfs", "-mkdir", "/after/x/y")
