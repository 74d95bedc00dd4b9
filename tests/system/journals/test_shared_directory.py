"""A journal in a shared directory (`file://`): failovers lose no acknowledged write."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

from tests.support.real.mini_cluster import FINDS_FROZEN, MiniCluster, StartCluster
from tests.system.witnesses import Watch, assert_all_there, client_of, writing

pytestmark = pytest.mark.system

KILLS = 3


@pytest.fixture(scope="module")
def shared(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("nas") / "edits"


@pytest.fixture(scope="module")
def cluster(start_cluster: StartCluster, shared: Path) -> MiniCluster:
    journal = f"dfs.namenode.shared.edits.dir=file://{shared}"
    return start_cluster(
        "--journalnodes", "1", "-D", journal, "-D", "dfs.ha.log-roll.period=1s", keys=FINDS_FROZEN
    )


def verified(cluster: MiniCluster, shared: Path) -> Any:
    """The output of `hdfsd journal verify` for the directory, which must report no fault."""
    done = cluster.hdfsd("journal", "verify", "--json", str(shared))
    found = json.loads(done.stdout)
    assert done.returncode == 0, found["findings"]
    return found


@pytest.mark.soak
def test_the_active_killed_again_and_again(cluster: MiniCluster, shared: Path) -> None:
    with Watch(cluster) as watch, writing(cluster) as work:
        work.wait_for_more()
        for _ in range(KILLS):
            with work.fault():
                watch.kill_active()
                work.wait_for_more(1)
            work.wait_for_more()
            watch.wait_for_states("ACTIVE", "STANDBY")
    watch.assert_never_two_active()
    work.assert_only_calls_in_flight_failed()
    assert_all_there(cluster, work.writers)
    assert (shared / "current/hdfsd-writer").read_text().split()[0] == str(1 + KILLS)


def test_a_frozen_active_is_killed_before_another_takes_over(
    cluster: MiniCluster, shared: Path
) -> None:
    with Watch(cluster) as watch, writing(cluster, seed=2) as work:
        watch.wait_for_states("ACTIVE", "STANDBY")
        work.wait_for_more()
        frozen = watch.wait_for_active()
        process = cluster.faults.freeze(frozen)
        watch.wait_for_active(other_than=frozen)
        assert process.wait_gone(60), "the directory can't stop it, so fencing did"
        watch.wait_for_states("ACTIVE", "STANDBY")
        work.wait_for_more()
    assert_all_there(cluster, work.writers)


def test_down_and_up_again(cluster: MiniCluster, shared: Path) -> None:
    before = client_of(cluster).list_status("/", False)
    cluster.down()
    found = verified(cluster, shared)
    assert len(found["onMajority"]) == 1, "no gap"
    cluster.up()
    after = client_of(cluster).list_status("/", False)
    assert [row.path for row in after] == [row.path for row in before]


def test_what_it_needs_is_said_at_the_start(cluster: MiniCluster, shared: Path) -> None:
    logs = Path(cluster.directory, "logs")
    for name in ("nn1", "nn2"):
        text = (logs / f"{name}.log").read_text()
        assert f"{shared} is a shared directory" in text
        assert "dfs.ha.fencing.methods" in text
