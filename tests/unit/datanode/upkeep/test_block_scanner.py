"""The scanner verifies replicas at the configured speed and resumes after a restart."""

from __future__ import annotations

import contextlib
import errno
import os
import random
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from hdfsd.base.errors import CorruptData
from hdfsd.datanode.replicas.block_change import BlockStatus
from hdfsd.datanode.replicas.dataset import ScanCounts
from hdfsd.datanode.replicas.scan_cursor import CURSOR, ScanCursor
from hdfsd.datanode.upkeep import block_scanner
from hdfsd.datanode.upkeep.block_scanner import BlockScanner, ScanSettings
from hdfsd.protocol.wire.packets import Status

DATA = random.Random(5).randbytes(3000)
IDS = (-9223372036854775791, 1073741826, 1073741827)
HOUR_MS = 3_600_000
Start = Callable[..., BlockScanner]


@pytest.fixture
def node(lab: Any) -> Any:
    node = lab.start()
    for number in IDS:
        lab.write([node], lab.block(number), DATA)
        node.listener.wait_for(BlockStatus.RECEIVED, number)
    return node


@pytest.fixture
def start() -> Iterator[Start]:
    """Starts scanners and stops them after the test."""
    started = []

    def begin(node: Any, **settings: Any) -> BlockScanner:
        wanted = {"period_ms": HOUR_MS, "bytes_per_s": 1 << 30} | settings
        started.append(BlockScanner(node.store, ScanSettings(**wanted)))
        started[-1].start()
        return started[-1]

    yield begin
    for scanner in started:
        scanner.stop()


def damage(node: Any, number: int) -> None:
    (path,) = node.files(f"current/finalized/**/blk_{number}")
    content = bytearray(path.read_bytes())
    content[1000] ^= 1
    path.write_bytes(content)


def cursor_of(node: Any) -> Path:
    (volume,) = node.volumes
    (pool,) = Path(volume.path).glob("current/BP-*")
    return pool / CURSOR


def wait_for_end(node: Any, after_ms: int = 0) -> ScanCursor:
    """Waits until a scan that began after `after_ms` has ended."""
    path = cursor_of(node)
    for _ in range(2000):
        with contextlib.suppress(FileNotFoundError, CorruptData):
            cursor = ScanCursor.parse(path.read_text(), str(path))
            if cursor.at_end and cursor.begun_wall_ms > after_ms:
                return cursor
        threading.Event().wait(0.01)
    raise AssertionError("the scan does not end")


def test_a_corrupt_replica_is_reported_and_no_longer_served(
    lab: Any, node: Any, start: Start
) -> None:
    damage(node, IDS[1])
    scanner = start(node)
    node.listener.wait(lambda: node.listener.corrupted)
    ((block, reason),) = node.listener.corrupted
    assert (block.block_id, "checksum" in reason) == (IDS[1], True)
    wait_for_end(node)
    assert scanner.counts() == ScanCounts(verified=2, failures=1)
    assert lab.read(node, lab.block(IDS[1]), 0, 10).reply.status == Status.ERROR
    assert lab.read(node, lab.block(IDS[2]), 0, len(DATA)).data == DATA


def test_a_missing_meta_file_is_reported(node: Any, start: Start) -> None:
    (path,) = node.files(f"current/finalized/**/blk_{IDS[0]}_*.meta")
    path.unlink()
    scanner = start(node)
    node.listener.wait(lambda: node.listener.corrupted)
    wait_for_end(node)
    assert scanner.counts() == ScanCounts(verified=2, failures=1)


def test_a_scan_continues_at_the_saved_position(node: Any, start: Start) -> None:
    for number in (IDS[0], IDS[2]):
        damage(node, number)
    now_ms = time.time_ns() // 1_000_000
    here = ScanCursor(now_ms, now_ms, "subdir0", "subdir0", f"blk_{IDS[1]}")
    cursor_of(node).write_text(here.render())
    start(node)
    wait_for_end(node)
    assert [block.block_id for block, _ in node.listener.corrupted] == [IDS[2]]


def test_a_block_whose_scan_was_stopped_is_scanned_again(node: Any, start: Start) -> None:
    scanner = start(node, bytes_per_s=1)
    while not any(scan.is_alive() for scan in scanner._scans):
        threading.Event().wait(0.01)
    scanner.stop()
    cursor = ScanCursor.parse(cursor_of(node).read_text(), "cursor")
    assert (cursor.entry, cursor.at_end) in ((None, False), (f"blk_{IDS[0]}", False))


def test_scans_are_repeated_every_period(node: Any, start: Start) -> None:
    scanner = start(node, period_ms=50)
    first = wait_for_end(node)
    wait_for_end(node, after_ms=first.begun_wall_ms)
    assert scanner.counts().verified >= 2 * len(IDS)


def test_recently_read_blocks_can_be_skipped(node: Any, start: Start) -> None:
    (path,) = node.files(f"current/finalized/**/blk_{IDS[0]}")
    os.utime(path, (0, 0))
    scanner = start(node, skips_recent=True)
    wait_for_end(node)
    assert scanner.counts().verified == 1


def test_a_full_disk_is_scanned_too(
    node: Any, start: Start, monkeypatch: pytest.MonkeyPatch
) -> None:
    def full(cursor: ScanCursor) -> None:
        raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.setattr(node.volumes[0], "save_cursor", full)
    scanner = start(node, period_ms=50)
    while scanner.counts().verified < 2 * len(IDS):
        threading.Event().wait(0.01)


@pytest.mark.parametrize("errors", [1, 1000])
def test_a_scan_continues_after_a_directory_could_not_be_listed(
    node: Any, start: Start, monkeypatch: pytest.MonkeyPatch, errors: int
) -> None:
    (volume,) = node.volumes
    list_names, left = volume.finalized_names, [errors]

    def names(directory: str, subdirectory: str) -> Any:
        if subdirectory and left[0]:
            left[0] -= 1
            raise OSError(errno.EIO, "from the test")
        return list_names(directory, subdirectory)

    monkeypatch.setattr(volume, "finalized_names", names)
    monkeypatch.setattr(block_scanner, "RETRY_MS", 1)
    scanner = start(node)
    wait_for_end(node)
    assert scanner.counts().verified == (len(IDS) if errors == 1 else 0)


def test_a_scan_with_a_damaged_position_starts_at_the_first_block(node: Any, start: Start) -> None:
    cursor_of(node).write_text("{")
    scanner = start(node)
    wait_for_end(node)
    assert scanner.counts().verified == len(IDS)


def test_only_the_directories_of_the_layout_are_listed_and_each_once(
    node: Any, start: Start, monkeypatch: pytest.MonkeyPatch
) -> None:
    (volume,), (top,) = node.volumes, node.files("current/finalized")
    for first in (0, 255):
        for second in range(40):
            (top / f"subdir{first}/subdir{second}").mkdir(parents=True, exist_ok=True)
    listed, names = [], volume.finalized_names
    monkeypatch.setattr(volume, "finalized_names", lambda *at: listed.append(at) or names(*at))
    start(node)
    wait_for_end(node)
    assert len(listed) == len(list(volume.finalized_directories())) == 2 + 32
