"""Adapter. Sends a range of a replica as packets: checksums from the meta file, data by sendfile.

Packets are large, so that a megabyte costs only a few system calls; every client accepts packets of
up to 16 MiB. Source: Hadoop's BlockSender.

The answer to operation 81 names the checksum and `chunkOffset`, the requested offset rounded down
to a chunk. Data starts there and ends with the chunk that holds the last byte. After the last
packet the client sends CHECKSUM_OK (6), SUCCESS (0, it did not verify) or ERROR_CHECKSUM (2). A
range beyond the end of the replica and an unknown replica are answered with ERROR and a text.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import lru_cache

from hdfsd.base import native
from hdfsd.base.errors import CorruptData, IOFault
from hdfsd.datanode.transfer.limits import Throttle
from hdfsd.datanode.transfer.stream import ReplicaStream, StoredPacket
from hdfsd.datanode.volumes.store import ReplicaSnapshot
from hdfsd.wire.checksum import ChecksumType, ChunkChecksum
from hdfsd.wire.framing import varint
from hdfsd.wire.messages import data_transfer
from hdfsd.wire.packets import Status, delimited, packet_header

READ_PACKET_BYTES = 1 << 20
COPY_PACKET_BYTES = 256 << 10
"""The packet size for copies to other DataNodes, whose buffers are sized for the packets of
clients."""
SHORT_READ_BYTES = 128 << 10
"""Up to this length, copying the data is cheaper than the extra system calls of sendfile."""
RUN_PACKETS = 32
"""The number of packets that the extension sends at a time. A new limit applies after them."""


@dataclass(frozen=True, slots=True)
class Range:
    """The range that is sent for a read: the requested bytes, extended to whole chunks."""

    start: int
    end: int

    @property
    def length(self) -> int:
        return self.end - self.start

    @classmethod
    def of(cls, snapshot: ReplicaSnapshot, offset: int, length: int) -> Range:
        """Returns the range to send for a request. Raises IOFault if the replica does not have the
        requested bytes."""
        on_disk, checksum = snapshot.replica.on_disk, snapshot.files.checksum
        if offset > on_disk or offset + length > on_disk:
            raise IOFault(
                f" Offset {offset} and length {length} don't match block "
                f"{snapshot.replica.block} ( blockLen {on_disk} )"
            )
        step = checksum.bytes_per_checksum
        end = -(-(offset + length) // step) * step
        return cls(checksum.chunk_start(offset), min(end, on_disk))


class BlockSender:
    """Sends one range of one replica; the caller closes the snapshot's files."""

    def __init__(
        self,
        snapshot: ReplicaSnapshot,
        span: Range,
        *,
        with_checksums: bool,
        packet_bytes: int,
        throttle: Throttle | None = None,
        verifies: bool = False,
    ) -> None:
        """Prepares the transfer. With `verifies`, a finalized replica is verified on the way."""
        self._throttle = throttle
        self._verifies = verifies
        if throttle is not None:
            packet_bytes = throttle.packet_bytes(packet_bytes)
        self._snapshot = snapshot
        self.span = span
        self._with_checksums = with_checksums
        step = snapshot.files.checksum.bytes_per_checksum
        self._packet_bytes = max(step, packet_bytes - packet_bytes % step)

    @property
    def checksum(self) -> ChunkChecksum:
        """Returns the type of the checksums in the packets."""
        stored = self._snapshot.files.checksum
        if self._with_checksums:
            return stored
        return ChunkChecksum(ChecksumType.NULL, stored.bytes_per_checksum)

    def info(self) -> data_transfer.ReadOpChecksumInfoProto:
        """Describes the checksums, for the reply that precedes the packets."""
        return _reply(self.checksum, self.span.start).readOpChecksumInfo

    def reply_and_send(self, stream: ReplicaStream) -> None:
        """Sends the successful reply to a read request, followed by the packets."""
        checksum, offset = self.checksum, varint(self.span.start)
        reply = _before_offset(checksum.kind, checksum.bytes_per_checksum, len(offset)) + offset
        is_short = 0 < self.span.length <= min(SHORT_READ_BYTES, self._packet_bytes)
        if not (is_short and self._is_free()):
            stream.send_more(reply)
            self.send(stream)
        elif not (self._is_ordinary(stream) and self._send_at_once(stream, reply)):
            self._send_short(stream, reply)

    def _is_free(self) -> bool:
        """Returns whether the next packets are neither verified nor throttled."""
        return not self._verifies and (self._throttle is None or self._throttle.is_free())

    def _is_ordinary(self, stream: ReplicaStream) -> bool:
        """Returns whether the native extension may send the next packets."""
        return (
            native.AVAILABLE
            and stream.is_plain
            and not self._snapshot.last_crc
            and self._snapshot.files.on_timed is None
            and self._is_free()
        )

    def _send_short(self, stream: ReplicaStream, reply: bytes) -> None:
        """Sends the reply, a single data packet and the empty last packet with one system call."""
        at, count = self.span.start, self.span.length
        try:
            crcs, data = self._crcs(at, count), self._snapshot.files.read(at, count)
        except (OSError, CorruptData):
            stream.send(reply)  # Without a reply, the client would blame a stale connection.
            raise
        head = packet_header(offset=at, seqno=0, data_bytes=count, crcs_bytes=len(crcs), last=False)
        last = packet_header(offset=at + count, seqno=1, data_bytes=0, crcs_bytes=0, last=True)
        stream.send(b"".join((reply, head, crcs, data, last)))

    def _send_at_once(self, stream: ReplicaStream, reply: bytes) -> bool:
        """Works like `_send_short` with one call of the native extension. Returns False, with
        nothing sent, if the files can't be read."""
        header, crcs, data = self._stored_packet(0)
        unsent = native.extension.send_ranges(
            stream.fileno(),
            reply + header,
            (crcs, data),
            packet_header(offset=self.span.end, seqno=1, data_bytes=0, crcs_bytes=0, last=True),
        )
        if unsent:
            stream.send(unsent)
        return unsent is not None

    def send(self, stream: ReplicaStream) -> None:
        """Sends all data packets and the empty last packet. Raises LinkError, OSError, or
        CorruptData if checksums are missing; the peer then receives fewer bytes than it expects."""
        seqno, total, end = 0, -(-self.span.length // self._packet_bytes), self.span.end
        while seqno < total:
            run = range(seqno, min(seqno + RUN_PACKETS, total))
            if self._is_ordinary(stream) and (sent := self._send_run(stream, run)):
                seqno += sent
            else:
                self._send_packet(stream, seqno)
                seqno += 1
        stream.send(packet_header(offset=end, seqno=total, data_bytes=0, crcs_bytes=0, last=True))

    def _stored_packet(self, seqno: int) -> StoredPacket:
        files, at = self._snapshot.files, self.span.start + seqno * self._packet_bytes
        count = min(self._packet_bytes, self.span.end - at)
        crcs_bytes = files.checksum.crcs_bytes(count) if self._with_checksums else 0
        return (
            packet_header(
                offset=at, seqno=seqno, data_bytes=count, crcs_bytes=crcs_bytes, last=False
            ),
            (files.meta, files.checksum.crc_offset(at), crcs_bytes),
            (files.data, at, count),
        )

    def _send_run(self, stream: ReplicaStream, seqnos: range) -> int:
        """Sends packets without the GIL, and returns how many were sent."""
        packets = list(map(self._stored_packet, seqnos))
        begun, missing = stream.send_packets(packets)
        if missing:  # Repeating the call shows whether the disk or the connection has failed.
            _, _, (_, at, count) = packets[begun - 1]
            self._snapshot.files.send(stream.send_file, at + count - missing, missing)
        return begun

    def _send_packet(self, stream: ReplicaStream, seqno: int) -> None:
        header, _, (_, at, count) = self._stored_packet(seqno)
        if self._throttle is not None:
            self._throttle.pace(count, stream.check_interrupted)
        if self._verifies:
            self._snapshot.files.read_verified(at, count)
        stream.send_more(header + self._crcs(at, count))
        self._snapshot.files.send(stream.send_file, at, count)

    def _crcs(self, offset: int, count: int) -> bytes:
        if not self._with_checksums:
            return b""
        snapshot = self._snapshot
        crcs = snapshot.files.crcs(offset, count)
        if snapshot.last_crc and offset + count == snapshot.replica.on_disk:
            # A writer may have extended the last chunk and replaced its checksum since this read
            # began, so the checksum from that moment is sent.
            crcs = crcs[: -len(snapshot.last_crc)] + snapshot.last_crc
        return crcs


def _reply(checksum: ChunkChecksum, offset: int) -> data_transfer.BlockOpResponseProto:
    reply = data_transfer.BlockOpResponseProto(status=Status.SUCCESS)
    info = reply.readOpChecksumInfo
    info.checksum.type = int(checksum.kind)  # type: ignore[assignment]
    info.checksum.bytesPerChecksum, info.chunkOffset = checksum.bytes_per_checksum, offset
    return reply


@lru_cache(maxsize=64)
def _before_offset(kind: ChecksumType, chunk_bytes: int, offset_bytes: int) -> bytes:
    """Encodes a delimited reply up to its last value, which is a varint of `offset_bytes` bytes."""
    example = 1 << 7 * (offset_bytes - 1)
    return delimited(_reply(ChunkChecksum(kind, chunk_bytes), example))[:-offset_bytes]
