"""Reads of erasure-coded files from real data ports, around missing, corrupt and slow units."""

from __future__ import annotations

import random
import tracemalloc
from itertools import combinations
from pathlib import Path

import pytest

from hdfsd.base.config.replicas.data_port import DataPortSecurity
from hdfsd.base.errors import IOFault
from hdfsd.client.file_reader import Span, read_file
from hdfsd.client.striped.group_reader import StripedFile
from hdfsd.protocol.erasure.layout import Layout
from tests.support.fakes.striped_cluster import CELL, RS_3_2, StripedCluster

STRIPE, GROUP = 3 * CELL, 12 * CELL
DATA = random.Random(1).randbytes(GROUP + STRIPE + CELL + 100)


@pytest.mark.parametrize("length", [1, CELL, CELL + 1, STRIPE - 1, STRIPE + 1, GROUP, GROUP + 1])
def test_any_units_up_to_the_parity_count_may_be_missing(
    striped: StripedCluster, length: int
) -> None:
    striped.write(data := DATA[:length])
    for count in range(3):
        for missing in combinations(range(5), count):
            with striped.without(*missing):
                assert striped.read() == data, missing
    with striped.without(0, 3, 4), pytest.raises(IOFault, match="3 missing blocks, and RS-3-2-2k"):
        striped.read()


@pytest.mark.parametrize("missing", [(), (1,), (0, 2), (0, 3)])
def test_positioned_reads(striped: StripedCluster, missing: tuple[int, ...]) -> None:
    striped.write(DATA)
    edges = [0, 1, CELL - 1, CELL + 1, STRIPE, GROUP - 1, GROUP + STRIPE + 150, len(DATA) + 1]
    with striped.without(*missing):
        for start, end in combinations(edges, 2):
            assert striped.read_range(start, end) == DATA[start:end], (start, end)


@pytest.mark.parametrize("bad", [(0, 1), (1, 2), (0, 3), (2, 3)])
@pytest.mark.parametrize("fault", ["corrupt", "dead", "deleted"])
def test_a_read_survives_two_bad_units(
    striped: StripedCluster, bad: tuple[int, int], fault: str
) -> None:
    """Hadoop's reader failed at these (HDFS-16538, HDFS-16544)."""
    striped.write(data := DATA[: GROUP - 5])
    assert striped.check_units(data) == [[0, 1, 2, 3, 4]]
    for index in bad:
        if fault == "corrupt":
            striped.flip(index, CELL + 7)
        elif fault == "dead":
            striped.relay(index).kill()
        else:
            striped.path_of(index).unlink()
    assert striped.read() == data
    assert sorted(striped.reported) == [(index, index) for index in bad if fault == "corrupt"]
    assert striped.read_range(STRIPE + 1, 2 * STRIPE - 1) == data[STRIPE + 1 : 2 * STRIPE - 1]
    with striped.without(*bad):
        assert len(striped.check_units(data)[0]) == 3


def test_one_bad_unit_too_many_ends_the_read_after_the_last_good_stripe(
    striped: StripedCluster,
) -> None:
    striped.write(DATA[:GROUP])
    for index in (0, 1, 4):
        striped.flip(index, 3 * CELL)
    received = bytearray()
    with pytest.raises(
        IOFault, match=r"blk_-\d+_\d+ file=/f \(3 missing.*unit 4: .*Checksum error"
    ):
        for piece in read_file(striped, print, striped.client(), "/f", striped.file()):
            received += piece
    assert received == DATA[: len(received)]
    assert sorted(striped.reported) == [(0, 0), (1, 1), (4, 4)]


def test_a_unit_that_is_corrupt_in_one_stripe_is_used_for_others(striped: StripedCluster) -> None:
    striped.begin(Layout("rs", 3, 2, 1 << 20))
    striped.write(data := random.Random(2).randbytes(9 << 20))
    for index in range(3):
        striped.flip(index, index << 20)
    assert striped.read() == data
    assert striped.calls.count("getBlockLocations") == 0


def test_checksums_can_be_ignored(striped: StripedCluster) -> None:
    striped.write(DATA[:100])
    striped.flip(0, 0)
    pieces = read_file(striped, print, striped.client(), "/f", striped.file(), Span(0, False))
    assert b"".join(pieces) == bytes([DATA[0] ^ 1]) + DATA[1:100]


@pytest.mark.parametrize("budget", [0, 100])
def test_a_silent_datanode_is_waited_for_once(striped: StripedCluster, budget: int) -> None:
    """The connection's time-out is a day, so only the decoding can end these reads."""
    striped.write(DATA)
    (relay := striped.relay(1)).budget = budget
    client = striped.client(slow_unit_ms=300, socket_timeout_ms=86_400_000)
    assert striped.read(client) == DATA
    assert relay.connections >= 1
    assert client.is_doubtful(striped.targets[1])
    assert client.excluded == [], "it still gets new blocks"
    assert striped.reported == []


def test_a_doubtful_datanode_is_not_asked_while_others_suffice(striped: StripedCluster) -> None:
    striped.write(DATA)
    relay, client = striped.relay(1), striped.client(slow_unit_ms=0)
    client.doubt(striped.targets[1])
    assert (striped.read(client), relay.connections) == (DATA, 0)
    with striped.without(3, 4):
        assert (striped.read(client), relay.connections) == (DATA, 2), "one request for each group"


def test_a_read_ends_although_all_units_are_slow(striped: StripedCluster) -> None:
    striped.begin(Layout("rs", 3, 2, 1 << 20))
    striped.write(data := random.Random(2).randbytes(3 << 20))
    assert striped.read(striped.client(slow_unit_ms=1)) == data


def test_two_copies_of_a_unit_count_as_one_unit(striped: StripedCluster) -> None:
    striped.write(DATA[:GROUP])
    places = striped.groups[0].places = [(0, 5), (0, 0), (1, 1), (4, 4)]
    assert striped.read() == DATA[:GROUP]
    places.pop()
    with pytest.raises(IOFault, match=r"3 missing blocks.*unit 2: no live DataNode has it"):
        striped.read()


def test_a_prefix_is_decoded_with_the_whole_length_of_its_group(striped: StripedCluster) -> None:
    """A snapshot may end within a group."""
    striped.write(DATA[:GROUP])
    with striped.without(0):
        located = striped.file()
    located.fileLength = 100
    assert b"".join(read_file(striped, print, striped.client(), "/f", located)) == DATA[:100]


def test_a_gap_in_the_locations_is_an_error(striped: StripedCluster) -> None:
    striped.write(DATA)
    located = striped.file()
    del located.blocks[1]
    with pytest.raises(IOFault, match=f"position {GROUP} in /f"):
        list(StripedFile("/f", located).read(striped, striped.client(), 0, len(DATA)))


def test_memory_does_not_grow_with_the_group(striped: StripedCluster) -> None:
    striped.begin(Layout("rs", 3, 2, 64 << 10), block_cells=128)
    striped.write(bytes(24 << 20))
    with striped.without(0, 1):
        pieces = read_file(striped, print, striped.client(), "/f", striped.file())
    tracemalloc.start()
    try:
        assert sum(map(len, pieces)) == 24 << 20
        assert tracemalloc.get_traced_memory()[1] < 12 << 20, "this includes the DataNodes"
    finally:
        tracemalloc.stop()


def test_expired_tokens_are_renewed_over_encrypted_connections(tmp_path: Path) -> None:
    cluster = StripedCluster(tmp_path, RS_3_2.units, DataPortSecurity(encrypts=True))
    try:
        cluster.expired_tokens = 6
        cluster.write(DATA)
        assert cluster.calls.count("abandonBlock") == 1
        assert cluster.check_units(DATA) == [[0, 1, 2, 3, 4]] * 2
        cluster.expired_tokens = 8
        with cluster.without(0, 2):
            assert cluster.read() == DATA
        assert cluster.calls.count("getBlockLocations") == 2
    finally:
        cluster.stop()
