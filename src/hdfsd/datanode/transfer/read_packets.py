"""Core. Divides a range of a replica into packets, and decides what the disk reads ahead.

Source: Hadoop's BlockSender and ReadaheadPool.
"""

from __future__ import annotations

from typing import NamedTuple

from hdfsd.protocol.wire.packets import packet_header

PACKET_BYTES = 64 << 10
"""Hadoop's size of a packet. Java's client keeps a whole packet in memory for each open stream, and
returns no byte of a packet before all of it has arrived."""


class ReadPackets(NamedTuple):
    """The packets for the bytes from `start`, which begins a chunk, to `end`."""

    start: int
    end: int
    packet_bytes: int
    chunk_bytes: int
    crc_bytes: int
    """The size of a chunk's checksum, or 0 if the packets have no checksums."""
    readahead_bytes: int

    @property
    def total(self) -> int:
        """The number of packets with data, which is the sequence number of the empty last one."""
        return -((self.start - self.end) // self.packet_bytes)

    def data(self, first: int, stop: int) -> tuple[int, int]:
        """Returns the offset and the length of the data of the packets from `first` to `stop`."""
        offset = min(self.end, self.start + first * self.packet_bytes)
        return offset, min(self.end - offset, (stop - first) * self.packet_bytes)

    def heads(self, first: int, stop: int, crcs: bytes) -> list[tuple[bytes, int]]:
        """Returns each packet's header with its share of `crcs`, and the length of its data."""
        found, step = [], self.packet_bytes // self.chunk_bytes * self.crc_bytes
        for index, seqno in enumerate(range(first, stop)):
            (at, count), own = self.data(seqno, seqno + 1), crcs[index * step : (index + 1) * step]
            header = packet_header(
                offset=at, seqno=seqno, data_bytes=count, crcs_bytes=len(own), last=False
            )
            found.append((header + own, count))
        return found

    def last(self) -> bytes:
        return packet_header(
            offset=self.end, seqno=self.total, data_bytes=0, crcs_bytes=0, last=True
        )

    def ahead_of(self, first: int, stop: int) -> list[tuple[int, int]]:
        """Returns the data that the disk is asked for before these packets are sent. The window is
        filled up whenever half of it has been sent, so that the disk gets few, long requests."""
        if not (half := -(-self.readahead_bytes // (2 * self.packet_bytes))):
            return []
        due = range(first + -first % half, stop, half)
        return [self.data(seqno + half if seqno else 0, seqno + 2 * half) for seqno in due]
