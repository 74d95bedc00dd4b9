"""The server's end of a connection with privacy, byte by byte."""

from __future__ import annotations

import pytest

from hdfsd.base.config.protection.security import Protection, SecuritySettings
from hdfsd.protocol.rpc.calling.client_connection import ClientConnection
from hdfsd.protocol.rpc.connection import Output, Protect, Request, ServerConnection, ServerEvent
from hdfsd.protocol.rpc.frames import Disconnect, ResponseHeader
from hdfsd.protocol.wire.framing import read_delimited
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, PROTOCOLS
from tests.support.fakes.kerberos import FakeLogin, kerberos_handshake, wrapped

CLIENT = ClientConnection(bytes(16))
CONTEXT = CLIENT.context(CLIENT_PROTOCOL, None, None)
CALL = CLIENT.request(PROTOCOLS[CLIENT_PROTOCOL].methods["msync"], b"", call_id=7)


def after_handshake(data: bytes, piece: int = 1 << 20, **settings: bool) -> list[ServerEvent]:
    chosen = SecuritySettings(kerberos=True, rpc_protection=(Protection.PRIVACY,), **settings)
    server = ServerConnection("10.0.0.1", login=FakeLogin(settings=chosen))
    data = kerberos_handshake() + data
    events: list[ServerEvent] = []
    for at in range(0, len(data), piece):
        events += server.receive(data[at : at + piece])
    return events[[type(event) for event in events].index(Protect) + 1 :]


@pytest.mark.parametrize("piece", [1, 7, 1 << 20])
@pytest.mark.usefixtures("both_twins")
def test_wraps_are_pieces_of_one_stream(piece: int) -> None:
    stream = CONTEXT + CALL + CALL
    pieces = stream[:5], stream[5:-3], stream[-3:]
    events = after_handshake(b"".join(map(wrapped, pieces)), piece)
    assert [event.call_id for event in events if isinstance(event, Request)] == [7, 7]


@pytest.mark.parametrize("sent", [CONTEXT + CALL, wrapped(CONTEXT) + CALL], ids=["all", "later"])
def test_an_unwrapped_frame_needs_the_setting_that_the_refusal_names(sent: bytes) -> None:
    reply, end = after_handshake(sent)
    assert isinstance(reply, Output)
    assert b"hdfsd.rpc.unwrapped-requests.allowed=true" in reply.data
    # The Go client accepts only the id of its call, and prints only the class.
    header = ResponseHeader.FromString(read_delimited(reply.data, 4)[0])
    assert header.callId == 7
    assert "hdfsd.rpc.unwrapped-requests.allowed" in header.exceptionClassName
    assert isinstance(end, Disconnect)
    (request,) = after_handshake(sent, accepts_unwrapped=True)
    assert isinstance(request, Request)


def test_a_second_handshake_is_refused() -> None:
    end = after_handshake(kerberos_handshake()[7:], accepts_unwrapped=True)[-1]
    assert end == Disconnect("Negotiation is already complete")
