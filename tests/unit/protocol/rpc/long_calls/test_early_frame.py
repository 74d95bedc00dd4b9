"""A frame that was begun early is an ordinary reply for the client that reads it."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import IOFault, PeerError
from hdfsd.protocol.rpc.calling.client_connection import ClientConnection, Response
from hdfsd.protocol.rpc.frames import failure_frame, success_frame
from hdfsd.protocol.rpc.long_calls.early_frame import (
    EARLY_BYTES,
    MESSAGE_ROOM_BYTES,
    WAITING_BYTES_MAX,
    EarlyFrame,
)
from hdfsd.protocol.wire.messages import client_namenode

Saved = client_namenode.SaveNamespaceResponseProto
SUCCESS = b"\x10\x00"
SAVED = success_frame(1, SUCCESS, Saved(saved=True).SerializeToString())
FAILED = failure_frame(2, b"", 0, IOFault("no space"))
LARGE = success_frame(3, SUCCESS, bytes(MESSAGE_ROOM_BYTES))


def replies(data: bytes) -> list[Response]:
    events = ClientConnection(b"").receive(data)
    assert all(isinstance(event, Response) for event in events), events
    return events  # type: ignore[return-value]


@pytest.mark.parametrize("count", [1, 4, 7, 100, 2 * EARLY_BYTES])
def test_the_reply_is_the_same_after_any_number_of_early_bytes(count: int) -> None:
    early = EarlyFrame()
    sent = b"".join(early.next_byte() for _ in range(count))
    assert replies(sent) == []
    (reply,) = replies(sent + early.complete(SAVED))
    assert (reply.call_id, Saved.FromString(reply.payload).saved) == (1, True)


def test_errors_and_large_replies_wait_for_one_that_fits_and_stay_unchanged() -> None:
    early = EarlyFrame()
    assert early.complete(FAILED) == b""
    data = early.complete(LARGE + SAVED + FAILED)
    assert data.endswith(FAILED + LARGE + FAILED)
    assert [reply.call_id for reply in replies(data)] == [1, 2, 3, 2]


def test_the_error_of_the_long_call_completes_the_frame() -> None:
    early = EarlyFrame()
    early.is_due = True
    (reply,) = replies(early.complete(FAILED))
    assert reply.fault is not None
    assert reply.fault.message == "no space"


def test_replies_do_not_wait_for_ever_or_without_limit() -> None:
    with pytest.raises(PeerError):
        EarlyFrame().complete(LARGE * (WAITING_BYTES_MAX // MESSAGE_ROOM_BYTES))
    early = EarlyFrame()
    early.is_due = True
    with pytest.raises(PeerError):
        early.complete(LARGE)
