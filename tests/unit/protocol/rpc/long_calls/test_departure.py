"""The kernel knows that a client has left before its last call has been read."""

from __future__ import annotations

import asyncio
import select
import socket

from hdfsd.protocol.rpc.long_calls.departure import has_left


def test_a_client_has_left_although_its_data_is_unread() -> None:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        with socket.create_connection(listener.getsockname()) as client:
            served, _ = listener.accept()
            transport = asyncio.BaseTransport({"socket": served})
            client.sendall(b"a call")
            was_there = not has_left(transport)
        with served:
            closed = select.poll()
            closed.register(served, select.POLLRDHUP)
            closed.poll()
            assert was_there
            assert has_left(transport)


def test_a_transport_without_a_socket_counts_as_connected() -> None:
    assert not has_left(asyncio.BaseTransport())
