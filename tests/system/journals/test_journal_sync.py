"""A JournalNode that was down or lost its disk catches up with its peers, and votes again."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from tests.support.real.mini_cluster import MiniCluster, StartCluster
from tests.support.waiting import wait_for
from tests.system.witnesses import (
    Watch,
    Workload,
    assert_all_there,
    assert_journals_agree,
    journals_in_step,
    writing,
)

pytestmark = pytest.mark.system

SYNCING = (
    "-D",
    "dfs.journalnode.sync.interval=500",
    "-D",
    "dfs.journalnode.enable.sync.format=true",
    "-D",
    "dfs.ha.log-roll.period=1s",
)


@pytest.fixture(scope="module")
def cluster(start_cluster: StartCluster) -> MiniCluster:
    return start_cluster(*SYNCING)


def directory_of(cluster: MiniCluster, journal: str) -> Path:
    return Path(cluster.daemon(journal).dirs[0])


def finalized(cluster: MiniCluster, journal: str) -> dict[str, bytes]:
    """The contents of the finalized segments, by name."""
    paths = directory_of(cluster, journal).glob("*/current/edits_0*-0*")
    return {path.name: path.read_bytes() for path in paths}


def fail_over(watch: Watch, work: Workload) -> None:
    """Kills the active; returns when a standby has taken over and the killed one is back."""
    with work.fault():
        watch.kill_active()
        work.wait_for_more()
    watch.wait_for_states("ACTIVE", "STANDBY")


def wait_until_whole(cluster: MiniCluster, journal: str) -> None:
    """Waits until the peers have a finalized segment, and then for an exact copy of each one."""
    peers = {d.id for d in cluster.record.plan.of_role("journalnode")} - {journal}
    wait_for("a finalized segment", lambda: any(finalized(cluster, peer) for peer in peers))
    wanted: dict[str, bytes] = {}
    for peer in peers:
        wanted |= finalized(cluster, peer)

    def whole() -> bool:
        return wanted.items() <= finalized(cluster, journal).items()

    wait_for(f"{journal} holds {sorted(wanted)}", whole)


@pytest.mark.soak
def test_a_journalnode_that_was_away_fetches_what_it_missed(cluster: MiniCluster) -> None:
    with Watch(cluster) as watch, writing(cluster, seed=1) as work:
        watch.wait_for_states("ACTIVE", "STANDBY")
        cluster["jn3"].kill()
        before = finalized(cluster, "jn3")
        for _ in range(2):
            fail_over(watch, work)
        missed = finalized(cluster, "jn1").keys() - before.keys()
        assert len(missed) >= 2
        cluster["jn3"].start()
        wait_until_whole(cluster, "jn3")
        wait_for("jn3 in step again", lambda: journals_in_step(cluster))
    assert_all_there(cluster, work.writers)
    assert_journals_agree(cluster)


def test_a_journalnode_that_lost_its_disk_formats_itself_and_then_carries_the_quorum(
    cluster: MiniCluster,
) -> None:
    with Watch(cluster) as watch, writing(cluster, seed=2) as work:
        watch.wait_for_states("ACTIVE", "STANDBY")
        wait_for("all journals in step", lambda: journals_in_step(cluster))
        cluster["jn3"].kill()
        shutil.rmtree(directory_of(cluster, "jn3"))
        work.wait_for_more()
        cluster["jn3"].start()
        wait_for("a format", lambda: list(directory_of(cluster, "jn3").glob("*/current/VERSION")))
        wait_until_whole(cluster, "jn3")
        learning = directory_of(cluster, "jn3") / "hdfsd/current/learning-until"
        wait_for("jn3 votes", lambda: not learning.exists())
        wait_for("jn3 in step again", lambda: journals_in_step(cluster))
        promised = {
            (directory_of(cluster, journal) / "hdfsd/current/last-promised-epoch").read_text()
            for journal in ("jn1", "jn2", "jn3")
        }
        assert len(promised) == 1
        # From now on the only quorum left includes the restored JournalNode.
        cluster["jn1"].kill()
        fail_over(watch, work)
        cluster["jn1"].start()
        wait_until_whole(cluster, "jn1")
    watch.assert_never_two_active()
    assert_all_there(cluster, work.writers)
    assert_journals_agree(cluster)
