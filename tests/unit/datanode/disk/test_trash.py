"""The trash of a rolling upgrade on one volume: moving files there, restoring, deleting."""

from __future__ import annotations

from pathlib import Path

import pytest

from hdfsd.datanode.disk.trash import Trash

PLACE = "finalized/subdir3/subdir7"
NAMES = ("blk_5", "blk_5_1001.meta")


def replica(pool: Path, place: str = PLACE, data: bytes = b"data") -> list[str]:
    """Creates the files of a replica in the block pool."""
    directory = pool / "current" / place
    directory.mkdir(parents=True, exist_ok=True)
    for name in NAMES:
        (directory / name).write_bytes(data)
    return [str(directory / name) for name in NAMES]


def collecting(pool: Path) -> Trash:
    trash = Trash(str(pool))
    trash.begin()
    return trash


@pytest.mark.parametrize("place", [PLACE, "rbw"])
def test_a_restored_replica_returns_to_its_directory(tmp_path: Path, place: str) -> None:
    trash = collecting(tmp_path)
    assert trash.collect(replica(tmp_path, place))
    assert [p.name for p in sorted((tmp_path / "trash" / place).iterdir())] == list(NAMES)
    assert list((tmp_path / "current" / place).iterdir()) == []
    assert trash.used_bytes == Trash(str(tmp_path)).used_bytes == 8
    assert trash.restore() == 2
    assert (tmp_path / "current" / place / "blk_5").read_bytes() == b"data"
    assert not (tmp_path / "trash").exists()
    assert trash.used_bytes == 0


def test_nothing_is_collected_without_an_upgrade_or_beside_a_previous_directory(
    tmp_path: Path,
) -> None:
    files = replica(tmp_path)
    trash = Trash(str(tmp_path))
    assert not trash.collect(files)
    trash.begin()
    (tmp_path / "previous").mkdir()
    assert not trash.collect(files)
    assert all(Path(path).exists() for path in files)


def test_a_copy_being_received_is_not_collected(tmp_path: Path) -> None:
    (tmp_path / "tmp").mkdir()
    (tmp_path / "tmp/blk_5").touch()
    assert not collecting(tmp_path).collect([str(tmp_path / "tmp/blk_5")])


@pytest.mark.parametrize("missing", NAMES)
def test_a_replica_without_one_of_its_files_is_collected(tmp_path: Path, missing: str) -> None:
    files = replica(tmp_path)
    (tmp_path / "current" / PLACE / missing).unlink()
    assert collecting(tmp_path).collect(files)
    assert list((tmp_path / "current" / PLACE).iterdir()) == []
    assert len(list((tmp_path / "trash" / PLACE).iterdir())) == 1


def test_a_restored_file_does_not_replace_a_longer_one(tmp_path: Path) -> None:
    trash = collecting(tmp_path)
    trash.collect(replica(tmp_path, data=b"old"))
    files = replica(tmp_path, data=b"newer")
    assert trash.restore() == 0
    assert Path(files[0]).read_bytes() == b"newer"
    trash.collect(replica(tmp_path, data=b"old and whole"))
    replica(tmp_path, data=b"cut")
    assert trash.restore() == 2
    assert Path(files[0]).read_bytes() == b"old and whole"


def test_finalized_upgrade_leaves_neither_trash_nor_marker_nor_previous(tmp_path: Path) -> None:
    trash = collecting(tmp_path)
    assert (tmp_path / "RollingUpgradeInProgress").exists()
    trash.collect(replica(tmp_path))
    (tmp_path / "previous").mkdir()
    trash.finalize()
    trash.clear()
    assert [p.name for p in tmp_path.iterdir()] == ["current"]
    assert trash.used_bytes == 0


def test_previous_directory_without_a_marker_is_left_alone(tmp_path: Path) -> None:
    (tmp_path / "previous").mkdir()
    trash = Trash(str(tmp_path))
    trash.finalize()
    trash.clear()
    assert (tmp_path / "previous").exists()


def test_next_upgrade_ends_the_deletion(tmp_path: Path) -> None:
    trash = collecting(tmp_path)
    trash.collect(replica(tmp_path))
    trash.finalize()
    trash.begin()
    trash.clear()
    assert (tmp_path / "trash" / PLACE / "blk_5").exists()
