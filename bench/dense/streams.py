"""Adapter. Measures a DataNode with thousands of open streams, and then with a slow disk.

Each pipeline goes on to a second DataNode, which is always hdfsd's. The volumes are in memory.
"""

from __future__ import annotations

import os
import random
from collections.abc import Iterable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from itertools import cycle, islice
from pathlib import Path
from time import monotonic, sleep

from bench.dense.client import PACKET_BYTES, Connection, Reader, Writer
from bench.dense.datanode import BAD_DISK, DISKS, QUICK_HEARTBEATS, DenseNode, Site
from bench.dense.disks import SlowCalls, SlowDisk
from bench.dense.messages import FIRST_BLOCK, MIB, SMALL_BYTES, copy, deletion
from bench.dense.meter import Meter, busy_share

CONNECTIONS, BATCH, SPARE_STREAMS = 50, 100, 96
LARGE_BYTES, FLUSH_BYTES, STALLED_BUFFER_BYTES = 128 * MIB, 200, 16384
LARGE = range(FIRST_BLOCK - DISKS, FIRST_BLOCK)
SMALL = range(FIRST_BLOCK, FIRST_BLOCK + 6000)
OPEN = range(SMALL.stop, SMALL.stop + 50)
ON_SOUND_DISKS = [block for block in SMALL if block % DISKS != BAD_DISK]
ON_SLOW_DISK = [block for block in SMALL if block % DISKS == BAD_DISK]


def measure(site: Site, meter: Meter, writers: int) -> None:
    # Stalled readers must not use up the machine's TCP memory. Only this namespace is affected.
    Path("/proc/sys/net/ipv4/tcp_wmem").write_text("4096 16384 131072")
    node, second = DenseNode(site, "first"), DenseNode(site, "second", side="hdfsd")
    node.format()
    second.format()
    node.add_replicas(SMALL)
    node.add_replicas(LARGE, LARGE_BYTES)
    settings = {
        "dfs.client.socket-timeout": "600000",
        "dfs.datanode.max.transfer.threads": str(3 * writers + SPARE_STREAMS),
    }
    work = ManyStreams(meter, node, second, writers)
    with second.started(settings):
        with node.started(settings), meter.watching(node, ON_SOUND_DISKS):
            work.read_small_blocks()
            work.open_streams()
            work.use_streams()
            work.end_streams()
        work.restart_on(SlowDisk(node.volumes[BAD_DISK], site.directory))


class ManyStreams:
    def __init__(self, meter: Meter, node: DenseNode, second: DenseNode, writers: int) -> None:
        self._meter, self._node, self._second, self._count = meter, node, second, writers
        self._readers: list[Reader] = []
        self._writers: list[Writer] = []

    def read_small_blocks(self) -> None:
        meter, count = self._meter, self._count
        self._read_on_new_connections(count)  # This warms the JVM up.
        meter.calibrate()
        with self._connected(CONNECTIONS) as readers:
            with meter.row(f"{10 * count:,} preads of random blocks", p99=True):
                for _ in range(10 * count // CONNECTIONS):
                    _read_together(readers, SMALL)
        with meter.row(f"{2 * count:,} preads on new connections", p99=True):
            self._read_on_new_connections(2 * count)

    def open_streams(self) -> None:
        meter, node, count = self._meter, self._node, self._count
        idle_kib = node.memory_kib()
        with meter.row(f"{2 * count:,} readers open and stall"):
            self._readers = self._stalled_readers(2 * count)
        reading_kib = node.memory_kib()
        meter.note("memory of a stalled reader, KiB", (reading_kib - idle_kib) / (2 * count))
        with Reader(node.port) as reader:
            packet_bytes = reader.request(LARGE[0], LARGE_BYTES).await_first_packet()
        meter.note("a stalled reader must hold a packet of, KiB", packet_bytes / 1024)
        blocks, targets = range(OPEN.stop, OPEN.stop + count), [self._second.info()]
        with meter.row(f"{count:,} writers open and send 256 KiB"):
            self._writers = _accepted(
                Writer(node.port).request(block, MIB, targets) for block in blocks
            )
            for _ in range(4):
                _send_together(self._writers, PACKET_BYTES)
        meter.note("memory of a writer, KiB", (node.memory_kib() - reading_kib) / count)
        meter.note("threads", node.proc_value("status", "Threads"))
        meter.note("descriptors", len(os.listdir(f"/proc/{node.pid}/fd")))
        meter.note("all streams idle, CPU ms/s", 1000 * busy_share(node, 5))

    def use_streams(self) -> None:
        self._flush_for_a_second()
        with self._meter.row("each writer flushes once a second, 5 times", p99=True):
            for _ in range(5):
                self._flush_for_a_second()
        with self._meter.row("all writers flush at once, twice"):
            for _ in range(2):
                sleep(0.5)
                _send_together(self._writers, FLUSH_BYTES)
        with self._meter.row("8 readers stream 1 GiB meanwhile", p99=True):
            with ThreadPoolExecutor(8) as pool:
                list(pool.map(self._read_large_block, LARGE[:8]))

    def end_streams(self) -> None:
        # Whole batches are counted, so that a connection which is just closing does not matter.
        with suppress(OSError):
            for _ in range(10):
                self._readers += self._stalled_readers(CONNECTIONS)
        self._meter.note("=streams before the first refusal", len(self._readers) + self._count)
        with self._meter.row("all streams end at once"):
            _close(self._readers)
            _send_together(self._writers, 0)
            _close(self._writers)
            sleep(1)

    def restart_on(self, disk: SlowDisk) -> None:
        meter, node = self._meter, self._node
        node.add_replicas(OPEN, 64 * MIB, is_open=True)
        with node.started(QUICK_HEARTBEATS, disk.environment):
            title = f"start with {len(OPEN)} open replicas of 64 MiB"
            meter.note(f"{title}, CPU s", node.cpu_s())
            meter.note(f"{title}, MiB read", node.proc_value("io", "rchar") / MIB)
            with meter.watching(node, ON_SOUND_DISKS):
                meter.calibrate(2)
                disk.delay(SlowCalls.ALL)
                with meter.row("200 readers wait for a slow disk", p99=True):
                    with self._connected(200) as readers:
                        for _ in range(5):
                            _read_together(readers, ON_SLOW_DISK)
            disk.delay(SlowCalls.NAME_CHANGES)  # A real disk's inodes would be cached by now.
            node.record.commands.append([deletion(ON_SLOW_DISK[:250])])
            block, target = ON_SOUND_DISKS[0], self._second
            seconds = node.repair_s(copy(block, SMALL_BYTES, target.info()), block, target)
            meter.note("a repair after 250 deletions on the slow disk, wall s", seconds)

    @contextmanager
    def _connected(self, count: int) -> Iterator[list[Reader]]:
        with ExitStack() as stack:
            yield [stack.enter_context(Reader(self._node.port)) for _ in range(count)]

    def _read_on_new_connections(self, count: int) -> None:
        for _ in range(count // CONNECTIONS):
            with self._connected(CONNECTIONS) as readers:
                _read_together(readers, SMALL)

    def _read_large_block(self, block: int) -> None:
        with Reader(self._node.port) as reader:
            reader.request(block, LARGE_BYTES).await_all()

    def _stalled_readers(self, count: int) -> list[Reader]:
        return _accepted(
            Reader(self._node.port, buffer_bytes=STALLED_BUFFER_BYTES).request(block, LARGE_BYTES)
            for block in islice(cycle(LARGE), count)
        )

    def _flush_for_a_second(self) -> None:
        """Flushes each writer once, in batches that are spread over the second."""
        for start in range(0, self._count, BATCH):
            batch, began = self._writers[start : start + BATCH], monotonic()
            _send_together(batch, FLUSH_BYTES)
            sleep(max(0, began + len(batch) / self._count - monotonic()))


def _accepted[C: Connection](requests: Iterator[C]) -> list[C]:
    """Makes the requests in batches that fit a listener's backlog, and awaits their replies."""
    accepted: list[C] = []
    while batch := list(islice(requests, BATCH)):
        for connection in batch:
            connection.await_reply()
        accepted += batch
    return accepted


def _read_together(readers: Sequence[Reader], blocks: Sequence[int]) -> None:
    for reader in readers:
        reader.request(random.choice(blocks), SMALL_BYTES)
    for reader in readers:
        reader.await_all()


def _send_together(writers: Sequence[Writer], count: int) -> None:
    for writer in writers:
        writer.send(count)
    for writer in writers:
        writer.await_acks()


def _close(connections: Iterable[Connection]) -> None:
    for connection in connections:
        connection.close()
