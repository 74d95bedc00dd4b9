"""The room that a DataNode offers, and the NameNode's invitation."""

from __future__ import annotations

from hdfsd.protocol.wire.messages import datanode
from hdfsd.protocol.wire.repair_room import (
    RepairRoom,
    invite,
    invited_after_ms,
    offer_room,
    offered_room,
)


def test_hadoops_messages_have_neither_room_nor_invitation() -> None:
    request, reply = datanode.HeartbeatRequestProto(), datanode.HeartbeatResponseProto()
    assert (offered_room(request), invited_after_ms(reply)) == (None, None)
    offer_room(request, RepairRoom(3, 0, 1))
    invite(reply, 0)
    assert (offered_room(request), invited_after_ms(reply)) == (RepairRoom(3, 0, 1), 0)


def test_room_ends_with_its_orders_or_with_both_its_bytes_and_its_streams() -> None:
    room = RepairRoom(orders=3, size_bytes=100, streams=2)
    assert room.after(500).is_open
    assert not room.after(500).after(1).is_open
    assert room.after(1).after(1).is_open
    assert not room.after(1).after(1).after(1).is_open
