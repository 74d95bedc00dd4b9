"""Adapter. Lets the extension pass the packets of a pipeline and their acknowledgements.

Every system call of a Python thread hands the GIL to another thread, and only one thread at a time
can parse packets. The extension therefore handles a run of ordinary packets without the GIL. It
leaves everything else to `receiver`, which defines the behaviour.

A pipeline's run publishes the replica's lengths before each acknowledgement, so readers see all
acknowledged bytes. Used space and new bandwidth limits may lag by one run, which lasts at most 250
ms, or 4 s if at least 16 connections were open when this one began.

Once a writer has sent 8 MiB of a run without a pause or a flush,
the node waits up to 2 ms for 512 KiB, and then writes, forwards and acknowledges them together.
Daemons with injected faults make no such runs.

A run syncs the files for packets that need it, once Python has made their names durable at the
replica's first sync. It returns an error of the disk, so that no failed sync is repeated (R6).
"""

from __future__ import annotations

import os
from collections import deque
from typing import NamedTuple

from hdfsd.base import native
from hdfsd.datanode.disk.replica_files import WRITEBACK_BYTES, ReplicaFiles
from hdfsd.datanode.transfer.stream import ReplicaStream
from hdfsd.datanode.volumes.open_replicas import OpenReplica, OpenReplicas
from hdfsd.datanode.writes.pipeline import WrittenPacket

RUN_MS_MAX = 250
"""The longest run. New settings apply after it, and its bytes count as used space by then."""
CROWDED_RUN_FACTOR = 16
"""Runs last this much longer among many transfers. Most writers then flush only now and then, and a
run for each flush would cost more than the flush."""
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
    """The end of the durable bytes. Replacing the checksum of such bytes needs a sync."""
    writeback_bytes: int
    starts_writeback: bool
    drops_pages: bool
    run_ms: int
    is_first: bool = False
    """Whether the run begins with the reply to the request, and may go on to the block's end."""
    ends_early: bool = False
    """Whether the run ends as soon as only the last packet is unacknowledged."""
    has_last: bool = False
    """Whether an earlier run has forwarded the last packet."""
    may_sync: bool = False
    """Whether the run takes packets that need a sync."""


class Outcome(NamedTuple):
    """The result of one run."""

    upstream: tuple[int, int]
    """The start and end of the unused bytes in the receive buffer."""
    mirror: tuple[int, int]
    waiting: list[tuple[int, int]]
    """The sequence number and end of each packet that is not acknowledged yet."""
    seqno: int | None
    """The last packet that the run has written, or the first one that has failed."""
    has_received: bool
    has_acknowledged: bool
    unsent_packets: bytes
    """The bytes of written packets that the next node has not accepted yet."""
    unsent_acks: bytes
    has_last: bool = False
    """Whether `seqno` is the last packet of the block."""
    last_ack: bytes = b""
    """The acknowledgement of the last packet, if it is due once the replica is finalized."""
    received_s: float = 0.0
    """The time since which the upstream node has been silent, after the first run of a block."""
    synced_bytes: int | None = None
    """The replica's length at the run's latest sync."""
    errno: int = 0
    """The error of the write or the sync that has ended the run."""
    has_failed_sync: bool = False

    @property
    def disk_error(self) -> OSError | None:
        return OSError(self.errno, os.strerror(self.errno)) if self.errno else None

    @property
    def awaits_only_end(self) -> bool:
        """Whether the next node has all packets, and has acknowledged all but the last one."""
        is_sent = not (self.unsent_packets or self.unsent_acks)
        return self.has_last and len(self.waiting) == 1 and is_sent

    def waiting_packets(self) -> list[WrittenPacket]:
        packets = [WrittenPacket(seqno, end, last=False) for seqno, end in self.waiting]
        if self.has_last:
            packets[-1] = packets[-1]._replace(last=True)
        return packets


FirstRun = tuple["native.extension.Relay", Outcome]


def new_run(
    opened: OpenReplica,
    unanswered_since_s: float | None = None,
    waiting_since_s: float | None = None,
) -> native.extension.Relay:
    lengths = opened.replica.on_disk, opened.replica.acked, opened.last_crc
    return native.extension.Relay(lengths, waiting_since_s, unanswered_since_s)


def relay(
    replicas: OpenReplicas,
    opened: OpenReplica,
    upstream: ReplicaStream,
    mirror: ReplicaStream | None,
    *,
    waiting: deque[WrittenPacket],
    packet_bytes_max: int,
    run: native.extension.Relay | None = None,
) -> Outcome:
    """Makes one run, and updates the replica, the streams and `waiting`. Raises IOFault if the
    volume has failed."""
    run = run or new_run(opened)
    with replicas.following(opened, run.lengths):
        pairs = [(packet.seqno, packet.end) for packet in waiting]
        outcome = make_run(
            run,
            opened.files,
            upstream,
            mirror,
            waiting=pairs,
            packet_bytes_max=packet_bytes_max,
            may_sync=opened.has_durable_names and opened.files.trusts_syncs(),
        )
    waiting.clear()
    waiting.extend(outcome.waiting_packets())
    return outcome


def make_run(
    run: native.extension.Relay,
    files: ReplicaFiles,
    upstream: ReplicaStream,
    mirror: ReplicaStream | None,
    *,
    waiting: list[tuple[int, int]] | None,
    packet_bytes_max: int,
    ends_early: bool = False,
    has_last: bool = False,
    may_sync: bool = False,
) -> Outcome:
    """Makes one run, and updates the files and the streams. `waiting` is None for the first run
    of a block. The caller must end the write after a `disk_error`."""
    run_ms = RUN_MS_MAX * (CROWDED_RUN_FACTOR if upstream.is_crowded else 1)
    for stream in (upstream, mirror):
        if stream and 0 < stream.receive_ms < run_ms * RUNS_PER_TIMEOUT:
            run_ms = stream.receive_ms // RUNS_PER_TIMEOUT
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
        run_ms=run_ms,
        is_first=waiting is None,
        ends_early=ends_early,
        has_last=has_last,
        may_sync=may_sync,
    )
    found = run.run(
        rules, _connection(upstream), _connection(mirror) if mirror else None, waiting or []
    )
    outcome = Outcome(**found)
    if outcome.synced_bytes is not None:
        files.was_synced, files.kept_bytes = True, outcome.synced_bytes
    if outcome.has_failed_sync:
        files.distrust_syncs()
    if error := outcome.disk_error:
        files.on_error(error)
    upstream.start, upstream.end = outcome.upstream
    if mirror is not None:
        mirror.start, mirror.end = outcome.mirror
    return outcome


def _connection(stream: ReplicaStream) -> tuple[int, memoryview, int, int]:
    return stream.fileno(), stream.view, stream.start, stream.end
