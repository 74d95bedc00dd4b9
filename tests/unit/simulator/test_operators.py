"""Actions of the operators of a simulated cluster."""

from __future__ import annotations

from hdfsd.failover.elector import ElectionState
from hdfsd.failover.policy import ServiceState
from hdfsd.namenode.state.allowed_calls import HAState
from simulator.cluster import Layout
from simulator.ports.world import Process
from tests.support.fakes.small_cluster import SmallCluster
from tests.support.waiting import until


def test_a_requested_failover() -> None:
    small = SmallCluster()

    async def scenario(process: Process) -> None:
        before, after = small.active, small.standby
        await small.operators.fail_over(process, after)
        await until(lambda: small.cluster.actives() == [after])
        assert await small.operators.election_of(process, after) == ElectionState.ACTIVE.name
        assert await small.operators.election_of(process, before) != ElectionState.ACTIVE.name

    small.play(scenario)


def test_a_controller_that_does_not_answer_has_no_state() -> None:
    small = SmallCluster()

    async def scenario(process: Process) -> None:
        name = small.standby
        small.cluster.power_off(name)
        assert await small.operators.election_of(process, name) == ""
        await small.operators.order(process, name, ServiceState.ACTIVE)
        await small.operators.fail_over(process, name)

    small.play(scenario)


def test_both_can_be_forced_to_be_active() -> None:
    small = SmallCluster()

    async def scenario(process: Process) -> None:
        writer = small.cluster.checker.writer
        operator = small.outside.start("operator", small.operators.make_all_active)
        # The deposed NameNode may restart and be elected again before the operator's call returns.
        await until(lambda: small.cluster.checker.writer != writer or not operator.running)
        assert small.cluster.checker.writer != writer

    small.play(scenario)


def test_an_observer_is_made_one_again_after_a_restart() -> None:
    small = SmallCluster(Layout(observers=("nn3",)))

    def observes() -> bool:
        state = small.cluster.state_of("nn3")
        return state is not None and state.ha_state is HAState.OBSERVER

    async def scenario(process: Process) -> None:
        small.outside.start("operators", small.operators.keep_roles)
        await until(observes)
        running = small.cluster.nodes["nn3/namenode"].process
        assert running is not None
        running.kill()
        assert not observes()
        await until(observes)

    small.play(scenario)


def test_what_was_lent_is_taken_back() -> None:
    small = SmallCluster()

    async def scenario(process: Process) -> None:
        small.outside.start("operators", small.operators.keep_roles)
        name = small.standby
        state = small.cluster.state_of(name)
        assert state is not None
        small.operators.add_observer(name)
        await until(lambda: state.ha_state is HAState.OBSERVER)
        small.operators.remove_observer(name)
        await until(lambda: state.ha_state is not HAState.OBSERVER)

    small.play(scenario)
