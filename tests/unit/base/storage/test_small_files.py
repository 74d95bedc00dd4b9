"""A file without a checksum is restored after damage, but not after an administrator's edit."""

from __future__ import annotations

import asyncio
import os
from pathlib import Path

import pytest

from hdfsd.base.storage.small_files import read_healed, seal_of, unflipped
from hdfsd.io.files.disk import SPARE_TIME_ATTRIBUTE, RealDisk
from tests.support.real.files import damage_in_place, edit_in_place


@pytest.fixture
def path(tmp_path: Path) -> Path:
    disk, path = RealDisk(), tmp_path / "epoch"
    asyncio.run(disk.write_atomic(str(path), b"12\n"))
    if not disk.read_spare(str(path)):
        pytest.skip("the file system has no extended attributes")
    return path


def healed(path: Path) -> bytes:
    content = asyncio.run(read_healed(RealDisk(), str(path), 100))
    assert content == path.read_bytes()
    return content


@pytest.mark.parametrize(
    ("found", "expected"), [(b"13\n", b"12\n"), (b"\0\0\0", b"12\n"), (b"47\n", b"47\n")]
)
def test_a_flipped_bit_and_zeros_are_undone(path: Path, found: bytes, expected: bytes) -> None:
    damage_in_place(path, 0, found)
    assert healed(path) == expected


@pytest.mark.parametrize("content", [b"13\n", b"47\n", b"3\n", b"12\n"])
def test_an_edit_stays_and_is_protected_from_then_on(path: Path, content: bytes) -> None:
    edit_in_place(path, content)
    assert healed(path) == content
    damage_in_place(path, 0, bytes([content[0] ^ 1]))
    assert healed(path) == content


@pytest.mark.parametrize("kept", [seal_of(b"id=40\n"), b"id=40\n", b"id=40"])
def test_a_seal_and_a_copy_undo_exactly_one_flipped_bit(kept: bytes) -> None:
    assert unflipped(b"id=41\n", kept) == b"id=40\n"
    for other in b"id=40\n", b"id=43\n", b"id=", bytes(6):
        assert unflipped(other, kept) == other


def test_nothing_is_undone_without_a_seal_or_a_copy() -> None:
    assert unflipped(b"id=41", b"") == b"id=41"


def test_zeros_are_no_edit(path: Path) -> None:
    edit_in_place(path, bytes(3))
    assert healed(path) == b"12\n"


@pytest.mark.parametrize(("was_read", "expected"), [(False, b"12\n"), (True, b"13\n")])
def test_a_copy_of_an_earlier_release_gets_its_time_at_the_first_read(
    path: Path, was_read: bool, expected: bytes
) -> None:
    os.removexattr(path, SPARE_TIME_ATTRIBUTE)
    if was_read:
        healed(path)
    edit_in_place(path, b"13\n")
    assert healed(path) == expected


def test_a_file_that_hadoop_has_replaced_has_no_outdated_copy(tmp_path: Path) -> None:
    disk, path, newer = RealDisk(), tmp_path / "epoch", tmp_path / "epoch.tmp"
    asyncio.run(disk.write_atomic(str(path), b"12\n"))
    newer.write_bytes(b"13\n")
    newer.rename(path)
    assert asyncio.run(read_healed(disk, str(path), 100)) == b"13\n"
