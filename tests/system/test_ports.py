"""The ports that tests choose for their daemons."""

from __future__ import annotations

import socket

from tests.support.ports import cluster_ports, free_ports


def test_ports_that_are_not_bound_yet_are_not_given_out_again() -> None:
    given = [
        port for _ in range(10) for port in (*free_ports(1), *cluster_ports(), *free_ports(13))
    ]
    assert len(set(given)) == len(given)


def test_a_port_in_use_is_skipped() -> None:
    (last,) = free_ports(1)
    with socket.create_server(("127.0.0.1", last)):
        assert all(last not in free_ports(25) for _ in range(100))
