"""A disk that fails for a moment does not cost a replica; one that is really corrupt stays out."""

from __future__ import annotations

import errno
import random
from collections.abc import Iterator
from typing import Any

import pytest

from hdfsd.base.ids import BlockId
from hdfsd.datanode.disk.replica_files import ReplicaFiles
from hdfsd.datanode.replicas.reread_schedule import PAUSE_MS_MAX, PAUSE_MS_MIN, RereadSchedule
from hdfsd.datanode.upkeep import block_scanner
from hdfsd.datanode.upkeep.block_scanner import BlockScanner, ScanSettings
from hdfsd.datanode.upkeep.volume_checker import VolumeChecker
from hdfsd.datanode.volumes.replica_map import ReplicaMap
from hdfsd.protocol.wire.packets import Status

DATA = random.Random(7).randbytes(5000)
HOUR_MS = 3_600_000
ID = BlockId(1073741825)


class Time:
    """The store's clock."""

    def __init__(self) -> None:
        self.now_ms = 0

    def __call__(self) -> int:
        return self.now_ms


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> Time:
    clock = Time()
    monkeypatch.setattr(ReplicaMap, "now_ms", clock)
    return clock


@pytest.fixture
def node(lab: Any, clock: Time, monkeypatch: pytest.MonkeyPatch) -> Iterator[Any]:
    """Its only replica was read while the disk gave an error, and reported as corrupt."""
    node = lab.start()
    lab.write([node], lab.block(ID), DATA)
    node.listener.wait(lambda: len(node.listener.changes) == 2)
    checker = VolumeChecker(node.store, period_ms=HOUR_MS, timeout_ms=HOUR_MS)
    checker.start()

    def fail(*args: object) -> None:
        raise OSError(errno.EIO, "from the test")

    files = node.volumes[0].open_files(node.store.find(ID))
    with monkeypatch.context() as patch:
        patch.setattr("hdfsd.datanode.disk.replica_files.os.pread", fail)
        with pytest.raises(OSError, match="from the test"):
            ReplicaFiles.read(files, 0, 1)
    files.close()
    node.listener.wait(lambda: node.listener.corrupted)
    yield node
    checker.stop()


def test_a_replica_is_served_again_after_a_temporary_disk_error(
    lab: Any, node: Any, clock: Time
) -> None:
    assert lab.read(node, lab.block(ID), 0, 10).reply.status == Status.ERROR
    clock.now_ms += PAUSE_MS_MIN
    assert lab.read(node, lab.block(ID), 0, len(DATA)).data == DATA
    assert node.listener.changes[-1].was_corrupt


def test_the_block_scanner_reads_corrupt_replicas_again(
    node: Any, clock: Time, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(block_scanner, "REREAD_MS", 10)
    scanner = BlockScanner(node.store, ScanSettings(period_ms=HOUR_MS, bytes_per_s=1 << 30))
    scanner.start()
    clock.now_ms += PAUSE_MS_MIN
    node.listener.wait(lambda: node.listener.changes[-1].was_corrupt)
    scanner.stop()
    assert node.store.find(ID).corrupt == ""


@pytest.mark.parametrize("damage", ["a changed byte", "a chunk less", "no meta file"])
def test_a_replica_that_is_still_corrupt_is_not_served(
    lab: Any, node: Any, clock: Time, damage: str
) -> None:
    (path,) = node.files(f"current/finalized/**/blk_{ID}")
    if damage == "a changed byte":
        path.write_bytes(DATA[:-1] + bytes([DATA[-1] ^ 1]))
    elif damage == "a chunk less":
        path.write_bytes(DATA[:4608])
    else:
        next(path.parent.glob("*.meta")).unlink()
    clock.now_ms += PAUSE_MS_MIN
    assert lab.read(node, lab.block(ID), 0, 10).reply.status == Status.ERROR
    assert node.store.find(ID).corrupt


def test_pauses_grow() -> None:
    rereads, now_ms, pauses = RereadSchedule(), 0, []
    rereads.add(ID, now_ms)
    for _ in range(9):
        begun_ms = now_ms
        while not rereads.begin(ID, now_ms):
            now_ms += PAUSE_MS_MIN
        pauses.append(now_ms - begun_ms)
        assert rereads.due(now_ms) == []
    assert pauses[:3] == [PAUSE_MS_MIN, 2 * PAUSE_MS_MIN, 4 * PAUSE_MS_MIN]
    assert pauses[-1] == PAUSE_MS_MAX
    assert rereads.due(now_ms + PAUSE_MS_MAX) == [ID]
    rereads.discard(ID)
    assert ID not in rereads
    assert not rereads.begin(ID, now_ms + PAUSE_MS_MAX)
