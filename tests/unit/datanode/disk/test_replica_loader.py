"""Loading and scanning directories, with and without the extension."""

from __future__ import annotations

import logging
import random
import threading
from collections import Counter
from pathlib import Path
from typing import Any

import pytest

from hdfsd.base import native
from hdfsd.datanode.disk import replica_loader
from hdfsd.datanode.disk.replica_loader import load_finalized, ordinary_replicas_in, replicas_in
from hdfsd.datanode.disk.volume import Volume
from hdfsd.datanode.replicas.reconcile import ReconcileAction
from hdfsd.datanode.upkeep.directory_scanner import DirectoryScanner
from hdfsd.protocol.wire.checksum import ChunkChecksum
from hdfsd.protocol.wire.replica_state import ReplicaState

CRC = ChunkChecksum()


def lay(directory: Path, block_id: object, size: int = 600, stamp: object = 7) -> list[Path]:
    directory.mkdir(parents=True, exist_ok=True)
    data, meta = directory / f"blk_{block_id}", directory / f"blk_{block_id}_{stamp}.meta"
    data.write_bytes(bytes(size))
    meta.write_bytes(CRC.meta_header() + CRC.crcs(bytes(size)))
    return [data, meta]


def disturb(dice: random.Random, files: list[Path]) -> None:
    file = dice.choice(files)
    match dice.randrange(6):
        case 0:
            file.unlink()
        case 1:
            file.write_bytes(bytes(2000))
        case 2:
            file.symlink_to(file.rename(file.parent.with_suffix(".moved")))
        case 3:
            lay(file.parent, dice.choice([256, 1 << 63, "+99", "x"]))
        case 4:
            lay(file.parent, 99, stamp=dice.choice([-1, 1 << 63, "+1", ""]))
        case 5:
            lay(file.parent, files[0].name.removeprefix("blk_"), stamp=dice.choice([6, 8]))


def test_random_directories_load_as_they_do_file_by_file(tmp_path: Path) -> None:
    for seed in range(80):
        dice, path = random.Random(seed), tmp_path / str(seed)
        for number in dice.sample(range(50), 3):
            first, size = dice.choice([0, 1 << 30, -(1 << 63)]), dice.choice([0, 1, 512, 513])
            files = lay(path, first + number, size)
        if seed % 4:
            disturb(dice, files)
        elif native.AVAILABLE:
            assert ordinary_replicas_in(str(path), "s")
        expected = list(replicas_in(str(path), "s", ReplicaState.FINALIZED))
        listing = load_finalized("volume", [str(path)], "s")
        assert list(listing) == expected
        assert listing.select({replica.block_id for replica in expected}) == expected


def test_volumes_load_at_the_same_time_and_log_their_progress(
    lab: Any, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    node, both, load = lab.start("DISK", "DISK"), threading.Barrier(2, timeout=60), Volume.load
    for number, top in enumerate(node.files("current/finalized")):
        lay(top / "subdir0/subdir0", number)
        lay(top / "subdir0/subdir1", 256, stamp=7 + number)
    monkeypatch.setattr(Volume, "load", lambda volume: (both.wait(), load(volume))[1])
    monkeypatch.setattr(replica_loader, "PROGRESS_S", 0)
    with caplog.at_level(logging.INFO):
        node = lab.restart(node)
    assert [(usage.replicas, usage.used) for usage in node.store.usage()] == [(1, 615), (2, 1230)]
    assert caplog.text.count("found 1 replicas in 3 of 4 directories") == 2


def test_a_scan_finds_differences_in_an_ordinary_directory(lab: Any) -> None:
    node = lab.start()
    directory = node.files("current/finalized")[0] / "subdir0/subdir0"
    lost, *_ = [lay(directory, number) for number in range(4)]
    scanner = DirectoryScanner(lab.restart(node).store, interval_ms=1000)
    assert not scanner.scan()
    for file in lost:
        file.unlink()
    lay(directory, 1, size=599)
    lay(directory, 9)
    actions = ReconcileAction.FORGET, ReconcileAction.MARK_CORRUPT, ReconcileAction.ADOPT
    assert scanner.scan() == Counter(actions)
