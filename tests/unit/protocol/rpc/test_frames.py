"""Encoded replies equal those of Hadoop."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import (
    NoSuchMethod,
    RemoteFault,
    RpcVersionMismatch,
    StandbyError,
)
from hdfsd.protocol.rpc.calling.client_connection import ClientConnection, Response
from hdfsd.protocol.rpc.connection import (
    ServerConnection,
)
from hdfsd.protocol.rpc.frames import failure_frame, success_frame
from hdfsd.protocol.wire.framing import read_delimited
from hdfsd.protocol.wire.messages import client_namenode, rpc_header

CLIENT_ID = b"0123456789abcdef"
SAMPLE = bytes.fromhex(
    "00000049 1a 0801 1000 1809 3a10 30313233343536373839616263646566 4000 2d 0a2b 0801 1200 1800"
    "2203 08ed03 2a04 726f6f74 3204 726f6f74 3800 4000 5000 5800 688180 01 7000 8001 00 9001 08"
)
"""The reply of Hadoop 3.4.1 to getFileInfo("/")."""


def test_success_frame_is_byte_for_byte_hadoop_s() -> None:
    payload, _ = read_delimited(SAMPLE[4:], 27)
    tail = ServerConnection("").reply_tail(CLIENT_ID, 0)
    assert success_frame(1, tail, payload) == SAMPLE
    parsed = client_namenode.GetFileInfoResponseProto.FromString(payload)
    assert parsed.fs.permission.perm == 0o755
    assert parsed.fs.fileId == 16385


def test_success_frame_reads_as_protobuf() -> None:
    server = ServerConnection("")
    for call_id in (0, 127, 128, 2**31 - 1, -33):
        for retry_count in (-1, 0, 5):
            tail = server.reply_tail(CLIENT_ID, retry_count)
            data = success_frame(call_id, tail, b"x" * 200, state_id=-1)
            head, offset = read_delimited(data[4:], 0)
            answer = rpc_header.RpcResponseHeaderProto.FromString(head)
            assert answer.callId == call_id % 2**32
            assert (answer.clientId, answer.retryCount) == (CLIENT_ID, retry_count)
            assert (answer.status, answer.serverIpcVersionNum, answer.stateId) == (0, 9, -1)
            assert read_delimited(data[4:], offset) == (b"x" * 200, len(data) - 4)


def test_an_empty_result_is_one_zero_byte() -> None:
    tail = ServerConnection("").reply_tail(b"", -1)
    assert success_frame(0, tail, b"")[-1:] == b"\x00"


@pytest.mark.parametrize(
    ("fault", "detail"),
    [
        (StandbyError("no"), 1),
        (NoSuchMethod("no"), 2),
        (RpcVersionMismatch("no"), 6),
        (RemoteFault("no", "com.example.Strange"), 1),
    ],
)
def test_failure_frames_through_the_client(fault: RemoteFault, detail: int) -> None:
    data = failure_frame(9, CLIENT_ID, 2, fault, state_id=77)
    answer = rpc_header.RpcResponseHeaderProto.FromString(read_delimited(data, 4)[0])
    assert (answer.errorDetail, answer.clientId, answer.retryCount) == (detail, CLIENT_ID, 2)
    (event,) = ClientConnection(CLIENT_ID).receive(data)
    assert isinstance(event, Response)
    assert (event.call_id, event.payload, event.state_id) == (9, b"", 77)
    assert type(event.fault) is type(fault)
    assert event.fault is not None
    assert event.fault.wire_class == fault.wire_class
