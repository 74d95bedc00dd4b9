"""Adapter. Measures transfers between a client and three DataNodes that are all far apart.

IP packets of up to 9,000 bytes are delayed, so TCP's slow start counts.
"""

from __future__ import annotations

import itertools
import statistics
import subprocess
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from time import monotonic, sleep

from bench.dense.client import Reader, Writer
from bench.dense.datanode import QUICK_HEARTBEATS, DenseNode, Site
from bench.dense.messages import FIRST_BLOCK, LIVE_UNITS, MIB, SMALL_BYTES, copy, reconstruction
from bench.dense.meter import Meter

ROUND_TRIPS_MS, ATTEMPTS = (2, 30), 2
RUNS = 1 + len(ROUND_TRIPS_MS) * ATTEMPTS
BLOCK_BYTES, UNIT_BYTES = 32 * MIB, 8 * MIB
FAR = "10.77.1.1"
"""The address at which the part's network namespace reaches itself through the delay line."""
NEW_DEVICE = """
ip tuntap add far mode tun
ip link set far mtu 9000 txqueuelen 10000 up
ip address add 10.77.0.1/16 dev far
echo 1 >/proc/sys/net/ipv4/tcp_no_metrics_save
"""


def measure(site: Site, meter: Meter, _size: int) -> None:
    program = site.directory / "delay_line"
    subprocess.run(
        ["cc", "-O2", "-o", program, Path(__file__).with_name("delay_line.c")], check=True
    )
    subprocess.run(["sh", "-ec", NEW_DEVICE], check=True)
    nodes = [DenseNode(site, name, disks=1) for name in ("first", "second", "third")]
    for node in nodes:
        node.format()
    rows = Transfers(*nodes).rows()
    with ExitStack() as stack:
        for node in nodes:
            stack.enter_context(node.started(QUICK_HEARTBEATS))
        with _delay_line(program, 0):
            for transfer in rows.values():
                transfer()  # This warms the JVMs up.
        for round_trip_ms in ROUND_TRIPS_MS:
            with _delay_line(program, round_trip_ms):
                for title, transfer in rows.items():
                    best_s = min(transfer() for _ in range(ATTEMPTS))
                    meter.note(f"{round_trip_ms} ms: {title}, wall ms", 1000 * best_s)


@contextmanager
def _delay_line(program: Path, round_trip_ms: int) -> Iterator[None]:
    with subprocess.Popen([program, "far", str(1000 * round_trip_ms // 2)]) as line:
        try:
            sleep(1)  # The kernel needs up to a second to notice that the link is up.
            yield
        finally:
            line.kill()


class Transfers:
    """The measured transfers. Each returns its seconds, and has replicas for RUNS runs."""

    def __init__(self, first: DenseNode, second: DenseNode, third: DenseNode) -> None:
        self._first, self._second, self._third = first, second, third
        self._uncopied = list(range(FIRST_BLOCK, FIRST_BLOCK + RUNS))
        self._groups = [-(1 << 63) + 16 * (run + 1) for run in range(RUNS)]
        self._new_blocks = itertools.count(FIRST_BLOCK + RUNS)
        first.add_replicas(self._uncopied, BLOCK_BYTES)
        units = (group + unit for group in self._groups for unit in LIVE_UNITS)
        first.add_replicas(units, UNIT_BYTES)

    def rows(self) -> dict[str, Callable[[], float]]:
        return {
            "writing 32 MiB to three nodes": lambda: self._write(BLOCK_BYTES),
            "reading 32 MiB": self._read,
            "copying 32 MiB": self._copy,
            "rebuilding a unit of 8 MiB": self._rebuild,
            "writing 4 KiB to three nodes": lambda: _median(lambda: self._write(SMALL_BYTES)),
            "a seek and the first byte": lambda: _median(self._seek),
        }

    def _write(self, size_bytes: int) -> float:
        began, targets = monotonic(), [self._second.info(FAR), self._third.info(FAR)]
        with Writer(self._first.port, FAR) as writer:
            writer.write_block(next(self._new_blocks), size_bytes, targets)
        return monotonic() - began

    def _read(self) -> float:
        began = monotonic()
        with Reader(self._first.port, FAR) as reader:
            reader.request(FIRST_BLOCK, BLOCK_BYTES).await_all()
        return monotonic() - began

    def _seek(self) -> float:
        began = monotonic()
        with Reader(self._first.port, FAR) as reader:
            reader.request(FIRST_BLOCK, BLOCK_BYTES - MIB, offset=MIB).await_first_packet()
        return monotonic() - began

    def _copy(self) -> float:
        block = self._uncopied.pop()
        command = copy(block, BLOCK_BYTES, self._second.info(FAR))
        return self._first.repair_s(command, block, self._second)

    def _rebuild(self) -> float:
        group = self._groups.pop()
        command = reconstruction(group, UNIT_BYTES, self._first.info(FAR), self._third.info(FAR))
        return self._second.repair_s(command, group, self._third)


def _median(transfer: Callable[[], float]) -> float:
    return statistics.median(transfer() for _ in range(5))
