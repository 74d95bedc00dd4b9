"""Scans after changes; tests/unit/namenode/services/test_client_caching.py has the calls."""

from __future__ import annotations

import asyncio

from hdfsd.namenode.background.monitors import CacheMonitor
from simulator.ports.world import SimWorld
from tests.unit.namenode.services.test_client_caching import CachingRig


def test_a_list_scans_only_after_a_change() -> None:
    rig = CachingRig()
    caching = rig.state.caching
    assert not caching.is_scanned
    rig.pools()
    assert caching.is_scanned
    rig.add_pool()
    assert not caching.is_scanned
    rig.directives()
    assert caching.is_scanned


def test_disabled_caching_keeps_directives_and_asks_nobody() -> None:
    rig = CachingRig(dfs__namenode__caching__enabled="false")
    rig.state.caching.settings = rig.settings.caching
    rig.add_nodes("d1")
    rig.caches("d1", 1000)
    block = rig.write("/f", 10, "d1")
    rig.add_pool()
    rig.add("/f")
    rig.scan()
    assert rig.asked("d1") == []
    assert rig.directives().elements[0].stats.bytesNeeded == 10
    rig.reports("d1", block)
    assert not len(rig.state.blocks.cached)


def test_the_monitor_scans_soon_after_a_change_and_when_safe_mode_ends() -> None:
    rig = CachingRig()
    rig.add_nodes("d1")
    rig.caches("d1", 1000)
    block = rig.write("/f", 10, "d1")
    world = SimWorld("caching")

    async def story() -> None:
        monitor = asyncio.ensure_future(CacheMonitor(rig.state, rig.clock).run())
        await asyncio.sleep(1)
        rig.state.blocks.safe_mode.enter()
        rig.state.blocks.lifecycle.leave_safe_mode(rig.clock.now_ms())
        rig.add_pool()
        rig.add("/f")
        await asyncio.sleep(2)
        assert rig.asked("d1")[0][1] == [block.block_id]
        monitor.cancel()
        await asyncio.gather(monitor, return_exceptions=True)
        assert rig.asked("d1") == [], "another NameNode decides now"

    world.run(story())
