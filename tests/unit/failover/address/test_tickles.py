"""Which connections are tickled, and the formats on the way."""

from __future__ import annotations

import struct
import sys
from ipaddress import IPv4Address

import pytest
from hypothesis import given
from hypothesis import strategies as st

from hdfsd.failover.address import tickles
from hdfsd.failover.address.tickles import ATTEMPTS, PAUSE_MS, Connection, Tickles

IP = IPv4Address("10.0.0.9")
ONE, TWO = (Connection(8020, bytes((10, 0, 0, 4)), port) for port in (0xC001, 0xC002))
PORTS = st.integers(0, 0xFFFF)
CONNECTIONS = st.builds(Connection, PORTS, st.binary(min_size=4, max_size=4), PORTS)


@pytest.mark.skipif(sys.byteorder != "little", reason="the lines are from a little-endian machine")
def test_only_connections_of_clients_to_the_address_are_listed() -> None:
    mapped = "0000000000000000FFFF0000"
    table = [
        "  sl  local_address rem_address   st tx_queue rx_queue",
        "   0: 0900000A:1F54 00000000:0000 0A 00000000:00000000 00:00000000",
        "   1: 0900000A:1F54 0400000A:C001 01 00000000:00000000 00:00000000",
        f"   2: {mapped}0900000A:1F54 {mapped}0400000A:C002 04 00000000:00000000 00:00000000",
        "   3: 0900000A:1F54 0400000A:C003 06 00000000:00000000 00:00000000",
        "   4: 0100000A:C004 0900000A:1F54 01 00000000:00000000 00:00000000",
    ]
    assert list(tickles.connections_to(IP, table)) == [ONE, TWO]


@given(st.frozensets(CONNECTIONS))
def test_a_list_is_decoded_as_it_was(connections: frozenset[Connection]) -> None:
    assert tickles.decode(tickles.encode(connections)) == connections
    with pytest.raises(ValueError, match="not a list"):
        tickles.decode(tickles.encode(connections) + b"x")


@given(CONNECTIONS)
def test_a_tickle_has_a_valid_checksum(connection: Connection) -> None:
    segment = tickles.tickle(IP, connection)
    total = sum(struct.unpack("!16H", IP.packed + connection.client_ip + b"\0\6\0\x14" + segment))
    while total > 0xFFFF:
        total = (total & 0xFFFF) + (total >> 16)
    assert total == 0xFFFF
    assert struct.unpack_from("!HH", segment) == (connection.port, connection.client_port)


def test_a_connection_is_tickled_a_limited_number_of_times_for_each_move() -> None:
    state = Tickles()
    state.reported("peer", {ONE})
    times = [now for now in range(0, 60_000, 100) if state.due(set(), now)]
    assert times == [n * PAUSE_MS for n in range(ATTEMPTS)]
    state.address_lost()
    assert state.due(set(), 60_000) == [ONE]


def test_connections_that_are_here_or_closed_are_left_alone() -> None:
    state = Tickles()
    state.reported("peer", {ONE, TWO})
    assert state.due({TWO}, 0) == [ONE]
    state.reported("peer", set())
    assert state.due(set(), PAUSE_MS) == []
