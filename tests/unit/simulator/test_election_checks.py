"""Elections and checkpoints: which behaviour is reported as a violation."""

from __future__ import annotations

import asyncio

import pytest

from hdfsd.base.ports.coordination import Breadcrumb
from simulator.election_checks import ElectionChecker
from simulator.ports.coordination import Claim
from simulator.ports.world import Process
from tests.support.fakes.small_cluster import SmallCluster
from tests.support.waiting import until


def checked(small: SmallCluster, *, forced: bool = False, kills: bool = True) -> ElectionChecker:
    return ElectionChecker(small.cluster, forced=forced, fencing_kills=kills)


def lead(small: SmallCluster, name: str, *, waits: bool = True) -> None:
    """Reports that a majority of journals granted an epoch to a NameNode. `waits`: whether it is
    still in its transition."""
    checker, state = small.cluster.checker, small.cluster.state_of(name)
    assert checker.on_new_writer is not None
    assert state is not None
    state.in_transition = waits
    checker.on_new_writer(small.cluster.machines[name].host.ip)
    state.in_transition = False


def test_a_correct_failover_violates_nothing() -> None:
    small = SmallCluster()
    checked(small)

    async def scenario(process: Process) -> None:
        for _ in range(3):
            before, after = small.active, small.standby
            await small.operators.fail_over(process, after)
            await until(lambda: len(small.cluster.actives()) == 1)
            assert (small.active, small.standby) == (after, before)

    small.play(scenario)
    assert small.cluster.checker.violations == []


def test_a_breadcrumb_without_the_lock() -> None:
    small = SmallCluster()
    checked(small)

    async def scenario(process: Process) -> None:
        small.cluster.locks.on_claim(Claim(small.active, holds_lock=True))
        assert small.cluster.checker.violations == []
        small.cluster.locks.on_claim(Claim(small.active, holds_lock=False))

    small.play(scenario)
    (violation,) = small.cluster.checker.violations
    assert "F1 at" in violation
    assert "without the lock" in violation


@pytest.mark.parametrize(("forced", "kills"), [(False, True), (True, True), (False, False)])
def test_taking_over_beside_an_active(forced: bool, kills: bool) -> None:
    small = SmallCluster()
    checked(small, forced=forced, kills=kills)

    async def scenario(process: Process) -> None:
        small.cluster.locks.held_since_s = small.world.loop.time()
        small.cluster.locks.on_claim(Claim(small.standby, holds_lock=True))

    small.play(scenario)
    accused = [told.partition(" at")[0] for told in small.cluster.checker.violations]
    assert accused == (["F2"] if kills and not forced else [])


def test_a_namenode_that_became_active_late_need_not_be_named_by_the_breadcrumb() -> None:
    small = SmallCluster()
    checked(small)

    async def scenario(process: Process) -> None:
        locks = small.cluster.locks
        locks.holder = None
        lead(small, small.active)
        locks.held_since_s = small.world.loop.time()
        locks.on_claim(Claim(small.standby, holds_lock=True))

    small.play(scenario)
    assert small.cluster.checker.violations == []


@pytest.mark.parametrize("crumb", [True, False])
def test_a_writer_that_the_breadcrumb_does_not_name(crumb: bool) -> None:
    small = SmallCluster()
    checked(small)

    async def scenario(process: Process) -> None:
        if not crumb:
            small.cluster.locks.breadcrumb = None
        lead(small, small.active)
        lead(small, small.standby)

    small.play(scenario)
    accused = [told.partition(" at")[0] for told in small.cluster.checker.violations]
    assert accused == ([] if crumb else ["F3"])


def test_an_epoch_that_is_granted_after_its_request_has_ended() -> None:
    """A paused JournalNode may answer a request whose sender has restarted meanwhile."""
    small = SmallCluster()
    checked(small)

    async def scenario(process: Process) -> None:
        small.cluster.locks.breadcrumb = None
        lead(small, small.active, waits=False)

    small.play(scenario)
    assert small.cluster.checker.violations == []


def test_the_breadcrumb_is_read_when_the_writer_changes() -> None:
    """Another NameNode's breadcrumb is as much a violation as a missing one."""
    small = SmallCluster()
    checked(small)

    async def scenario(process: Process) -> None:
        locks = small.cluster.locks
        assert locks.breadcrumb is not None
        after = small.standby
        other = locks.breadcrumb.data.replace(small.active.encode(), after.encode())
        locks.breadcrumb = Breadcrumb(other, locks.breadcrumb.version)
        lead(small, small.active)

    small.play(scenario)
    (violation,) = small.cluster.checker.violations
    assert "and the breadcrumb names" in violation


def test_images_that_are_written_again_and_again() -> None:
    small = SmallCluster()
    checked(small)

    async def scenario(process: Process) -> None:
        wrote = small.cluster.on_image
        assert wrote is not None
        name = small.standby
        await asyncio.sleep(3)
        for _ in range(3):
            wrote(small.active)
        assert small.cluster.checker.violations == []
        for _ in range(20):
            wrote(name)

    small.play(scenario)
    assert "F4 at" in small.cluster.checker.violations[0]
