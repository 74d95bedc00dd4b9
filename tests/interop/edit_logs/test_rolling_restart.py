"""Hadoop's JournalNodes restart under our active NameNode: one at a time, then two at once."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.interop.clusters import ONE_OF_OURS, MixedCluster
from tests.interop.hadoop import HADOOP, Hadoop
from tests.support.waiting import wait_for

pytestmark = [pytest.mark.interop, pytest.mark.timeout(600)]

BACK = "is back and can take part in a new segment"


@pytest.mark.soak
def test_the_active_goes_on(hadoop: Hadoop) -> None:
    kinds = ONE_OF_OURS | dict.fromkeys(("jn0", "jn1", "jn2"), HADOOP)
    cluster = MixedCluster(hadoop, kinds, {"dfs.ha.log-roll.period": "-1"})
    cluster.create()
    cluster.bootstrap("nn2", HADOOP)
    made = []
    for index in range(3):
        cluster.kill(f"jn{index}")
        made.append(f"/while-{index}")
        cluster.shell.must("dfs", "-mkdir", made[-1])
        cluster.start(f"jn{index}")
        wait_for(
            "the journal takes part",
            lambda count=index + 1: cluster.log("nn1").count(BACK) == count,
        )
        made.append(f"/after-{index}")
        cluster.shell.must("dfs", "-mkdir", made[-1])
    for index in (0, 1):
        cluster.kill(f"jn{index}")
    with ThreadPoolExecutor(1) as pool:
        made.append("/without-a-majority")
        waiting = pool.submit(cluster.shell.must, "dfs", "-mkdir", made[-1])
        cluster.start("jn0", "jn1")
        waiting.result()
    assert cluster.processes["nn1"].poll() is None
    # The recovery can complete the waiting write before the next segment begins.
    back = "a majority of the JournalNodes is back"
    wait_for("the next segment", lambda: back in cluster.log("nn1"))
    # Hadoop's standby also accepts segments that begin because of a restart.
    cluster.activate("nn2")
    listed = cluster.shell.must("dfs", "-ls", "-C", "/")
    assert sorted(listed.split()) == sorted(made)
