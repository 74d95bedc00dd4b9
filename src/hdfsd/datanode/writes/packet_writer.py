"""Adapter. Verifies the packets of one block and writes them to the files of its replica.

Packets that arrived together are written with one system call for the data and one for the
checksums. `pipeline.plan_write` decides how a packet is written.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from hdfsd.base.errors import HdfsdError, PeerError
from hdfsd.base.twins import restated_in
from hdfsd.datanode.volumes.open_replicas import OpenReplica, OpenReplicas
from hdfsd.datanode.writes.pipeline import WriteMode, WrittenPacket, plan_write
from hdfsd.protocol.wire.checksum import BytesLike, ChunkChecksum
from hdfsd.protocol.wire.packets import Packet


class BadChecksum(HdfsdError):
    """The data of a packet does not match its checksums."""


@dataclass(slots=True)
class _Run:
    """Consecutive packets of a block that can be written in one go."""

    offset: int
    end: int
    parts: list[BytesLike]
    crcs: list[BytesLike]


class PacketWriter:
    """The writer of one replica's packets."""

    def __init__(
        self,
        replicas: OpenReplicas,
        opened: OpenReplica,
        *,
        peer: str,
        sent: ChunkChecksum,
        verifies: bool,
    ) -> None:
        """Creates a writer. `peer` names the sender in error messages, and `sent` is the type of
        the checksums in the packets. Packets are verified if `verifies` is set, or if the replica
        stores another type of checksum."""
        self.seqno = 0
        """The sequence number of the packet that is being written, or was written last."""
        self._replicas = replicas
        self._opened = opened
        self._peer = peer
        self._stored = opened.files.checksum
        self._sent = self._stored if sent == self._stored else sent  # Identity is faster to test.
        self._verifies = verifies or sent != self._stored

    def write(self, packets: Sequence[Packet], view: memoryview) -> list[WrittenPacket]:
        """Writes packets of `view`, and syncs them if one asks for it. Raises BadChecksum,
        PeerError, OSError."""
        return self.write_parts(
            [
                (
                    packet,
                    view[packet.data_start : packet.end],
                    view[packet.crcs_start : packet.data_start],
                )
                for packet in packets
            ]
        )

    @restated_in("datanode::packet_writer::write")
    def write_parts(
        self, parts: Sequence[tuple[Packet, memoryview, memoryview]]
    ) -> list[WrittenPacket]:
        """Works like `write`, for packets that come with their data and checksums."""
        run: _Run | None = None
        written: list[WrittenPacket] = []
        synced: Packet | None = None  # The first packet that asks for a sync.
        for packet, data, crcs in parts:
            self.seqno = packet.seqno
            if data and not crcs:
                # The writer of a lazily persisted file sends no checksums.
                crcs = memoryview(self._sent.crcs(data))
            self._verify(packet, data, crcs)
            on_disk = run.end if run else self._opened.replica.on_disk
            plan = plan_write(packet, on_disk, self._sent, self._stored)
            if run and plan is WriteMode.AS_IS and packet.offset_in_block == run.end:
                run.parts.append(data)
                run.crcs.append(crcs)
                run.end += packet.data_bytes
            elif plan is not WriteMode.NOTHING:
                if run:
                    self._write(run)
                run = self._begin(plan, packet, data, crcs)
            if packet.sync and synced is None:
                synced = packet
            end = packet.offset_in_block + packet.data_bytes
            written.append(WrittenPacket(packet.seqno, end, packet.last))
        if run:
            self._write(run)
        if synced is not None and synced.last:
            # The replica is finalized next, which moves the files and syncs their directory.
            self._opened.files.sync()
        elif synced is not None:
            self._replicas.sync(self._opened)
        return written

    @restated_in("datanode::relay::take_packets")
    def _verify(self, packet: Packet, data: memoryview, crcs: memoryview) -> None:
        if len(crcs) != self._sent.crcs_bytes(len(data)):
            raise PeerError(
                f"packet {packet.seqno} has {len(crcs)} bytes of checksums"
                f" for {len(data)} bytes of data"
            )
        if not self._verifies:
            return
        bad = self._sent.first_mismatch(data, crcs)
        if bad is not None:
            at = packet.offset_in_block + bad * self._sent.bytes_per_checksum
            raise BadChecksum(
                f"{self._opened.replica.describe()}: packet {packet.seqno} from "
                f"{self._peer}: the checksum of the chunk at {at} is wrong"
            )

    def _begin(
        self, plan: WriteMode, packet: Packet, data: memoryview, crcs: memoryview
    ) -> _Run | None:
        offset = packet.offset_in_block
        if plan is WriteMode.AS_IS:
            return _Run(offset, offset + len(data), [data], [crcs])
        start = self._stored.chunk_start(offset)
        whole = self._before(start, offset) + data
        self._write(_Run(start, offset + len(data), [whole], [self._stored.crcs(whole)]))
        return None

    def _before(self, start: int, offset: int) -> bytes:
        """Reads the start of a partly written chunk from disk. It is verified first, because the
        new checksum of the chunk would otherwise hide any damage."""
        if start == offset:
            return b""
        present = min(self._stored.bytes_per_checksum, self._opened.replica.on_disk - start)
        return self._opened.files.read_verified(start, present)[: offset - start]

    def _write(self, run: _Run) -> None:
        crcs = run.crcs[0] if len(run.crcs) == 1 else b"".join(run.crcs)
        self._opened.files.write(run.offset, run.parts, crcs)
        unfinished = run.end % self._stored.bytes_per_checksum
        last_crc = bytes(crcs[-self._stored.crc_bytes :]) if unfinished else b""
        self._replicas.advance(self._opened, run.end, last_crc)
