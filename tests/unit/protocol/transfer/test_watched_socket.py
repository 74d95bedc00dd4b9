"""A stream with a watch, on real sockets."""

from __future__ import annotations

import socket
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager

import pytest

from hdfsd.base.errors import DataNodeLost, DeadlineExceeded
from hdfsd.base.ids import Address
from hdfsd.protocol.transfer.stream import Stream
from hdfsd.protocol.transfer.watched_socket import Watch

Check = Callable[[socket.socket], None]


@contextmanager
def watched(check: Check, timeout_ms: int = 60_000) -> Iterator[Stream]:
    """Connects a stream whose watch gets the other end of the connection."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        watch = Watch(5, lambda: check(far))
        address = Address(*listener.getsockname())
        with closing(Stream.connect(address, timeout_ms=60_000, watch=watch)) as stream:
            stream.set_timeouts(timeout_ms, timeout_ms)
            with listener.accept()[0] as far:
                yield stream


def test_a_receive_goes_on_after_a_check() -> None:
    with watched(lambda far: far.sendall(b"x")) as stream:
        assert stream.take(3) == b"xxx"


def test_a_send_that_is_checked_half_way_loses_nothing() -> None:
    data, received = bytes(range(251)) * 40_000, bytearray()
    with watched(lambda far: received.extend(far.recv(1 << 22))) as stream:
        stream.send(data)
    assert received
    assert received == data[: len(received)]


def test_the_timeouts_still_count() -> None:
    with watched(lambda far: None, timeout_ms=30) as stream:
        with pytest.raises(DeadlineExceeded, match="sent nothing for 30 ms"):
            stream.take(1)
        with pytest.raises(DeadlineExceeded, match="accepted no data for 30 ms"):
            stream.send(bytes(64 << 20))


def test_the_error_of_the_watch_ends_all_further_calls() -> None:
    def give_up(far: socket.socket) -> None:
        raise DataNodeLost("lost")

    with watched(give_up) as stream:
        with pytest.raises(DataNodeLost):
            stream.take(1)
        with pytest.raises(DataNodeLost):
            stream.send(b"x")
