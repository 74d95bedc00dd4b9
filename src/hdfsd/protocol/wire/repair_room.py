"""Data. The fields of a heartbeat and its reply with which a DataNode asks for repairs.

Hadoop's DataNodes never ask, and Hadoop's NameNode never invites, so both keep Hadoop's pace.

The fields are varints with numbers from 10101 on, which Hadoop skips. The orders are Hadoop's
commands. `xceiverCount` leaves out arriving copies, so that they do not make a DataNode too busy
for writers.
"""

from __future__ import annotations

from typing import NamedTuple

from hdfsd.protocol.wire.messages import datanode
from hdfsd.protocol.wire.own_fields import add_numbers, numbers_of

ROOM_FIELDS = (10_101, 10_102, 10_103)
PAUSE_FIELDS = (10_101,)


class RepairRoom(NamedTuple):
    """The copies and reconstructions that a DataNode could begin now."""

    orders: int = 0
    size_bytes: int = 0
    """The bytes that these orders may read. The last order may exceed them."""
    streams: int = 0
    """The number of the orders that may have any size."""

    @property
    def is_open(self) -> bool:
        return self.orders > 0 and (self.size_bytes > 0 or self.streams > 0)

    def after(self, size_bytes: int) -> RepairRoom:
        """Returns the room that an order of this size leaves."""
        return RepairRoom(
            max(0, self.orders - 1), max(0, self.size_bytes - size_bytes), max(0, self.streams - 1)
        )


def offer_room(request: datanode.HeartbeatRequestProto, room: RepairRoom) -> None:
    add_numbers(request, ROOM_FIELDS, room)


def offered_room(request: datanode.HeartbeatRequestProto) -> RepairRoom | None:
    values = numbers_of(request, ROOM_FIELDS)
    return None if values is None else RepairRoom(*values)


def invite(reply: datanode.HeartbeatResponseProto, pause_ms: int) -> None:
    """Tells the DataNode that repairs are waiting, and that it may ask again after the pause."""
    add_numbers(reply, PAUSE_FIELDS, [pause_ms])


def invited_after_ms(reply: datanode.HeartbeatResponseProto) -> int | None:
    values = numbers_of(reply, PAUSE_FIELDS)
    return None if values is None else values[0]
