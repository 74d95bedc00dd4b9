"""Adapter. Lets the extension pass the packets of a pipeline and their acknowledgements.

Every system call of a Python thread hands the GIL to another thread, and only one thread at a time
can parse packets. The extension therefore handles a run of ordinary packets without the GIL. It
leaves everything else to `receiver`, which defines the behaviour.
"""

from __future__ import annotations

from collections import deque
from typing import NamedTuple

from hdfsd.base import native
from hdfsd.datanode.transfer.pipeline import WrittenPacket
from hdfsd.datanode.transfer.stream import ReplicaStream
from hdfsd.datanode.volumes.open_replicas import OpenReplica, OpenReplicas
from hdfsd.datanode.volumes.replica_files import WRITEBACK_BYTES

RUN_MS_MAX = 250
"""The longest run. New settings apply after it, its bytes count as used space by then, and the wait
for a silent next node is counted from its end."""
RUNS_PER_TIMEOUT = 10
"""The least number of runs within a timeout, which a run extends by at most its own length."""


class Rules(NamedTuple):
    """The files and limits of one run."""

    data: int
    meta: int
    kind: int
    chunk_bytes: int
    packet_bytes_max: int
    offset_min: int
    """The lowest offset of a packet. Replacing the checksum of durable bytes needs a sync."""
    writeback_bytes: int
    starts_writeback: bool
    drops_pages: bool
    run_ms: int


class Outcome(NamedTuple):
    """The result of one run."""

    upstream: tuple[int, int]
    """The start and end of the unused bytes in the receive buffer."""
    mirror: tuple[int, int]
    waiting: list[tuple[int, int]]
    """The sequence number and end of each packet that is not acknowledged yet."""
    seqno: int | None
    """The last packet that the run has written."""
    has_received: bool
    has_acknowledged: bool
    unsent_packets: bytes
    """The bytes of written packets that the next node has not accepted yet."""
    unsent_acks: bytes


def relay(
    replicas: OpenReplicas,
    opened: OpenReplica,
    upstream: ReplicaStream,
    mirror: ReplicaStream | None,
    *,
    waiting: deque[WrittenPacket],
    packet_bytes_max: int,
) -> Outcome:
    """Makes one run, and updates the replica, the streams and `waiting`. Raises IOFault if the
    volume has failed."""
    files, on_disk = opened.files, opened.replica.on_disk
    timeouts_ms = [one.receive_ms for one in (upstream, mirror) if one and one.receive_ms]
    rules = Rules(
        files.data,
        files.meta,
        files.checksum.kind,
        files.checksum.bytes_per_checksum,
        packet_bytes_max=packet_bytes_max,
        offset_min=files.kept_bytes,
        writeback_bytes=WRITEBACK_BYTES,
        starts_writeback=files.expects_sync or files.syncs_behind,
        drops_pages=files.drops_behind,
        run_ms=min([RUN_MS_MAX, *(ms // RUNS_PER_TIMEOUT for ms in timeouts_ms)]),
    )
    run = native.extension.Relay((on_disk, opened.replica.acked, opened.last_crc))
    with replicas.following(opened, run.lengths):
        found = run.run(
            rules,
            _connection(upstream),
            _connection(mirror) if mirror else None,
            [(packet.seqno, packet.end) for packet in waiting],
        )
    outcome = Outcome(**found)
    upstream.start, upstream.end = outcome.upstream
    if mirror is not None:
        mirror.start, mirror.end = outcome.mirror
    waiting.clear()
    waiting.extend(WrittenPacket(seqno, end, last=False) for seqno, end in outcome.waiting)
    return outcome


def _connection(stream: ReplicaStream) -> tuple[int, memoryview, int, int]:
    return stream.fileno(), stream.view, stream.start, stream.end
