"""A start after a clean stop uses the saved list, and every other start reads the disk."""

from __future__ import annotations

import asyncio
import errno
import shutil
import time
from typing import Any

import pytest

from hdfsd.datanode.disk import list_file
from hdfsd.datanode.replicas.block_change import BlockStatus
from hdfsd.datanode.upkeep import directory_scanner, list_saver
from hdfsd.datanode.upkeep.list_saver import save_lists
from tests.support.waiting import wait_for

DATA = bytes(range(256)) * 5
HOUR_MS = 3_600_000


def restart(lab: Any, node: Any, **options: bool) -> Any:
    node = lab.restart(node, attached=False, **options)
    node.volumes[0].saved_list_expiry_ms = HOUR_MS
    node.attach()
    return node


@pytest.fixture
def node(lab: Any, monkeypatch: pytest.MonkeyPatch) -> Any:
    # A real sync would wait for the files of all other tests.
    monkeypatch.setattr(list_file, "sync_file_system", lambda path: None)
    monkeypatch.setattr(list_saver, "SAVE_S", 60)
    node = restart(lab, lab.start())
    for number in (1, 256):
        lab.write([node], lab.block(number), DATA)
    return node


def test_the_list_serves_one_start_and_nothing_changes_after_it(lab: Any, node: Any) -> None:
    before = node.store.replicas_by_storage()
    save_lists([node.store], 1)
    asyncio.run(node.store.invalidate([lab.block(1)]))
    for is_used in (True, False):
        node = restart(lab, node)
        assert node.volumes[0].has_used_saved_list is is_used
        assert node.store.replicas_by_storage() == before
        assert lab.read(node, lab.block(1), 0, len(DATA)).data == DATA


@pytest.mark.parametrize("event", ["rollback", "copy", "failed sync", "unlocked"])
def test_the_list_is_not_trusted(
    lab: Any, node: Any, monkeypatch: pytest.MonkeyPatch, event: str
) -> None:
    def sync(path: str) -> None:
        if event == "failed sync":
            raise OSError(errno.EIO, "from the test")
        if event == "unlocked":
            node.volumes[0].close()

    monkeypatch.setattr(list_file, "sync_file_system", sync)
    save_lists([node.store], 1)
    if event == "copy":
        (finalized,) = node.files("current/finalized")
        shutil.copytree(finalized.rename(node.root / "original"), finalized)
    (volume,) = restart(lab, node, rollback=event == "rollback").volumes
    assert (volume.has_used_saved_list, volume.replica_count) == (False, 2)


def test_a_corrupt_replica_is_examined_again(lab: Any, node: Any) -> None:
    node.files("**/blk_1")[0].write_bytes(b"short")
    node.store.reconcile(node.volumes[0], 1)
    save_lists([node.store], 1)
    node = restart(lab, node)
    assert node.volumes[0].has_used_saved_list
    assert node.store.find(1).corrupt


def test_a_replica_that_was_removed_during_the_stop_is_not_reported(lab: Any, node: Any) -> None:
    save_lists([node.store], 1)
    probe, later_ns = node.root / "probe", time.time_ns() + 1_000_000
    wait_for(
        "the disk's clock moves on", lambda: probe.touch() or probe.stat().st_ctime_ns > later_ns
    )
    node.files("**/blk_1")[0].unlink()
    (listing,) = restart(lab, node).store.replicas_by_storage().values()
    assert [replica.block_id for replica in listing] == [256]


def test_an_early_scan_finds_what_the_list_has_wrong(
    lab: Any, node: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    node.files("**/blk_1")[0].unlink()
    save_lists([node.store], 1)
    node = restart(lab, node)
    monkeypatch.setattr(directory_scanner, "SAVED_LIST_CHECK_MS", 0)
    scanner = directory_scanner.DirectoryScanner(node.store, interval_ms=HOUR_MS)
    scanner.start(HOUR_MS)
    node.listener.wait_for(BlockStatus.DELETED, 1)
    scanner.stop()
