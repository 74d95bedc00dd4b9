"""The receive buffers of data connections."""

from __future__ import annotations

import socket
from contextlib import closing

import pytest

from hdfsd.base.ids import Address
from hdfsd.protocol.transfer.stream import BUFFER_BYTES, SMALL_BUFFER_BYTES, Stream


@pytest.mark.parametrize(
    ("receives_data", "size_bytes"), [(True, BUFFER_BYTES), (False, SMALL_BUFFER_BYTES)]
)
def test_a_buffer_serves_the_next_connection_but_never_two_at_once(
    receives_data: bool, size_bytes: int
) -> None:
    with socket.create_server(("127.0.0.1", 0)) as listener:

        def connect() -> closing[Stream]:
            address = Address(*listener.getsockname())
            return closing(Stream.connect(address, timeout_ms=60_000, receives_data=receives_data))

        with connect() as first:
            buffer = first.buffer
        first.close()
        with connect() as second, connect() as third:
            assert len(buffer) == len(third.buffer) == size_bytes
            assert second.buffer is buffer
            assert third.buffer is not buffer
