"""A bad meta header, inode or directory costs only its own replicas, and these are reported."""

from __future__ import annotations

import asyncio
import contextlib
import errno
import os
from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from hdfsd.base import native
from hdfsd.base.errors import CorruptData, IOFault
from hdfsd.base.ids import GenStamp
from hdfsd.datanode.upkeep.directory_scanner import DirectoryScanner
from hdfsd.datanode.volumes.open_replicas import Writer
from tests.unit.datanode.volumes.test_local_recovery import files_of, flip
from tests.unit.datanode.volumes.test_store import DATA, ID, recover

OTHER = ID + (1 << 16)
"""A block in another directory."""


@pytest.fixture
def node(lab: Any) -> Any:
    started = lab.start()
    for block_id in (ID, OTHER):
        lab.write([started], lab.block(block_id), DATA)
    return started


@contextlib.contextmanager
def unreadable(bad: Path) -> Iterator[None]:
    """Lets every call on a file, or on and below a directory, fail with EIO."""

    def checked(call: Any) -> Any:
        def failing(path: Any, *arguments: Any, **options: Any) -> Any:
            if Path(str(path)).is_relative_to(bad):
                raise OSError(errno.EIO, "from the test", path)
            return call(path, *arguments, **options)

        return failing

    def entry(path: Path) -> SimpleNamespace:
        return SimpleNamespace(
            name=path.name, path=str(path), stat=lambda: os.stat(path), is_dir=lambda **_: False
        )

    def scandir(path: str) -> Any:
        return contextlib.nullcontext(entry(Path(path, name)) for name in os.listdir(path))

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(native, "AVAILABLE", False)
        patch.setattr(os, "scandir", scandir)
        for name in ("open", "stat", "listdir", "rename", "unlink"):
            patch.setattr(os, name, checked(getattr(os, name)))
        yield


def scan(node: Any) -> None:
    DirectoryScanner(node.store, interval_ms=1).scan()


@pytest.mark.parametrize(
    "place", [(1, 0), (2, 1), (2, 0), (5, 2)], ids=["version", "NULL", "type", "chunk size"]
)
def test_a_read_reports_a_damaged_header(lab: Any, node: Any, place: tuple[int, int]) -> None:
    flip(files_of(node)[1], *place)
    assert "CorruptData" in lab.read(node, lab.block(), 0, 100).reply.message
    assert len(node.listener.corrupted) == 1


def test_a_bad_sector_is_reported_although_a_recovery_never_ended(lab: Any, node: Any) -> None:
    recover(node, lab.block(), 1002)
    node.store.corrupt_replicas.mark_unreadable(node.store.volumes[0], ID, "Input/output error")
    assert len(node.listener.corrupted) == 1


def test_an_append_reports_a_damaged_header(lab: Any, node: Any) -> None:
    flip(files_of(node)[1], 2, 1)
    with pytest.raises(CorruptData, match="NULL"):
        node.store.open_replicas.append(
            lab.block(), GenStamp(1002), len(DATA), Writer(lambda: None)
        )
    assert len(node.listener.corrupted) == 1


@pytest.mark.parametrize("file", [0, 1], ids=["block file", "meta file"])
@pytest.mark.parametrize("at_start", [True, False])
def test_a_bad_inode_is_reported_and_forgotten(
    lab: Any, node: Any, file: int, at_start: bool
) -> None:
    with unreadable(files_of(node)[file]):
        node = lab.restart(node) if at_start else node
        scan(node)
        assert len(node.listener.corrupted) == 1
        assert lab.read(node, lab.block(OTHER), 0, len(DATA)).data == DATA
        asyncio.run(node.store.invalidate([lab.block()]))
        scan(node)
        assert node.store.find(ID) is None


@pytest.mark.parametrize("above", ["", "..", "../.."])
def test_an_unreadable_replica_is_no_witness_and_may_return(
    lab: Any, node: Any, above: str
) -> None:
    with unreadable(Path(os.path.normpath(files_of(node)[0] / above))):
        node = lab.restart(node)
        assert lab.read(node, lab.block(OTHER), 0, len(DATA)).data == DATA
        with pytest.raises(IOFault, match="can't be"):
            recover(node, lab.block(), 1003)
    scan(node)
    assert lab.read(node, lab.block(), 0, len(DATA)).data == DATA
    assert recover(node, lab.block(ID + 1), 1003) is None
