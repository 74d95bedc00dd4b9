"""Core. One hop of a write pipeline: how a packet is written, and when it is acknowledged.

A packet is acknowledged upstream when this node has it *and* every node downstream has acknowledged
it (P8, and the length readers may see). Source: Hadoop's BlockReceiver.receivePacket and its
PacketResponder.

A DataNode that restarts sends an acknowledgement with the sequence number -2 and the status
OOB_RESTART. Each node upstream puts SUCCESS in front and passes it on. A set-up that arrives later
is answered with that status.

After a flush inside a chunk, the next packet starts at the beginning of that chunk and has a
checksum of the longer chunk. An append that starts inside a chunk first sends a packet that only
fills it.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable
from dataclasses import dataclass, field
from enum import Enum
from typing import NamedTuple

from hdfsd.base.errors import PeerError
from hdfsd.base.twins import restated_in
from hdfsd.protocol.wire.checksum import ChunkChecksum
from hdfsd.protocol.wire.packets import NOTICE_SEQNO, Ack, Packet, Status

# These are plain integers because the protobuf module looks up the name of a value at every use.
SUCCESS, ERROR = int(Status.SUCCESS), int(Status.ERROR)
ERROR_CHECKSUM = int(Status.ERROR_CHECKSUM)


class WriteMode(Enum):
    """How the bytes of a packet reach the files."""

    NOTHING = "nothing to write"
    AS_IS = "data and checksums as received"
    RECOMPUTE = "data as received, checksums recomputed from the start of the chunk"


@restated_in("datanode::relay::take_packets")
def plan_write(
    packet: Packet, on_disk: int, sent: ChunkChecksum, stored: ChunkChecksum
) -> WriteMode:
    """Decides how to write a data packet to a replica of `on_disk` bytes; raises PeerError.

    A packet may start again at the last chunk (after a flush within it) or repeat bytes that are
    already there (after a recovery), but it must not leave a gap. If it starts inside a chunk, or
    the replica's file has another type of checksum, its own checksums can't be stored.
    """
    if packet.offset_in_block > on_disk:
        raise PeerError(
            f"packet {packet.seqno} begins at {packet.offset_in_block}, after the {on_disk} bytes "
            "of the replica"
        )
    if packet.offset_in_block + packet.data_bytes <= on_disk:
        return WriteMode.NOTHING
    if packet.offset_in_block % stored.bytes_per_checksum or (
        sent is not stored and sent != stored
    ):
        return WriteMode.RECOMPUTE
    return WriteMode.AS_IS


class WrittenPacket(NamedTuple):
    """A packet that waits for acknowledgements from downstream; `end` is
    the block offset after it."""

    seqno: int
    end: int
    last: bool


class Acknowledgement(NamedTuple):
    """An acknowledgement to send upstream. Before it is sent, the first `acked` bytes must be made
    visible to readers (-1: no change), and with `last` the replica must be finalized. With `end`,
    the transfer ends after it."""

    seqno: int
    statuses: tuple[int, ...]
    acked: int
    last: bool
    end: bool
    signals: tuple[int, ...] = ()
    """The congestion and slowness flags of the nodes downstream."""


@dataclass(slots=True)
class Hop:
    """The packets of one hop between arrival and acknowledgement."""

    is_tail: bool
    """Whether this is the last node of the pipeline, which verifies checksums and acknowledges at
    once."""
    waiting: deque[WrittenPacket] = field(default_factory=deque)
    mirror_failed: bool = False

    @restated_in("datanode::relay::acknowledge")
    def written(self, packets: Iterable[WrittenPacket]) -> list[Acknowledgement]:
        """Records that packets were written here (and synced, if they asked for it). Returns the
        acknowledgements that are due."""
        waiting, due = self.waiting, []
        waiting.extend(packets)
        if self.is_tail or self.mirror_failed:
            statuses = (SUCCESS,) if self.is_tail else (SUCCESS, ERROR)
            while waiting:
                due.append(self._acknowledge(waiting.popleft(), statuses, end=not self.is_tail))
        return due

    @restated_in("datanode::relay::take_acks")
    def acknowledged(self, acks: Iterable[Ack]) -> list[Acknowledgement]:
        """Takes acknowledgements from the next node and returns those to send upstream. Raises
        PeerError for one that is out of order."""
        due = []
        for ack in acks:
            if ack.seqno == NOTICE_SEQNO:
                # A node downstream restarts or has failed. The client identifies it by the position
                # of its status in the list.
                due.append(Acknowledgement(ack.seqno, (SUCCESS, *ack.statuses), -1, False, True))
                break
            if not self.waiting or self.waiting[0].seqno != ack.seqno:
                expected = self.waiting[0].seqno if self.waiting else "none"
                raise PeerError(f"acknowledgement of packet {ack.seqno}, expected {expected}")
            if ack.statuses and ack.statuses[0] == ERROR_CHECKSUM:
                # The data was damaged on the way from this node. Failing here makes the client drop
                # this node, and not the one that noticed.
                raise PeerError("the next node reported that this node sent corrupt data")
            bad = ack.statuses.count(SUCCESS) < len(ack.statuses)
            statuses = (SUCCESS, *ack.statuses)
            passed = self._acknowledge(self.waiting.popleft(), statuses, end=bad)
            due.append(passed._replace(signals=ack.signals) if ack.signals else passed)
        return due

    def awaits_only_end(self, acked: int) -> bool:
        """Returns whether only an empty last packet is unacknowledged. Every node then has all the
        data, so this node may finalize its replica while the later nodes finalize theirs."""
        return len(self.waiting) == 1 and self.waiting[0].last and self.waiting[0].end == acked

    def mirror_lost(self) -> list[Acknowledgement]:
        """Records that the next node is lost. Every packet is now acknowledged with an error, upon
        which the client rebuilds the pipeline."""
        self.mirror_failed = True
        return self.written(())

    def failed(self, status: int, seqno: int) -> Acknowledgement:
        """Returns the acknowledgement to send when this node can't handle packet `seqno`: an error
        for the oldest unanswered packet."""
        oldest = self.waiting[0].seqno if self.waiting else seqno
        return Acknowledgement(oldest, (status,), -1, False, True)

    @restated_in("datanode::relay::acknowledge")
    def _acknowledge(
        self, packet: WrittenPacket, statuses: tuple[int, ...], *, end: bool
    ) -> Acknowledgement:
        # Builds the acknowledgement of a packet. Readers must not see bytes that a node downstream
        # lacks, and the last packet finalizes the replica only if all nodes succeeded.
        return Acknowledgement(
            packet.seqno, statuses, -1 if end else packet.end, packet.last and not end, end
        )
