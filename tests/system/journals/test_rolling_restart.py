"""All JournalNodes are restarted, one after the other, while a client writes."""

from __future__ import annotations

import time

import pytest

from tests.support.real.mini_cluster import MiniCluster, StartCluster
from tests.system.witnesses import (
    Watch,
    assert_all_there,
    open_segments,
    writing,
)

pytestmark = [pytest.mark.system, pytest.mark.soak]

ROUNDS = 2
JOURNALNODES = ("jn1", "jn2", "jn3")


def wait_for_a_new_segment(cluster: MiniCluster, old: set[str]) -> None:
    def is_on_all() -> bool:
        now = open_segments(cluster)
        return len(now) == 1 and not now & {"", *old}

    cluster.wait_for("a new segment on all JournalNodes", is_on_all)


@pytest.mark.parametrize(
    "gap_s",
    [None, 3, 1],
)
def test_the_active_namenode_goes_on(start_own_cluster: StartCluster, gap_s: float | None) -> None:
    """The operator waits `gap_s` after each restart, or else until that JournalNode is in use
    again. Segments last two minutes here, so only the restarts can start new ones."""
    cluster = start_own_cluster()
    with Watch(cluster) as watch, writing(cluster, seed=7) as work:
        active = watch.wait_for_active()
        before = cluster.record.running
        for name in JOURNALNODES * ROUNDS:
            old = open_segments(cluster)
            with cluster.without(name):
                work.wait_for_more(1)
            if gap_s is None:
                wait_for_a_new_segment(cluster, old)
            else:
                time.sleep(gap_s)
        work.wait_for_more()
        assert watch.wait_for_active() == active
    after = cluster.record.running
    assert {name: after[name] for name in ("nn1", "nn2")} == {
        name: before[name] for name in ("nn1", "nn2")
    }
    assert [writer.failures for writer in work.writers if writer.failures] == []
    assert_all_there(cluster, work.writers)
