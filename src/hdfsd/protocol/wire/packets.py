"""Core. Bytes of the data transfer protocol, version 28: operations, packets, acknowledgements.

Nothing here waits: every reader returns None if it needs more bytes, and raises PeerError for bytes
that cannot become valid.

A request is a u16 version, a u8 operation and a delimited message. A packet has an i32 (4 plus the
bytes of checksums and data), the header's length as a u16, a PacketHeaderProto, 4 bytes of checksum
for each chunk, and the data. Sequence numbers start at 0. A heartbeat has the number -1 and no
data. The last packet has no data, `lastPacketInBlock`, and the length of the block as its offset.
No other packet may be empty.
"""

from __future__ import annotations

import struct
from collections.abc import Sequence
from enum import IntEnum
from functools import lru_cache
from typing import NamedTuple

from hdfsd.base.errors import PeerError
from hdfsd.base.twins import restated_in
from hdfsd.protocol.wire import framing
from hdfsd.protocol.wire.messages import DecodeError, Message, data_transfer

TRANSFER_VERSION = 28
OP_PREFIX_BYTES = 3
MESSAGE_BYTES_MAX = 1 << 20
"""The size limit for an operation or a reply. The longest real messages carry a few dozen target
nodes."""
PACKET_BYTES_MAX = 16 << 20
"""The default size limit of a packet (dfs.data.transfer.max.packet.size)."""
UNCONGESTED, CONGESTED, NOT_SLOW, SLOW = 1 << 5, 3 << 5, 1 << 7, 2 << 7
"""The signals that a node adds to its status in the flags of an acknowledgement (PipelineAck)."""
_STATUS_BITS = 0xF
PACKET_HEADER_BYTES_MAX = 33
HEARTBEAT_SEQNO = -1
NOTICE_SEQNO = -2
"""The sequence number of an acknowledgement without a packet (PipelineAck.UNKOWN_SEQNO)."""
Status = data_transfer.Status
BytesLike = bytes | bytearray | memoryview


class Op(IntEnum):
    """Operation codes: the byte after the version."""

    WRITE_BLOCK = 80
    READ_BLOCK = 81
    READ_METADATA = 82
    REPLACE_BLOCK = 83
    COPY_BLOCK = 84
    BLOCK_CHECKSUM = 85
    TRANSFER_BLOCK = 86
    REQUEST_SHORT_CIRCUIT_FDS = 87
    RELEASE_SHORT_CIRCUIT_FDS = 88
    REQUEST_SHORT_CIRCUIT_SHM = 89
    BLOCK_GROUP_CHECKSUM = 90
    CUSTOM = 127


class Stage(IntEnum):
    """The reason why a block is being written (OpWriteBlockProto.BlockConstructionStage)."""

    PIPELINE_SETUP_APPEND = 0
    PIPELINE_SETUP_APPEND_RECOVERY = 1
    DATA_STREAMING = 2
    PIPELINE_SETUP_STREAMING_RECOVERY = 3
    PIPELINE_CLOSE = 4
    PIPELINE_CLOSE_RECOVERY = 5
    PIPELINE_SETUP_CREATE = 6
    TRANSFER_RBW = 7
    TRANSFER_FINALIZED = 8


def delimited(message: Message) -> bytes:
    """Serialises a message and prefixes it with its length as a varint."""
    return framing.delimited(message.SerializeToString())


def operation(op: Op, message: Message) -> bytes:
    """Encodes a whole request: the version, the operation and the message."""
    return struct.pack(">HB", TRANSFER_VERSION, op) + delimited(message)


@restated_in("datanode::read_runs::serve_one")
def split_operation(data: BytesLike) -> int:
    """Returns the operation byte from the first OP_PREFIX_BYTES bytes of a request. Raises
    PeerError for another protocol version."""
    version, op = struct.unpack_from(">HB", data)
    if version != TRANSFER_VERSION:
        raise PeerError(f"data transfer version {version} is not {TRANSFER_VERSION}")
    return int(op)


@restated_in("datanode::read_runs::short_delimited")
def message_bounds(data: BytesLike, start: int, end: int) -> tuple[int, int] | None:
    """Returns the start and end of the body of the delimited message at `start`, or None if it is
    incomplete.

    Raises PeerError for a length above MESSAGE_BYTES_MAX or an invalid varint.
    """
    if start >= end:
        return None
    if (size := data[start]) < 0x80:
        return (start + 1, start + 1 + size) if start + size < end else None
    size = shift = 0
    for at in range(start, min(end, start + 5)):
        byte = data[at]
        size |= (byte & 0x7F) << shift
        if byte < 0x80:
            if size > MESSAGE_BYTES_MAX:
                raise PeerError(f"a message of {size} bytes exceeds {MESSAGE_BYTES_MAX}")
            return (at + 1, at + 1 + size) if at + 1 + size <= end else None
        shift += 7
    if end - start >= 5:
        raise PeerError("a message length is not a 32-bit varint")
    return None


@restated_in("datanode::read_runs::of")
def parse[M: Message](kind: type[M], data: BytesLike) -> M:
    """Parses a message from exactly these bytes. Raises PeerError."""
    message = kind()
    try:
        message.ParseFromString(bytes(data))
    except DecodeError as error:
        raise PeerError(f"{kind.__name__}: {error}") from None
    if not message.IsInitialized():
        raise PeerError(f"{kind.__name__}: a required field is missing")
    return message


class Packet(NamedTuple):
    """One packet in a buffer: the fields of its header, and the offsets of its parts."""

    offset_in_block: int
    seqno: int
    last: bool
    data_bytes: int
    sync: bool
    start: int
    crcs_start: int
    data_start: int
    end: int


_LENGTHS = struct.Struct(">iH")
_HEADER = struct.Struct("<BqBqBBBi")
_HEADER_TAGS = (0x09, 0x11, 0x18, 0x25)
_SEQNO_TAG = b"\x08"
_SYNC_TAIL = b"\x28\x01"


@restated_in("datanode::relay::take_packets", "crate::read_packets::split_packet")
def scan_packet(
    data: BytesLike, start: int, end: int, bytes_max: int = PACKET_BYTES_MAX
) -> Packet | None:
    """Returns the packet at `start`, or None if not all of it has arrived before `end`.

    Raises PeerError for lengths that no packet can have.
    """
    if end - start < _LENGTHS.size:
        return None
    packet_bytes, header_bytes = _LENGTHS.unpack_from(data, start)
    header_start = start + _LENGTHS.size
    crcs_start = header_start + header_bytes
    _check_lengths(packet_bytes, header_bytes, bytes_max)
    if end < crcs_start:
        return None
    offset, seqno, last, data_bytes, sync = _header(data, header_start, crcs_start)
    data_start = crcs_start + packet_bytes - 4 - data_bytes
    if data_bytes < 0 or data_start < crcs_start or offset < 0:
        raise PeerError(
            f"a packet of {packet_bytes} bytes can't hold {data_bytes} data bytes"
            f" at offset {offset}"
        )
    if end < data_start + data_bytes:
        return None
    return Packet(
        offset,
        seqno,
        last,
        data_bytes,
        sync,
        start,
        crcs_start,
        data_start,
        data_start + data_bytes,
    )


def packet_bytes_wanted(
    data: BytesLike, start: int, end: int, bytes_max: int = PACKET_BYTES_MAX
) -> int:
    """Returns the size of the whole packet at `start`, or a lower bound until its length fields
    have arrived."""
    if end - start < _LENGTHS.size:
        return _LENGTHS.size
    packet_bytes, header_bytes = _LENGTHS.unpack_from(data, start)
    _check_lengths(packet_bytes, header_bytes, bytes_max)
    return int(_LENGTHS.size + header_bytes + packet_bytes - 4)


def packet_header(
    *, offset: int, seqno: int, data_bytes: int, crcs_bytes: int, last: bool, sync: bool = False
) -> bytes:
    """Returns the bytes of a packet before its checksums."""
    header = _HEADER.pack(0x09, offset, 0x11, seqno, 0x18, last, 0x25, data_bytes)
    if sync:
        header += _SYNC_TAIL
    return _LENGTHS.pack(4 + crcs_bytes + data_bytes, len(header)) + header


class Ack(NamedTuple):
    """An acknowledgement (PipelineAckProto), with one status per node from its sender to the end of
    the pipeline."""

    seqno: int
    statuses: tuple[int, ...]

    @property
    def signals(self) -> tuple[int, ...]:
        """The signals of the same nodes; empty if none of them sends any."""
        return ()


class _SignalledAck(Ack):
    signals: tuple[int, ...] = ()


def ack_message(seqno: int, statuses: Sequence[int], signals: tuple[int, ...] = ()) -> bytes:
    """Encodes a delimited PipelineAckProto. `signals` are those of the first nodes."""
    number = framing.varint(seqno << 1 ^ seqno >> 63)  # The field is a sint64.
    head, tail = _around_seqno(len(number), tuple(statuses), signals)
    return head + number + tail


@lru_cache(maxsize=64)
def _around_seqno(
    seqno_bytes: int, statuses: tuple[int, ...], signals: tuple[int, ...]
) -> tuple[bytes, bytes]:
    """Encodes the bytes of an acknowledgement around its sequence number, which are the same for
    nearly all packets."""
    flags = [status | sum(signals[at : at + 1]) for at, status in enumerate(statuses)]
    message = data_transfer.PipelineAckProto(reply=statuses, flag=flags)  # type: ignore[arg-type]
    tail = message.SerializePartialToString()
    return framing.varint(len(_SEQNO_TAG) + seqno_bytes + len(tail)) + _SEQNO_TAG, tail


@restated_in("datanode::relay::take_acks")
def scan_acks(data: BytesLike, start: int, end: int) -> tuple[list[Ack], int]:
    """Returns all complete acknowledgements, and the offset of the first incomplete one.

    Raises PeerError.
    """
    acks: list[Ack] = []
    while start < end and (bounds := message_bounds(data, start, end)):
        message = parse(data_transfer.PipelineAckProto, data[bounds[0] : bounds[1]])
        # A slice of a repeated field is much faster than its iterator.
        ack = Ack(message.seqno, tuple(message.reply[:]))
        if (flags := message.flag[:]) and max(flags) > _STATUS_BITS:
            ack = signalled = _SignalledAck(*ack)
            signalled.signals = tuple(flag & ~_STATUS_BITS for flag in flags)
        acks.append(ack)
        start = bounds[1]
    return acks, start


@restated_in("datanode::packet_writer::parse", "crate::read_packets::split_packet")
def _header(data: BytesLike, start: int, end: int) -> tuple[int, int, bool, int, bool]:
    # Parses a packet header. All known writers send the fixed-size fields in one order, which has a
    # fast path; other headers are parsed as protobuf.
    if end - start >= _HEADER.size:
        tag1, offset, tag2, seqno, tag3, last, tag4, data_bytes = _HEADER.unpack_from(data, start)
        rest = end - start - _HEADER.size
        if (tag1, tag2, tag3, tag4) == _HEADER_TAGS and last < 2:
            if rest == 0:
                return offset, seqno, last == 1, data_bytes, False
            if rest == 2 and data[start + _HEADER.size : end] == _SYNC_TAIL:
                return offset, seqno, last == 1, data_bytes, True
    message = parse(data_transfer.PacketHeaderProto, data[start:end])
    return (
        message.offsetInBlock,
        message.seqno,
        message.lastPacketInBlock,
        message.dataLen,
        message.syncBlock,
    )


@restated_in("datanode::relay::take_packets", "crate::read_packets::split_packet")
def _check_lengths(packet_bytes: int, header_bytes: int, bytes_max: int) -> None:
    if not 4 <= packet_bytes <= bytes_max:
        raise PeerError(f"invalid packet length {packet_bytes} (expected 4 to {bytes_max})")
    if header_bytes > PACKET_HEADER_BYTES_MAX * 8:
        raise PeerError(
            f"a packet header of {header_bytes} bytes exceeds {PACKET_HEADER_BYTES_MAX * 8}"
        )
