"""Objects that survive a long garbage collection are not traversed again."""

from __future__ import annotations

import asyncio
import gc
import weakref

import pytest

from hdfsd.io.process import gc_tuning as collector
from hdfsd.io.process.gc_tuning import sparing_collector

COUNT = 1000


@pytest.mark.parametrize(("long_pass_ns", "spared"), [(-1, True), (1 << 60, False)])
def test_what_a_long_pass_found_is_spared_the_next(
    monkeypatch: pytest.MonkeyPatch, long_pass_ns: int, spared: bool
) -> None:
    monkeypatch.setattr(collector, "LONG_PASS_NS", long_pass_ns)
    with sparing_collector():
        before = gc.get_freeze_count()
        stays: list[list[int]] = [[] for _ in range(COUNT)]
        gc.collect(0)
        assert gc.get_freeze_count() <= before
        gc.collect()
        assert all(one is not stays[0] for one in gc.get_objects()) is spared
    assert len(stays) == COUNT


class Knot:
    """Refers to itself, so only the garbage collector frees it."""

    def __init__(self) -> None:
        self.itself = self


@pytest.mark.parametrize(("busy_ns", "freed"), [(-1, True), (1 << 60, False)])
def test_a_thread_that_worked_gets_a_pass_by_time(
    monkeypatch: pytest.MonkeyPatch, busy_ns: int, freed: bool
) -> None:
    async def story() -> bool:
        collecting = asyncio.ensure_future(collector.collect_while_busy())
        knot = weakref.ref(Knot())
        await asyncio.sleep(20 * collector.CHECK_S)
        collecting.cancel()
        return knot() is None

    monkeypatch.setattr(collector, "BUSY_NS", busy_ns)
    monkeypatch.setattr(collector, "CHECK_S", 0.001)
    gc.disable()
    try:
        assert asyncio.run(story()) is freed
    finally:
        gc.enable()


def test_it_ends_as_it_began() -> None:
    before = gc.get_threshold(), list(gc.callbacks)
    with sparing_collector():
        assert gc.get_threshold() == collector.THRESHOLDS
    assert (gc.get_threshold(), gc.callbacks) == before
