"""ObserverReadProxyProvider in virtual time: where reads go, and that they see earlier writes."""

from __future__ import annotations

import asyncio
from dataclasses import replace

import pytest

from hdfsd.base.config.proxy_providers import ProxyProvider, Search
from hdfsd.base.errors import FileNotFound, ObserverRetryOnActive, RetriableError
from tests.support.fakes.scripted_namenodes import (
    ACTIVE,
    DELETE,
    LOOK,
    OBSERVER,
    STANDBY,
    TIMEOUT_MS,
    Scenario,
    Stage,
    later,
    play,
)
from tests.support.waiting import until

READING = ProxyProvider(Search.READING_OBSERVERS)
ROLES = (ACTIVE, STANDBY, OBSERVER)
PROBE = "getHAServiceState"


def run(
    scenario: Scenario, roles: tuple[int, ...] = ROLES, provider: ProxyProvider = READING
) -> None:
    play(provider, roles, scenario)


async def look(stage: Stage) -> None:
    await stage.proxy.call("getFileInfo", LOOK)


def test_reads_go_to_the_observer_and_writes_to_the_active() -> None:
    async def scenario(stage: Stage) -> None:
        await look(stage)
        assert stage.asked() == [["msync", PROBE], [PROBE], [PROBE, "getFileInfo"]]
        await stage.proxy.call("delete", DELETE)
        await look(stage)
        assert stage.asked() == [["delete"], [], ["getFileInfo"]]

    run(scenario)


def test_a_read_sees_earlier_writes() -> None:
    async def scenario(stage: Stage) -> None:
        observer = stage.nodes[2]
        await look(stage)
        observer.lag = 1
        await stage.proxy.call("delete", DELETE)
        assert stage.proxy.state_id == 1
        reading = later(look(stage))
        await until(lambda: observer.asked[-1:] == ["getFileInfo"])
        await asyncio.sleep(1)
        assert not reading.done(), "an observer that is behind would not show it"
        observer.catch_up()
        await reading

    run(scenario)


def test_a_first_read_sees_what_others_have_written_before() -> None:
    async def scenario(stage: Stage) -> None:
        stage.journal.calls += [(b"another", 1), (b"another", 2)]
        observer = stage.nodes[2]
        observer.lag = 2
        reading = later(look(stage))
        await until(lambda: observer.asked[-1:] == ["getFileInfo"])
        assert not reading.done()
        observer.catch_up()
        await reading
        assert stage.proxy.state_id == 2

    run(scenario)


def test_concurrent_first_reads_share_one_msync() -> None:
    async def scenario(stage: Stage) -> None:
        await asyncio.gather(*(look(stage) for _ in range(20)))
        active, _, observer = stage.asked()
        assert active.count("msync") == 1
        assert observer.count("getFileInfo") == 20

    run(scenario)


@pytest.mark.parametrize(("period_ms", "msyncs"), [(0, 3), (100, 2), (-1, 1)])
def test_the_interval_of_msyncs(period_ms: int, msyncs: int) -> None:
    async def scenario(stage: Stage) -> None:
        await look(stage)
        await look(stage)
        await asyncio.sleep(0.2)
        await look(stage)
        assert stage.asked()[0].count("msync") == msyncs

    run(scenario, provider=replace(READING, auto_msync_ms=period_ms))


def test_another_observer_replaces_a_dead_one() -> None:
    async def scenario(stage: Stage) -> None:
        await look(stage)
        stage.nodes[1].kill()
        stage.asked()
        await look(stage)
        active, _, other = stage.asked()
        assert (active, other) == ([], [PROBE, "getFileInfo"])

    run(scenario, (ACTIVE, OBSERVER, OBSERVER))


def test_without_an_observer_the_active_answers_until_the_next_probe() -> None:
    async def scenario(stage: Stage) -> None:
        await look(stage)
        assert stage.asked() == [["msync", PROBE, "getFileInfo"], [PROBE], [PROBE]]
        await look(stage)
        assert stage.asked() == [["getFileInfo"], [], []]
        stage.nodes[2].role = OBSERVER
        await asyncio.sleep(READING.observer_probe_ms / 1000)
        await look(stage)
        assert stage.asked()[2] == [PROBE, "getFileInfo"]

    run(scenario, (ACTIVE, STANDBY, STANDBY))


def test_a_restarted_observer_is_used_again() -> None:
    async def scenario(stage: Stage) -> None:
        observer = stage.nodes[2]
        await look(stage)
        observer.kill()
        await look(stage)
        assert stage.asked()[0][-1] == "getFileInfo", "the active has answered"
        observer.start()
        await look(stage)
        assert stage.asked()[2][-2:] == [PROBE, "getFileInfo"]

    run(scenario)


def test_an_observer_that_becomes_a_standby_is_no_longer_used() -> None:
    async def scenario(stage: Stage) -> None:
        await look(stage)
        stage.nodes[2].role = STANDBY
        stage.asked()
        await look(stage)
        active, _, former = stage.asked()
        assert active[-1] == "getFileInfo"
        assert former[0] == "getFileInfo"

    run(scenario)


def test_the_active_answers_what_an_observer_can_not() -> None:
    async def scenario(stage: Stage) -> None:
        await look(stage)
        stage.nodes[2].fault = ObserverRetryOnActive("no replicas known")
        stage.asked()
        await look(stage)
        assert stage.asked() == [["getFileInfo"], [], ["getFileInfo"]]

    run(scenario)


def test_an_observer_that_is_too_far_behind_is_skipped() -> None:
    async def scenario(stage: Stage) -> None:
        await look(stage)
        stage.nodes[2].fault = RetriableError("Observer Node is too far behind")
        await look(stage)
        assert stage.asked()[0][-1] == "getFileInfo"

    run(scenario)


def test_an_error_of_an_observer_is_raised() -> None:
    async def scenario(stage: Stage) -> None:
        stage.nodes[2].fault = FileNotFound("/f")
        with pytest.raises(FileNotFound):
            await look(stage)
        assert "getFileInfo" not in stage.asked()[0]

    run(scenario)


def test_reads_after_a_failover_include_the_writes_of_the_new_active() -> None:
    async def scenario(stage: Stage) -> None:
        first, second, observer = stage.nodes
        await look(stage)
        first.loses_answers = True
        deleting = later(stage.proxy.call("delete", DELETE))
        await until(lambda: len(stage.journal.calls) == 1)
        first.kill()
        await look(stage)
        assert observer.asked[-1] == "getFileInfo", "reads do not wait for the next active"
        second.role = ACTIVE
        assert (await deleting).result
        assert len(stage.journal.calls) == 1, "executed once"
        observer.lag = 1
        reading = later(look(stage))
        await asyncio.sleep(0.5)
        assert not reading.done(), "what the next active has reported must be shown as well"
        observer.catch_up()
        await reading

    run(scenario)


@pytest.mark.parametrize(("timeout_ms", "waited_ms"), [(100, 100), (0, TIMEOUT_MS)])
def test_a_namenode_that_does_not_report_its_state_is_no_observer(
    timeout_ms: int, waited_ms: int
) -> None:
    async def scenario(stage: Stage) -> None:
        loop = asyncio.get_running_loop()
        stage.nodes[1].silent = True
        began_s = loop.time()
        await look(stage)
        assert waited_ms / 1000 <= loop.time() - began_s < waited_ms / 1000 + 1
        assert stage.asked()[2] == [PROBE, "getFileInfo"]

    run(scenario, provider=replace(READING, state_probe_timeout_ms=timeout_ms))


@pytest.mark.parametrize(("random_order", "first"), [(False, True), (True, False)])
def test_each_client_starts_with_a_random_observer(random_order: bool, first: bool) -> None:
    """With `random_order`, the seed of this test does not choose the first observer."""

    async def scenario(stage: Stage) -> None:
        await look(stage)
        assert ("getFileInfo" in stage.nodes[1].asked) is first

    run(scenario, (ACTIVE, *[OBSERVER] * 5), replace(READING, random_order=random_order))
