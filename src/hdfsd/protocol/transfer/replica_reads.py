"""Adapter. Reads a range of one replica from a DataNode, and verifies its checksums.

Source: Hadoop's BlockReaderRemote.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator

from hdfsd.base import native
from hdfsd.base.errors import HdfsdError, InvalidToken, IOFault, PeerError
from hdfsd.base.twins import restated_in
from hdfsd.protocol.transfer.stream import Stream
from hdfsd.protocol.wire.checksum import ChecksumType, ChunkChecksum
from hdfsd.protocol.wire.messages import data_transfer
from hdfsd.protocol.wire.packets import Packet, Status, delimited, packet_bytes_wanted, scan_packet

RUN_BYTES = 128 << 10
"""The size of the further packets that join a piece. The memory of larger pieces would go back to
the system after each use, and page faults would cost more than the rest of the read."""


class BadReplica(HdfsdError):
    """The data from a DataNode does not match its checksums."""


def require_success(reply: data_transfer.BlockOpResponseProto) -> None:
    """Raises InvalidToken or IOFault if a DataNode has refused an operation."""
    if reply.status != Status.SUCCESS:
        kind = InvalidToken if reply.status == Status.ERROR_ACCESS_TOKEN else IOFault
        raise kind(reply.message or Status.Name(reply.status))


def replied_pieces(
    stream: Stream,
    request: data_transfer.OpReadBlockProto,
    on_wait: Callable[[], object] = bool,
    on_checksum: Callable[[ChunkChecksum], object] = bool,
) -> Iterator[bytes]:
    """Yields the bytes for a request that was sent. `on_wait` is called before each wait for
    packets, and may raise. Raises BadReplica, RemoteFault and the errors of a Stream."""
    reply = stream.message(data_transfer.BlockOpResponseProto)
    require_success(reply)
    sent = reply.readOpChecksumInfo.checksum
    kind = sent.type if request.sendChecksums else ChecksumType.NULL
    checksum = ChunkChecksum.checked(kind, sent.bytesPerChecksum)
    on_checksum(checksum)
    offset, end = request.offset, request.offset + request.len
    is_native = native.AVAILABLE and checksum.kind is not ChecksumType.NULL
    while not (packet := _first_packet(stream, on_wait)).last:
        used, piece = 0, b""
        if is_native:
            stop = min(stream.end, packet.end + RUN_BYTES)
            used, piece = native.extension.verified_data(
                kind, sent.bytesPerChecksum, stream.view[stream.start : stop], offset, end
            )
        if not used:
            used, piece = packet.end - stream.start, _data_of(packet, stream, checksum, offset, end)
        stream.start += used
        offset += len(piece)
        yield piece
    stream.start = packet.end
    status = Status.CHECKSUM_OK if request.sendChecksums else Status.SUCCESS
    stream.send(delimited(data_transfer.ClientReadStatusProto(status=status)))


def _first_packet(stream: Stream, on_wait: Callable[[], object]) -> Packet:
    while (packet := scan_packet(stream.view, stream.start, stream.end)) is None:
        on_wait()
        stream.make_room(packet_bytes_wanted(stream.view, stream.start, stream.end))
        stream.fill()
    return packet


@restated_in("crate::read_packets::verified_data")
def _data_of(
    packet: Packet, stream: Stream, checksum: ChunkChecksum, offset: int, end: int
) -> bytes:
    data = stream.view[packet.data_start : packet.end]
    crcs = stream.view[packet.crcs_start : packet.data_start]
    if len(crcs) != checksum.crcs_bytes(len(data)):
        raise PeerError(f"{len(crcs)} bytes of checksums for {len(data)} bytes of data")
    if checksum.first_mismatch(data, crcs) is not None:
        raise BadReplica(f"Checksum error at {packet.offset_in_block}")
    # The first packet starts with a whole chunk, and the last may end with one.
    if offset < packet.offset_in_block:
        raise PeerError(f"bytes from {offset} are missing")
    return bytes(data[offset - packet.offset_in_block : end - packet.offset_in_block])
