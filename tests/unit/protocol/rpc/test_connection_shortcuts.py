"""The headers that rpc.connection reads and writes as bytes equal those of protobuf's codec."""

from random import Random
from unittest.mock import patch

import pytest

from hdfsd.base import native
from hdfsd.base.errors import FileNotFound
from hdfsd.protocol.rpc.connection import RequestHeader, ServerConnection, ServerEvent
from hdfsd.protocol.rpc.frames import ResponseHeader, failure_frame, success_frame
from hdfsd.protocol.wire.framing import delimited, frame
from tests.unit.protocol.rpc.test_connection import CLIENT_ID, GET_FILE_INFO, OPENING


def random_stream(random: Random) -> list[bytes]:
    """Returns similar calls in two pieces. Often one byte is damaged."""
    header = RequestHeader(rpcKind=2, rpcOp=0, clientId=CLIENT_ID)
    if random.random() < 0.3:
        header.callerContext.context = "c" * random.choice((5, 200))
    first_id, data = 2 ** random.choice((3, 6, 10, 13, 20, 27, 30)) - 3, bytearray()
    for call_id in range(first_id, first_id + 6):
        header.callId, header.retryCount = call_id, int(random.random() < 0.1)
        parameter = delimited(random.randbytes(random.choice((0, 5, 127, 128, 300))))
        start = len(data)
        data += frame(
            delimited(header.SerializeToString()), GET_FILE_INFO.request_header, parameter
        )
        if random.random() < 0.15:
            data[random.randrange(start, random.choice((start + 16, len(data))))] ^= (
                1 << random.randrange(8)
            )
    cut = random.randrange(len(data))
    return [bytes(data[:cut]), bytes(data[cut:])]


def test_random_calls_are_read_as_the_decoder_reads_them(monkeypatch: pytest.MonkeyPatch) -> None:
    def read(pieces: list[bytes], bytes_max: int) -> list[list[ServerEvent]]:
        return list(map(ServerConnection("", bytes_max).receive, (OPENING, *pieces)))

    monkeypatch.setattr(native, "AVAILABLE", False)
    random = Random(0)
    cases = [(random_stream(random), random.choice((380, 1000))) for _ in range(3000)]
    with patch.object(ServerConnection, "_split_like_last", lambda *_: 0):
        expected = [read(*case) for case in cases]
    for case, events in zip(cases, expected, strict=True):
        assert read(*case) == events


def test_random_replies_are_written_as_the_encoder_writes_them() -> None:
    random, server = Random(0), ServerConnection("")
    for _ in range(2000):
        call_id = random.getrandbits(random.randrange(32)) - 3
        client_id, retries = random.randbytes(random.randrange(140)), random.randrange(-1, 99)
        state_id = random.choice((None, -1, random.getrandbits(40)))
        text = "é" * random.randrange(99)
        header = ResponseHeader(
            callId=call_id % 2**32,
            status=ResponseHeader.SUCCESS,
            serverIpcVersionNum=9,
            clientId=client_id,
            retryCount=retries,
            stateId=state_id,
        )
        tail, payload = server.reply_tail(client_id, retries), text.encode()
        expected = frame(delimited(header.SerializeToString()), delimited(payload))
        assert success_frame(call_id, tail, payload, state_id) == expected
        header.status, header.errorDetail = header.ERROR, header.ERROR_APPLICATION
        header.exceptionClassName, header.errorMsg = FileNotFound.java_class, text
        found = failure_frame(call_id, client_id, retries, FileNotFound(text), state_id=state_id)
        assert found == frame(delimited(header.SerializeToString()))
