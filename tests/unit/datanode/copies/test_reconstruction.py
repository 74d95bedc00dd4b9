"""Reconstructions over real data ports. `check` encodes the data again and compares all units."""

from __future__ import annotations

import threading
import tracemalloc
from typing import Any

import pytest

from hdfsd.base.config.protection.security import Protection
from hdfsd.base.config.replicas.data_port import DataPortSecurity, LimitSettings
from hdfsd.datanode.replicas.block_change import BlockStatus
from hdfsd.protocol.erasure import coder
from hdfsd.protocol.erasure.layout import Layout
from hdfsd.protocol.transfer.threads import repeating_failed_starts
from tests.support.fakes.stored_group import GROUP_ID, RS_3_2, Store, store
from tests.support.thread_limit import at_the_limit
from tests.support.waiting import PATIENCE_S, wait_for

__all__ = ["store"]
SMALL_PACKETS = LimitSettings(read_bytes_per_s=15 << 20)


@pytest.mark.parametrize(
    ("layout", "length", "lost"),
    [
        (RS_3_2, 1, [0, 4]),
        (RS_3_2, 4097, [1]),
        (RS_3_2, 12_288, [3, 4]),
        (RS_3_2, 30_000, [0, 2]),
        (RS_3_2, 24_577, [0]),
        (Layout("rs-legacy", 6, 3, 1024), 50_001, [1, 5, 7]),
        (Layout("xor", 2, 1, 1024), 20_001, [1]),
        (Layout("xor", 2, 1, 1024), 1000, [2]),
        (Layout("rs", 1, 3, 1024), 9000, [0, 1, 3]),
    ],
)
def test_lost_units_are_rebuilt(store: Store, layout: Layout, length: int, lost: list[int]) -> None:
    group = store(length, layout, lost)
    live = [index for index in reversed(layout.stored_indices(length)) if index not in lost]
    group.reconstruct(group.command(live, lost))
    group.check()
    for index in lost:
        group.nodes[index].listener.wait_for(BlockStatus.RECEIVED, GROUP_ID + index)
    assert (group.count("EcReconstructionTasks"), group.count("EcFailedReconstructionTasks")) == (
        1,
        0,
    )
    assert group.count("EcReconstructionBytesWritten") == sum(len(group.units[i]) for i in lost)


@pytest.mark.parametrize(
    "protection",
    [
        DataPortSecurity(levels=(Protection.INTEGRITY,)),
        DataPortSecurity(encrypts=True, aes_key_bytes=32),
    ],
)
def test_connections_are_protected(store: Store, protection: DataPortSecurity) -> None:
    group = store(400_000, lost=[1], protection=protection)
    group.reconstruct(group.command([0, 2, 3, 4], [1]))
    group.check()


def test_a_limit_of_threads_only_delays_a_reconstruction(store: Store) -> None:
    group = store(4097, RS_3_2, [1])
    with repeating_failed_starts():
        with at_the_limit():
            group.reconstructions.submit(group.command([0, 3, 4], [1]))
            assert group.reconstructions.xmits
        group.reconstruct()
    group.check()


def test_memory_does_not_grow_with_the_units(store: Store) -> None:
    group = store(3 * (4 << 20) + 5, Layout("rs", 3, 2, 1 << 20), [0], step_bytes=100_000)
    coder.encode(RS_3_2, [b"loads the back end"])
    tracemalloc.start()
    try:
        group.reconstruct(group.command([1, 2, 3, 4], [0]))
        assert tracemalloc.get_traced_memory()[1] < 2 << 20
    finally:
        tracemalloc.stop()
    group.check()


def test_a_unit_on_a_busy_node_is_not_rebuilt_as_zeros(store: Store) -> None:
    """HDFS-14768: the command has more targets than missing units."""
    group = store(lost=[4])
    group.reconstruct(group.command([0, 1, 2], [4, 0], busy=[3]))
    group.check()
    assert group.nodes[0].store.find(GROUP_ID + 3) is None


def test_an_index_that_is_twice_among_the_sources_counts_once(store: Store) -> None:
    """HDFS-15186. The second copy also replaces a first one that fails."""
    group = store(lost=[3, 4])
    group.put(0, group.units[0], group.worker)
    for target in (3, 4):
        command = group.command([0, 0, 1, 2], [target], busy=[3] * (target == 4))
        command.sourceDnInfos.datanodes[1].CopyFrom(group.worker.target)
        group.reconstruct(command)
        group.nodes[0].server.stop()
    group.check()


def test_a_failed_reconstruction_leaves_nothing_for_the_next(store: Store) -> None:
    """HDFS-15240. The first one fails in its middle, and the same thread runs the second."""
    group = store(400_000, lost=[2], threads=1)
    group.nodes[1].peers.limits.settings = SMALL_PACKETS
    group.flip(1, 100_000)
    group.reconstruct(group.command([0, 1, 3], [2]))
    assert group.count("EcFailedReconstructionTasks") == 1
    assert group.count("EcReconstructionBytesWritten") > 0
    wait_for("the target drops its part", lambda: not group.nodes[2].files("**/blk_*"))
    group.reconstruct(group.command([0, 3, 4], [2], busy=[1]))
    group.flip(1, 100_000)
    group.check()


def test_a_corrupt_source_is_reported_and_replaced_in_the_middle(store: Store) -> None:
    group = store(400_000, Layout("rs", 3, 3, 4096), [2])
    for node in group.nodes:
        node.peers.limits.settings = SMALL_PACKETS
    group.flip(1, 100_000)
    group.reconstruct(group.command([0, 1, 3, 4, 5], [2]))
    assert group.reported == [(1, group.nodes[1].store.datanode_uuid)]
    group.flip(1, 100_000)
    group.check()


@pytest.mark.parametrize("limits", [{"read_ms": 1000}, {"read_ms": 0, "worker_timeout_ms": 2000}])
def test_a_silent_source_is_replaced(store: Store, limits: dict[str, int]) -> None:
    group = store(lost=[2], **limits)
    command = group.command([0, 1, 3, 4], [2])
    command.sourceDnInfos.datanodes[0].CopyFrom(group.frozen())
    group.reconstruct(command)
    group.check()
    assert group.reported == []


def test_a_slow_source_that_is_needed_gets_more_time(
    store: Store, monkeypatch: pytest.MonkeyPatch
) -> None:
    group = store(lost=[2, 4], read_ms=100)
    both, open_for_read = threading.Barrier(2), group.nodes[0].store.open_for_read

    def answer_only_the_second(block: Any) -> Any:
        both.wait(PATIENCE_S)
        return open_for_read(block)

    monkeypatch.setattr(group.nodes[0].store, "open_for_read", answer_only_the_second)
    group.reconstruct(group.command([0, 1, 3], [2, 4]))
    group.check()


def test_one_dead_target_does_not_stop_the_other(store: Store) -> None:
    group = store(lost=[1, 3])
    group.nodes[1].server.stop()
    group.reconstruct(group.command([0, 2, 4], [1, 3]))
    group.check(absent=[1])


@pytest.mark.parametrize("wrong", [1, 2, 3, 4])
def test_a_source_with_wrong_bytes_and_right_checksums_is_noticed(store: Store, wrong: int) -> None:
    group = store(lost=[0, wrong])
    group.put(wrong, group.units[wrong][:-1] + bytes([group.units[wrong][-1] ^ 1]))
    group.reconstruct(group.command([1, 2, 3, 4], [0]))
    assert group.count("EcInvalidReconstructionTasks") == 1
    assert (BlockStatus.RECEIVED, GROUP_ID) not in group.nodes[0].listener.seen()
    assert 0 not in group.stored()


def test_units_under_wrong_indices_are_noticed(store: Store) -> None:
    group = store(24_576, lost=[0, 1, 3])
    group.put(1, group.units[3])
    group.put(3, group.units[1])
    group.reconstruct(group.command([1, 2, 3, 4], [0]))
    assert (group.count("EcInvalidReconstructionTasks"), 0 in group.stored()) == (1, False)


@pytest.mark.parametrize("verifies", [True, False])
def test_a_wrong_result_is_noticed_without_a_further_unit(
    store: Store, monkeypatch: pytest.MonkeyPatch, verifies: bool
) -> None:
    group, decode = store(lost=[0, 3], verifies=verifies), coder.decode

    def spoil(layout: Layout, units: Any, wanted: Any) -> Any:
        decoded = decode(layout, units, wanted)
        if wanted == [0, 3]:
            decoded[1][-1] ^= 1
        return decoded

    monkeypatch.setattr(coder, "decode", spoil)
    group.reconstruct(group.command([1, 2, 4], [0, 3]))
    assert (3 in group.stored()) is not verifies


def test_commands_that_do_not_fit_the_group_change_nothing(store: Store) -> None:
    group = store(lost=[4])
    shifted, short = group.command([0, 1, 2, 3], [4]), group.command([0, 1, 2, 3], [4])
    shifted.liveBlockIndices = bytes([1, 2, 3, 0])
    del short.sourceDnInfos.datanodes[0]
    group.reconstruct(shifted, short, group.command([0, 0, 1], [4]), group.command([0, 1, 2], []))
    assert group.count("EcFailedReconstructionTasks") == 4
    group.check(absent=[4])


@pytest.mark.parametrize("limit", ["read", "write"])
def test_throttled_and_waiting_reconstructions_count_as_xmits(store: Store, limit: str) -> None:
    group = store(lost=[3, 4], threads=1, xmits_weight=1.0)
    limits = group.worker.peers.limits
    limits.settings = LimitSettings(**{f"reconstruction_{limit}_bytes_per_s": 1})
    group.reconstructions.submit(group.command([0, 1, 2], [3]))
    group.reconstructions.submit(group.command([0, 1, 2], [4], busy=[3]))
    wait_for("the first one begins", lambda: group.nodes[3].store.find(GROUP_ID + 3))
    assert (group.reconstructions.xmits, group.nodes[4].store.find(GROUP_ID + 4)) == (6, None)
    assert 3 not in group.stored()
    limits.settings = LimitSettings()
    group.reconstruct()
    group.check()
