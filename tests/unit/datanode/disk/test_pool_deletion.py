"""Deletion of block pools that are no longer served."""

from __future__ import annotations

import os
from pathlib import Path

import pytest

from hdfsd.base.errors import IllegalArgument, IOFault
from hdfsd.datanode.disk.pool_deletion import delete_pool

POOL = "BP-1-10.0.0.1-2"


def volume_with(root: Path, name: str, *, block: bool) -> str:
    finalized = root / name / "current" / POOL / "current/finalized/subdir0/subdir0"
    finalized.mkdir(parents=True)
    (root / name / "current/VERSION").write_text("v")
    if block:
        (finalized / "blk_1").write_text("x")
    return str(root / name)


def test_blocks_are_deleted_only_with_force(tmp_path: Path) -> None:
    volumes = [volume_with(tmp_path, "a", block=False), volume_with(tmp_path, "b", block=True)]
    with pytest.raises(IOFault, match=r"Cannot delete block pool, it contains .*/b/.*/blk_1"):
        delete_pool(volumes, POOL, force=False)
    assert all(os.path.exists(f"{volume}/current/{POOL}") for volume in volumes)
    delete_pool(volumes, POOL, force=True)
    assert [os.listdir(f"{volume}/current") for volume in volumes] == [["VERSION"], ["VERSION"]]
    with pytest.raises(IOFault, match=f"no block pool {POOL}"):
        delete_pool(volumes, POOL, force=True)


def test_an_empty_pool_needs_no_force(tmp_path: Path) -> None:
    volume = volume_with(tmp_path, "a", block=False)
    delete_pool([volume], POOL, force=False)
    assert os.listdir(f"{volume}/current") == ["VERSION"]


def test_a_deletion_that_was_interrupted_goes_on(tmp_path: Path) -> None:
    volume = volume_with(tmp_path, "a", block=True)
    os.rename(f"{volume}/current/{POOL}", f"{volume}/current/{POOL}.deleted")
    delete_pool([volume], POOL, force=False)
    assert os.listdir(f"{volume}/current") == ["VERSION"]


@pytest.mark.parametrize("pool", ["..", "BP-1/../..", "VERSION", ""])
def test_other_names_are_refused(tmp_path: Path, pool: str) -> None:
    volume = volume_with(tmp_path, "a", block=False)
    with pytest.raises(IllegalArgument, match="is not a block pool id"):
        delete_pool([volume], pool, force=True)
    assert len(os.listdir(f"{volume}/current")) == 2
