"""The client's end reads whole, divided and damaged replies."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import (
    FileNotFound,
    RpcVersionMismatch,
)
from hdfsd.protocol.rpc.calling.client_connection import (
    ClientConnection,
    Refused,
    Response,
    message_of,
)
from hdfsd.protocol.rpc.connection import (
    Output,
    ServerConnection,
)
from hdfsd.protocol.rpc.frames import Disconnect, failure_frame, success_frame
from hdfsd.protocol.wire.framing import delimited, frame

CLIENT_ID = b"0123456789abcdef"
SAMPLE = success_frame(1, ServerConnection("").reply_tail(CLIENT_ID, 0), b"status")


@pytest.mark.parametrize("step", [1, 3, 10**6])
def test_answers_in_pieces(step: int) -> None:
    tail = ServerConnection("").reply_tail(CLIENT_ID, 0)
    data = success_frame(3, tail, b"abc") + success_frame(2, tail, b"") + SAMPLE
    end, events = ClientConnection(CLIENT_ID), []
    for offset in range(0, len(data), step):
        events += end.receive(data[offset : offset + step])
    assert events[:2] == [Response(3, None, b"abc", None), Response(2, None, b"", None)]
    assert isinstance(events[2], Response)
    assert events[2].call_id == 1


def test_only_the_message_is_kept_of_a_java_stack_trace() -> None:
    text = "File does not exist: /a\nin two lines\n\tat org.apache.Foo.bar(Foo.java:1)\n\tat x"
    assert message_of(text) == "File does not exist: /a\nin two lines"
    (event,) = ClientConnection(CLIENT_ID).receive(failure_frame(1, b"", 0, FileNotFound(text)))
    assert isinstance(event, Response)
    assert isinstance(event.fault, FileNotFound)
    assert event.fault.message == "File does not exist: /a\nin two lines"


def test_a_fatal_answer_ends_the_connection() -> None:
    output = ServerConnection("").receive(b"hrpc\x0a\x00\x00")[0]
    assert isinstance(output, Output)
    end = ClientConnection(CLIENT_ID)
    (event,) = end.receive(output.data + SAMPLE)
    assert isinstance(event, Refused)
    assert isinstance(event.fault, RpcVersionMismatch)
    assert end.receive(SAMPLE) == []


@pytest.mark.parametrize(
    "data",
    [
        frame(),
        frame(b"\xff" * 20),
        frame(delimited(b"\x08\x01")),
        frame(delimited(b"\x08\x01\x10\x00") + b"\x05abc"),
        b"\xff\xff\xff\xff",
        b"\x7f\xff\xff\xff",
    ],
)
def test_answers_that_can_t_be_read_end_the_connection(data: bytes) -> None:
    end = ClientConnection(CLIENT_ID)
    (event,) = end.receive(data)
    assert isinstance(event, Disconnect)
    assert end.receive(SAMPLE) == []
