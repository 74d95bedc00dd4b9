"""Writes of erasure-coded files to real data ports. Each test encodes the data again and compares
every stored unit."""

from __future__ import annotations

import random
import tracemalloc
from functools import partial

import pytest

from hdfsd.base.errors import IOFault
from hdfsd.client import datanodes
from hdfsd.protocol.erasure.layout import Layout
from tests.support.fakes.striped_cluster import CELL, RS_3_2, StripedCluster

STRIPE, GROUP = 3 * CELL, 12 * CELL
DATA = random.Random(1).randbytes(2 * GROUP + 100)
WHOLE = [0, 1, 2, 3, 4]
SMALL_PACKETS = {"packet_bytes": 1100, "packets_in_flight_max": 2}
"""Settings with which a writer sends each stripe at once, and soon waits for acknowledgements."""


@pytest.mark.parametrize(
    "layout", [RS_3_2, Layout("xor", 2, 1, CELL), Layout("rs-legacy", 3, 3, CELL)], ids=str
)
def test_files_of_lengths_around_each_boundary_are_written_correctly(
    striped: StripedCluster, layout: Layout
) -> None:
    for edge in (CELL, layout.stripe_bytes, 4 * layout.stripe_bytes):
        for length in (edge - 1, edge, edge + 1):
            striped.begin(layout)
            striped.write(DATA[:length], striped.client(**SMALL_PACKETS))
            sizes = [group.block.numBytes for group in striped.groups]
            assert sizes == ([edge, 1] if length > 4 * layout.stripe_bytes else [length])
            assert striped.check_units(DATA[:length]) == list(map(layout.stored_indices, sizes))
            assert set(striped.calls) <= {"addBlock", "complete", "getServerDefaults"}


def test_empty_data_units_get_no_replica(striped: StripedCluster) -> None:
    relay = striped.relay(2)
    striped.write(DATA[: 2 * CELL])
    assert relay.connections == 0


def test_a_flush_has_no_effect(striped: StripedCluster) -> None:
    with striped.writer() as writer:
        for at in range(0, len(DATA), 1001):
            writer.write(DATA[at : at + 1001])
            writer.flush(sync=at == 0)
            writer.update_length()
    assert striped.check_units(DATA) == [WHOLE, WHOLE, [0, 3, 4]]


def test_a_spare_datanode_replaces_one_that_is_dead_at_the_start(striped: StripedCluster) -> None:
    (relay := striped.relay(1)).kill()
    striped.write(DATA)
    assert striped.check_units(DATA) == [WHOLE, WHOLE, [0, 3, 4]]
    assert (relay.connections, striped.calls.count("abandonBlock")) == (1, 1)


def test_a_datanode_that_has_returned_gets_its_unit_again(striped: StripedCluster) -> None:
    client = striped.client()
    for number in (1, 5):
        striped.relay(number).kill()
    striped.write(DATA[:GROUP], client)
    assert striped.check_units(DATA[:GROUP]) == [[0, 1, 2, 3]]
    striped.begin(RS_3_2)
    striped.write(DATA[:GROUP], client)
    assert striped.check_units(DATA[:GROUP]) == [WHOLE]


@pytest.mark.parametrize("expired_tokens", [0, 1, 6])
def test_a_namenode_may_return_the_abandoned_group_again(
    striped: StripedCluster, expired_tokens: int
) -> None:
    striped.keeps_abandoned, striped.expired_tokens = True, expired_tokens
    (relay := striped.relay(1)).kill()
    striped.write(DATA[: 2 * GROUP])
    assert striped.check_units(DATA[: 2 * GROUP]) == [[0, 2, 3, 4], WHOLE]
    assert relay.connections == 1


def test_units_are_given_up_at_the_start_when_the_attempts_are_used_up(
    striped: StripedCluster,
) -> None:
    striped.relay(1).kill()
    striped.write(DATA[:GROUP], striped.client(recoveries_max=0))
    assert striped.check_units(DATA[:GROUP]) == [[0, 2, 3, 4]]


@pytest.mark.parametrize("dead", [(0,), (4,), (1, 2), (2, 3)])
@pytest.mark.parametrize("length", [2 * STRIPE + 1, GROUP])
def test_the_write_survives_datanodes_that_die(
    striped: StripedCluster, dead: tuple[int, ...], length: int
) -> None:
    relays = [striped.relay(number) for number in dead]
    with striped.writer(striped.client(**SMALL_PACKETS)) as writer:
        writer.write(DATA[: 2 * STRIPE])
        for relay in relays:
            relay.kill()
        writer.write(DATA[2 * STRIPE : length])
    left = [index for index in WHOLE if index not in dead]
    with striped.without(*dead):
        assert striped.check_units(DATA[:length]) == [left]
    if length == GROUP:
        update = striped.updates[-1]
        assert [node.datanodeUuid == "null" for node in update.newNodes] == [
            i in dead for i in WHOLE
        ]
        # A dead unit's third cell still fits into the packets in flight, so the writer may notice
        # the death only at the fourth stripe, when the other units have acknowledged three.
        assert update.newBlock.numBytes in (STRIPE, 2 * STRIPE, 3 * STRIPE)
    assert striped.read() == DATA[:length]


def test_a_broken_connection_costs_no_unit(striped: StripedCluster) -> None:
    relay = striped.relay(1)
    with striped.writer(striped.client(**SMALL_PACKETS)) as writer:
        writer.write(DATA[:STRIPE])
        relay.cut()
        writer.write(DATA[STRIPE:GROUP])
    assert striped.check_units(DATA[:GROUP]) == [WHOLE]
    assert len(striped.updates) == 1


def test_units_unknown_to_a_new_active_namenode_keep_their_tokens(striped: StripedCluster) -> None:
    relay = striped.relay(1)
    with striped.writer(striped.client(**SMALL_PACKETS)) as writer:
        writer.write(DATA[:STRIPE])
        striped.unreported = {2, 3, 4}
        relay.kill()
        writer.write(DATA[STRIPE:GROUP])
    assert striped.check_units(DATA[:GROUP]) == [[0, 2, 3, 4]]


def test_memory_does_not_grow_with_the_group(striped: StripedCluster) -> None:
    striped.begin(Layout("rs", 3, 2, 64 << 10), block_cells=128)
    striped.write(b"This loads the coder.")
    striped.begin(striped.layout, block_cells=128)
    tracemalloc.start()
    try:
        with striped.writer(striped.client(packets_in_flight_max=8)) as writer:
            for _ in range(24):
                writer.write(bytes(1 << 20))
        assert tracemalloc.get_traced_memory()[1] < 12 << 20, "this includes the DataNodes"
    finally:
        tracemalloc.stop()
    assert [group.block.numBytes for group in striped.groups] == [24 << 20]


def test_a_silent_datanode_is_given_up_after_one_time_out(
    striped: StripedCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(datanodes, "PER_NODE_MS", 0)
    relay = striped.relay(3)
    with striped.writer(striped.client(socket_timeout_ms=2000, **SMALL_PACKETS)) as writer:
        writer.write(DATA[:STRIPE])
        relay.budget = 0
        writer.write(DATA[STRIPE:GROUP])
    assert striped.check_units(DATA[:GROUP]) == [[0, 1, 2, 4]]
    assert relay.connections == 1


def test_one_loss_too_many_fails_the_write(striped: StripedCluster) -> None:
    relays = [striped.relay(number) for number in (0, 2, 4)]
    with (
        pytest.raises(IOFault, match="failed blocks = 3 > the number of parity blocks = 2"),
        striped.writer(striped.client(**SMALL_PACKETS)) as writer,
    ):
        writer.write(DATA[:STRIPE])
        for relay in relays:
            relay.kill()
        writer.write(DATA[STRIPE:])
    assert "complete" not in striped.calls


def test_a_failed_write_cannot_be_continued(striped: StripedCluster) -> None:
    """The stripe that was being sent is gone, so later data would take its place."""
    writer = striped.writer(striped.client(**SMALL_PACKETS))
    try:
        targets, striped.targets = striped.targets, []
        with pytest.raises(IOFault, match="could only be written to 0"):
            writer.write(DATA[: 2 * STRIPE])
        striped.targets = targets
        for step in (partial(writer.write, DATA[2 * STRIPE : GROUP]), writer.complete):
            with pytest.raises(IOFault, match="/f: an earlier write has failed"):
                step()
    finally:
        writer.disconnect()
    assert striped.groups == []


def test_a_group_without_spare_parity_is_warned_about(
    striped: StripedCluster, caplog: pytest.LogCaptureFixture
) -> None:
    """One more loss destroys such a group (HDFS-17365)."""
    for number in (0, 1, 2):
        striped.relay(number).kill()
    striped.write(DATA[:GROUP])
    assert striped.check_units(DATA[:GROUP]) == [[0, 1, 2]]
    (warning,) = [text for text in caplog.messages if "Block group" in text]
    assert "failed to write 2 blocks (unit 3: the NameNode found no DataNode" in warning
    assert "high risk of losing data" in warning


@pytest.mark.parametrize("written", [0, STRIPE, GROUP - 1])
def test_a_setting_lowers_the_number_of_tolerated_losses(
    striped: StripedCluster, written: int
) -> None:
    """The limit holds at the start of a group, within it and at its end (HDFS-17365)."""
    striped.relay(5).kill()
    relays = [striped.relay(number) for number in (0, 3)]
    client = striped.client(lost_units_max=1, **SMALL_PACKETS)
    with (
        pytest.raises(IOFault, match=r"= 2 > dfs.client.ec.write.failed.blocks.tolerated = 1"),
        striped.writer(client) as writer,
    ):
        writer.write(DATA[:written])
        for relay in relays:
            relay.kill()
        writer.write(DATA[written:GROUP])
    assert "complete" not in striped.calls
    striped.begin(RS_3_2)
    for number in (0, 5):
        striped.relay(number).kill()
    striped.write(DATA[:GROUP], striped.client(lost_units_max=1))
    assert striped.check_units(DATA[:GROUP]) == [[0, 1, 2, 3]]


def test_a_second_writer_begins_a_new_group(striped: StripedCluster) -> None:
    striped.write(DATA[:100])
    with striped.writer() as writer:
        writer.continue_after(striped.file().blocks[0], new_block=True)
        writer.write(DATA[100:GROUP])
    assert striped.check_units(DATA[:GROUP]) == [[0, 3, 4], WHOLE]
    with striped.without(0):
        assert striped.read() == DATA[:GROUP]
