"""The replica map follows changes that others make to the files."""

from __future__ import annotations

import errno
import os
import random
import shutil
from pathlib import Path
from typing import Any

import pytest

from hdfsd.datanode.replicas.block_change import BlockStatus
from hdfsd.datanode.replicas.reconcile import ReconcileAction
from hdfsd.datanode.upkeep.directory_scanner import DirectoryScanner
from hdfsd.protocol.wire.packets import Status

DATA = random.Random(4).randbytes(3000)
FIRST, SECOND = -9223372036854775791, 1073741826


@pytest.fixture
def node(lab: Any) -> Any:
    node = lab.start("DISK", "DISK")
    for number in (FIRST, SECOND):
        lab.write([node], lab.block(number), DATA)
        node.listener.wait_for(BlockStatus.RECEIVED, number)
    node.listener.changes.clear()
    return node


def scan(node: Any) -> dict[ReconcileAction, int]:
    return dict(DirectoryScanner(node.store, interval_ms=1000, threads=2).scan())


def files_of(node: Any, number: int) -> list[Path]:
    """Returns the block file, then the meta file."""
    found: list[Path] = node.files(f"current/finalized/**/blk_{number}*")
    return found


def test_matching_files_and_replicas_need_no_action(lab: Any, node: Any) -> None:
    lab.Writing([node], lab.block(77))
    assert scan(node) == {}
    assert node.listener.corrupted == []


def test_a_deleted_block_file_is_reported(node: Any) -> None:
    data, meta = files_of(node, FIRST)
    data.unlink()
    assert scan(node) == {ReconcileAction.FORGET: 1}
    node.listener.wait_for(BlockStatus.DELETED, FIRST)
    assert node.store.find(FIRST) is None
    assert not meta.exists()
    assert scan(node) == {}


def test_restored_files_become_a_replica_again(lab: Any, node: Any, tmp_path: Path) -> None:
    files = files_of(node, FIRST)
    for path in files:
        shutil.move(path, tmp_path / path.name)
    assert scan(node) == {ReconcileAction.FORGET: 1}
    for path in files:
        shutil.move(tmp_path / path.name, path)
    assert scan(node) == {ReconcileAction.ADOPT: 1}
    node.listener.wait_for(BlockStatus.RECEIVED, FIRST)
    assert lab.read(node, lab.block(FIRST), 0, len(DATA)).data == DATA


def test_a_file_of_another_length_is_corrupt(lab: Any, node: Any) -> None:
    with files_of(node, FIRST)[0].open("ab") as file:
        file.write(b"more")
    assert scan(node) == {ReconcileAction.MARK_CORRUPT: 1}
    node.listener.wait(lambda: [block.block_id for block, _ in node.listener.corrupted] == [FIRST])
    assert lab.read(node, lab.block(FIRST), 0, 10).reply.status == Status.ERROR
    assert scan(node) == {}


def test_a_second_copy_is_deleted_only_if_the_first_is_complete(node: Any) -> None:
    originals = files_of(node, FIRST)
    here = str(originals[0]).partition("/current/")[0]
    (there,) = {str(path) for path in node.root.glob("volume?")} - {here}
    copies = [Path(str(path).replace(here, there)) for path in originals]
    for original, copy in zip(originals, copies, strict=True):
        shutil.copy(original, copy)
    originals[0].unlink()
    scan(node)
    assert copies[0].exists(), "the only copy"
    for original, copy in zip(originals, copies, strict=True):
        shutil.copy(copy, original)
    scan(node)
    assert len([path for path in (originals[0], copies[0]) if path.exists()]) == 1
    assert scan(node) == {}
    assert node.store.find(FIRST) is not None


def test_stray_files(node: Any) -> None:
    data, meta = files_of(node, FIRST)
    stray = meta.with_name("blk_1073741999_1001.meta")
    shutil.copy(meta, stray)
    alone = data.with_name("blk_1073741998")
    shutil.copy(data, alone)
    assert scan(node) == {ReconcileAction.DELETE_META: 1, ReconcileAction.NO_META: 1}
    assert not stray.exists()
    assert alone.exists(), "data are never deleted for want of a meta file"


def test_a_file_that_cant_be_deleted_does_not_end_the_scan(
    node: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    unlink, strays = os.unlink, []
    for number in (FIRST, SECOND):
        data, meta = files_of(node, number)
        strays.append(meta.with_name(f"blk_{number + 10}_1001.meta"))
        meta.rename(strays[-1])
        data.unlink()

    def refuse(path: str) -> None:
        if path == str(strays[0]):
            raise PermissionError(errno.EPERM, "Operation not permitted", path)
        unlink(path)

    monkeypatch.setattr(os, "unlink", refuse)
    scan(node)
    assert [stray.exists() for stray in strays] == [True, False]
    assert node.store.find(FIRST) is node.store.find(SECOND) is None


def test_replicas_in_an_unreadable_directory_are_kept(
    node: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    def broken(directory: str) -> None:
        raise OSError(5, "from the test", directory)

    reported: list[OSError] = []
    for volume in node.volumes:
        volume.on_error = lambda block_id, error: reported.append(error)
    monkeypatch.setattr("hdfsd.datanode.upkeep.directory_scanner.blocks_in", broken)
    assert scan(node) == {}
    assert len(reported) > 2, "the scan continues after the first directory of each volume"
    assert node.store.find(FIRST) is not None
    assert node.store.find(SECOND) is not None


def test_the_scanner_thread_scans_and_stops(node: Any) -> None:
    scanner = DirectoryScanner(node.store, interval_ms=10, ms_per_s=500)
    files_of(node, SECOND)[0].unlink()
    scanner.start(first_ms=0)
    node.listener.wait_for(BlockStatus.DELETED, SECOND)
    scanner.stop()
