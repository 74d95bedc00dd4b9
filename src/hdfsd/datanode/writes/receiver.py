"""Adapter. Receives one block from a client or another DataNode.

One thread handles the block. It polls the sender (`upstream`) and the next DataNode of the pipeline
(`mirror`). All complete packets from one read are forwarded unchanged, then written to disk, then
acknowledged together. Source: Hadoop's BlockReceiver.
"""

from __future__ import annotations

import math
import select
import time
from collections.abc import Callable

from hdfsd.base import native
from hdfsd.base.twins import restated_in
from hdfsd.datanode.transfer.stream import ReplicaStream
from hdfsd.datanode.volumes.open_replicas import OpenReplica, OpenReplicas
from hdfsd.datanode.writes.native_relay import FirstRun, Outcome
from hdfsd.datanode.writes.packet_responder import PacketResponder
from hdfsd.datanode.writes.packet_writer import BadChecksum, PacketWriter
from hdfsd.protocol.wire.checksum import ChunkChecksum
from hdfsd.protocol.wire.packets import (
    PACKET_BYTES_MAX,
    Packet,
    Status,
    packet_bytes_wanted,
    scan_packet,
)

WAIT_S_MAX = 3600


class BlockReceiver:
    """The transfer of one block through this node."""

    def __init__(
        self,
        replicas: OpenReplicas,
        opened: OpenReplica,
        upstream: ReplicaStream,
        mirror: ReplicaStream | None,
        *,
        sent: ChunkChecksum,
        answers: bool,
        on_forwarded: Callable[[float], None] | None = None,
        pace: Callable[[int], None] | None = None,
        is_paced: Callable[[], bool] = bool,
        signals: Callable[[], int] = int,
        packet_bytes_max: int = PACKET_BYTES_MAX,
    ) -> None:
        """Prepares the transfer.

        `sent` is the type of the checksums in the packets. `answers` means that a client waits for
        acknowledgements; it is False for copies between DataNodes, which every receiver verifies.

        `on_forwarded` gets the seconds that it took to send packets to the next node. `pace` gets
        the size of received packets and may sleep to limit the rate; `is_paced` returns whether a
        limit applies. `signals` returns the congestion and slowness flags for acknowledgements.
        """
        self._pace = pace
        self._is_paced = is_paced
        self._files = opened.files
        self._has_native = native.AVAILABLE and sent == opened.files.checksum
        self._expects_ordinary = False
        """Whether a packet has arrived and more will follow. Only then may the extension relay."""
        self._upstream = upstream
        self._upstream_descriptor = upstream.fileno()
        self._answers = answers
        self._bytes_max = packet_bytes_max
        self._writer = PacketWriter(
            replicas,
            opened,
            peer=upstream.peer,
            sent=sent,
            verifies=mirror is None or not answers,
        )
        self._responder = PacketResponder(
            replicas,
            opened,
            upstream,
            mirror,
            answers=answers,
            on_forwarded=on_forwarded,
            signals=signals,
        )
        self.waiting_since_s = self._responder.waiting_since_s
        self.unanswered_since_s = self._responder.unanswered_since_s
        self.blocked_since_s = self._responder.blocked_since_s
        self._last_received = False
        self._received_s = time.monotonic()
        """When the upstream node last sent something."""

    def run(self, first_run: FirstRun | None = None) -> None:
        """Runs until the last packet is handled. Raises LinkError, PeerError, OSError or
        BadChecksum; before an OSError or BadChecksum, a waiting client is sent an error status. A
        client's replica is finalized here, but a copy must be finalized by the caller.
        The transfer continues where `first_run` has ended."""
        try:
            if first_run is not None:
                self._resume(*first_run)
            if not self._responder.over:
                self._handle_packets()
            while not self._responder.over:
                self._receive_next()
        except BadChecksum:
            self._responder.refuse(Status.ERROR_CHECKSUM, self._writer.seqno)
            raise
        except OSError:
            self._responder.refuse(Status.ERROR, self._writer.seqno)
            raise

    def _resume(self, run: native.extension.Relay, outcome: Outcome) -> None:
        self._writer.seqno = outcome.seqno or 0
        self._last_received, self._received_s = outcome.has_last, outcome.received_s
        self._expects_ordinary = outcome.seqno is not None and not outcome.has_last
        self._responder.resume(run, outcome)
        if error := outcome.disk_error:
            raise error
        if outcome.unsent_packets or outcome.unsent_acks:  # Sending them may have taken long.
            self._received_s = time.monotonic()

    def _can_relay(self) -> bool:
        return (
            self._has_native
            and self._expects_ordinary
            and self._files.allows_native_writes()
            and not self._is_paced()
            and self._responder.can_relay()
        )

    def _relay(self) -> bool:
        """Lets the native extension relay packets for as long as it can, and then handles the
        packets that it has left. Returns whether it has received any bytes."""
        outcome = self._responder.relay(self._bytes_max)
        if outcome.seqno is not None:
            self._writer.seqno = outcome.seqno
        if error := outcome.disk_error:
            raise error
        if not self._responder.over:
            self._handle_packets()
        if outcome.has_received:
            self._received_s = time.monotonic()
        return outcome.has_received

    def _receive_next(self) -> None:
        """Waits for packets from upstream or acknowledgements from the next node, and handles
        them. Raises LinkError if the upstream node is silent for too long; a silent next node is
        treated as lost, and the client is notified."""
        mirror, can_relay = self._responder.mirror, self._can_relay()
        # Among many writers, the last node also waits in `_readable`, because of its turnstile.
        is_crowded = native.AVAILABLE and self._upstream.is_crowded
        if not self._answers or (mirror is None and not (can_relay or is_crowded)):
            self._receive_packets()
            return
        responder, upstream = self._responder, self._upstream
        mirror_end_s, upstream_end_s = responder.mirror_deadline_s, math.inf
        sockets = -1, mirror.fileno() if mirror else -1
        # After its last packet a client may close its side and still read acknowledgements.
        if not self._last_received:
            sockets = self._upstream_descriptor, sockets[1]
            upstream_end_s = self._received_s + upstream.receive_limit_s
        end_s = min(mirror_end_s, upstream_end_s)
        has_packets, has_acks = _readable(sockets, end_s - time.monotonic())
        if (now_s := time.monotonic()) >= end_s and not (has_packets and has_acks):
            # This thread may have waited long for its turn, which is no silence of a peer (P26).
            has_packets, has_acks = _readable(sockets, 0)
            if mirror is not None and now_s >= mirror_end_s and not has_acks:
                responder.lose_mirror(mirror.silence())
            elif now_s >= upstream_end_s and not has_packets:
                raise upstream.silence()
        if has_acks and not responder.over:
            responder.receive_acks()
        if has_packets and not responder.over:
            is_relayed = can_relay and self._can_relay() and self._relay()
            if not (is_relayed or responder.over):
                self._receive_packets()

    def _receive_packets(self) -> None:
        stream = self._upstream
        stream.make_room(
            packet_bytes_wanted(stream.view, stream.start, stream.end, self._bytes_max)
        )
        stream.fill()
        self._handle_packets()
        self._received_s = time.monotonic()

    @restated_in("datanode::relay::take_packets")
    def _handle_packets(self) -> None:
        """Handles all complete packets. Forwarding part of a packet would wake the next node for
        nothing."""
        stream, bytes_max = self._upstream, self._bytes_max
        packets: list[Packet] = []
        view, end = stream.view, stream.end
        while stream.start < end and (packet := scan_packet(view, stream.start, end, bytes_max)):
            packets.append(packet)
            stream.start = packet.end
            if packet.last:
                self._last_received = True
                break
        if packets:
            self._expects_ordinary = not packets[-1].last
            if self._pace is not None:
                self._pace(stream.start - packets[0].start)
            self._responder.forward(stream.view[packets[0].start : stream.start])
            self._responder.written(self._writer.write(packets, stream.view))
            self._received_s = time.monotonic()


def _readable(sockets: tuple[int, int], limit_s: float) -> list[bool]:
    """Waits until a socket has data or has ended, and returns which ones do. A negative socket is
    ignored, and the wait may end early. The extension returns through its turnstile, so that
    thousands of writers can flush at the same moment."""
    limit_ms = math.ceil(1000 * max(0, min(limit_s, WAIT_S_MAX)))
    if native.AVAILABLE:
        return native.extension.await_sockets(sockets, limit_ms)
    poll = select.poll()
    for descriptor in sockets:
        if descriptor >= 0:
            poll.register(descriptor, select.POLLIN)
    ready = dict(poll.poll(limit_ms))
    return [descriptor in ready for descriptor in sockets]
