"""What a write asks of the disk."""

from __future__ import annotations

import os
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from hdfsd.base import native
from hdfsd.datanode.disk import replica_files as files
from hdfsd.datanode.replicas.block_change import BlockStatus

DATA = bytes(1024)
POOL = "BP-1-127.0.0.1-1"
BOTH_FILES = ["blk_7", "blk_7_1001.meta"]


@pytest.fixture
def synced(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """The names of the files and directories that were synced, in order."""
    names: list[str] = []

    def recording(sync: Callable[[int], None]) -> Callable[[int], None]:
        def record(descriptor: int) -> None:
            path = Path(f"/proc/self/fd/{descriptor}").readlink()
            if path.is_relative_to(tmp_path):
                names.append(path.name)
            sync(descriptor)

        return record

    monkeypatch.setattr(os, "fsync", recording(os.fsync))
    monkeypatch.setattr(os, "fdatasync", recording(os.fdatasync))
    return names


@pytest.mark.parametrize(("later", "syncs"), [(b"", 1), (b"more", 2)])
def test_files_are_synced_again_at_the_end_only_if_they_changed(
    lab: Any, synced: list[str], later: bytes, syncs: int
) -> None:
    writing = lab.Writing([lab.start()], lab.block(7))
    synced.clear()
    writing.send(0, DATA, sync=True)
    writing.ack()
    assert synced == [*BOTH_FILES, "rbw", "current", POOL, "current", "volume0"]
    synced.clear()
    writing.send(len(DATA), later)
    writing.finish(len(DATA + later))
    assert synced == [*BOTH_FILES * (syncs - 1), "finalized", "current", "subdir0", "subdir0"]


def test_directories_are_synced_only_for_a_new_name(lab: Any, synced: list[str]) -> None:
    node = lab.start()
    first = lab.Writing([node], lab.block(1))
    first.send(0, DATA, sync=True)
    first.finish(len(DATA))
    synced.clear()
    second = lab.Writing([node], lab.block(7))
    for offset in (0, len(DATA)):
        second.send(offset, DATA, sync=True)
    second.finish(2 * len(DATA))
    assert [name for name in synced if name not in BOTH_FILES] == ["rbw", "subdir0"]


def test_data_is_synced_before_the_checksum_of_synced_bytes_is_replaced(
    lab: Any, synced: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(native, "AVAILABLE", False)  # test_native_relay_syncs.py covers its syncs.
    writing = lab.Writing([lab.start()], lab.block(7))
    writing.send(0, DATA[:100], sync=True)
    writing.ack()
    synced.clear()
    for offset, data in ((0, DATA), (len(DATA), DATA)):
        writing.send(offset, data)
        writing.ack()
    assert synced == ["blk_7"]


def test_a_copy_is_durable_before_it_is_reported(lab: Any, synced: list[str]) -> None:
    source, target = lab.start(), lab.start()
    lab.write([source], lab.block(7), DATA)
    synced.clear()
    source.server.copy(lab.block(7, size=len(DATA)), [target.target], [], [])
    target.listener.wait_for(BlockStatus.RECEIVED, 7)
    assert [*synced[:2], synced[-1]] == [*BOTH_FILES, "subdir0"]


def test_writeback_starts_early_only_if_the_previous_block_was_synced(
    lab: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    node = lab.start()
    writing = lab.Writing([node], lab.block(1))
    writing.send(0, DATA, sync=True)
    writing.finish(len(DATA))
    ends: list[int] = []
    monkeypatch.setattr(native, "AVAILABLE", False)  # The extension makes its own system calls.
    monkeypatch.setattr(files, "WRITEBACK_BYTES", 1000)
    monkeypatch.setattr(files, "start_writeback", lambda _, end: ends.append(end))
    lab.write([node], lab.block(2), DATA)
    assert ends == [1000]
    lab.write([node], lab.block(3), DATA)
    assert ends == [1000]
