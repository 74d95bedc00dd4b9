"""Volumes that fail in use are noticed by a read, by a write, or by a check that hangs."""

from __future__ import annotations

import asyncio
import errno
import random
import subprocess
import sys
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from hdfsd.base.errors import IOFault
from hdfsd.datanode.disk import disk_hang
from hdfsd.datanode.disk.replica_files import ReplicaFiles
from hdfsd.datanode.disk.volume import Volume
from hdfsd.datanode.upkeep.volume_checker import VolumeChecker
from hdfsd.protocol.transfer.threads import repeating_failed_starts
from hdfsd.protocol.wire.packets import Status
from tests.support.thread_limit import at_the_limit
from tests.support.waiting import wait_for

DATA = random.Random(3).randbytes(5000)
HOUR_MS = 3_600_000


@pytest.fixture
def pair(lab: Any) -> Iterator[Any]:
    """A DataNode with a block on each of two volumes; it checks its disks only after errors."""
    node = lab.start("DISK", "DISK")
    for number in range(2):
        lab.write([node], lab.block(1073741825 + number), DATA)
    node.listener.wait(lambda: len(node.listener.changes) == 4)
    checker = VolumeChecker(node.store, period_ms=HOUR_MS, timeout_ms=HOUR_MS)
    checker.start()
    yield node
    checker.stop()


def replace_by_a_file(volume: Volume) -> None:
    """Simulates a lost disk. Changed permissions would not do: they do not stop root."""
    path = Path(volume.path)
    path.rename(path.with_suffix(".gone"))
    path.write_text("not a directory")


def lost_and_kept(node: Any) -> tuple[int, int]:
    """Ids of the blocks on the first and on the second volume."""
    first, second = (node.store.replicas(volume.storage_id) for volume in node.volumes)
    return first[0].block_id, second[0].block_id


def test_a_volume_does_not_fail_for_lack_of_threads(
    pair: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    def start(thread: threading.Thread) -> None:
        raise RuntimeError("can't start new thread")

    checker = VolumeChecker(pair.store, period_ms=HOUR_MS, timeout_ms=HOUR_MS)
    with monkeypatch.context() as patch:
        patch.setattr(threading.Thread, "start", start)
        assert checker._check(pair.volumes[0]) == ""


def test_a_check_waits_for_its_thread(pair: Any, caplog: pytest.LogCaptureFixture) -> None:
    broken = pair.volumes[0]
    replace_by_a_file(broken)
    with repeating_failed_starts():
        with at_the_limit():
            broken.report_error(OSError(errno.EIO, "x"))
            wait_for("the warning", lambda: "can't start the thread 'disk" in caplog.text)
        pair.listener.wait(lambda: pair.listener.failures)
    assert [failure.path for failure in pair.listener.failures] == [broken.path]


def test_a_failed_read_removes_the_volume(lab: Any, pair: Any) -> None:
    (lost, kept), broken = lost_and_kept(pair), pair.volumes[0]
    replace_by_a_file(broken)
    assert lab.read(pair, lab.block(lost), 0, 10).reply.status == Status.ERROR
    pair.listener.wait(lambda: pair.listener.failures)
    (failure,) = pair.listener.failures
    assert (failure.path, failure.storage_id) == (broken.path, broken.storage_id)
    assert failure.capacity > 0
    assert pair.store.failures() == (failure,)
    assert [usage.storage_id for usage in pair.store.usage()] == [pair.volumes[1].storage_id]
    assert pair.store.find(lost) is None
    assert lab.read(pair, lab.block(kept), 0, len(DATA)).data == DATA


def test_a_failed_write_removes_the_volume_and_later_ones_succeed(lab: Any, pair: Any) -> None:
    replace_by_a_file(pair.volumes[0])
    for number in range(10, 12):
        lab.Writing([pair], lab.block(number))
    pair.listener.wait(lambda: pair.listener.failures)
    for number in range(20, 24):
        lab.write([pair], lab.block(number), DATA)
        assert lab.read(pair, lab.block(number), 0, len(DATA)).data == DATA


def test_a_writer_on_a_failed_volume_is_stopped_and_its_block_can_be_written_again(
    lab: Any, pair: Any
) -> None:
    writing = lab.Writing([pair], lab.block(10))
    replica = pair.store.find(10)
    pair.store.fail_volume(pair.store._replicas.volume_of(replica), "it broke")
    with pytest.raises(Exception, match="closed"):
        writing.ack()
    lab.write([pair], lab.block(10), DATA)
    assert lab.read(pair, lab.block(10), 0, len(DATA)).data == DATA


def test_the_first_recovery_after_a_failure_is_not_told_that_there_is_no_replica(
    lab: Any, pair: Any
) -> None:
    writing = lab.Writing([pair], lab.block(10))
    pair.store.fail_volume(pair.store._replicas.volume_of(pair.store.find(10)), "it broke")
    with pytest.raises(Exception, match="closed"):
        writing.ack()
    with pytest.raises(IOFault, match="lost with its volume"):
        asyncio.run(pair.store.start_recovery(lab.block(10), 1005))
    assert asyncio.run(pair.store.start_recovery(lab.block(10), 1006)) is None


def read_with_error(node: Any, block_id: int, number: int, patch: pytest.MonkeyPatch) -> None:
    def fail(*args: object) -> None:
        raise OSError(number, "from the test")

    files = node.volumes[0].open_files(node.store.find(block_id))
    with patch.context() as patched:
        patched.setattr("hdfsd.datanode.disk.replica_files.os.pread", fail)
        with pytest.raises(OSError, match="from the test"):
            ReplicaFiles.read(files, 0, 1)
    files.close()


def test_a_bad_sector_makes_one_replica_corrupt(
    lab: Any, pair: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    bad = lost_and_kept(pair)[0]
    read_with_error(pair, bad, errno.EIO, monkeypatch)
    pair.listener.wait(lambda: pair.listener.corrupted)
    ((block, reason),) = pair.listener.corrupted
    assert (block.block_id, "from the test" in reason) == (bad, True)
    assert pair.listener.failures == []
    assert len(pair.store.usage()) == 2


def test_a_full_disk_causes_no_check(lab: Any, pair: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    checked = threading.Event()
    monkeypatch.setattr(Volume, "check", lambda self: checked.set())
    read_with_error(pair, lost_and_kept(pair)[0], errno.ENOSPC, monkeypatch)
    assert not checked.is_set()
    assert (pair.listener.failures, pair.listener.corrupted) == ([], [])


def test_a_disk_that_does_not_answer_has_failed(lab: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    node, answer = lab.start("DISK", "DISK"), threading.Event()
    monkeypatch.setattr(node.volumes[0], "check", answer.wait)
    checker = VolumeChecker(node.store, period_ms=HOUR_MS, timeout_ms=1)
    checker.start()
    node.volumes[0].report_error(OSError(errno.EIO, "x"))
    node.listener.wait(lambda: node.listener.failures)
    assert r"dfs.datanode.disk.check.timeout" in node.listener.failures[0].reason
    answer.set()
    checker.stop()


def test_a_failed_volume_that_can_not_be_removed_ends_the_process(
    lab: Any, pair: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    answer, ended, reasons = threading.Event(), threading.Event(), []
    hanging = pair.volumes[0]

    def end(reason: str) -> None:
        reasons.append(reason)
        ended.set()
        pair.store._replicas.lock.acquire()  # The caller does not go on without it.

    monkeypatch.setattr(disk_hang, "LOCK_WAIT_S", 0.01)
    monkeypatch.setattr(disk_hang, "end_process", end)
    monkeypatch.setattr(hanging, "check", answer.wait)
    pair.store._replicas.lock.acquire()
    checker = VolumeChecker(pair.store, period_ms=HOUR_MS, timeout_ms=1)
    checker.start()
    hanging.report_error(OSError(errno.EIO, "x"))
    try:
        assert ended.wait(10)
    finally:
        answer.set()
        pair.store._replicas.lock.release()
        checker.stop()
    assert hanging.path in reasons[0]
    assert "dfs.datanode.disk.check.timeout" in reasons[0]


def test_the_process_ends_even_if_the_log_can_not_be_written() -> None:
    program = """
import logging, threading
from hdfsd.datanode.disk import disk_hang
class Hanging(logging.Handler):
    def emit(self, record):
        print(record.getMessage(), flush=True)
        threading.Event().wait()
logging.getLogger().addHandler(Hanging())
disk_hang.LOG_WAIT_S = 0.5
disk_hang.end_process("/data/1 does not answer")
"""
    done = subprocess.run(
        [sys.executable, "-c", program], capture_output=True, text=True, timeout=60, check=False
    )
    assert (done.returncode, done.stdout) == (1, "/data/1 does not answer\n"), done.stderr


def test_a_volume_that_fails_while_it_is_loaded_is_not_used(
    lab: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    node = lab.start("DISK", "DISK")
    load = Volume.load

    def broken(self: Volume) -> Any:
        if self.path.endswith("volume0"):
            raise OSError(errno.EIO, "from the test")
        return load(self)

    monkeypatch.setattr(Volume, "load", broken)
    again = lab.restart(node)
    assert [usage.path for usage in again.store.usage()] == [str(again.root / "volume1")]
    assert [failure.path for failure in again.listener.failures] == [str(again.root / "volume0")]
