"""Adapter. Writes a block for a client in this process, without a connection to this DataNode.

The client's thread does the work of the receiving thread too, which saves two copies of the data
and the waits between the threads. Further nodes of the pipeline are connected as usual.
"""

from __future__ import annotations

import math
import select
import threading
from collections.abc import Iterator
from contextlib import contextmanager

from hdfsd.base.errors import LinkError
from hdfsd.datanode.transfer.op_rights import check_request
from hdfsd.datanode.transfer.peers import Peers, checksum_of, wall_ms
from hdfsd.datanode.volumes.open_replicas import OpenReplicas
from hdfsd.datanode.writes.block_write import BlockWrite
from hdfsd.datanode.writes.packet_responder import PacketResponder
from hdfsd.datanode.writes.packet_writer import PacketWriter
from hdfsd.protocol.wire.messages import data_transfer
from hdfsd.protocol.wire.packets import Ack, Op, scan_acks, scan_packet

INTERRUPTED = "the writer was interrupted"


class _Upstream:
    """A replacement for the connection to the client, which collects the acknowledgements."""

    peer = "this process"
    is_local = True
    sock = None

    def __init__(self) -> None:
        self.acks = bytearray()
        self.interrupt = lambda: None

    def send(self, data: bytes) -> None:
        self.acks += data

    def discard_until_closed(self) -> None:
        """Does nothing, because the client sends nothing after an error."""


class LocalWrite:
    """The write of one block. Methods raise LinkError, PeerError, RemoteFault and OSError, after
    which the caller must `close` it."""

    def __init__(
        self, replicas: OpenReplicas, peers: Peers, request: data_transfer.OpWriteBlockProto
    ) -> None:
        check_request(peers.keys, Op.WRITE_BLOCK, request, now_ms=wall_ms())
        self._replicas = replicas
        self._upstream = upstream = _Upstream()
        self._busy = threading.Lock()
        self._interrupted = threading.Event()
        self._closed = self._failed = False
        self._write = BlockWrite(replicas, peers, upstream, request)  # type: ignore[arg-type]
        self._opened = opened = self._write.open_replica()
        self._activity, self._present = peers.activity, opened.replica.on_disk
        self._throttle = peers.limits.writes
        upstream.interrupt = self._interrupt
        try:
            self.status, self.bad_link = self._write.connect_mirror()
        except BaseException:
            self.close()
            raise
        sent = checksum_of(request.requestedChecksum)
        # The checksums were just calculated, from the same memory.
        self._writer = PacketWriter(replicas, opened, peer=upstream.peer, sent=sent, verifies=False)
        self._responder = PacketResponder(
            replicas,
            opened,
            upstream,  # type: ignore[arg-type]
            self._write.mirror,
            answers=True,
            on_forwarded=peers.timer_to_last(request.targets),
        )
        self._write.watch_mirror(self._responder.waiting_since_s)

    def send(self, head: bytes, data: memoryview) -> None:
        """Writes a packet; `head` has its header and checksums."""
        self._throttle.pace(len(data))
        with self._working():
            packet = scan_packet(head, 0, len(head) + len(data))
            assert packet is not None
            self._responder.forward(memoryview(head))
            if data:
                self._responder.forward(data)
            crcs = memoryview(head)[packet.crcs_start : packet.data_start]
            try:
                self._responder.written(self._writer.write_parts([(packet, data, crcs)]))
            except OSError:
                self._failed = True
                raise

    @contextmanager
    def _working(self) -> Iterator[None]:
        """Marks one step, which `_interrupt` lets finish. Raises LinkError once the writer has been
        interrupted."""
        with self._busy:
            if self._interrupted.is_set():
                raise LinkError(INTERRUPTED)
            yield
        if self._interrupted.is_set():
            self.close()

    def acknowledgements(self) -> list[Ack]:
        """Waits for acknowledgements and returns them. Raises LinkError if none is due, because the
        client would wait for ever."""
        while not self._upstream.acks and not self._responder.over:
            mirror = self._responder.mirror
            if mirror is None:
                break
            if (descriptor := mirror.fileno()) < 0:
                raise LinkError(INTERRUPTED)
            poll = select.poll()
            poll.register(descriptor, select.POLLIN)
            limit_s = mirror.receive_limit_s
            if not poll.poll(None if limit_s == math.inf else limit_s * 1000):
                self._responder.lose_mirror(mirror.silence())
                break
            with self._working():
                self._responder.receive_acks()
        if not self._upstream.acks:
            raise LinkError("no acknowledgement is due")
        acks, _ = scan_acks(self._upstream.acks, 0, len(self._upstream.acks))
        self._upstream.acks.clear()
        return acks

    def _interrupt(self) -> None:
        """Interrupts the writer from another thread. An idle writer is closed at once, and a busy
        one after its current step."""
        self._interrupted.set()
        if self._write.mirror is not None:
            # This wakes a thread that waits for acknowledgements; closing the socket does not.
            self._write.mirror.interrupt()
        if self._busy.acquire(blocking=False):
            try:
                self._close()
            finally:
                self._busy.release()

    def close(self) -> None:
        """Ends the write; closing twice does nothing."""
        with self._busy:
            self._close()

    def _close(self) -> None:
        if not self._closed:
            self._closed = True
            written = max(0, self._opened.replica.on_disk - self._present)
            self._activity.wrote(written, local=True)
            self._replicas.close(self._opened, discard=self._failed)
            self._write.close_mirror()
