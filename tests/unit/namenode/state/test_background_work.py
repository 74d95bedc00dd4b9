"""Long work yields: half of the time goes to calls, and all of it to a running transition."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine, Generator
from types import SimpleNamespace
from typing import Any

import pytest

from hdfsd.base.errors import IOFault
from hdfsd.base.priorities import Scheduler
from hdfsd.namenode.state.background_work import in_steps, repeat, run_in_steps, values_in_steps
from simulator.ports.world import SimWorld

STEPS, STEP_S = 20, 0.008


def play(story: Callable[[], Coroutine[Any, Any, None]]) -> None:
    SimWorld("turns").run(story())


def busy(*, serving: bool = False) -> SimpleNamespace:
    return SimpleNamespace(
        in_transition=False, is_serving=serving, long_works=0, scheduler=Scheduler()
    )


def counted(done: list[int]) -> Generator[None, None, str]:
    for step in range(STEPS):
        done.append(step)
        yield
    return "the value"


def test_a_transition_is_waited_for() -> None:
    async def story() -> None:
        state, done = busy(), list[int]()
        working = asyncio.ensure_future(run_in_steps(counted(done), state))
        await asyncio.sleep(0)
        state.in_transition = True
        await asyncio.sleep(30)
        assert 1 <= len(done) <= 2, "the step that had its turn already may be done"
        state.in_transition = False
        assert await working == "the value"
        assert done == list(range(STEPS))

    play(story)


def test_the_first_step_may_wait_for_its_turn() -> None:
    async def story() -> None:
        state, done = busy(), list[int]()
        state.in_transition = True
        working = asyncio.ensure_future(run_in_steps(counted(done), state, at_once=False))
        await asyncio.sleep(30)
        assert done == []
        state.in_transition = False
        assert await working == "the value"

    play(story)


def test_others_have_a_turn_between_two_steps() -> None:
    async def story() -> None:
        order: list[str] = []

        def work(name: str) -> Generator[None]:
            for _ in range(3):
                order.append(name)
                yield

        state = busy()
        await asyncio.gather(*(run_in_steps(work(name), state) for name in ("one", "other")))
        assert order == ["one", "other"] * 3

    play(story)


@pytest.mark.parametrize(("serving", "works"), [(True, 1), (True, 3), (False, 3)])
def test_half_of_the_time_is_left_to_calls(serving: bool, works: int) -> None:
    """Each step advances the loop's clock by its duration."""

    async def story() -> None:
        loop = asyncio.get_running_loop()
        state = busy(serving=serving)

        def work() -> Generator[None]:
            for _ in range(STEPS):
                loop._now_s += STEP_S  # type: ignore[attr-defined]
                yield

        began_s = loop.time()
        await asyncio.gather(*(run_in_steps(work(), state) for _ in range(works)))
        took_s, worked_s = loop.time() - began_s, works * STEPS * STEP_S
        if serving:
            assert 1.7 * worked_s < took_s < 2.7 * worked_s
        else:
            assert took_s < 1.1 * worked_s
        assert state.long_works == 0

    play(story)


def test_work_that_fails_is_work_no_more() -> None:
    async def story() -> None:
        state = busy()

        def work() -> Generator[None]:
            yield
            raise IOFault("no luck")

        with pytest.raises(IOFault):
            await run_in_steps(work(), state)
        assert state.long_works == 0

    play(story)


class Service:
    """A handler that pauses a given number of times."""

    def __init__(self) -> None:
        self._context = SimpleNamespace(state=busy())

    @in_steps
    def look(self, pauses: int, call: object) -> Generator[None, None, str]:
        for _ in range(pauses):
            yield
        return f"after {pauses}"


def test_work_without_pauses_replies_at_once() -> None:
    async def story() -> None:
        service = Service()
        assert service.look(0, None) == "after 0"
        later = service.look(2, None)
        assert asyncio.iscoroutine(later)
        assert await later == "after 2"

    play(story)


def test_a_call_is_repeated_until_it_needs_no_work_first() -> None:
    state = busy()
    state.free_waiting = lambda: counted(freed)
    freed, checked, found = list[int](), list[int](), list[object]()

    def attempt(result: object) -> object:
        found.append(result)
        if len(found) == 1:
            return counted(checked)
        if len(found) == 4:
            return "the reply"
        fault = IOFault("the quota is exceeded")
        fault.awaits_removal = len(found) < 4
        raise fault

    async def story() -> None:
        assert await repeat(state, attempt) == "the reply"
        assert found == [None, "the value", "the value", "the value"]
        assert (len(checked), len(freed)) == (STEPS, 2 * STEPS)
        with pytest.raises(IOFault, match="the quota is exceeded"):
            await repeat(state, attempt)

    play(story)


def test_the_consumer_of_values_may_take_its_time() -> None:
    async def story() -> None:
        state = busy()
        seen = []
        async for value in values_in_steps(iter_values(state), state):
            assert state.long_works == 0
            seen.append(value)
        assert seen == [1, 1]

    def iter_values(state: SimpleNamespace) -> Generator[int]:
        for _ in range(2):
            yield state.long_works

    play(story)
