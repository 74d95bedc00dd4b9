"""Core. A reply in pieces means the same as a whole one."""

from __future__ import annotations

import pytest

from hdfsd.datanode.transfer.held_reply import HeldReply
from hdfsd.datanode.transfer.peers import op_reply
from hdfsd.protocol.wire.packets import Status, message_bounds


@pytest.mark.parametrize("pieces", [0, 1, 5_000])
@pytest.mark.parametrize("text", ["", "a", "ab", "€" * 2_000], ids=len)
@pytest.mark.parametrize("status", [Status.SUCCESS, Status.ERROR_ACCESS_TOKEN])
def test_the_end_decides_the_reply(pieces: int, text: str, status: int) -> None:
    held, reply = HeldReply(), op_reply(status, text)
    reply.firstBadLink = "10.0.0.1:9866"
    sent = b"".join(held.next_piece() for _ in range(pieces))
    assert message_bounds(sent, 0, len(sent)) is None
    sent += held.end(reply) + held.next_piece()
    start, end = message_bounds(sent, 0, len(sent)) or (0, 0)
    found = reply.FromString(sent[start:])
    assert (end, found.status, found.firstBadLink) == (len(sent), status, reply.firstBadLink)
    assert found.message[:200] == text[:200]
