"""Adapter. Measures a DataNode's CPU time during some work, and how long a reader waits meanwhile.

The reader is a process that asks for 4 KiB 50 times a second. A wait counts only up to the CPU time
that the DataNode has used in it. Other programs therefore matter less, but disks do not show.
"""

from __future__ import annotations

import multiprocessing
import random
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from time import monotonic, sleep

from bench.dense.client import Reader
from bench.dense.datanode import DenseNode
from bench.dense.messages import SMALL_BYTES
from bench.servers.cpu_time import own_cpu_s

READ_PAUSE_S, READS_MAX = 0.02, 1 << 20
SETTLE_S = 2


def busy_share(node: DenseNode, seconds: float) -> float:
    """Waits, and returns the share of a core that the DataNode has used meanwhile."""
    cpu_s, began = node.cpu_s(), monotonic()
    sleep(seconds)
    return (node.cpu_s() - cpu_s) / (monotonic() - began)


class Meter:
    _node: DenseNode

    def __init__(self, side: str) -> None:
        self.figures: dict[str, float] = {}
        self._side, self._idle_share = side, 0.0
        self._waits_s = multiprocessing.RawArray("d", READS_MAX)
        self._reads = multiprocessing.RawValue("q")

    def note(self, title: str, value: float) -> None:
        self.figures[title] = value
        print(f"{self._side}: {title}: {value:,.2f}", flush=True)

    @contextmanager
    def watching(self, node: DenseNode, blocks: Sequence[int]) -> Iterator[None]:
        """Runs the reader on these blocks. Rows can be measured only meanwhile."""
        self._node = node
        reader = multiprocessing.get_context("fork").Process(target=self._read, args=[blocks])
        reader.start()
        try:
            yield
        finally:
            reader.kill()
            reader.join()

    def calibrate(self, seconds: float = 4) -> None:
        """Measures the cost of idling and of the reader, which later rows leave out."""
        sleep(SETTLE_S)
        self._idle_share = busy_share(self._node, seconds)

    @contextmanager
    def row(self, title: str, *, p99: bool = False) -> Iterator[None]:
        """Notes the CPU time of the `with` block, and the longest wait or the 99th percentile."""
        first = self._await_read()
        cpu_s, began = self._node.cpu_s(), monotonic()
        yield
        waits_s = sorted(self._waits_s[first : self._await_read()])
        spent_s = self._node.cpu_s() - cpu_s - self._idle_share * (monotonic() - began)
        self.note(f"{title}, CPU s", max(0.01, spent_s))
        if p99:
            self.note(f"{title}, p99 of reads ms", 1000 * waits_s[int(0.99 * len(waits_s))])
        else:
            self.note(f"{title}, longest read ms", 1000 * waits_s[-1])

    def _await_read(self) -> int:
        before = self._reads.value
        self._node.wait_for("a read", lambda: self._reads.value > before, READ_PAUSE_S / 2)
        return int(self._reads.value)

    def _read(self, blocks: Sequence[int]) -> None:
        reader, pid = None, self._node.pid
        while True:
            began, cpu_s = monotonic(), own_cpu_s(pid)
            try:
                reader = reader or Reader(self._node.port)
                reader.request(random.choice(blocks), SMALL_BYTES).await_all()
            except ConnectionError:
                reader = None  # A DataNode closes surplus connections.
            else:
                self._waits_s[self._reads.value] = min(monotonic() - began, own_cpu_s(pid) - cpu_s)
                self._reads.value += 1
            sleep(READ_PAUSE_S)
