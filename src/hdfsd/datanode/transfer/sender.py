"""Adapter. Sends a range of a replica as packets: checksums from the meta file, data by sendfile.

Packets have Hadoop's size, but are read, verified, throttled and encrypted in batches.
Source: Hadoop's BlockSender.

The answer to operation 81 names the checksum and `chunkOffset`, the requested offset rounded down
to a chunk. Data starts there and ends with the chunk that holds the last byte. After the last
packet the client sends CHECKSUM_OK (6), SUCCESS (0, it did not verify) or ERROR_CHECKSUM (2). A
range beyond the end of the replica and an unknown replica are answered with ERROR and a text.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import lru_cache, partial

from hdfsd.base import native
from hdfsd.base.errors import CorruptData, IOFault
from hdfsd.base.twins import restated_in
from hdfsd.datanode.transfer.limits import Throttle
from hdfsd.datanode.transfer.read_packets import PACKET_BYTES, ReadPackets
from hdfsd.datanode.transfer.stream import ReplicaStream
from hdfsd.datanode.volumes.store import ReplicaSnapshot
from hdfsd.protocol.wire.checksum import ChecksumType, ChunkChecksum
from hdfsd.protocol.wire.framing import varint
from hdfsd.protocol.wire.messages import data_transfer
from hdfsd.protocol.wire.packets import Status, delimited

SEND_BUFFER_BYTES = 256 << 10
"""The data that Python handles at a time. It stays in the processor's cache meanwhile."""
SHORT_READ_BYTES = 128 << 10
"""Up to this length, copying the data is cheaper than the extra system calls of sendfile."""
RUN_PACKETS = 512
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
    @restated_in("datanode::read_runs::write_reply")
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
        packet_bytes: int = PACKET_BYTES,
        throttle: Throttle | None = None,
        verifies: bool = False,
        readahead_bytes: int = 0,
    ) -> None:
        """Prepares the transfer. With `verifies`, a finalized replica is verified on the way."""
        self._throttle = throttle
        self._verifies = verifies
        self._snapshot = snapshot
        self.span = span
        self._with_checksums = with_checksums
        stored = snapshot.files.checksum
        self._packets = ReadPackets(
            span.start,
            span.end,
            stored.whole_chunks(packet_bytes),
            stored.bytes_per_checksum,
            stored.crc_bytes if with_checksums else 0,
            max(0, min(readahead_bytes, span.length)),
        )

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
        is_short = 0 < self.span.length <= SHORT_READ_BYTES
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
        )

    def _send_short(self, stream: ReplicaStream, reply: bytes) -> None:
        """Sends the reply and all packets with one system call."""
        at, count = self.span.start, self.span.length
        try:
            crcs, data = self._crcs(at, count), self._snapshot.files.read(at, count)
        except OSError, CorruptData:
            stream.send(reply)  # Without a reply, the client would blame a stale connection.
            raise
        packets, rest = self._packets, memoryview(data)
        parts: list[bytes | memoryview] = [reply]
        for head, size in packets.heads(0, packets.total, crcs):
            parts += head, rest[:size]
            rest = rest[size:]
        stream.send(b"".join((*parts, packets.last())))

    def _send_at_once(self, stream: ReplicaStream, reply: bytes) -> bool:
        """Works like `_send_short` with one call of the native extension. Returns False, with
        nothing sent, if the files can't be read."""
        files = self._snapshot.files.data, self._snapshot.files.meta
        unsent = native.extension.send_at_once(stream.fileno(), files, self._packets, reply)
        if unsent:
            stream.send(unsent)
        return unsent is not None

    def send(self, stream: ReplicaStream) -> None:
        """Sends all data packets and the empty last packet. Raises LinkError, OSError, or
        CorruptData if checksums are missing; the peer then receives fewer bytes than it expects."""
        packets, first = self._packets, 0
        while first < packets.total:
            if self._is_free() and self._is_ordinary(stream):
                stop = min(first + RUN_PACKETS, packets.total)
                if (first := self._send_run(stream, first, stop)) == stop:
                    continue
            first = self._send_batch(stream, first)
        stream.send(packets.last())

    def _send_run(self, stream: ReplicaStream, first: int, stop: int) -> int:
        """Sends packets without the GIL, and returns the first one that was not sent."""
        files, packets = self._snapshot.files, self._packets
        reached, missing = stream.send_natively((files.data, files.meta), packets, first, stop)
        if missing:  # Repeating the call shows whether the disk or the connection has failed.
            at, count = packets.data(first, reached)
            files.send(stream.send_file, at + count - missing, missing)
        return reached

    def _send_batch(self, stream: ReplicaStream, first: int) -> int:
        """Sends a few packets, and returns the first one that was not sent."""
        files, packets, throttle = self._snapshot.files, self._packets, self._throttle
        batch_bytes = throttle.packet_bytes(SEND_BUFFER_BYTES) if throttle else SEND_BUFFER_BYTES
        stop = min(first + max(1, batch_bytes // packets.packet_bytes), packets.total)
        at, count = packets.data(first, stop)
        if throttle is not None:
            throttle.pace(count, stream.check_interrupted)
        if self._verifies:
            files.read_verified(at, count)
        if self._is_ordinary(stream):
            first = self._send_run(stream, first, stop)
        if first < stop:
            for ahead in packets.ahead_of(first, stop):
                files.read_ahead(*ahead)
            at, count = packets.data(first, stop)
            heads = packets.heads(first, stop, self._crcs(at, count))
            files.send(partial(stream.send_packets, heads), at, count)
        return stop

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
