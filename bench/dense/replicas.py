"""Adapter. Measures the starts and the upkeep of a DataNode with many replicas of 4 KiB.

Its 12 volumes are directories of one image, of which each side gets a copy.
"""

from __future__ import annotations

import random
import subprocess
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path
from time import sleep

from bench.dense.client import Writer
from bench.dense.datanode import BAD_DISK, DISKS, DenseNode, Site
from bench.dense.disks import make_image, mounted, reads_of
from bench.dense.messages import FIRST_BLOCK, MIB, SMALL_BYTES, deletion
from bench.dense.meter import SETTLE_S, Meter, busy_share

READ_BLOCKS_MAX, VERIFIED_BLOCKS_MAX = 20_000, 10_000
BLOCKS_PER_COMMAND, COMMANDS_PER_HEARTBEAT = 1000, 20
SCANNED = {"Hadoop": ("Total blocks: ", 1), "hdfsd": ("the directory scan is complete", DISKS - 1)}
"""The words that each side logs in a directory scan of the sound disks, and how often."""
DISK_CHECKS = {"Hadoop": {"dfs.datanode.disk.check.min.gap": "2s"}, "hdfsd": {}}
"""Hadoop checks a disk at most once in this gap, but hdfsd at least once."""


def measure(site: Site, meter: Meter, count: int) -> None:
    work = ManyReplicas(site, meter, count)
    image = work.new_image()
    with mounted(image, site.data):
        work.after_a_crash()
    with mounted(image, site.data):
        work.after_a_shutdown()
        work.scan_directories()


class ManyReplicas:
    def __init__(self, site: Site, meter: Meter, count: int) -> None:
        self._site, self._meter, self._node = site, meter, DenseNode(site, "dense")
        self._blocks = range(FIRST_BLOCK, FIRST_BLOCK + count)
        staying, self._doomed = self._blocks[: -count // 5], self._blocks[-count // 5 :]
        chosen = random.Random(0).sample(staying, min(len(staying), READ_BLOCKS_MAX))
        self._readable = [block for block in chosen if block % DISKS != BAD_DISK]

    def new_image(self) -> Path:
        original = self._site.kept / f"replicas-{len(self._blocks)}.img"
        image = self._site.directory / "disk.img"
        if not original.exists():
            make_image(image)
            with mounted(image, self._site.data):
                self._node.format()
                self._node.add_replicas(self._blocks)
            image.rename(original)
        subprocess.run(["cp", "--sparse=always", original, image], check=True)
        return image

    def after_a_crash(self) -> None:
        scanning = {"dfs.block.scanner.volume.bytes.per.second": str(MIB)}
        with self._cold_start("cold start after a crash", scanning):
            with self._meter.watching(self._node, self._readable):
                self._verify_blocks()

    def after_a_shutdown(self) -> None:
        node, meter = self._node, self._meter
        with self._cold_start("cold start after a shutdown", DISK_CHECKS[node.side]):
            sleep(SETTLE_S)
            meter.note("idle, CPU ms/s", 1000 * busy_share(node, 6))
            meter.note("memory, MiB", node.memory_kib() / 1024)
            with meter.watching(node, self._readable):
                meter.calibrate()
                with meter.row("three full reports"):
                    for _ in range(3):
                        self._report()
                with meter.row("deleting a fifth"):
                    self._delete()
                with meter.row("a disk fails"):
                    self._fail_a_disk()
            meter.note("peak memory, MiB", node.proc_value("status", "VmHWM") / 1024)

    def scan_directories(self) -> None:
        often = {"dfs.datanode.directoryscan.interval": f"{4 + len(self._blocks) // 50_000}s"}
        with self._node.started(often), self._meter.watching(self._node, self._readable):
            self._await_scan()
            with self._meter.row("a directory scan of the rest"):
                self._await_scan()

    @contextmanager
    def _cold_start(self, title: str, settings: Mapping[str, str]) -> Iterator[None]:
        """Measures a start up to the first full report. The DataNode is shut down afterwards."""
        node, reads = self._node, reads_of(self._site.data)
        with node.started(settings) as seconds:
            if (reported := node.record.reported_replicas) != len(self._blocks):
                raise RuntimeError(
                    f"{node.side} reports {reported} of {len(self._blocks)} replicas"
                )
            self._meter.note(f"{title}, CPU s", node.cpu_s())
            self._meter.note(f"{title}, wall s", seconds)
            self._meter.note(f"{title}, reads from disk", reads_of(self._site.data) - reads)
            yield
            node.shut_down()

    def _verify_blocks(self) -> None:
        """Scales the CPU time down if the scanner has passed the goal. With only a few thousand
        replicas it may be done before the row begins, and the figure is then too low."""
        node, wanted = self._node, min(VERIFIED_BLOCKS_MAX, len(self._blocks) // 5)
        title, before = f"block scanner, {wanted:,} replicas", node.verified_blocks()
        goal = min(before + wanted, len(self._blocks))
        with self._meter.row(title, p99=True):
            node.wait_for("the block scanner", lambda: node.verified_blocks() >= goal, 1)
        share = wanted / max(wanted, node.verified_blocks() - before)
        self._meter.note(f"{title}, CPU s", share * self._meter.figures[f"{title}, CPU s"])

    def _report(self) -> None:
        node, before = self._node, self._node.record.full_reports
        node.call("triggerBlockReport", incremental=False)
        node.wait_for("a full report", lambda: node.record.full_reports > before)

    def _delete(self) -> None:
        record, doomed = self._node.record, self._doomed
        starts = range(0, len(doomed), BLOCKS_PER_COMMAND)
        commands = [deletion(doomed[start : start + BLOCKS_PER_COMMAND]) for start in starts]
        for start in range(0, len(commands), COMMANDS_PER_HEARTBEAT):
            record.commands.append(commands[start : start + COMMANDS_PER_HEARTBEAT])
        self._node.wait_for("the deletions", lambda: record.deleted_replicas >= len(doomed))

    def _fail_a_disk(self) -> None:
        """Breaks a volume, which later starts leave out. A write to each disk reveals the fault."""
        node = self._node
        current = node.volumes.pop(BAD_DISK) / "current"
        current.rename(current.with_name("gone"))
        current.touch()
        for block in range(FIRST_BLOCK - DISKS, FIRST_BLOCK):
            with suppress(OSError), Writer(node.port) as writer:
                writer.write_block(block, SMALL_BYTES)
        node.wait_for("the failure of a volume", lambda: node.record.failed_volumes)
        sleep(3)  # The row includes the report that follows the failure.

    def _await_scan(self) -> None:
        words, per_scan = SCANNED[self._node.side]
        done = self._node.log.read_text().count(words) // per_scan
        self._node.wait_for_log(words, (done + 1) * per_scan)
