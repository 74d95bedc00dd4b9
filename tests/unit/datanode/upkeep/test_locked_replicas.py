"""Replicas locked in memory, as the kernel counts them."""

from __future__ import annotations

import asyncio
import re
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from hdfsd.base.config.replicas.caching import BlockCacheSettings
from hdfsd.base.errors import ConfigError
from hdfsd.base.ids import BlockId
from hdfsd.datanode.replicas.block_change import BlockChange, BlockStatus
from hdfsd.datanode.replicas.replica_cache import NoCache
from hdfsd.datanode.short_circuit.slots import SEGMENT_BYTES, SegmentId, SlotId, Slots
from hdfsd.datanode.upkeep import locked_replicas
from hdfsd.datanode.upkeep.locked_replicas import (
    PAGE_BYTES,
    LockedReplicas,
    open_cache,
    whole_pages,
)
from tests.support.waiting import wait_for

ID = BlockId(1073741825)
DATA = bytes(range(256)) * 40


def settings(pages: int) -> BlockCacheSettings:
    return BlockCacheSettings(
        capacity_bytes=pages * PAGE_BYTES, report_interval_ms=1, threads_per_volume=1
    )


def locked_bytes() -> int:
    found = re.search(r"VmLck:\s+(\d+) kB", Path("/proc/self/status").read_text())
    assert found is not None
    return int(found[1]) * 1024


@pytest.fixture
def node(lab: Any) -> Any:
    made = lab.start()
    lab.write([made], lab.block(), DATA)
    return made


@pytest.fixture
def cache(node: Any) -> Iterator[LockedReplicas]:
    made = LockedReplicas(node.store, settings(pages=4))
    yield made
    made.close()


def cached(cache: LockedReplicas) -> None:
    cache.cache([ID])
    wait_for("the block is cached", lambda: list(cache.cached_blocks()) == [ID])


@pytest.mark.parametrize("gives_up", [False, True])
def test_an_anchored_block_stays_locked_after_it_is_uncached(node: Any, gives_up: bool) -> None:
    slots, memory, slot = Slots(), bytearray(SEGMENT_BYTES), SlotId(SegmentId(1, 2), 0)
    slots.add_segment(slot.segment, memoryview(memory))
    words = memoryview(memory).cast("Q")
    words[0] = 1 << 63
    slots.register(slot, ID)
    patience_ms = 0 if gives_up else 900_000
    waiting = replace(settings(pages=4), revocation_ms=patience_ms, revocation_poll_ms=1)
    cache = LockedReplicas(node.store, waiting, slots)
    cached(cache)
    assert words[0] == 3 << 62
    words[0] += 1
    cache.uncache([ID])
    assert (words[0], list(cache.cached_blocks())) == ((1 << 63) + 1, [])
    if not gives_up:
        assert cache.usage().used == whole_pages(len(DATA))
        words[0] -= 1
    wait_for("the block is unlocked", lambda: cache.usage().used == 0)
    cache.close()


def test_a_block_is_locked_and_released(cache: LockedReplicas) -> None:
    before = locked_bytes()
    cached(cache)
    assert locked_bytes() - before == whole_pages(len(DATA))
    usage = cache.usage()
    assert (usage.capacity, usage.used, usage.blocks) == (4 * PAGE_BYTES, 3 * PAGE_BYTES, 1)
    cache.cache([ID])
    cache.uncache([ID, BlockId(9)])
    assert locked_bytes() == before
    usage = cache.usage()
    assert (usage.used, usage.blocks, usage.failed_to_uncache) == (0, 0, 1)


def test_a_changed_replica_is_released(node: Any, cache: LockedReplicas) -> None:
    cached(cache)
    replica = node.store.find(ID)
    cache.replica_changed(BlockChange.of(replica, BlockStatus.RECEIVED))
    assert list(cache.cached_blocks()) == [ID], "it is the same replica"
    cache.replica_changed(BlockChange.of(replica, BlockStatus.DELETED))
    assert list(cache.cached_blocks()) == []
    cached(cache)
    cache.volume_failed(replica.storage_id)
    assert cache.usage().used == 0


def test_what_can_not_be_cached_is_counted(node: Any, lab: Any, cache: LockedReplicas) -> None:
    lab.write([node], lab.block(ID + 1), DATA)
    cached(cache)
    cache.cache([BlockId(ID + 1), BlockId(9)])  # There is no room, and no replica.
    wait_for("both have failed", lambda: cache.usage().failed_to_cache == 2)
    assert cache.usage().used == 3 * PAGE_BYTES


def test_a_corrupt_replica_is_not_cached(node: Any, cache: LockedReplicas) -> None:
    (path,) = node.files(f"current/finalized/**/blk_{ID}")
    data = bytearray(path.read_bytes())
    data[5000] ^= 1
    path.write_bytes(data)
    cache.cache([ID])
    wait_for("it has failed", lambda: cache.usage().failed_to_cache == 1)
    assert cache.usage().used == 0
    assert [block.block_id for block, _ in node.listener.corrupted] == [ID]


def test_the_limit_of_the_process_is_checked_at_the_start(
    node: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert isinstance(open_cache(node.store, settings(0)), NoCache)
    monkeypatch.setattr(locked_replicas, "memory_limit", lambda: PAGE_BYTES)
    with pytest.raises(ConfigError) as refused:
        open_cache(node.store, settings(2))
    assert str(refused.value) == (
        "Cannot start datanode because the configured max locked memory size"
        f" (dfs.datanode.max.locked.memory) of {2 * PAGE_BYTES} bytes is more than the datanode's"
        f" available RLIMIT_MEMLOCK ulimit of {PAGE_BYTES} bytes."
    )
    monkeypatch.setattr(locked_replicas, "memory_limit", lambda: None)
    open_cache(node.store, settings(2)).close()


def test_a_deleted_replica_leaves_the_cache(node: Any, lab: Any, cache: LockedReplicas) -> None:
    cached(cache)
    asyncio.run(node.store.invalidate([lab.block()]))
    change = node.listener.changes[-1]
    cache.replica_changed(change)
    assert list(cache.cached_blocks()) == []
