"""Data directories that are added and removed while the DataNode runs."""

from __future__ import annotations

from pathlib import Path

import pytest

from hdfsd.base.config.settings.datanode import DataDirectory
from hdfsd.base.errors import StorageError
from hdfsd.datanode.disk.volume import Volume
from hdfsd.datanode.upkeep.volume_changes import VolumeChanges
from hdfsd.io.files.disk import RealDisk
from tests.unit.datanode.conftest import Node, block, write


class Changing:
    def __init__(self, root: Path) -> None:
        self.root = root
        self.node = Node(root, ("DISK", "DISK"))
        self.added: list[Volume] = []
        self.changes = VolumeChanges(
            self.node.store, mode=0o700, lock=RealDisk().lock, on_added=self.added.append
        )

    def use(self, *names: str) -> list[str]:
        try:
            self.changes.apply([DataDirectory(str(self.root / name), "DISK") for name in names])
        finally:
            self.node.volumes = list(self.node.store.volumes)
        return [Path(volume.path).name for volume in self.node.store.volumes]

    def count(self) -> int:
        """The number of replicas that the DataNode has."""
        store = self.node.store
        return sum(len(store.replicas(volume.storage_id)) for volume in store.volumes)


@pytest.fixture
def changing(tmp_path: Path):  # type: ignore[no-untyped-def]
    made = Changing(tmp_path)
    yield made
    made.node.stop()


def test_replicas_leave_and_return_with_their_directory(changing: Changing) -> None:
    store = changing.node.store
    paths = {Path(v.path).name: v.storage_id for v in store.volumes}
    for number in range(1, 5):
        write([changing.node], block(number), b"x" * 100)
    assert changing.count() == 4
    assert changing.use("volume0", "new") == ["volume0", "new"]
    assert [Path(volume.path).name for volume in changing.added] == ["new"]
    assert {Path(usage.path).name for usage in store.usage()} == {"volume0", "new"}
    assert changing.count() == 2
    assert changing.use("volume0", "volume1") == ["volume0", "volume1"]
    assert store.volumes[1].storage_id == paths["volume1"]
    assert changing.count() == 4


def test_one_that_can_not_be_used_does_not_hold_up_the_others(changing: Changing) -> None:
    (changing.root / "file").write_text("")
    with pytest.raises(StorageError, match="file: can't be used as a data directory"):
        changing.use("volume0", "file", "new")
    assert [Path(v.path).name for v in changing.node.store.volumes] == ["volume0", "new"]


def test_a_failed_directory_is_forgotten_or_used_again(changing: Changing) -> None:
    store = changing.node.store
    store.fail_volume(store.volumes[1], "it broke")
    assert len(store.failures()) == 1
    changing.use("volume0")
    assert store.failures() == ()


def test_a_directory_of_another_datanode_is_refused(changing: Changing, tmp_path: Path) -> None:
    other = Node(tmp_path / "other")
    other.stop()
    with pytest.raises(StorageError, match="belongs to another DataNode"):
        changing.use("volume0", "volume1", "other/volume0")
