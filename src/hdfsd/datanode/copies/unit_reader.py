"""Adapter. Reads units of a block group from their DataNodes, and decodes other units from them.

Each source is asked for its whole range at once, and sends as far ahead as the buffers of its
connection allow. Each source has a thread that connects, receives and verifies, so that their
round trips overlap. Source: Hadoop's StripedReader.
"""

from __future__ import annotations

import logging
import time
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import wait
from contextlib import suppress
from dataclasses import dataclass

from hdfsd.base.errors import DeadlineExceeded, HdfsdError, IOFault, PeerError
from hdfsd.base.ids import Block
from hdfsd.datanode.namenodes.messages import extended_block_message
from hdfsd.datanode.transfer.peers import Peers, checksum_of
from hdfsd.datanode.writes.packet_writer import BadChecksum
from hdfsd.protocol.erasure import coder
from hdfsd.protocol.erasure.layout import Layout
from hdfsd.protocol.erasure.matrices import depends_on_data
from hdfsd.protocol.transfer.threads import ThreadPool
from hdfsd.protocol.wire.checksum import ChunkChecksum
from hdfsd.protocol.wire.messages import data_transfer, hdfs, security
from hdfsd.protocol.wire.packets import (
    BytesLike,
    Op,
    Packet,
    Status,
    delimited,
    operation,
    packet_bytes_wanted,
    scan_packet,
)

log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class Source:
    """One copy of a unit."""

    index: int
    unit: Block
    pool_id: str
    node: hdfs.DatanodeInfoProto
    token: Callable[[], security.TokenProto]

    def header(self) -> data_transfer.BaseHeaderProto:
        block = extended_block_message(self.unit, self.pool_id)
        return data_transfer.BaseHeaderProto(block=block, token=self.token())

    def __str__(self) -> str:
        return f"{self.unit} on {self.node.id.ipAddr}:{self.node.id.xferPort}"


class UnitReader:
    """One READ_BLOCK operation. Methods raise HdfsdError, and BadChecksum for a corrupt unit."""

    def __init__(self, peers: Peers, source: Source, start: int, end: int, timeout_ms: int) -> None:
        """Sends the request, without waiting for the reply."""
        self.source = source
        self._at, self._end = start, end
        self._checksum: ChunkChecksum | None = None
        self._unread = self._gathered = memoryview(b"")
        request = data_transfer.OpReadBlockProto(offset=start, len=end - start)
        request.header.baseHeader.CopyFrom(source.header())
        request.header.clientName = ""
        token = request.header.baseHeader.token
        self.stream = peers.connect(source.node, 0, token=token, timeout_ms=timeout_ms)
        try:
            self.stream.send(operation(Op.READ_BLOCK, request))
        except HdfsdError:
            self.stream.close()
            raise

    def checksum(self) -> ChunkChecksum:
        """Waits for the reply, and returns the unit's type of checksum."""
        if self._checksum is None:
            reply = self.stream.message(data_transfer.BlockOpResponseProto)
            if reply.status != Status.SUCCESS:
                raise IOFault(f"{Status.Name(reply.status)}: {reply.message}")
            self._checksum = checksum_of(reply.readOpChecksumInfo.checksum)
        return self._checksum

    def read_to(self, end: int) -> BytesLike:
        """Returns the verified bytes up to this offset or the end of the range. They are valid
        until the next call."""
        self.checksum()
        end, deadline_s = min(end, self._end), time.monotonic() + self.stream.receive_limit_s
        joined = bytearray()
        while self._at < end:
            if not self._unread:
                self._unread = self._next_data(end, deadline_s)
            part, self._unread = self._unread[: end - self._at], self._unread[end - self._at :]
            self._at += len(part)
            if self._at == end and not joined:
                return part
            joined += part
        return joined

    def _next_data(self, end: int, deadline_s: float) -> memoryview:
        """Gathers the packets up to `end` or to an incomplete chunk, and verifies them together."""
        checksum, crcs, size, start = self.checksum(), bytearray(), 0, self._at
        while start + size < end and not size % checksum.bytes_per_checksum:
            packet, view = self._next_packet(deadline_s), self.stream.view
            offset, count = packet.offset_in_block, packet.data_bytes
            if not size and offset <= start < offset + count:
                start = offset
            has_crcs = packet.data_start - packet.crcs_start == checksum.crcs_bytes(count)
            if offset != start + size or not count or not has_crcs:
                raise PeerError(f"packet {packet.seqno} does not continue at offset {start + size}")
            if size + count > len(self._gathered):
                larger = memoryview(bytearray(end - start + count))
                larger[:size], self._gathered = self._gathered[:size], larger
            self._gathered[size : size + count] = view[packet.data_start : packet.end]
            crcs += view[packet.crcs_start : packet.data_start]
            size += count
        if (bad := checksum.first_mismatch(self._gathered[:size], crcs)) is not None:
            at = start + bad * checksum.bytes_per_checksum
            raise BadChecksum(f"the checksum of the chunk at {at} is wrong")
        return self._gathered[self._at - start : size]

    def _next_packet(self, deadline_s: float) -> Packet:
        stream = self.stream
        while (packet := scan_packet(stream.view, stream.start, stream.end)) is None:
            if time.monotonic() > deadline_s:
                raise DeadlineExceeded(f"the next bytes took more than {stream.receive_ms} ms")
            stream.make_room(packet_bytes_wanted(stream.view, stream.start, stream.end))
            stream.fill()
        stream.start = packet.end
        return packet

    def close(self) -> None:
        """Closes the connection. After a complete read, the sender first gets its status."""
        if self._at == self._end:
            with suppress(HdfsdError):
                self._next_packet(time.monotonic() + self.stream.receive_limit_s)
                status = data_transfer.ClientReadStatusProto(status=Status.CHECKSUM_OK)
                self.stream.send(delimited(status))
        self.stream.close()


class UnitDecoder:
    """Decodes the first bytes of some units, step by step. Nothing is shared with other decoders.

    Methods raise IOFault if too few sources are left, and `coder.UnitsDisagree`."""

    def __init__(
        self, peers: Peers, layout: Layout, group: Block, sources: Iterable[Source], length: int
    ) -> None:
        self.counts: Counter[str] = Counter()
        """The bytes and nanoseconds of the work so far, for the metrics."""
        self._peers = peers
        self._settings = peers.settings.erasure
        self._layout = layout
        self._group = group
        self._length = length
        self._needed = layout.used_data_units(group.num_bytes)
        self._spare = [source for source in sources if depends_on_data(layout, source.index)]
        self._slow: list[Source] = []
        self._readers: dict[int, UnitReader] = {}
        self._reasons: dict[str, str] = {}
        self._at = 0
        self._threads = ThreadPool(self._needed + 1, "unit-reader")

    def checksum(self) -> ChunkChecksum:
        """Connects to the sources, and returns their type of checksum."""
        self._read_to(self._at)
        return next(iter(self._readers.values())).checksum()

    def steps(self, wanted: Sequence[int], step_bytes: int) -> Iterator[list[bytearray]]:
        """Yields the next bytes of each wanted unit, which are fewer or none at its end."""
        layout, group_bytes = self._layout, self._group.num_bytes
        empty: dict[int, BytesLike] = dict.fromkeys(range(self._needed, layout.data_units), b"")
        while self._at < self._length:
            end, began_ns = min(self._at + step_bytes, self._length), time.monotonic_ns()
            units = empty | self._read_to(end)
            read_ns = time.monotonic_ns()
            decoded = coder.decode(layout, units, wanted)
            for index, data in zip(wanted, decoded):
                del data[max(0, layout.unit_bytes(group_bytes, index) - self._at) :]
            decoded_ns = time.monotonic_ns()
            if self._settings.verifies:
                coder.verify(layout, units, dict(zip(wanted, decoded)))
            self.counts.update(
                read_ns=read_ns - began_ns,
                decode_ns=decoded_ns - read_ns,
                verify_ns=time.monotonic_ns() - decoded_ns,
            )
            self._at = end
            yield decoded

    def _read_to(self, end: int) -> dict[int, BytesLike]:
        found: dict[int, BytesLike] = {}
        self._connect()
        while waiting := [reader for index, reader in self._readers.items() if index not in found]:
            reads = [self._threads.submit(reader.read_to, end) for reader in waiting]
            wait(reads)
            for reader, read in zip(waiting, reads):
                try:
                    found[reader.source.index] = data = read.result()
                except HdfsdError as error:
                    self._readers.pop(reader.source.index).stream.close()
                    self._give_up(reader.source, error)
                else:
                    self.counts["bytes"] += len(data)
                    self.counts["remote_bytes"] += 0 if reader.stream.is_local else len(data)
            self._connect()
        if len(found) < self._needed:
            reasons = "".join(f"; {source}: {reason}" for source, reason in self._reasons.items())
            raise IOFault(
                f"Decoding {self._group} needs {self._needed} units,"
                f" but only {len(found)} can be read{reasons}"
            )
        return found

    def _connect(self) -> None:
        """Opens sources until there are enough, and one more for the verification. A source that
        was slow is used again only if the units can't be decoded without it; it gets more time."""
        timeout_ms = self._peers.settings.timeout_ms
        first_ms = self._settings.read_ms or timeout_ms
        self._open(self._spare, self._needed + self._settings.verifies, first_ms)
        self._open(self._slow, self._needed, timeout_ms)

    def _open(self, sources: list[Source], count: int, timeout_ms: int) -> None:
        def connect(source: Source) -> UnitReader:
            end = min(source.unit.num_bytes, self._length)
            return UnitReader(self._peers, source, min(self._at, end), end, timeout_ms)

        while chosen := self._take(sources, count - len(self._readers)):
            attempts = [self._threads.submit(connect, source) for source in chosen]
            wait(attempts)
            for source, attempt in zip(chosen, attempts):
                try:
                    self._readers[source.index] = attempt.result()
                except HdfsdError as error:
                    self._give_up(source, error)

    def _take(self, sources: list[Source], count: int) -> list[Source]:
        """Removes and returns the first sources of up to `count` units that are not being read."""
        chosen: dict[int, Source] = {}
        for source in list(sources):
            is_new = source.index not in self._readers and source.index not in chosen
            if is_new and len(chosen) < count:
                chosen[source.index] = source
                sources.remove(source)
        return list(chosen.values())

    def _give_up(self, source: Source, error: HdfsdError) -> None:
        log.warning("can't decode %s from %s: %s", self._group, source, error)
        is_late = isinstance(error, DeadlineExceeded) or isinstance(error.__cause__, TimeoutError)
        if is_late and str(source) not in self._reasons:
            self._slow.append(source)
        self._reasons[str(source)] = str(error)
        if isinstance(error, BadChecksum):
            self._peers.report_corrupt(source.unit, source.node)

    def close(self) -> None:
        self._threads.shutdown()
        for reader in self._readers.values():
            reader.close()
